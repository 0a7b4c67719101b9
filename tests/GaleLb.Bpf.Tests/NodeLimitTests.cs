using GaleLb.Bpf.Tests.Support;
using GaleLb.DataPlane.Flows;
using GaleLb.DataPlane.Layout;
using GaleLb.DataPlane.Native;
using GaleLb.State.Forwarding;

namespace GaleLb.Bpf.Tests;

/// <summary>Tests max_connections: which node gets a new flow, and how many connections each node has.</summary>
public sealed class NodeLimitTests : IClassFixture<PacketRig>, IDisposable
{
    private const uint HourMs = 3_600_000;

    private readonly PacketRig _rig;
    private readonly NodeLimits? _limits;
    private readonly ulong _droppedBefore;
    private bool _ipv4 = true;

    public NodeLimitTests(PacketRig rig)
    {
        _rig = rig;
        if (!RootFactAttribute.CanRun)
            return;
        BpfMappedArray limits = rig.Map("node_limits").MapMemory(), givenUp = rig.Map("node_given_up").MapMemory();
        limits.Bytes.Clear();
        givenUp.Bytes.Clear();
        _limits = new NodeLimits(limits, givenUp) { AreCounted = true };
        _droppedBefore = Dropped();
    }

    public void Dispose() => _limits?.Dispose();

    [RootTheory]
    [InlineData(HashPolicy.FiveTuple, true)]
    [InlineData(HashPolicy.Source, true)]
    [InlineData(HashPolicy.FiveTuple, false)]
    public void Syn_NodeHasItsLimit_GoesToAnother(HashPolicy hash, bool ipv4)
    {
        _ipv4 = ipv4;
        Begin(nodes: 2, limited: 1, limit: 5, hash);

        int[] nodes = [.. Enumerable.Range(0, 60).Select(client => Connect(client))];

        nodes.Count(node => node == 0).Should().Be(5);
        nodes.Count(node => node == 1).Should().Be(55);
        _limits!.ReadOpen(new NodeIndex(ipv4 ? (ushort)0 : World.FirstSix)).Should().Be(5);
        Enumerable.Range(0, 60).Should().OnlyContain(
            client => NodeOf(Send(client, PacketBuilder.Ack)) == nodes[client], "open connections stay");
    }

    [RootFact]
    public void Syn_ManyBeforeAnyIsAnswered_DoNotExceedTheLimit()
    {
        Begin(nodes: 2, limited: 1, limit: 5);

        Enumerable.Range(0, 60).Select(BeginHandshake).Count(node => node == 0).Should().Be(5);
    }

    [RootFact]
    public void Syn_OneNodeOfTwentyHasRoom_FindsIt()
    {
        Begin(nodes: 20, limited: 19, limit: 1);
        for (int client = 0; client < 500; client++)
            Connect(client);
        Dropped().Should().BeLessThan(10, "about one in 700 does not find it at once");
        Enumerable.Range(0, 19).Sum(node => _limits!.ReadOpen(new NodeIndex((ushort)node))).Should().Be(19);
    }

    [RootTheory]
    [InlineData(PacketBuilder.Fin | PacketBuilder.Ack)]
    [InlineData(PacketBuilder.Rst | PacketBuilder.Ack)]
    public void Syn_AllNodesHaveTheirLimit_IsDroppedUntilAConnectionEnds(byte ending)
    {
        Begin(nodes: 2, limited: 2, limit: 3);
        for (int client = 0; client < 6; client++)
            Connect(client).Should().BeGreaterThanOrEqualTo(0);

        Connect(6).Should().Be(-1);
        Dropped().Should().Be(1);

        ParsedFrame atNode = ParsedFrame.From(Send(2, ending)!);
        if (ending != (PacketBuilder.Rst | PacketBuilder.Ack))
        {
            Connect(6).Should().Be(-1, "the node may still send data");
            Answer(atNode, ending);
        }

        Connect(6).Should().Be(NodeOf(atNode));
        Connect(7).Should().Be(-1);
    }

    [RootFact]
    public void Syn_FloodHasTakenTheLastPlaces_GoesOnAfterASecondWithoutExceedingTheLimit()
    {
        Begin(nodes: 1, limited: 1, limit: 2);
        for (int client = 100; client < 200; client++)
            BeginHandshake(client);
        Dropped().Should().Be(98);

        SetCrowded(secondsAgo: 1);

        Connect(0).Should().Be(0);
        Connect(1).Should().Be(0);
        Connect(2).Should().Be(-1);
        _limits!.ReadOpen(new NodeIndex(0)).Should().Be(2);
    }

