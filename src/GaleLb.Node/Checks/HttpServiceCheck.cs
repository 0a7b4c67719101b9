using System.Collections.Immutable;
using System.Net;
using System.Net.Sockets;
using GaleLb.Checks;
using GaleLb.DataPlane;
using GaleLb.Node.Heartbeats;
using GaleLb.Rpc.V1;
using GaleLb.State.Services;

namespace GaleLb.Node.Checks;

/// <summary>Passes when a GET request is answered with a status from 200 to 399.</summary>
/// <param name="proxyPorts">Ports whose servers expect a PROXY protocol header.</param>
internal sealed class HttpServiceCheck(Uri target, CheckRunner runner, ImmutableArray<PortRange> proxyPorts) : IServiceCheck
{
    /// <summary>The certificate is for the service's public names, which this URL need not contain.</summary>
    private readonly ServiceCheck _check = new()
    {
        Type = target.Scheme == Uri.UriSchemeHttps ? CheckType.Https : CheckType.Http,
        Path = target.PathAndQuery,
        Host = target.HostNameType == UriHostNameType.Dns ? target.IdnHost : "",
        Verify = false,
    };

    public async Task<ServiceReport> CheckAsync(CancellationToken cancellationToken)
    {
        List<string> failures = [];
        bool mayBeOtherRole = false, hasWrongAnswer = false;
        bool expectsHeader = proxyPorts.Any(ports => ports.Contains(target.Port));
        try
        {
            // A lookup refuses 0.0.0.0, which curl and Linux take for this machine. One that has begun ignores the token.
            IPAddress[] addresses = IPAddress.TryParse(target.DnsSafeHost, out IPAddress? literal)
                ? [Specified(literal)]
                : await Dns.GetHostAddressesAsync(target.DnsSafeHost, cancellationToken).WaitAsync(cancellationToken);
            // A name can have several addresses, as localhost has, and the service may listen on one of them.
            foreach (IPAddress address in addresses)
            {
                CheckResult result = await runner.RunAsync(
                    new CheckTarget(_check, new IPEndPoint(address, target.Port)) { ExpectsHeader = expectsHeader }, cancellationToken);
                if (result.Outcome == CheckOutcome.Passed)
                    return ServiceReport.Serving;
                failures.Add(result.Detail);
                mayBeOtherRole |= result.MayBeOtherRole;
                hasWrongAnswer |= result.HasWrongAnswer;
            }
        }
        catch (SocketException e)
        {
            // The rest of the URL can have a password.
            failures.Add($"{target.Scheme}://{target.Authority}{target.AbsolutePath}: {e.Message}");
        }

        return new ServiceReport(ServingStatus.NotServing, [], string.Join("; ", failures))
        {
            MayBeOtherRole = mayBeOtherRole,
            HasWrongAnswer = hasWrongAnswer,
        };
    }

    private static IPAddress Specified(IPAddress address)
    {
        if (address.Equals(IPAddress.Any))
            return IPAddress.Loopback;
        return address.Equals(IPAddress.IPv6Any) ? IPAddress.IPv6Loopback : address;
    }
}
