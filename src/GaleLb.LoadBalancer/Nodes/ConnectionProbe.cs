using System.Collections.Immutable;
using System.Net;
using System.Net.Sockets;
using System.Runtime.InteropServices;
using GaleLb.Checks;
using GaleLb.State.Forwarding;
using GaleLb.State.Services;

namespace GaleLb.LoadBalancer.Nodes;

/// <summary>Connects to the TCP services of nodes that have not answered clients, to find out which of them are alive.</summary>
internal sealed class ConnectionProbe(Func<ForwardingTable> table, TimeProvider time)
{
    /// <summary>
    /// Includes the second SYN, which follows after a second. The first one may meet a full queue or a short pause of a healthy node.
    /// </summary>
    private static readonly TimeSpan Timeout = TimeSpan.FromMilliseconds(1200);

    private const int EndpointsMax = 8;
    private const int NeighboursMax = 3;

    /// <summary>Returns the nodes that answer, and those of which this replica cannot tell.</summary>
    public async Task<IReadOnlySet<string>> FindAnsweringAsync(IEnumerable<string> nodes, CancellationToken stop)
    {
        ForwardingTable current = table();
        string[] names = [.. nodes.Distinct(StringComparer.Ordinal)];
        bool[] answers = await Task.WhenAll(names.Select(name => AnswersAsync(current, name, stop)));
        return names.Where((_, index) => answers[index]).ToHashSet(StringComparer.Ordinal);
    }

    private async Task<bool> AnswersAsync(ForwardingTable current, string name, CancellationToken stop)
    {
        NodeRow? node = current.Nodes.Where(n => n.Name == name).Present().FirstOrDefault();
        if (node is null)
            return true;
        RingRow[] rings = [.. RingsOf(current.Rings, node)];
        ImmutableArray<Target> targets = TargetsOf(current, rings, node);
        if (targets.IsEmpty)
            return true;
        Task<bool> own = AnyAnswersAsync(targets, stop), neighbours = AnyAnswersAsync(NeighboursOf(current, rings, node), stop);
        // If no other node answers either, the cause may be a firewall, the network or a general overload. This replica cannot tell then.
        return await own || !await neighbours;
    }

    private async Task<bool> AnyAnswersAsync(IEnumerable<Target> targets, CancellationToken stop) =>
        (await Task.WhenAll(targets.Select(target => AnswersAsync(target, stop)))).Contains(true);

    /// <summary>The endpoints of other nodes for the services that they share with this one.</summary>
    private static IEnumerable<Target> NeighboursOf(ForwardingTable current, RingRow[] rings, NodeRow node)
    {
        HashSet<NodeIndex> others = [.. rings.SelectMany(r => r.Slots.Where(i => i != node.Index).Distinct().Take(NeighboursMax))
            .Take(NeighboursMax)];
        return current.Nodes.Where(n => others.Contains(n.Index)).SelectMany(n => TargetsOf(current, RingsOf(rings, n), n))
            .Take(EndpointsMax);
    }

    private static IEnumerable<RingRow> RingsOf(IEnumerable<RingRow> rings, NodeRow node) =>
        rings.Where(r => MemoryMarshal.Cast<NodeIndex, ushort>(r.Slots.AsSpan()).Contains(node.Index.Value));

    /// <summary>
    /// The endpoints to connect to. In L2 and L3, the service may listen on its own address only, and in a range on some of the ports only.
    /// Services that are not checked, such as those of UDP, may work as well. In these cases, a refused connection shows that the machine
    /// is alive.
    /// </summary>
    private static ImmutableArray<Target> TargetsOf(ForwardingTable current, IEnumerable<RingRow> rings, NodeRow node)
    {
        HashSet<RingId> ids = [.. rings.Select(r => r.Id)];
        ServiceRow[] served = [.. current.Services.Where(s => s.Ring is { } ring && ids.Contains(ring))];
        bool aliveIfRefused = served.Length > EndpointsMax
            || served.Any(s => s.Protocol != Protocol.Tcp || s.Forwarding != ForwardingMode.L4 || s.IsRange);
        return
        [
            .. served.Where(s => s.Protocol == Protocol.Tcp)
                .Select(s => new Target(new IPEndPoint(node.Address, s.PortAt(node, s.Port)), aliveIfRefused))
                .Distinct().Take(EndpointsMax),
        ];
    }

    private async Task<bool> AnswersAsync(Target target, CancellationToken stop)
    {
        using Socket socket = ProbeSocket.CreateUnseen(target.Endpoint.AddressFamily);
        Task connecting = socket.ConnectAsync(target.Endpoint, stop).AsTask();
        await Task.WhenAny(connecting, Task.Delay(Timeout, time, stop));
        // If this process was delayed, the answer may have arrived in time all the same.
        if (!connecting.IsCompleted && !socket.Poll(0, SelectMode.SelectWrite))
        {
            _ = connecting.ContinueWith(
                static aborted => aborted.Exception, CancellationToken.None, TaskContinuationOptions.ExecuteSynchronously,
                TaskScheduler.Default);
            return false;
        }
        try
        {
            await connecting;
            return true;
        }
        catch (SocketException error)
        {
            return error.SocketErrorCode == SocketError.ConnectionRefused && target.AliveIfRefused;
        }
    }

    private readonly record struct Target(IPEndPoint Endpoint, bool AliveIfRefused);
}