    /// <summary>During a flood, more handshakes begin than there are places.</summary>
    [RootFact]
    public void Ack_OthersHaveTakenTheLastPlaces_IsForwardedOnceThereIsRoom()
    {
        Begin(nodes: 1, limited: 1, limit: 2);
        for (int client = 100; client < 200; client++)
            BeginHandshake(client);
        SetCrowded(secondsAgo: 1);
        byte[][] begun = [.. Enumerable.Range(0, 3).Select(client => Send(client, PacketBuilder.Syn)!)];
        foreach (byte[] syn in begun)
            Answer(ParsedFrame.From(syn), PacketBuilder.Syn | PacketBuilder.Ack);

        Enumerable.Range(0, 3).Select(client => NodeOf(Send(client, PacketBuilder.Ack))).Should().Equal(0, 0, -1);

        Send(0, PacketBuilder.Rst | PacketBuilder.Ack);
        NodeOf(Send(2, PacketBuilder.Ack)).Should().Be(0);
    }

    [RootFact]
    public void Datagram_NodeHasItsLimit_GoesToAnother()
    {
        Begin(nodes: 2, limited: 1, limit: 5);
        int[] nodes = [.. Enumerable.Range(0, 60).Select(Converse)];
        nodes.Count(node => node == 0).Should().Be(5);

        int Converse(int client)
        {
            byte[] asked = Send(client, protocol: PacketBuilder.Udp)!;
            Answer(ParsedFrame.From(asked), protocol: PacketBuilder.Udp);
            _rig.Age(2_000);
            return NodeOf(Send(client, protocol: PacketBuilder.Udp));
        }
    }

    [RootFact]
    public void Sweep_CountIsWrong_CorrectsIt()
    {
        Begin(nodes: 2, limited: 1, limit: 5);
        for (int client = 0; client < 60; client++)
            Connect(client);
        _rig.Map("node_limits").Update(0u, new GaleNodeLimit { Limit = 5, Connections = 77ul << 32 });

        Sweep();

        _limits!.ReadOpen(new NodeIndex(0)).Should().Be(5);
        _limits.ReadOpen(new NodeIndex(1)).Should().Be(55);
    }

    /// <summary>Connections begin and end before and behind the slot that the pass has reached.</summary>
    [RootFact]
    public void Sweep_FlowsChangeMeanwhile_CountsThemOnce()
    {
        Begin(nodes: 1, limited: 1, limit: 10_000);
        for (int client = 0; client < 600; client++)
            Connect(client);

        Sweep(meanwhile: step =>
        {
            Send(step, PacketBuilder.Rst | PacketBuilder.Ack);
            Connect(1_000 + (2 * step));
            Connect(1_001 + (2 * step));
        }, out int steps);

        steps.Should().BeInRange(20, 600);
        _limits!.ReadOpen(new NodeIndex(0)).Should().Be(600 + steps);
        Sweep();
        _limits.ReadOpen(new NodeIndex(0)).Should().Be(600 + steps);
    }

    [RootFact]
    public void Sweep_AnotherNodeHasTheIndexNow_DoesNotCountFlowsOfTheFormer()
    {
        Begin(nodes: 1, limited: 1, limit: 5);
        for (int client = 0; client < 3; client++)
            Connect(client);
        _rig.Map("nodes").Update(
            0u, new GaleNode { Address = GaleAddress.From(World.NodeFour(0)), Generation = 2, Flags = GaleNodeFlag.Valid });

        Sweep();

        _limits!.ReadOpen(new NodeIndex(0)).Should().Be(0);
    }

    [RootTheory]
    [InlineData(true)]
    [InlineData(false)]
    public void Sweep_HalfClosedFlowsAreSilentForTheirTimeout_FreesTheirPlaces(bool isClosedByNode)
    {
        Begin(nodes: 1, limited: 1, limit: 2);
        _rig.Map("config").TryLookUp(0u, out GaleConfig config);
        config.TimeoutMs[(int)GaleFlowState.Fin] = HourMs / 4;
        _rig.PutConfig(config);
        ParsedFrame[] atNode = [Open(0), Open(1)];
        if (isClosedByNode)
            Answer(atNode[0], PacketBuilder.Fin | PacketBuilder.Ack);
        else
            Send(0, PacketBuilder.Fin | PacketBuilder.Ack);
        _rig.Age(HourMs / 8);
        Sweep();
        Connect(2).Should().Be(-1);

        _rig.Age(HourMs / 4);
        Sweep();

        Connect(2).Should().Be(0);
        Answer(atNode[0], PacketBuilder.Rst);
        Connect(3).Should().Be(-1, "the flow gives its place back only once, and the open one keeps its place");
    }

