using System.Collections.Immutable;
using System.Net;
using GaleLb.DataPlane.Addresses;
using GaleLb.DataPlane.Layout;
using GaleLb.DataPlane.Maps;
using GaleLb.DataPlane.Native;
using GaleLb.DataPlane.Netlink;
using GaleLb.DataPlane.Probes;
using GaleLb.DataPlane.Routing;
using GaleLb.DataPlane.Tracing;
using GaleLb.State.Forwarding;

namespace GaleLb.DataPlane.Kernel;

/// <content>Handshakes of clients, and probes with the next hops and addresses that the packet programs use.</content>
public sealed partial class KernelDataPlane : IPathObserver
{
    private const GaleConfigFlag RouteFlags = ClientRoutePlan.AllFlags;

    private readonly Lock _observing = new();
    private readonly HandshakeReader _handshakes;
    private readonly NetlinkSocket _pathRequests;
    private readonly ClientRouteMonitor _clientRoutes;

    /// <summary>Null if the kernel has refused its socket.</summary>
    private readonly ProbeSender? _probes;

    public IPathObserver Paths => this;

    public ImmutableArray<PathHandshakes> TakeHandshakes()
    {
        lock (_observing)
        {
            return _disposed ? [] :
            [
                .. from path in _handshakes.Take()
                   group path by path.Service into service
                   let packets = CounterReader.ReadTraffic(_programs.Maps, service.Key).PacketsToNode
                   from path in service
                   select path with { ServicePackets = packets },
            ];
        }
    }

    public string? FindReturnObstacle(IPAddress? service, IPAddress client)
    {
        service ??= SelfAddresses.FirstOrDefault(own => own.AddressFamily == client.AddressFamily);
        lock (_observing)
            return _disposed ? null : ReturnRoute.FindObstacle(_pathRequests, _clientRoutes.Find(service, client), _publicLinks[0], client);
    }

    public ImmutableArray<IPAddress?> SourcesFor(NodeIndex node, IPAddress address)
    {
        lock (_observing)
        {
            if (_disposed)
                return [];
            _programs.Maps.NextHops.TryLookUp((uint)node.Value, out GaleNextHop hop);
            if (hop.IsLocal != 0 && !_options.CopyFlows)
                return [];
            if (!_options.SourceNat || !hop.SourceAddress.IsZero)
                return [null];
            // A router may filter the route to an address that this replica has taken over.
            IEnumerable<IPAddress> sources = SourcePorts.Select(s => s.Address).Union(_routedSources?.Announced ?? [])
                .Where(a => a.AddressFamily == address.AddressFamily);
            // The answers to a source address go to the replica that has it.
            return [.. _options.CopyFlows ? sources.Intersect(HeldAddresses) : sources];
        }
    }

    public Task<ProbeResult> ProbeAsync(NodeProbe probe)
    {
        lock (_observing)
        {
            if (_disposed || _probes is null)
                return Without(ProbeAnswer.Unknown);
            _programs.Maps.NextHops.TryLookUp((uint)probe.Node.Value, out GaleNextHop hop);
            bool isL2 = probe is { ServiceAddress: not null, IsTunneled: false };
            if (isL2 && (hop.Reach == GaleNextHopReach.NoL2 || MayBalanceAgain(probe.Address)))
                return Without(ProbeAnswer.Unknown);
            if (hop.State != GaleNextHopState.Resolved)
                return Without(ProbeAnswer.Unresolved);
            return RouteOf(probe, hop) is { } route ? _probes.SendAsync(route) : Without(ProbeAnswer.Unknown);
        }

        static Task<ProbeResult> Without(ProbeAnswer reason) => Task.FromResult(new ProbeResult(reason));
    }

    /// <summary>Whether an L2 frame for this node arrives at the public interface of a replica, which may take it for a client's.</summary>
    private bool MayBalanceAgain(IPAddress node) =>
        _options.OneInterface && _readReplicas().Addresses.Any(replica => replica.Address.Equals(node));

    /// <summary>Returns null if the answer would not arrive at the private interface.</summary>
    private ProbeRoute? RouteOf(NodeProbe probe, GaleNextHop hop)
    {
        Route toNode = Route.Ask(_pathRequests.Request, probe.Address);
        bool isSeen = hop.IsLocal != 0 ? probe.Source is not null : toNode.Ifindex == _privateLink.Ifindex;
        IPAddress destination = probe.ServiceAddress ?? probe.Address;
        IPAddress?[] sources = [probe.Source, toNode.PreferredSource, .. _privateSources];
        if (!isSeen || Array.Find(sources, a => a?.AddressFamily == destination.AddressFamily) is not { } source)
            return null;
        _programs.Maps.Config.TryLookUp(0u, out GaleConfig config);
        int headers = ProbeFrame.IpLength(destination) + ProbeFrame.TcpLength;
        ProbeRoute route = new(
            hop.SourceMac, hop.DestinationMac, source, new IPEndPoint(destination, probe.Port), (ushort)(config.PublicMtu - headers));
        int largest = (probe.IsTunneled ? ProbeFrame.IpLength(probe.Address) : 0) + headers + Math.Min(route.Mss, probe.PaddedForMss);
        if (probe.PaddedForMss != 0)
            route = route with { PaddedLength = Math.Min(largest, (int)hop.Mtu) };
        if (!probe.IsTunneled)
            return route;
        GaleAddress tunnelSource = GaleAddress.From(probe.Address).IsIPv4 ? config.TunnelSourceV4 : config.TunnelSourceV6;
        return tunnelSource.IsZero ? null : route with { Tunnel = (tunnelSource.ToIPAddress(), probe.Address) };
    }

    private ClientRouteMonitor OpenClientRoutes(KernelMaps maps)
    {
        (GaleAddress address, GaleAddress mask) = _options.PrivateSubnet;
        int length = (int)UInt128.PopCount(Prefix.Of(mask.ToIPAddress()).Bits);
        Prefix? subnet = length == 0 ? null : Prefix.Of(address.ToIPAddress()).Cut(length);
        ClientRouteMap map = new(maps.ClientRoutes, plan =>
        {
            maps.ChangeMachine(plan.WithUsualNetworks);
            maps.ChangeConfig(config => config with { Flags = (config.Flags & ~RouteFlags) | plan.Flags });
        });
        RoutingSides sides = new([.. _publicLinks.Select(link => link.Ifindex)], _privateLink.Ifindex, subnet) { IsShared = _shouldShare };
        return new ClientRouteMonitor(sides, map.Write, _time);
    }

    private ProbeSender? OpenProbes(List<string> warnings)
    {
        try
        {
            return new ProbeSender(FrameSocket.Open(_privateLink.Ifindex), _programs.Maps.Probes.MapMemory(), _options.ProbePort, _time);
        }
        catch (BpfException e)
        {
            warnings.Add($"this replica cannot probe nodes on the path of clients: {e.Message}");
            return null;
        }
    }

    private void DisposePaths()
    {
        lock (_observing)
        {
            _probes?.Dispose();
            foreach ((NeighbourSocket socket, _) in _neighbourSockets.Values)
                socket.Dispose();
            _pathRequests.Dispose();
            _clientRoutes.Dispose();
        }
    }
}
