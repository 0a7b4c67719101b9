using System.Diagnostics;
using System.Net;
using GaleLb.DataPlane.Layout;
using GaleLb.DataPlane.Native;
using static GaleLb.Bpf.Tests.Support.PacketBuilder;

namespace GaleLb.Bpf.Tests.Support;

/// <summary>
/// Sends SYNs to a service of <see cref="World"/> whose first SYNs avoid nodes, and the answers of these. Time passes only by
/// <see cref="Pass"/>, with an error of one tick of the programs' clock.
/// </summary>
internal sealed class SynRig
{
    public const uint Start = 5_000;

    /// <summary>MSS 9000, SACK, time stamps, a window scale, and Multipath TCP.</summary>
    private static readonly byte[] Options = Convert.FromHexString("020423280402080a0000000100000000010303071e040101");
    private static readonly TimeSpan PauseMax = TimeSpan.FromMilliseconds(4);

    private readonly PacketRig _rig;
    private readonly bool _ipv4;
    private readonly int _nodes;
    private long _pausedAt = Environment.TickCount64;
    private int _clients;
    private bool _wasPaused;

    private SynRig(PacketRig rig, bool ipv4, int nodes, GaleConfigFlag flags)
    {
        (_rig, _ipv4, _nodes) = (rig, ipv4, nodes);
        World.SetUp(rig, nodes, slot => (ushort)(slot % nodes), flags: flags | GaleConfigFlag.ClampMss);
        rig.AvoidNodes();
        foreach (string map in (string[])["node_limits", "client_nodes"])
        {
            using BpfMappedArray memory = rig.Map(map).MapMemory();
            memory.Bytes.Clear();
        }
    }

    public IPEndPoint Vip => World.Vip(_ipv4);

    /// <summary>
    /// Returns what a scenario observes. The programs compare times of some milliseconds, so a run counts only if the machine has not
    /// paused this thread at a packet. The result has no part in that.
    /// </summary>
    public static T Observe<T>(PacketRig rig, Func<SynRig, T> scenario, bool ipv4 = true, int nodes = 3, GaleConfigFlag flags = default)
    {
        for (int run = 0; run < 100; run++)
        {
            SynRig syns = new(rig, ipv4, nodes, flags);
            T observed = scenario(syns);
            if (!syns._wasPaused)
                return observed;
        }

        throw new TimeoutException("The machine has paused each run.");
    }

    /// <summary>Returns the number of the node that gets a frame; null if it is for none.</summary>
    public static int? NodeOf(ParsedFrame? frame) =>
        frame?.Destination.Port == 8080 ? frame.Destination.Address.GetAddressBytes()[^1] : null;

    public void Change(Func<GaleService, GaleService> change) => new ChoiceRig(_rig).Change(change);

    public void Pass(int milliseconds) => _pausedAt += milliseconds;

    /// <summary>Returns a new client for which the ring names a node.</summary>
    public IPEndPoint ClientOf(int node, bool sourceOnly = false)
    {
        IPEndPoint client;
        do
        {
            client = World.Client(_ipv4, ++_clients);
        }
        while (RingModel.Slot(client, Vip, Tcp, sourceOnly, World.Seed) % _nodes != node);
        return client;
    }

    /// <summary>Sends the SYN of a new client for which the ring names a node.</summary>
    public ParsedFrame? Begin(int node, bool sourceOnly = false) => FromClient(ClientOf(node, sourceOnly), Syn);

    /// <summary>Returns what leaves the replica; null if the segment is dropped or passed.</summary>
    public ParsedFrame? FromClient(IPEndPoint client, byte flags) => Run(
        GaleObject.XdpPublic,
        flags == Syn
            ? Build(client, Vip, Tcp, Syn, sequence: Start, options: Options)
            : Build(client, Vip, Tcp, flags, sequence: Start + 1, acknowledged: 2));

    /// <inheritdoc cref="FromClient"/>
    public ParsedFrame? Answer(ParsedFrame? atNode, byte flags, uint acknowledged = Start + 1) => atNode is null
        ? null
        : Run(GaleObject.TcPrivate, Build(atNode.Destination, atNode.Source, Tcp, flags, acknowledged: acknowledged));

    public ParsedFrame? Accept(ParsedFrame? atNode) => Answer(atNode, Syn | Ack);

    /// <summary>Takes more than a tick, so that the error of the clock cannot put a refusal before its SYN.</summary>
    public ParsedFrame? Refuse(ParsedFrame? atNode)
    {
        Pass(12);
        return Answer(atNode, Rst | Ack);
    }

    /// <summary>Lets all nodes refuse a SYN. Returns these, and the frame that the last refusal has become.</summary>
    public (int[] Nodes, ParsedFrame? Last) RefuseAll(ParsedFrame? atNode)
    {
        List<int> nodes = [];
        for (; NodeOf(atNode) is { } node && nodes.Count < 10; atNode = Refuse(atNode))
            nodes.Add(node);
        return ([.. nodes], atNode);
    }

    private ParsedFrame? Run(string program, byte[] frame)
    {
        long began;
        do
        {
            (began, long now) = (Stopwatch.GetTimestamp(), Environment.TickCount64);
            _rig.AgeFlows(unchecked((uint)(_pausedAt - now)));
            _rig.AgeNodes(unchecked((uint)(_pausedAt - now)), World.FirstSix + _nodes);
            _pausedAt = now;
        }
        while (Stopwatch.GetElapsedTime(began) > PauseMax);
        (uint verdict, byte[] after) = _rig.Run(program, frame);
        _wasPaused |= Stopwatch.GetElapsedTime(began) > 2 * PauseMax;
        return Verdict.Name(program, verdict) == Verdict.Redirect ? ParsedFrame.From(after) : null;
    }
}
