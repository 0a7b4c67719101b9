using System.Net;
using GaleLb.Bpf.Tests.Support;
using GaleLb.DataPlane;
using GaleLb.DataPlane.Connections;
using GaleLb.DataPlane.Layout;
using GaleLb.DataPlane.Native;
using GaleLb.State.Forwarding;
using static GaleLb.Bpf.Tests.Support.PacketBuilder;
using static GaleLb.Bpf.Tests.Support.SynRig;

namespace GaleLb.Bpf.Tests;

/// <summary>A node refuses a SYN, and the replica gives it to another one. bpf/cases/silence.py has the frames.</summary>
public abstract class RefusedSynTests(PacketRig rig, PublicHook hook)
{
    [RootTheory]
    [InlineData(true, false)]
    [InlineData(true, true)]
    [InlineData(false, false)]
    [InlineData(false, true)]
    public void Refusal_WithAnotherNode_GivesItTheSynAsTheFirstHasGotIt(bool ipv4, bool proxy)
    {
        (ParsedFrame first, ParsedFrame second, ParsedFrame ack) = Observe(
            rig,
            syns =>
            {
                syns.Change(service => service with { Flags = proxy ? GaleServiceFlag.Proxy : GaleServiceFlag.None });
                IPEndPoint client = syns.ClientOf(0);
                ParsedFrame first = syns.FromClient(client, Syn)!, second = syns.Refuse(first)!;
                (syns.Accept(second)?.Destination).Should().Be(client);
                return (first, second, syns.FromClient(client, Ack)!);
            },
            ipv4);

        NodeOf(second).Should().BeOneOf(1, 2);
        (second.TcpFlags, second.Sequence, second.Window, second.ChecksumsRight).Should().Be((Syn, Start, first.Window, true));
        second.Options.Should().Be(first.Options).And.NotStartWith("02042328", "the MSS is clamped");
        second.Options.Should().EndWith(proxy ? "01010101" : "1e040101", "Multipath TCP could put data before a PROXY header");
        (ack.Source, ack.Destination).Should().Be((second.Source, second.Destination));
        ack.Payload.Should().HaveCount(proxy ? 16 + (ipv4 ? 12 : 36) : 0);
    }

    [RootTheory]
    [InlineData(1, 1)]
    [InlineData(2, 2)]
    [InlineData(3, 3)]
    [InlineData(8, 3)]
    public void Refusal_OfAllNodes_ReachesEachClientAtOnce(int nodes, int tried)
    {
        int[] pauses = [0, 0, 50, 50, 500, 0, 5_000];

        (int[] Nodes, ParsedFrame? Last)[] clients = Observe(
            rig,
            syns => Array.ConvertAll(pauses, pause =>
            {
                syns.Pass(pause);
                return syns.RefuseAll(syns.Begin(0));
            }),
            nodes: nodes);

        clients[0].Nodes.Should().HaveCount(tried);
        clients.Should().OnlyContain(client => client.Nodes.Length <= tried && client.Nodes.Distinct().Count() == client.Nodes.Length);
        clients.Should().OnlyContain(client => client.Last != null && client.Last.TcpFlags == (Rst | Ack));
        rig.Flows(halfOpen: true).Should().BeEmpty();
    }

    /// <summary>A server returns when the next one stops. No client has come to the first two since they have refused one.</summary>
    [RootTheory]
    [InlineData(0, 1)]
    [InlineData(1, 0)]
    public void Refusal_AfterAllOthersHaveRefused_GoesToTheOneThatDidSoFirst(int first, int second) => Observe(rig, syns =>
    {
        foreach (int node in (int[])[first, second])
        {
            syns.Accept(syns.Refuse(syns.Begin(node)));
            syns.Pass(1_000);
        }

        return NodeOf(syns.Refuse(syns.Begin(2)));
    }).Should().Be(first);

