using System.Collections.Immutable;
using System.Net;
using GaleLb.Checks;
using GaleLb.Configuration.Options;
using GaleLb.DataPlane;
using GaleLb.Node.Checks;
using GaleLb.Platform;
using GaleLb.Rpc.V1;
using GaleLb.State.Nodes;
using GaleLb.State.Services;

namespace GaleLb.Node.SecondAddress;

/// <summary>
/// Finds this node's address in the other IP version, and whether its servers listen there. The usual check tells whether they work. Not
/// thread-safe.
/// </summary>
internal sealed class SecondAddressCheck(NodeOptions options, TimeProvider time, Action<string> log, Action<string> warn)
{
    private readonly CheckSecrets _secrets = new(options.Security.SecretsDirectory);

    /// <summary>The failures in a row at <see cref="_address"/>, by service.</summary>
    private Dictionary<string, int> _failures = [];
    private IPAddress? _address;
    private string _logged = "";

    public Func<IReadOnlyList<HostAddress>> ReadAddresses { get; init; } = HostAddress.ReadAll;

    public Func<string, IEnumerable<IPEndPoint>> ReadListeners { get; init; } = Listeners.Read;

    public bool IsWanted(GetConfigResponse config, IPAddress first) => options.Node.SecondIp is not null
        || (options.Node.FindsSecondIp && ServicesOf(config, first).Any(service => service.Addresses.Count > 0));

    /// <summary>Returns null if the node has no second address.</summary>
    public async Task<SecondReport?> RunAsync(GetConfigResponse config, IPAddress first, CancellationToken stop)
    {
        IPAddress? second = FindAddress(config, first);
        if (!Equals(second, _address))
            (_address, _failures) = (second, []);
        if (second is null)
        {
            if (options.Node.SecondIp is { } named)
                Warn($"second_ip {named} is not used, because it is on no interface of this host");
            else
                Log($"no second address: the interface of {first} has no lasting address of the other IP version");
            return null;
        }

        ServiceConfig[] services = [.. ServicesOf(config, first)];
        bool[] listens = await CheckListenersAsync(config, services, first, second, stop);
        stop.ThrowIfCancellationRequested();
        // A service that has never passed fails at once.
        int fall = options.HealthCheck.Fall;
        _failures = services.Zip(listens).ToDictionary(
            one => one.First.Name, one => one.Second ? 0 : Math.Min(fall, _failures.GetValueOrDefault(one.First.Name, fall) + 1));
        ImmutableArray<string> failing = NodeDescription.Canonical([.. _failures.Where(one => one.Value == fall).Select(one => one.Key)]);
        if (failing.IsEmpty)
            Log($"second address {second}");
        else
            Warn($"no server listens at the second address {second} for {string.Join(", ", failing)}; it gets no such clients");
        return new SecondReport(second, failing);
    }

    /// <summary>Writes a warning unless it is the same as the last line.</summary>
    public void Warn(string line)
    {
        if (line == _logged)
            return;
        _logged = line;
        warn($"warning: {line}");
    }

    /// <summary>Writes a line unless it is the same as the last one.</summary>
    private void Log(string line)
    {
        if (line != _logged)
            log(_logged = line);
    }

    /// <summary>A socket at :: usually takes IPv4 too.</summary>
    private static bool Takes(IPAddress listener, IPAddress address) => listener.Equals(IPAddress.Any)
        ? listener.AddressFamily == address.AddressFamily
        : listener.Equals(IPAddress.IPv6Any) || listener.MapToIPv6().Equals(address.MapToIPv6());

    /// <summary>The services that may have clients of the other IP version.</summary>
    private IEnumerable<ServiceConfig> ServicesOf(GetConfigResponse config, IPAddress first) => CheckPlan.Mine(options, config.Services)
        .Where(service => service is { Forwarding: "l4", TargetPort: > 0 and <= ushort.MaxValue })
        .Where(service => service.Addresses.Count == 0
            || service.Addresses.Any(text => IPAddress.TryParse(text, out IPAddress? one) && one.AddressFamily != first.AddressFamily));

    private IPAddress? FindAddress(GetConfigResponse config, IPAddress first)
    {
        IReadOnlyList<HostAddress> all = ReadAddresses();
        if (options.Node.SecondIp is { } named)
            return all.Any(one => one.Entry.Address.Equals(named)) ? named : null;
        return HostAddress.Choose(
            all, first, _address, config.Services.SelectMany(service => service.Addresses).ToHashSet(),
            [.. config.AllowedNetworks.Select(text => IPNetwork.Parse(text))]);
    }

    private async Task<bool[]> CheckListenersAsync(
        GetConfigResponse config, ServiceConfig[] services, IPAddress first, IPAddress second, CancellationToken stop)
    {
        using TimeLimit limit = new(options.HealthCheck.Timeout, time, stop);
        CheckRunner runner = new(_secrets, time) { Own = [second] };
        ImmutableArray<PortRange> proxyPorts = CheckPlan.ProxyPorts(options, config.Services);
        Dictionary<int, Task<bool>> connections = [];
        Dictionary<string, IPEndPoint[]> listeners = [];
        return await Task.WhenAll(services.Select(ListensAsync));

        Task<bool> ListensAsync(ServiceConfig service)
        {
            int port = CheckPlan.PortOf(options.Node, service), last = port + Math.Max(0, (int)service.LastPort - (int)service.Port);
            if (service.Protocol == "tcp" && last == port)
                return connections[port] = connections.GetValueOrDefault(port) ?? ConnectAsync(port);
            listeners[service.Protocol] = listeners.GetValueOrDefault(service.Protocol) ?? [.. ReadListeners(service.Protocol)];
            IPEndPoint[] open = Array.FindAll(listeners[service.Protocol], one => one.Port >= port && one.Port <= last);
            // A server in a container has no socket here, and the ports of a range may be open only while they are used.
            return Task.FromResult(open.Any(one => Takes(one.Address, second)) || !open.Any(one => Takes(one.Address, first)));
        }

        async Task<bool> ConnectAsync(int port)
        {
            CheckTarget target = new(ServiceCheck.Default, new(second, port)) { ExpectsHeader = proxyPorts.Any(p => p.Contains(port)) };
            return (await runner.RunAsync(target, limit.Token)).Outcome == CheckOutcome.Passed;
        }
    }
}
