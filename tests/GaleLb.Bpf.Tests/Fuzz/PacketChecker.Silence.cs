using System.Diagnostics;
using GaleLb.Bpf.Tests.Support;
using GaleLb.DataPlane.Layout;
using static System.Buffers.Binary.BinaryPrimitives;
using static GaleLb.Bpf.Tests.Fuzz.InvariantException;

namespace GaleLb.Bpf.Tests.Fuzz;

/// <content>Checks SYNs that a node does not answer or refuses. They, or the client's next ones, may go to another node.</content>
internal sealed partial class PacketChecker
{
    /// <summary>
    /// A SYN that arrives sooner counts as a duplicate. The value is lower than in the programs, because their clock is coarse.
    /// </summary>
    private const long RepeatMs = 490;

    private readonly Stopwatch _watch = Stopwatch.StartNew();
    private readonly Dictionary<FiveTuple, long> _asked = [];
    private readonly HashSet<FiveTuple> _refused = [];
    private readonly Dictionary<FiveTuple, int> _movedTo = [];
    // perhaps: the SYN was dropped, for example because it is too big for its next hop
    private readonly HashSet<FiveTuple> _movedUnseen = [];

    /// <summary>The last SYN of each client that a node has got, unless it had more than a header, and how often it has moved.</summary>
    private readonly Dictionary<FiveTuple, (byte[] Header, int Moves)> _wholeSyns = [];
    private long _passedMs;
    private long _ranMs;

    public long NowMs => _watch.ElapsedMilliseconds + _passedMs;

    /// <summary>Advances the time.</summary>
    public void Pass(uint milliseconds) => _passedMs += milliseconds;

    /// <summary>
    /// Records that a packet of a node was dropped that may have refused a SYN. <paramref name="client"/> is null if the load balancer
    /// itself answered the SYN.
    /// </summary>
    private void NoteRefusal(FiveTuple? client)
    {
        if (client is { } known)
            _refused.Add(known);
        else
            _refused.UnionWith(_unseen.Where(t => t.Protocol == PacketBuilder.Tcp));
    }

    private void NoteSyn(in FiveTuple client, ReadOnlySpan<byte> atNode, in FrameView view, int moves)
    {
        byte[] header = atNode.Slice(view.L4, view.TcpHeader).ToArray();
        if (_keptSyns.ContainsKey(client))
            _keptSyns[client] = header;
        if (view is { Fragment: FragmentKind.None, HasOptions: false } && view.IpLength == view.IpHeader + view.TcpHeader)
            _wholeSyns[client] = (header, moves);
        else
            _wholeSyns.Remove(client);
    }

    /// <summary>Whether a packet of the private side has become a SYN for a next hop.</summary>
    private bool IsSynForNode(ReadOnlySpan<byte> before, ReadOnlySpan<byte> after) =>
        HopOf(after) >= 0 && !after[..12].SequenceEqual(before[..12]) && IsSyn(after);

    /// <summary>Checks the SYN into which a node's refusal has been turned.</summary>
    /// <param name="answer">The addresses and ports of that node's packets.</param>
    /// <param name="sequence">The number of the SYN that it has refused.</param>
    private FuzzOutcome CheckMovedSyn(in FiveTuple client, in FiveTuple answer, uint sequence, ReadOnlySpan<byte> after)
    {
        Check(_wholeSyns.TryGetValue(client, out (byte[] Header, int Moves) syn), "a SYN with data is never repeated", $"{client}");
        Check(ReadUInt32BigEndian(syn.Header.AsSpan(4)) == sequence, "only its own refusal moves a SYN", $"it names {sequence}");
        Check(syn.Moves < 2, "a SYN goes to three nodes at most", $"{client}");
        Check(!_established.Contains(client), "a connection keeps its node", $"{client}");
        int hop = HopOf(after), left = world.NodeOf(answer.Source);
        FrameView.Parse(after).TryReadPorts(after, out FrameView now);
        Check(hop != left && !world.IsGivenUp(hop), "a refused SYN goes to another node", $"from node {left} to {hop}");
        Check(world.NodeOf(now.Tuple.Destination) == hop, "node and hop agree", $"hop of node {hop}");
        NoteRefusal(client);
        CheckFlow(
            client, opens: true, world.Service(client.Destination, client.DestinationPort, client.Protocol)!, left,
            new Translation(now.Tuple.Source, now.Tuple.SourcePort, now.Tuple.Destination, now.Tuple.DestinationPort));
        CheckSame(after, ExpectedFrame.MovedSyn(world.Hops[hop], now.Tuple, syn.Header), "the client's last SYN");
        NoteSyn(client, after, now, syn.Moves + 1);
        return FuzzOutcome.AnsweredRefusal;
    }

    /// <summary>Whether a new flow may get another node than the one that the ring selects.</summary>
    private bool MayMove(in FiveTuple client, FuzzService service, int node, int toNode) =>
        FuzzWorld.AreInOneRing(service, node, toNode)
        && (service.Policy.HasFlag(GaleServiceFlag.Least) || (client.Protocol == PacketBuilder.Tcp
            && (_refused.Contains(client) || (_asked.TryGetValue(client, out long at) && NowMs - at >= RepeatMs))));

    /// <summary>Returns the node that must get a packet of L2 or L3.</summary>
    private int StatelessNode(in FrameView view, FuzzService service, in FiveTuple choosing, int hop)
    {
        int node = FuzzWorld.Choose(service, choosing);
        if (hop == node || choosing.Protocol != PacketBuilder.Tcp || !FuzzWorld.AreInOneRing(service, node, hop))
            return node;
        bool repeats = _movedUnseen.Remove(choosing) || (choosing == view.Tuple && Opens(view) && NowMs >= RepeatMs);
        if (repeats)
            _movedTo[choosing] = hop;
        return repeats || _movedTo.GetValueOrDefault(choosing, -1) == hop ? hop : node;
    }
}