    [RootFact]
    public void Refusal_AfterTheReplicaHasResetThePort_StillGoesToAnotherNode() => Observe(rig, syns =>
    {
        rig.Map("config").TryLookUp(0u, out GaleConfig config);
        rig.PutConfig(config with { PortLast = config.PortFirst });
        IPEndPoint former = syns.ClientOf(0);
        ParsedFrame? atNode = syns.FromClient(former, Syn);
        syns.Accept(atNode);
        syns.FromClient(former, Fin | Ack);
        syns.Answer(atNode, Fin | Ack);
        syns.Pass(4_000);

        ParsedFrame? again = syns.Answer(syns.Begin(0), Ack, acknowledged: 900_000_000);
        return (NodeOf(again), NodeOf(syns.Refuse(again)) > 0);
    }).Should().Be((0, true));

    [RootFact]
    public void Refusal_OfASynThatHasLeftASilentNode_GoesToTheThird() => Observe(rig, syns =>
    {
        IPEndPoint client = syns.ClientOf(0);
        ParsedFrame? first = syns.FromClient(client, Syn);
        syns.Pass(1_000);
        ParsedFrame? second = syns.FromClient(client, Syn);
        return new[] { NodeOf(first), NodeOf(second), NodeOf(syns.Refuse(second)) };
    }).Should().BeEquivalentTo([0, 1, 2]);

    [RootFact]
    public void Refusal_WithFullNodes_GoesToOneWithRoomOrWaits()
    {
        (int?[] nodes, ParsedFrame? last, long[] open) = Observe(
            rig,
            syns =>
            {
                rig.Map("node_limits").Update(1u, new GaleNodeLimit { Limit = 1 });
                rig.Map("node_limits").Update(2u, new GaleNodeLimit { Limit = 2 });
                ParsedFrame?[] begun = [.. Enumerable.Range(0, 4).Select(_ => syns.Begin(0))];
                int?[] nodes = [.. begun[..3].Select(syn => NodeOf(syns.Refuse(syn)))];
                return (nodes, syns.Refuse(begun[3]), (long[])[Handshakes(0), Handshakes(1), Handshakes(2)]);
            },
            flags: GaleConfigFlag.Limits);

        nodes.Should().BeEquivalentTo([1, 2, 2]);
        last.Should().BeNull("the client repeats its SYN, as when all nodes are full");
        open.Should().Equal(1, 1, 2);

        long Handshakes(uint node) => rig.Map("node_limits").TryLookUp(node, out GaleNodeLimit limit) ? (long)limit.Connections : -1;
    }

    [RootFact]
    public void Refusal_WithPersistence_TakesTheClientAlong()
    {
        (int? moved, int? next) = Observe(rig, syns =>
        {
            syns.Change(s => s with { Extras = GaleServiceExtra.Persistence, FirstId = 1, Persistence = 600, ClientBits = 128 });
            IPEndPoint client = syns.ClientOf(0, sourceOnly: true);
            ParsedFrame? moved = syns.Refuse(syns.FromClient(client, Syn));
            syns.Accept(moved);
            syns.FromClient(client, Ack);
            syns.Pass(10_000);
            return (NodeOf(moved), NodeOf(syns.FromClient(new IPEndPoint(client.Address, 7), Syn)));
        });

        moved.Should().BeOneOf(1, 2);
        next.Should().Be(moved);
    }

    [RootFact]
    public void Refusal_WithTheHashOfTheSource_GivesAllConnectionsOfAClientOneNode() => Observe(
        rig,
        syns =>
        {
            syns.Change(service => service with { Hash = HashPolicy.Source });
            IPAddress client = syns.ClientOf(0, sourceOnly: true).Address;
            return Enumerable.Range(1, 8).Select(port => NodeOf(syns.Refuse(syns.FromClient(new IPEndPoint(client, port), Syn)))).ToArray();
        },
        nodes: 8).Distinct().Should().ContainSingle().Which.Should().BePositive();

