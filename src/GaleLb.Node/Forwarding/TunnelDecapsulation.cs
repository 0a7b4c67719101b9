using System.Collections.Immutable;
using System.Net;
using System.Net.Sockets;
using GaleLb.Configuration.Options;
using GaleLb.DataPlane.Decapsulation;
using GaleLb.Node.Hosting;

namespace GaleLb.Node.Forwarding;

/// <summary>
/// Ensures that packets of L3 services are decapsulated: by existing tunnel devices of the kernel, or by a packet program on
/// each interface at which they can arrive.
/// </summary>
/// <remarks>Never creates or changes tunnel devices. Not thread-safe.</remarks>
internal sealed class TunnelDecapsulation(NodeForwardingOptions options, IHostNetwork network, ITunnelHost host, NodeLog log) : IDisposable
{
    private readonly Dictionary<(string Name, int Index), InterfaceDecapsulation> _attached = [];
    private readonly HashSet<IPAddress> _replicas = [];
    private Dictionary<TunnelInterface, string> _failures = [];
    private ImmutableArray<TunnelInterface> _interfaces = [];
    private IPAddress _own = IPAddress.None;
    private ImmutableArray<IPAddress> _unwrapped = [];
    private string[] _ahead = [];
    private string? _lastLogged;
    private bool _isAbandoned;

    /// <summary>The settings that <see cref="Dispose"/> would restore.</summary>
    public ImmutableArray<(string Path, int Before, int Now)> Settings => [.. _attached.Values.SelectMany(one => one.Settings)];

    /// <summary>Why an interface that the replicas' packets take is not set up; null if all are.</summary>
    private string? Failure => _failures.Where(one => IsNeeded(one.Key)).Select(one => one.Value).FirstOrDefault();

    /// <summary>Notes replicas. The routes to them show where their packets arrive.</summary>
    public void AddReplicas(params IEnumerable<IPAddress> addresses) =>
        _replicas.UnionWith(addresses.Select(address => address.IsIPv4MappedToIPv6 ? address.MapToIPv4() : address));

    /// <param name="own">The address of this node, to which replicas send packets.</param>
    /// <param name="services">The destinations of the inner packets. <see cref="NodeServiceAddresses"/> adds them to this host.</param>
    /// <exception cref="HostNetworkException">This host cannot decapsulate the packets.</exception>
    public void Hold(IPAddress own, ImmutableArray<IPAddress> services)
    {
        if (options.Mode != NodeForwardingMode.L3)
            return;
        if (services.IsEmpty || IsLeftToTheKernel(own, services))
        {
            TakeOff();
            return;
        }
        ImmutableArray<TunnelInterface> interfaces = host.InterfacesFor(own, _replicas);
        (_own, _unwrapped, _lastLogged) = (own, services, null);
        Use(interfaces);
        if (Failure is { } failure && interfaces.Where(one => one.Role != TunnelRole.Possible).All(_failures.ContainsKey))
            throw new HostNetworkException(failure);
        if (_attached.Count == 0)
            throw new HostNetworkException(_failures.Values.FirstOrDefault() ?? "no interface of this host leads to a replica");
    }

    /// <summary>Follows changes of interfaces, routes and other TC programs since the last <see cref="Hold"/>.</summary>
    public void Follow()
    {
        if (_isAbandoned || _unwrapped.IsEmpty)
            return;
        try
        {
            ImmutableArray<TunnelInterface> interfaces = host.InterfacesFor(_own, _replicas);
            if (!interfaces.SequenceEqual(_interfaces))
                Use(interfaces);
            string[] ahead = [.. _attached.SelectMany(one => one.Value.Program.KeepFirst().Select(name => $"{name} on {one.Key.Name}"))];
            foreach (string program in ahead.Except(_ahead))
                log.Warn($"the TC program {program} runs ahead of gale-node, and can keep packets from being decapsulated");
            _ahead = ahead;
        }
        catch (HostNetworkException e)
        {
            LogOnce(e.Message);
        }
    }

