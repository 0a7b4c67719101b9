using System.Collections.Immutable;
using System.Net;
using GaleLb.Configuration.Options;
using GaleLb.Node.Hosting;
using GaleLb.Rpc.V1;

namespace GaleLb.Node.Forwarding;

/// <summary>Configures this host for the L2 and L3 services of the node. A failed step affects only the services that need it.</summary>
/// <remarks>Thread-safe.</remarks>
internal sealed class HostSetup(NodeOptions options, NodeServiceAddresses addresses, TunnelDecapsulation tunnel, NodeLog log)
{
    /// <summary>The default of flow_grace, for replicas that do not report theirs.</summary>
    private const ulong AssumedGraceMs = 30_000;

    private static readonly TimeSpan FollowInterval = TimeSpan.FromSeconds(1);

    private readonly Lock _gate = new();
    private IPAddress _own = IPAddress.None;
    private ServiceConfig[] _direct = [];
    private string? _lastLogged;
    private bool _hasBegun;

    /// <summary>Ends the keeper of an earlier process, and returns what it has kept; null if there is none.</summary>
    public Func<HostChanges?> TakeOver { get; init; } = () => null;

    /// <summary>Notes the address of a connected replica, of which the file may have only the host name.</summary>
    public void AddReplica(IPAddress address)
    {
        lock (_gate)
            tunnel.AddReplicas(address);
    }

    /// <summary>Configures the host, as far as the configuration has changed or failed the last time.</summary>
    /// <param name="own">The address of this node, to which replicas send packets.</param>
    /// <param name="services">The services of the cluster.</param>
    /// <returns>The names of the services for which this host cannot receive packets.</returns>
    public ImmutableArray<string> Hold(IPAddress own, IReadOnlyCollection<ServiceConfig> services)
    {
        using Lock.Scope scope = _gate.EnterScope();
        _own = own;
        _direct = [.. services.Where(service => service.Forwarding is "l2" or "l3" && options.Node.Offers(service.Name, service.Group))];
        ImmutableArray<IPAddress> wanted = NodeServiceAddresses.Wanted(options, services);
        // Without a mode, this process may lack the privileges to clean up, so a keeper does that itself.
        if (!_hasBegun && options.Forwarding.Mode != NodeForwardingMode.None && TakeOver() is { } former)
            addresses.Adopt(former, wanted);
        _hasBegun = true;
        addresses.Hold(wanted);
        ImmutableArray<IPAddress> held = [.. wanted.Except(addresses.Refused)];
        bool isUnwrapped = TryUnwrap(own, held);
        return [.. services.Where(CannotReceive).Select(service => service.Name)];

        bool CannotReceive(ServiceConfig service)
        {
            // With NAT, a node does not need the service address, even if another service uses the same one.
            if (service.Forwarding == "l4")
                return false;
            if (Has(service, addresses.Refused))
                return true;
            return !isUnwrapped && service.Forwarding == "l3" && Has(service, held);
        }
    }

    /// <summary>Lets the decapsulation follow interfaces and routes until the timer is disposed, also while no replica answers.</summary>
    public ITimer? FollowInterfaces(TimeProvider time)
    {
        return options.Forwarding.Mode == NodeForwardingMode.L3 ? time.CreateTimer(Follow, null, FollowInterval, FollowInterval) : null;

        void Follow(object? state)
        {
            lock (_gate)
                tunnel.Follow();
        }
    }

