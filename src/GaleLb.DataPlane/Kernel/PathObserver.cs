using System.Collections.Immutable;
using System.Net;
using GaleLb.DataPlane.Layout;
using GaleLb.DataPlane.Maps;
using GaleLb.DataPlane.Netlink;
using GaleLb.DataPlane.Probes;
using GaleLb.DataPlane.Tracing;
using GaleLb.State.Forwarding;

namespace GaleLb.DataPlane.Kernel;

/// <summary>Reads the handshakes of clients, and sends probes with the next hops and addresses that the packet programs use.</summary>
internal sealed class PathObserver(
    KernelSetup setup, DataPlaneState state, PathSockets sockets, HandshakeReader handshakes, LocalAddresses local, LeasedAddresses leased,
    SourcePortReader ports, ReplicaSource replicas) : IPathObserver
{
    public ImmutableArray<PathHandshakes> TakeHandshakes()
    {
        lock (sockets.Gate)
        {
            return state.IsDisposed ? [] :
            [
                .. from path in handshakes.Take()
                   group path by path.Service into service
                   let packets = CounterReader.ReadTraffic(setup.Maps, service.Key).PacketsToNode
                   from path in service
                   select path with { ServicePackets = packets },
            ];
        }
    }

    public string? FindReturnObstacle(IPAddress? service, IPAddress client)
    {
        service ??= local.Binding.SelfAddresses.FirstOrDefault(own => own.AddressFamily == client.AddressFamily);
        lock (sockets.Gate)
        {
            if (state.IsDisposed)
                return null;
            return ReturnRoute.FindObstacle(sockets.Requests, sockets.ClientRoutes.Find(service, client), setup.Links.Public[0], client);
        }
    }

    public ImmutableArray<IPAddress?> SourcesFor(NodeIndex node, IPAddress address)
    {
        lock (sockets.Gate)
        {
            if (state.IsDisposed)
                return [];
            setup.Maps.NextHops.TryLookUp((uint)node.Value, out GaleNextHop hop);
            if (hop.IsLocal != 0 && !setup.Options.CopyFlows)
                return [];
            if (!setup.Options.SourceNat || !hop.SourceAddress.IsZero)
                return [null];
            // A router may filter the route to an address that this replica has taken over.
            IEnumerable<IPAddress> sources = ports.SourcePorts.Select(s => s.Address).Union(leased.Sources?.Announced ?? [])
                .Where(a => a.AddressFamily == address.AddressFamily);
            // The answers to a source address go to the replica that has it.
            return [.. setup.Options.CopyFlows ? sources.Intersect(leased.Held) : sources];
        }
    }

    public Task<ProbeResult> ProbeAsync(NodeProbe probe)
    {
        lock (sockets.Gate)
        {
            if (state.IsDisposed || sockets.Probes is null)
                return Without(ProbeAnswer.Unknown);
            setup.Maps.NextHops.TryLookUp((uint)probe.Node.Value, out GaleNextHop hop);
            bool isL2 = probe is { ServiceAddress: not null, IsTunneled: false };
            if (isL2 && (hop.Reach == GaleNextHopReach.NoL2 || MayBalanceAgain(probe.Address)))
                return Without(ProbeAnswer.Unknown);
            if (hop.State != GaleNextHopState.Resolved)
                return Without(ProbeAnswer.Unresolved);
            return RouteOf(probe, hop) is { } route ? sockets.Probes.SendAsync(route) : Without(ProbeAnswer.Unknown);
        }

        static Task<ProbeResult> Without(ProbeAnswer reason) => Task.FromResult(new ProbeResult(reason));
    }

    public ImmutableArray<MissedEchoes> ExchangeEchoes(IEnumerable<IPAddress> nodes, int small)
    {
        lock (sockets.Gate)
        {
            if (state.IsDisposed)
                return [];
            ImmutableArray<MissedEchoes> results =
            [
                .. from echo in sockets.Echoes
                   let answered = echo.Value.ReadAnswered(countsErrors: false)
                   where answered.Length > 0
                   select new MissedEchoes(echo.Key, answered.Skip(1).Count(isAnswered => !isAnswered), !answered[0]),
            ];
            sockets.CloseEchoes();
            foreach (IPAddress node in nodes)
            {
                if (EchoSocket.Open(node) is not { } echo)
                    continue;
                sockets.Echoes[node] = echo;
                for (int number = 0; number <= small && !echo.IsLocal; number++)
                    echo.Send(number == 0 ? PathSockets.ClientMtu : 0);
            }

            return results;
        }
    }

    public ulong CountPackets()
    {
        lock (sockets.Gate)
            return state.IsDisposed ? 0 : CounterReader.CountPackets(setup.Maps);
    }

    /// <summary>Whether an L2 frame for this node arrives at the public interface of a replica, which may take it for a client's.</summary>
    private bool MayBalanceAgain(IPAddress node) =>
        setup.Options.OneInterface && replicas.Read().Addresses.Any(replica => replica.Address.Equals(node));

    /// <summary>
    /// Chooses the addresses and the length of a probe. Returns null if the answer would not arrive at the private interface.
    /// </summary>
    private ProbeRoute? RouteOf(NodeProbe probe, GaleNextHop hop)
    {
        Route toNode = Route.Ask(sockets.Requests.Request, probe.Address);
        bool isSeen = hop.IsLocal != 0 ? probe.Source is not null : toNode.Ifindex == setup.Links.Private.Ifindex;
        IPAddress destination = probe.ServiceAddress ?? probe.Address;
        IPAddress?[] sources = [probe.Source, toNode.PreferredSource, .. local.PrivateSources];
        if (!isSeen || Array.Find(sources, a => a?.AddressFamily == destination.AddressFamily) is not { } source)
            return null;
        setup.Maps.Config.TryLookUp(0u, out GaleConfig config);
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
}
