using System.Net;
using GaleLb.Bpf.Tests.Support;
using GaleLb.DataPlane;
using GaleLb.DataPlane.Copies;
using GaleLb.DataPlane.Layout;
using GaleLb.State.Forwarding;
using GaleLb.State.Services;
using static GaleLb.Bpf.Tests.Support.PacketBuilder;

namespace GaleLb.Bpf.Tests;

/// <summary>The services take turns, so a client that is not remembered changes its node.</summary>
public sealed class PersistenceTests(PacketRig rig) : IClassFixture<PacketRig>, IDisposable
{
    private const GaleServiceExtra Persistent = GaleServiceExtra.Turns | GaleServiceExtra.Persistence;

    private readonly ChoiceRig _service = new(rig);
    private readonly DirectCopier _copier =
        new(name => rig.Map(name).MapMemory(), TimeSpan.FromHours(1), TimeSpan.FromHours(1), TimeProvider.System)
        {
            HasSpoken = _ => true,
        };

    public static TheoryData<ForwardingMode> Modes => TurnTests.Modes;

    public void Dispose() => _copier.Dispose();

    [RootTheory]
    [MemberData(nameof(Modes))]
    public void Clients_WhileNodesComeAndGo_LeaveOnlyANodeThatHasLeft(ForwardingMode mode)
    {
        foreach (GaleServiceExtra extras in new[] { Persistent, GaleServiceExtra.Persistence })
        {
            _service.Begin(mode, extras);
            _service.SetRing(0, 1);
            int[] first = Connect(60);

            _service.SetRing(2, 1, 1, 0);
            Connect(60).Should().Equal(first);
            _service.SetRing(2, 1);
            int[] moved = Connect(60);
            _service.SetRing(0, 1, 2);

            moved.Zip(first).Should().OnlyContain(nodes => nodes.Second == 1 ? nodes.First == 1 : nodes.First != 0);
            Connect(60).Should().Equal(moved).And.Contain(2);
        }
    }

    [RootTheory]
    [InlineData(ForwardingMode.L4, true, 0)]
    [InlineData(ForwardingMode.L4, true, 2)]
    [InlineData(ForwardingMode.L2, true, 0)]
    [InlineData(ForwardingMode.L3, true, 2)]
    [InlineData(ForwardingMode.L3, false, 2)]
    [InlineData(ForwardingMode.L2, false, 64)]
    [InlineData(ForwardingMode.L2, false, 72)]
    public void Clients_AtReplicasWithoutTheirEntries_GetTheNodeOfTheirNetwork(ForwardingMode mode, bool ipv4, int hostBits)
    {
        _service.Begin(mode, GaleServiceExtra.Persistence, hostBits);
        Persistence persistence = new(60_000, (byte)(ipv4 ? 32 - hostBits : 32), (byte)(128 - hostBits));
        ServiceDefinition web = new("web", [], 80, Protocol.Tcp, mode, HashPolicy.FiveTuple, 80);
        ServiceRow row = new(new(1), null, web with { Persistence = persistence }, null);

        foreach (IPEndPoint client in Enumerable.Range(0, 24).Select(n => _service.From(n / 2, ipv4)))
        {
            _service.Age(ChoiceRig.Ticks);
            int slot = FlowHash.Slots(client, World.Vip(ipv4), row, World.Seed).First();

            (_service.Send(client, Syn) % World.FirstSix).Should().Be(slot % 3);
            if (hostBits == 0)
                slot.Should().Be(FlowHash.Slot(client, World.Vip(ipv4), Protocol.Tcp, HashPolicy.Source, World.Seed));
        }
    }

    [RootFact]
    public void Client_WhoseNodeIsFull_GetsTheSameOtherNodeAtEachReplica()
    {
        _service.Begin(ForwardingMode.L4, GaleServiceExtra.Persistence, flags: GaleConfigFlag.Limits);
        uint own = (uint)_service.Send(_service.From(0), Syn);
        rig.Map("node_limits").Update(own, new GaleNodeLimit { Limit = 1, Connections = 1UL << 32 });
        HashSet<int> others = [];

        for (int replica = 0; replica < 12; replica++)
        {
            _service.Age(ChoiceRig.Ticks);
            others.Add(_service.Send(_service.From(0), Syn));
        }

        rig.Map("node_limits").Update(own, default(GaleNodeLimit));
        others.Should().ContainSingle().And.NotContain([-1, (int)own]);
    }

    [RootTheory]
    [MemberData(nameof(Modes))]
    public void Clients_OfADrainedNodeThatKeepsThem_StayWhileTheyAreRemembered(ForwardingMode mode)
    {
        _service.Begin(mode, Persistent);
        rig.Map("nodes").TryLookUp(1u, out GaleNode other);
        rig.Map("nodes").Update(1u, other with { Generation = other.Generation + 1 });
        Connect(3).Should().Equal(0, 1, 2);

        KeepClientsOn(0);
        _service.SetRing(2);

        Connect(4).Should().Equal(0, 2, 2, 2);
        _service.Age(ChoiceRig.Ticks);
        Connect(1).Should().Equal(2);
    }