    /// <summary>Passes the setup to a keeper if open connections need it. Otherwise, this process removes it when it ends.</summary>
    /// <param name="hasConnections">Returns whether one of the addresses has a TCP connection.</param>
    /// <param name="startKeeper">Takes the setup and the longest flow_grace in milliseconds, and returns the id of the process.</param>
    public void HandOver(Func<ImmutableArray<IPAddress>, bool> hasConnections, Func<HostChanges, ulong, int> startKeeper)
    {
        using Lock.Scope scope = _gate.EnterScope();
        HostChanges changes = addresses.Changes;
        IEnumerable<ServiceConfig> tcpServices = _direct.Where(service => service.Protocol == "tcp");
        ulong graceMs = tcpServices.Select(service => service.HasFlowGraceMs ? service.FlowGraceMs : AssumedGraceMs).DefaultIfEmpty().Max();
        try
        {
            if (graceMs == 0 || changes.Addresses.IsEmpty || !hasConnections(changes.Addresses))
                return;
            int keeper = startKeeper(changes with { Settings = changes.Settings.AddRange(tunnel.Settings) }, graceMs);
            addresses.Abandon();
            tunnel.Abandon();
            log.Write($"process {keeper} keeps the service addresses for open connections; under systemd, it needs KillMode=process");
        }
        catch (HostNetworkException e)
        {
            log.Warn($"open connections of l2 and l3 services cannot be kept: {e.Message}");
        }
    }

    /// <inheritdoc cref="IHostNetwork.IsLocal"/>
    public bool IsLocal(IPAddress address) => addresses.IsLocal(address);

    /// <summary>Finds out whether the host is prepared for the services of the last <see cref="Hold"/>, by whatever means.</summary>
    /// <returns>The node's address, and its L2 and L3 services, each with a cause and remedy if the host is not prepared.</returns>
    /// <exception cref="HostNetworkException">The kernel cannot be asked.</exception>
    public (IPAddress Own, (ServiceConfig Service, string? Fault)[] Services) Inspect()
    {
        using Lock.Scope scope = _gate.EnterScope();
        HashSet<IPAddress> missing = [.. _direct.SelectMany(NodeServiceAddresses.Of).Distinct().Where(address => !IsLocal(address))];
        Dictionary<IPAddress, string> wrapped = tunnel.FindFaults(
            _own, [.. _direct.Where(service => service.Forwarding == "l3").SelectMany(NodeServiceAddresses.Of)], _lastLogged);
        return (_own, [.. _direct.Select(service => (service, FaultOf(service)))]);

        string? FaultOf(ServiceConfig service)
        {
            IPAddress[] all = [.. NodeServiceAddresses.Of(service)];
            if (all.FirstOrDefault(missing.Contains) is { } address)
                return $"the host lacks the service address {address}; {RemedyFor(service, address)}";
            return service.Forwarding == "l3" && all.FirstOrDefault(wrapped.ContainsKey) is { } first ? wrapped[first] : null;
        }
    }

    private string RemedyFor(ServiceConfig service, IPAddress missing)
    {
        NodeForwardingOptions forwarding = options.Forwarding;
        if (options.LoadBalancers.Any(replica => missing.Equals(replica.Ip)))
            return "it is a replica's own, so change the addresses of the service";
        if (forwarding.Mode < (service.Forwarding == "l3" ? NodeForwardingMode.L3 : NodeForwardingMode.L2))
        {
            // One mode must serve all services.
            return $"set forwarding.mode = \"{(_direct.Any(other => other.Forwarding == "l3") ? "l3" : "l2")}\" in node.toml";
        }
        return forwarding.Addresses.IsEmpty || forwarding.Addresses.Contains(missing)
            ? $"gale-node cannot add it to {forwarding.Device} and logs why: check its privileges, and forwarding.device in node.toml"
            : "add it to forwarding.addresses in node.toml";
    }

    private bool TryUnwrap(IPAddress own, ImmutableArray<IPAddress> held)
    {
        try
        {
            tunnel.AddReplicas(options.LoadBalancers.Select(replica => replica.Ip).OfType<IPAddress>());
            tunnel.Hold(own, held);
            _lastLogged = null;
            return true;
        }
        catch (HostNetworkException e)
        {
            if (e.Message != _lastLogged)
                log.Warn($"{e.Message}; l3 services are reported as not serving");
            _lastLogged = e.Message;
            return false;
        }
    }

    private static bool Has(ServiceConfig service, ImmutableArray<IPAddress> addresses) =>
        NodeServiceAddresses.Of(service).Any(addresses.Contains);
}
