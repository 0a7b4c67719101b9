using System.Net;
using System.Net.Sockets;
using GaleLb.Checks;
using GaleLb.Configuration.Options;
using GaleLb.Node.Checks;
using GaleLb.Node.Forwarding;
using GaleLb.Rpc.V1;
using GaleLb.State.Services;

namespace GaleLb.Node.Faults;

/// <summary>Finds UDP servers that leave the source address of their answers to the kernel. Clients drop such answers.</summary>
/// <remarks>The health check cannot see that: it asks from the service address, which the kernel then chooses too.</remarks>
internal sealed class AnswerAddressCheck(NodeOptions options, Func<IPAddress, bool> isLocal, TimeProvider time)
{
    private readonly CheckRunner _runner = new(new CheckSecrets(options.Security.SecretsDirectory), time);

    /// <summary>Returns the cause and the remedy; null if no answer comes from a wrong address.</summary>
    /// <param name="service">An L2 or L3 service.</param>
    public async Task<string?> FindAsync(ServiceConfig service, IPAddress own, CancellationToken stop)
    {
        if (QuestionOf(service) is not { } check)
            return null;
        int port = check.Port > 0 ? check.Port : (int)service.TargetPort;
        // Without the address, the question would leave this host.
        foreach (IPAddress address in NodeServiceAddresses.Of(service).Where(isLocal))
        {
            using CancellationTokenSource limit = new(options.HealthCheck.Timeout, time);
            using CancellationTokenSource either = CancellationTokenSource.CreateLinkedTokenSource(limit.Token, stop);
            CheckTarget target = new(check, new IPEndPoint(address, port));
            IPAddress? sender = await _runner.FindAnswerAddressAsync(target, SourceFor(address, own), either.Token);
            // A stray datagram from another machine is no answer.
            if (sender is not null && !sender.Equals(address) && isLocal(sender))
            {
                return $"the server answers datagrams for {target.EndPoint} from {sender}, and clients drop such answers; bind it to "
                    + $"{address}, or let it answer from the address that was asked (unbound: interface-automatic: yes)";
            }
        }
        return null;
    }

    /// <summary>Returns the check of a service if it expects an answer from a UDP port that clients use.</summary>
    private static ServiceCheck? QuestionOf(ServiceConfig service)
    {
        if (service.Protocol != "udp" || CheckConfigReader.Read(service) is not { SpeaksUdp: true } check)
            return null;
        bool asks = check.Type == CheckType.Dns || check.Expect.Length > 0 || check.Steps.Any(step => !step.Sends);
        bool isOfClients = check.Port == 0 || (check.Port >= service.Port && check.Port <= Math.Max(service.Port, service.LastPort));
        return asks && (isOfClients || service.FurtherPorts.Contains(check.Port)) ? check : null;
    }

    private static IPAddress SourceFor(IPAddress service, IPAddress own)
    {
        if (own.AddressFamily == service.AddressFamily)
            return own;
        return service.AddressFamily == AddressFamily.InterNetwork ? IPAddress.Loopback : IPAddress.IPv6Loopback;
    }
}