    [RootTheory]
    [MemberData(nameof(Modes))]
    public void Client_OfTheLastNodeWhichIsDrained_StaysWhileOthersAreRefused(ForwardingMode mode)
    {
        _service.Begin(mode, Persistent);
        Connect(1);

        KeepClientsOn(0);
        _service.Change(service => service with { Ring = GaleLimit.RingNone });

        Connect(1).Should().Equal(0);
        IPEndPoint other = _service.From(1);
        _service.Send(other, Syn);
        ParsedFrame.From(_service.Sent).Destination.Should().Be(other, "it gets a reset");
    }

    [RootFact]
    public void Syn_ThatADrainedNodeDoesNotAnswer_MovesTheClientAsFromAnyOther()
    {
        _service.Begin(ForwardingMode.L4, Persistent);
        IPEndPoint client = _service.From(0);
        _service.Send(client, Syn);
        KeepClientsOn(0);
        _service.SetRing(2);

        rig.Age(1000);
        _service.Send(client, Syn).Should().Be(0);
        rig.Age(2000);
        _service.Send(client, Syn).Should().Be(2);
    }

    [RootFact]
    public void Datagrams_ToADrainedNodeThatNeverAnswers_KeepTheirFlow()
    {
        _service.Begin(ForwardingMode.L4, Persistent);
        IPEndPoint client = _service.From(0);
        _service.Send(client);
        IPEndPoint source = ParsedFrame.From(_service.Sent).Source;
        KeepClientsOn(0);
        _service.SetRing(2);
        rig.Age(2000);

        _service.Send(client).Should().Be(0);

        ParsedFrame.From(_service.Sent).Source.Should().Be(source);
    }

    [RootTheory]
    [MemberData(nameof(Modes))]
    public void Client_AfterItsLastConnectionHasClosed_StaysForTheTime(ForwardingMode mode)
    {
        _service.Begin(mode, Persistent);
        IPEndPoint client = _service.From(0);
        _service.Connect(client);
        _service.Age(400);
        _service.Send(client, Fin | Ack);

        _service.Age(400);
        Connect(1).Should().Equal(0);
        _service.Age(ChoiceRig.Ticks);
        Connect(1).Should().Equal(1);
    }

    [RootFact]
    public void Sweep_IdleConnectionAndHandshake_KeepsOnlyTheClientOfTheConnection()
    {
        _service.Begin(ForwardingMode.L4, Persistent);
        Connect(1);
        _service.Send(_service.From(1), Syn).Should().Be(1);

        _service.Age(400);
        new PolicyRig(rig).Sweep();
        _service.Age(400);

        Connect(2).Should().Equal(0, 2);
    }

    [RootFact]
    public void Syn_FromThePortOfAnOldHandshake_DoesNotTakeTheClientBack()
    {
        _service.Begin(ForwardingMode.L2, Persistent);
        IPEndPoint old = _service.From(0);
        _service.Send(old, Syn).Should().Be(0);
        _service.SetRing(2);
        Connect(1);
        _service.SetRing(0, 1, 2);

        _service.Connect(old).Should().Be(2);
    }

    [RootFact]
    public void Clients_OfAFullNode_WaitOnlyIfTheyHaveUsedIt()
    {
        _service.Begin(ForwardingMode.L4, Persistent, flags: GaleConfigFlag.Limits);
        rig.Map("node_limits").Update(0u, default(GaleNodeLimit));
        _service.SetRing(0);
        Connect(1);
        _service.Send(_service.From(1), Syn);
        _service.SetRing(0, 1);

        rig.Map("node_limits").Update(0u, new GaleNodeLimit { Limit = 1, Connections = 1UL << 32 });

        (_service.Send(_service.From(0), Syn), _service.Send(_service.From(1), Syn)).Should().Be((-1, 1));
    }

    [RootFact]
    public void Syn_ThatItsNodeDoesNotAnswer_MovesTheClientAtTheSecondRepetition()
    {
        _service.Begin(ForwardingMode.L4, Persistent);
        IPEndPoint client = _service.From(0);
        _service.Send(client, Syn);

        rig.Age(600);
        _service.Send(client, Syn).Should().Be(0);
        rig.Age(2400);
        int next = _service.Send(client, Syn);

        next.Should().BePositive();
        Connect(1).Should().Equal(next);
    }