    /// <summary>Returns the addresses whose packets are not decapsulated, each with the cause and the remedy.</summary>
    /// <param name="services">The addresses of L3 services.</param>
    /// <param name="failure">Why <see cref="Hold"/> has failed; null if it has not.</param>
    /// <exception cref="HostNetworkException">The kernel cannot be asked.</exception>
    public Dictionary<IPAddress, string> FindFaults(IPAddress own, IPAddress[] services, string? failure)
    {
        Dictionary<IPAddress, string> faults = [];
        if (services.Length == 0)
            return faults;
        // An operator may have set up one device for each replica.
        TunnelDevice[] devices = [.. host.Devices().Select(device => device with { Remote = null })];
        foreach (IPAddress address in services.Where(address => !devices.Any(device => device.Takes(own, IsV6(address)))))
        {
            string remedy = options.Mode == NodeForwardingMode.L3
                ? failure ?? "add it to forwarding.addresses in node.toml"
                : "set forwarding.mode = \"l3\" in node.toml";
            if (!_unwrapped.Contains(address) || (failure is not null && _attached.Count == 0))
                faults[address] = $"nothing on the host decapsulates the packets for {address}; {remedy}";
            else if (Failure is { } partial)
                faults[address] = partial;
        }
        return faults;
    }

    /// <summary>Leaves the program and the settings as they are, because another process has taken them over.</summary>
    public void Abandon() => _isAbandoned = true;

    public void Dispose()
    {
        if (!_isAbandoned)
            TakeOff();
    }

    /// <summary>If an interface has the node's address, a route by another one may carry only heartbeats.</summary>
    private bool IsNeeded(TunnelInterface device) =>
        device.Role == (_interfaces.Any(one => one.Role == TunnelRole.Addressed) ? TunnelRole.Addressed : TunnelRole.Routed);

    private void Use(ImmutableArray<TunnelInterface> interfaces)
    {
        foreach (((string Name, int Index) device, InterfaceDecapsulation attached) in _attached.ToArray())
        {
            if (interfaces.Any(one => (one.Name, one.Index) == device) && attached.Program.IsAttached)
                continue;
            _attached.Remove(device);
            attached.Dispose();
        }
        Dictionary<TunnelInterface, string> failures = [];
        foreach (TunnelInterface device in interfaces)
        {
            try
            {
                SetUp(device);
            }
            catch (HostNetworkException e)
            {
                failures[device] = $"{device.Name} cannot take l3 packets: {e.Message}";
                if (failures[device] != _failures.GetValueOrDefault(device))
                    log.Warn(failures[device]);
            }
        }
        (_interfaces, _failures) = (interfaces, failures);
    }

    private void SetUp(TunnelInterface device)
    {
        if (!_attached.TryGetValue((device.Name, device.Index), out InterfaceDecapsulation? attached))
        {
            IUnwrapper program = host.Attach(device.Name, options.Decapsulation switch
            {
                NodeDecapsulation.Xdp => DecapsulationHook.Xdp,
                NodeDecapsulation.Tc => DecapsulationHook.Tc,
                _ => DecapsulationHook.Auto,
            });
            _attached[(device.Name, device.Index)] = attached = new InterfaceDecapsulation(device.Name, program, network, log);
            log.Write($"packets for service addresses are decapsulated {program.Description}");
        }
        attached.Program.Hold(_own, _unwrapped);
        // A strict filter on an interface without a route to the replicas says that their packets are not expected there.
        if (device.Role == TunnelRole.Possible)
            attached.RestoreReversePath();
        else if (!_unwrapped.All(IsV6))
            attached.LoosenReversePath();
    }

    private bool IsLeftToTheKernel(IPAddress own, ImmutableArray<IPAddress> services)
    {
        if (options.Decapsulation is NodeDecapsulation.Xdp or NodeDecapsulation.Tc)
            return false;
        ImmutableArray<TunnelDevice> devices = host.Devices();
        SortedSet<string> used = new(StringComparer.Ordinal);
        foreach (bool isV6 in services.Select(IsV6).Distinct())
        {
            TunnelDevice? taker = devices.FirstOrDefault(device => device.Takes(own, isV6));
            if (taker is null && options.Decapsulation == NodeDecapsulation.Auto)
                return false;
            if (taker is null)
            {
                string found = devices.IsEmpty ? "there is none" : $"there are {string.Join(", ", devices.Select(device => device.Name))}";
                throw new HostNetworkException(
                    $"forwarding.decapsulation is \"kernel\", but no active tunnel device accepts {Family(isV6)} inside "
                    + $"{Family(IsV6(own))} "
                    + $"for {own} from any sender ({found}); set one up, or set it to \"xdp\"");
            }
            used.Add(taker.Name);
        }
        LogOnce($"packets for service addresses are decapsulated by {string.Join(" and ", used)}");
        return true;
    }

    private void TakeOff()
    {
        _unwrapped = [];
        Use([]);
    }

    private void LogOnce(string message)
    {
        if (message != _lastLogged)
            log.Write(message);
        _lastLogged = message;
    }

    private static bool IsV6(IPAddress address) => address.AddressFamily == AddressFamily.InterNetworkV6;

    private static string Family(bool isV6) => isV6 ? "IPv6" : "IPv4";
}
