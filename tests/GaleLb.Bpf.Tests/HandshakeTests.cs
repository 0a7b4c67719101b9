using GaleLb.Bpf.Tests.Support;
using GaleLb.DataPlane.Layout;
using static GaleLb.Bpf.Tests.Support.PacketBuilder;

namespace GaleLb.Bpf.Tests;

/// <summary>Distant clients during a flood of SYNs.</summary>
public sealed class HandshakeTests(PacketRig rig) : IClassFixture<PacketRig>
{
    /// <summary>As many as a new flow tries in order, so that no result depends on the random ones.</summary>
    private const int Ports = 4;
    private const uint RoundTripMs = 650;

    private readonly Dialogue _talk = new(rig);
    private int _flooder = 1_000;

    [RootFact]
    public void Flood_DuringAHandshake_IsDroppedAndCounted()
    {
        SetUp(rig, Ports);
        ulong before = rig.Counters()[GaleReason.DropHandshakes].Packets;
        ParsedFrame atNode = _talk.Begin(0);

        Flood(_talk, 50).Should().Be(Ports - 1);
        rig.Age(RoundTripMs);
        Flood(_talk, 50).Should().Be(0);

        _talk.Finish(0, atNode);
        (rig.Counters()[GaleReason.DropHandshakes].Packets - before).Should().Be(100 - (Ports - 1));
    }

    [RootFact]
    public void Flood_DuringTheSecondRoundTripOfAHandshake_LeavesItsPort()
    {
        SetUp(rig, Ports);
        ParsedFrame[] begun = [.. Enumerable.Range(0, Ports).Select(_talk.Begin)];
        rig.Age(RoundTripMs);
        foreach (ParsedFrame atNode in begun)
            _talk.FromNode(atNode, Syn | Ack).Should().NotBeNull();
        rig.Age(RoundTripMs);

        Flood(_talk, 50).Should().Be(0);

        for (int client = 0; client < Ports; client++)
            _talk.Finish(client, begun[client]);
    }

    [RootFact]
    public void RepeatedSyn_TheFloodTakesEveryPortThatItMay_GetsOne()
    {
        SetUp(rig, Ports);
        Flood(_talk, 50);
        _talk.FromClient(0, Syn).Should().BeNull();
        rig.Age(1_000);
        Flood(_talk, 50).Should().Be(Ports - 1);

        ParsedFrame atNode = _talk.Begin(0);

        rig.Age(RoundTripMs);
        Flood(_talk, 50);
        _talk.Finish(0, atNode);
    }

    [RootFact]
    public void RepeatedSyn_AllHandshakesAreYoung_EvictsNone()
    {
        SetUp(rig, Ports);
        ParsedFrame[] young = [.. Enumerable.Range(0, Ports).Select(_talk.Begin)];

        for (int times = 0; times < 3; times++)
            _talk.FromClient(Ports, Syn).Should().BeNull();

        for (int client = 0; client < Ports; client++)
            _talk.Finish(client, young[client]);
    }

    [RootFact]
    public void Flood_AtOnePortOfANode_LeavesItsOtherPortsAlone()
    {
        SetUp(rig, Ports);
        Flood(_talk, 50);

        rig.Map("nodes").Update(
            0u, new GaleNode { Address = GaleAddress.From(World.NodeFour(0)), Generation = 1, Flags = GaleNodeFlag.Valid, Port = new(81) });

        _talk.Establish(0).Destination.Port.Should().Be(81);
    }

    [RootFact]
    public void Flood_FillsTheTable_OnlyRepeatedSynsEvictYoungHandshakes()
    {
        using PacketRig small = PacketRig.Load(flowSets: 1);
        SetUp(small, 1_000);
        Dialogue talk = new(small);
        ParsedFrame atNode = talk.Begin(0);

        Flood(talk, 100).Should().Be(GaleLimit.FlowSlots - 1);

        talk.Finish(0, atNode);
        talk.FromClient(1, Syn).Should().BeNull();
        talk.Establish(1);
    }