    [RootTheory]
    [InlineData("no lease")]
    [InlineData("no writer")]
    [InlineData("a PROXY header")]
    [InlineData("L2")]
    public void Refusal_AfterAChangeOfTheService_OpensNoFlow(string change) => Observe(
        rig,
        syns =>
        {
            ParsedFrame? syn = syns.Begin(0);
            if (change == "no lease")
                rig.Map("address_leases").Update(GaleAddress.From(syns.Vip.Address), default(GaleLease));
            syns.Change(service => change switch
            {
                "no writer" => service with { Extras = GaleServiceExtra.OneWriter | GaleServiceExtra.NoWriter },
                "a PROXY header" => service with { Flags = GaleServiceFlag.Proxy },
                "L2" => service with { Forwarding = ForwardingMode.L2 },
                _ => service,
            });
            return (syns.Refuse(syn), rig.Flows(halfOpen: true).Any(flow => flow.Flow.NodeIndex != 0));
        },
        flags: GaleConfigFlag.Leases).Should().Be((null, false));

    [RootFact]
    public void Refusal_WithAnotherNode_CountsAHandshakeForEachAndNoRepetition()
    {
        Dictionary<GaleReason, GaleCounter> before = [];
        Observe(
            rig,
            syns =>
            {
                before = rig.Counters();
                rig.Map("handshakes").Delete(1u << 16);
                rig.Map("handshakes").Delete((1u << 16) | 1);
                IPEndPoint client = syns.ClientOf(0);
                syns.Accept(syns.Refuse(syns.FromClient(client, Syn)));
                return syns.FromClient(client, Ack);
            },
            nodes: 2);

        rig.Counters().Select(c => (c.Key, Packets: c.Value.Packets - before[c.Key].Packets)).Where(c => c.Packets > 0)
            .Should().BeEquivalentTo([(GaleReason.ForwardedL4, 2ul), (GaleReason.ReturnedL4, 1ul), (GaleReason.AnsweredRefusal, 1ul)]);
        Steps(0).Should().Be((1, 0, 1, 0));
        Steps(1).Should().Be((1, 0, 0, 1));

        (long Begun, long Repeated, long Refused, long Completed) Steps(uint node)
        {
            GaleHandshakes[] counts = new GaleHandshakes[BpfObject.PossibleCpus];
            rig.Map("handshakes").TryLookUpPerCpu((1u << 16) | node, counts.AsSpan()).Should().BeTrue();
            return (counts.Sum(c => c.Begun), counts.Sum(c => c.Repeated), counts.Sum(c => c.Refused), counts.Sum(c => c.Completed));
        }
    }

    [RootFact]
    public void Refusal_OfBothNodes_GivesOneRecord()
    {
        using RecordRig log = new(rig);
        rig.IgnoreWaits();
        rig.PutRing(0, slot => (ushort)(slot % 2));
        ParsedFrame first = log.Play("S")!;

        ParsedFrame second = Refuse(first);
        log.Take().Should().BeEmpty();
        for (ParsedFrame last = second; NodeOf(last) is not null;)
            last = Refuse(last);

        log.Take().Should().ContainSingle().Which.End.Should().Be(ConnectionEnd.NodeRefused);

        ParsedFrame Refuse(ParsedFrame syn) => ParsedFrame.From(
            rig.Run(GaleObject.TcPrivate, Build(syn.Destination, syn.Source, Tcp, Rst | Ack, acknowledged: syn.Sequence + 1)).Frame);
    }

    [RootFact]
    public void Refusal_Traced_ShowsTheOtherNodeAndItsSyn()
    {
        using PacketRig traced = PacketRig.LoadTraced(hook: hook);

        Observe(traced, syns => syns.Refuse(syns.Begin(0)), nodes: 2);

        GaleTrace trace = traced.LastTraced();
        (trace.Reason, trace.ServiceId, trace.NodeIndex).Should().Be((GaleReason.AnsweredRefusal, 1u, 1u));
        (trace.Came.Source, trace.Left.Destination).Should().Be((GaleAddress.From(World.NodeFour(0)), GaleAddress.From(World.NodeFour(1))));
    }
}

public sealed class RefusedSynTestsInXdp(PacketRig rig) : RefusedSynTests(rig, PublicHook.Xdp), IClassFixture<PacketRig>;

public sealed class RefusedSynTestsInTc(TcPacketRig rig) : RefusedSynTests(rig, PublicHook.Tc), IClassFixture<TcPacketRig>;