    [RootTheory]
    [InlineData(true, 8, new[] { 0, 0, 1 })]
    [InlineData(true, 32, new[] { 0, 0, 0 })]
    [InlineData(false, 0, new[] { 0, 1, 2 })]
    [InlineData(false, 64, new[] { 0, 0, 0 })]
    [InlineData(false, 80, new[] { 0, 0, 0 })]
    public void Clients_OfOneNetwork_ShareAnEntryThatUserSpaceFinds(bool ipv4, int hostBits, int[] nodes)
    {
        _service.Begin(ForwardingMode.L4, Persistent, hostBits);
        IPEndPoint[] clients = [_service.From(1, ipv4), _service.From(255, ipv4), _service.From(256, ipv4)];

        clients.Select(client => _service.Send(client)).Should().Equal(nodes);

        _copier.Use(hasDirectFlows: false, hasClientWords: true);
        clients.Select(c => _copier.FindClient(HashOf(c.Address, 128 - hostBits))!.Node.Value % World.FirstSix).Should().Equal(nodes);
        _copier.FindClient(1).Should().BeNull();
    }

    [RootTheory]
    [MemberData(nameof(Modes))]
    public void Flood_OfOneBucket_DisplacesNoConfirmedClient(ForwardingMode mode)
    {
        _service.Begin(mode, Persistent);
        IEnumerable<IPAddress> all =
            Enumerable.Range(0, 1 << 24).Select(n => new IPAddress([100, (byte)(n >> 16), (byte)(n >> 8), (byte)n]));
        IPAddress[] rivals = [.. all.Where(address => HashOf(address) % ClientTable.Sets == 0).Take(20)];
        int[] nodes = Connect(rivals[..7], 1001);

        Array.ForEach(rivals[9..], forged => _service.Send(new(forged, 1002), Syn));
        nodes = [.. nodes, .. Connect(rivals[7..8], 1003)];
        int[] withoutRoom = Connect(rivals[8..], 1004);

        Connect(rivals[8..].Reverse(), 1005).Reverse().Should().Equal(withoutRoom, "they go by their hash");
        _service.SetRing(2, 2, 0, 1);
        Connect(rivals[..8], 1006).Should().Equal(nodes);
    }

    [RootFact]
    public void Copies_OfChangesAndPasses_KeepTheClientsAtAnotherReplica()
    {
        _service.Begin(ForwardingMode.L4, Persistent);
        _copier.Use(hasDirectFlows: false, hasClientWords: true);
        _service.SetRing(2);
        Connect(3);
        _service.Send(_service.From(3), Syn);
        List<DirectFlow> changes = [], pass = [];
        _copier.Expire();
        _copier.ReadChanged(changes);
        _copier.ReadChanged(changes);
        _service.Age(200);
        _copier.ReadSets(0, DirectFlow.Sets, withCopies: false, pass);
        (changes.Count, pass.Count).Should().Be((3, 4), "a SYN is no change");

        _service.Begin(ForwardingMode.L4, Persistent);
        Connect(1);
        _service.Send(_service.From(1), Syn);
        Insert(pass);
        Connect(4).Should().Equal([0, 2, 2, 2], "a pass replaces no later client that is confirmed");
        Insert(changes);
        Connect(1).Should().Equal(2);

        void Insert(List<DirectFlow> flows) => _copier.Insert(DirectFlowCodec.Decode(DirectFlowCodec.Encode([.. flows], _copier.Now), 9));
    }

    /// <summary>Two replicas have chosen different nodes at once. Each takes the other's, and reports that back.</summary>
    [RootTheory]
    [InlineData(0, 1, 0, 0)]
    [InlineData(1, 0, 0, 0)]
    [InlineData(1, 0, 10, 1)]
    public void Changes_ThatSwapTwoNodesBack_EndWithTheLowerOneUnlessTheyAreLater(uint own, uint other, uint ticksLater, int kept)
    {
        const ulong Client = 1ul << 40, Confirmed = 1 << 14;
        _service.Begin(ForwardingMode.L4, Persistent);
        using ClientTable clients = new(rig.Map(ClientTable.Map).MapMemory(), new Testing.ManualTime());
        Report(own, ticks: 100);
        Report(other, ticks: 100).Should().Be((int)other, "the first change may have a cause");

        Report(own, ticks: 100 + ticksLater).Should().Be(kept);

        Report(own, ticks: 100).Should().Be((int)own, "the other replica insists");

        int Report(uint node, uint ticks)
        {
            clients.Insert(new DirectFlow(DirectFlow.Sets, Client | (ticks << 15) | Confirmed | node, ChangedAt: 1));
            return clients.Find(Client)!.Node.Value;
        }
    }

    private static ulong HashOf(IPAddress client, int bits = 128) => FlowHash.OfClient(client, bits, firstId: 1, World.Seed);

    private void KeepClientsOn(uint index)
    {
        rig.Map("nodes").TryLookUp(index, out GaleNode node);
        ServiceId[] all = [.. Enumerable.Range(0, 16).Select(id => new ServiceId((ushort)id))];
        rig.Map("node_drains").Update(node.Generation, GaleDepartures.Of([.. all]));
    }

    private int[] Connect(int clients) => [.. Enumerable.Range(0, clients).Select(n => _service.Connect(_service.From(n)))];

    private int[] Connect(IEnumerable<IPAddress> clients, int port) => [.. clients.Select(client => _service.Connect(new(client, port)))];
}