    [RootFact]
    public void CrowdedNode_FirstSyns_AreDroppedButRepeatedOnesAndKnownOnesPass()
    {
        ParsedFrame begun = Crowd();
        ulong before = rig.Counters()[GaleReason.DropHandshakes].Packets;

        _talk.FromClient(1, Syn).Should().BeNull();

        rig.Counters()[GaleReason.DropHandshakes].Packets.Should().Be(before + 1);
        _talk.Establish(1);
        _talk.Begin(0).Source.Should().Be(begun.Source);
    }

    [RootFact]
    public void CrowdedNode_AMomentLater_TakesFirstSynsAgain()
    {
        Crowd();

        NoteCrowd(inMs: -100, port: 8080);

        _talk.Establish(1);
    }

    [RootFact]
    public void CrowdedNode_AtAnotherPort_TakesFirstSyns()
    {
        Crowd();

        NoteCrowd(inMs: 50_000, port: 81);

        _talk.Establish(1);
    }

    [RootFact]
    public void CrowdedNode_InTheRingOfLeastConnections_KeepsNoClientFromAnotherNode()
    {
        Crowd();
        GaleServiceKey key = new() { Address = GaleAddress.From(World.VipFour.Address), Port = new(80), Protocol = Tcp };
        rig.Map("services").Update(key, new GaleService { ServiceId = 1, TargetPort = new(8080), Flags = GaleServiceFlag.Least });
        rig.Map("service_policies").Update(1u, new GaleServicePolicy { Flags = GaleServiceFlag.Least, FirstId = 1, Members = 1 });
        rig.Map("service_members").Update(1u << 16, new GaleMember { NodeIndex = 1, Weight = 1 });

        _talk.Begin(1).Destination.Address.Should().Be(World.NodeFour(1));
    }

    [RootFact]
    public void CrowdedNode_ThatIsFull_LeavesTheSynToItsLimit()
    {
        Crowd();
        rig.Map("config").TryLookUp(0u, out GaleConfig config);
        rig.PutConfig(config with { Flags = GaleConfigFlag.Limits });
        rig.Map("node_limits").Update(0u, new GaleNodeLimit { Limit = 1, Connections = 1ul << 32 });
        ulong before = rig.Counters()[GaleReason.DropHandshakes].Packets;

        _talk.FromClient(1, Syn);

        rig.Counters()[GaleReason.DropHandshakes].Packets.Should().Be(before);
    }

    /// <summary>Client 0 begins a handshake. Then its node is crowded, and the processor has dropped SYNs for that.</summary>
    private ParsedFrame Crowd()
    {
        World.SetUp(rig, 2, slot => (ushort)(slot == 0 ? 1 : 0));
        ParsedFrame begun = _talk.Begin(0);
        NoteCrowd(inMs: 50_000, port: 8080);
        Flood(_talk, 20).Should().Be(0);
        return begun;
    }

    /// <summary>While OverrunMs is recent, the programs take a CrowdedMs of the next minute for the present.</summary>
    private void NoteCrowd(int inMs, ushort port)
    {
        rig.IgnoreWaits();
        long now = Environment.TickCount64;
        rig.Map("node_ports").Update(
            0u, new GaleNodePorts { CrowdedMs = (uint)(now + inMs), OverrunMs = (uint)(now - 1_000), CrowdedPort = new(port) });
    }

    private static void SetUp(PacketRig rig, int ports)
    {
        World.SetUp(rig, 1, _ => 0, ports: ports);
        rig.IgnoreWaits();
    }

    /// <summary>Returns how many SYNs were not dropped.</summary>
    private int Flood(Dialogue talk, int syns) => Enumerable.Range(0, syns).Count(_ => talk.FromClient(_flooder++, Syn) is not null);
}