    [RootFact]
    public void Sweep_NodeWasGivenUpAndHasReturned_CountsOnlyFlowsThatGoOn()
    {
        Begin(nodes: 1, limited: 1, limit: 3);
        ParsedFrame[] atNode = [Open(0), Open(1), Open(2)];
        _rig.Age(HourMs / 2);
        _limits!.NoteGivenUp(
            [new NodeRow(new NodeIndex(0), new Generation(1), "node", World.NodeFour(0), 0, NodeFlows.Refuse)],
            unchecked((uint)Environment.TickCount64 - 10_000));

        Send(0, PacketBuilder.Ack);
        Sweep();

        _limits.ReadOpen(new NodeIndex(0)).Should().Be(1);
        Enumerable.Range(3, 3).Select(Connect).Should().Equal(0, 0, -1);
        Answer(atNode[1], PacketBuilder.Rst);
        Connect(6).Should().Be(-1, "a former flow has no place to give back");
    }

    private ParsedFrame Open(int client)
    {
        Connect(client).Should().Be(0);
        return ParsedFrame.From(Send(client, PacketBuilder.Ack)!);
    }

    private void Begin(int nodes, int limited, uint limit, HashPolicy hash = HashPolicy.FiveTuple)
    {
        World.SetUp(_rig, nodes, slot => (ushort)(slot % nodes), hash, GaleConfigFlag.Limits);
        for (uint node = 0; node < limited; node++)
            _rig.Map("node_limits").Update(_ipv4 ? node : World.FirstSix + node, new GaleNodeLimit { Limit = limit });
    }

    /// <summary>Sends a SYN, and returns its node or -1. As long as a test calls only this, no time passes for the programs.</summary>
    private int BeginHandshake(int client)
    {
        int node = NodeOf(Send(client, PacketBuilder.Syn));
        SetCrowded(secondsAgo: -30);
        return node;
    }

    /// <summary>Returns the node that accepts the connection, or -1.</summary>
    private int Connect(int client)
    {
        if (Send(client, PacketBuilder.Syn) is not { } syn)
            return -1;
        Answer(ParsedFrame.From(syn), PacketBuilder.Syn | PacketBuilder.Ack);
        return NodeOf(Send(client, PacketBuilder.Ack));
    }

    /// <summary>Returns the frame that reaches the node; null if the packet is dropped.</summary>
    private byte[]? Send(int client, byte flags = 0, byte protocol = PacketBuilder.Tcp)
    {
        (uint verdict, byte[] frame) = _rig.Run(
            GaleObject.XdpPublic, PacketBuilder.Build(World.Client(_ipv4, client), World.Vip(_ipv4), protocol, flags));
        return Verdict.Name(GaleObject.XdpPublic, verdict) == Verdict.Redirect ? frame : null;
    }

    private void Answer(ParsedFrame atNode, byte flags = 0, byte protocol = PacketBuilder.Tcp) =>
        _rig.Run(GaleObject.TcPrivate, PacketBuilder.Build(atNode.Destination, atNode.Source, protocol, flags));

    private ulong Dropped() => _rig.Counters()[GaleReason.DropNodeFull].Packets - _droppedBefore;

    private static int NodeOf(byte[]? frame) => frame is null ? -1 : NodeOf(ParsedFrame.From(frame));

    private static int NodeOf(ParsedFrame frame) => frame.Destination.Address.GetAddressBytes()[^1];

    /// <summary>Sets when handshakes took the last places of the first node, if they have.</summary>
    private void SetCrowded(int secondsAgo)
    {
        _rig.Map("node_limits").TryLookUp(0u, out GaleNodeLimit limit);
        if (limit.CrowdedMs != 0)
            _rig.Map("node_limits").Update(0u, limit with { CrowdedMs = unchecked((uint)(Environment.TickCount64 - (1000 * secondsAgo))) });
    }

    private void Sweep() => Sweep(_ => { }, out _);

    private void Sweep(Action<int> meanwhile, out int steps)
    {
        steps = 0;
        _rig.Map("sweep").Update(0u, default(GaleSweep));
        _limits!.BeginPass();
        for (GaleSweep walked = default; walked.Next < (ulong)_rig.Table.Sets << 5; _rig.Map("sweep").TryLookUp(0u, out walked))
        {
            FlowSweeper.RunStep(_rig.Program(GaleObject.Sweep), slots: 100);
            meanwhile(steps++);
        }

        _limits.EndPass();
        _rig.Map("sweep").Update(0u, default(GaleSweep));
    }
}
