using System.Diagnostics;
using GaleLb.Bpf.Tests.Support;
using GaleLb.DataPlane.Layout;

namespace GaleLb.Bpf.Tests.Fuzz;

/// <content>Checks SYNs that a node does not answer or refuses. The next SYN of the client may go to another node of the ring.</content>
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
