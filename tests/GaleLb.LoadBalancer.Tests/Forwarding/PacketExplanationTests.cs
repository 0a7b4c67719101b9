using System.Collections.Immutable;
using System.Net;
using GaleLb.DataPlane;
using GaleLb.DataPlane.Tracing;
using GaleLb.LoadBalancer.Forwarding;
using GaleLb.State.Blocks;
using GaleLb.State.Forwarding;
using GaleLb.State.Log;
using GaleLb.State.Scheduling;

namespace GaleLb.LoadBalancer.Tests.Forwarding;

public sealed class PacketExplanationTests
{
    private static readonly IPEndPoint Client = IPEndPoint.Parse("198.51.100.10:40001");
    private static readonly IPEndPoint Vip = IPEndPoint.Parse("203.0.113.80:80");
    private static readonly NodeRow First = new(
        new NodeIndex(1), new Generation(1), "node-1", IPAddress.Parse("10.0.0.11"), 0, NodeFlows.Keep);
    private static readonly NodeRow Second = new(
        new NodeIndex(2), new Generation(1), "node-2", IPAddress.Parse("10.0.0.12"), 0, NodeFlows.Keep);

    private static ForwardingTable Table(bool withRing = true, IPAddress? address = null) => new(
        new LogIndex(7),
        [ServiceRows.Tcp(1, "web", address ?? Vip.Address, 80, 8080, withRing ? 3u : null)],
        withRing
            ? [new RingRow(
                new RingId(3), [.. Enumerable.Range(0, ForwardingTable.RingSlots).Select(slot => new NodeIndex((ushort)(1 + (slot & 1))))])]
            : [],
        [First, Second])
    { Digest = "" };

    private static PacketExplanation Trace(
        ForwardingTable table, IPEndPoint? destination = null, FlowRow? flow = null, ImmutableArray<NextHopStatus> hops = default,
        Protocol protocol = Protocol.Tcp) =>
        PacketExplanation.Of(
            table, [IPAddress.Parse("192.0.2.1")], [22, 9090], flow, hops.IsDefault ? [] : hops, Client, destination ?? Vip, protocol);

    private static NextHopStatus BehindRouter(NodeRow node) =>
        new(node.Index, node.Name, Resolved: true, Problem: null) { L2Obstacle = "it is behind the router 10.0.0.1" };

    private static FlowRow Flow(NodeRow node) => new(
        Protocol.Tcp, Client, Vip, IPEndPoint.Parse("10.0.0.1:5000"), new IPEndPoint(node.Address, 8080), node.Index, new ServiceId(1),
        "established",
        TimeSpan.FromSeconds(9), TimeSpan.FromSeconds(1));

    [Fact]
    public void Of_NewClient_FollowsTheHashOfThePrograms()
    {
        int slot = FlowHash.Slot(Client, Vip, Protocol.Tcp, HashPolicy.FiveTuple, 0);

        PacketExplanation trace = Trace(Table());

        trace.Should().BeEquivalentTo(new { Verdict = "forward", Service = "web", Slot = slot, KnownFlow = false });
        trace.Node.Should().Be((slot & 1) == 0 ? First : Second);
    }

    [Fact]
    public void WithClient_ServiceWithPersistence_ShowsTheEntryOrItsAbsence()
    {
        ForwardingTable table = Table().With(d => d with { Scheduler = Scheduler.RoundRobin, Persistence = new(60_000) });

        Trace(table).WithClient(table, _ => new(Second.Index, TimeSpan.FromSeconds(42), IsConfirmed: true)).Why
            .Should().ContainMatch("*an entry for node-2, with 42 s left*").And.ContainMatch("*round_robin*");
        Trace(table).WithClient(table, _ => null).Why[^1].Should().Contain("no entry");
        Trace(Table()).WithClient(Table(), _ => null).Why.Should().NotContainMatch("Persistence*");
    }

    [Fact]
    public void AsDecided_LeastConnections_NamesTheKernelsNodeAndSaysThatItMayChange()
    {
        ForwardingTable table = Table().With(d => d with { Scheduler = Scheduler.LeastConnections });

        PacketExplanation trace = Trace(table)
            .AsDecided(new PacketDecision("redirect", "forwarded_l4", null, new ServiceId(1), Second.Index), table, Vip);

        trace.Should().BeEquivalentTo(new { Verdict = "forward", Node = Second, NodePort = 8080, Slot = (int?)null });
        trace.Why.Should().ContainMatch("*depends on the moment*").And.NotContainMatch("*another result*");
    }

    [Theory]
    [InlineData("drop_client_connections", "*has its 1000 connections*")]
    [InlineData("drop_client_rate", "*has opened its 50 connections*")]
    public void AsDecided_ClientOverItsLimit_NamesTheLimit(string reason, string sentence)
    {
        ForwardingTable table = Table().With(d => d with { ClientLimits = new(1000, 50) });

        PacketExplanation trace = Trace(table).AsDecided(new PacketDecision("drop", reason, null, new ServiceId(1), null), table, Vip);

        trace.Verdict.Should().Be("refuse");
        trace.Why.Should().ContainMatch(sentence).And.NotContainMatch("*another result*");
    }

    [Fact]
    public void Of_ConnectionThatWasEnded_IsRefused() =>
        Trace(Table(), flow: Flow(First) with { WasEnded = true }).Verdict.Should().Be("refuse");

    [Fact]
    public void Of_AnOwnAddressThatAServiceNames_IsThatServices()
    {
        IPEndPoint own = IPEndPoint.Parse("192.0.2.1:80");
        ServiceRow web = Table(address: own.Address).Services.Single();

        Trace(Table() with { Services = [web.With(d => d with { Name = "self" }) with { Address = null }, web] }, own)
            .Service.Should().Be("web");
    }

    [Fact]
    public void Of_NodesOfBothFamilies_PassesOverTheOther()
    {
        NodeRow six = First with { Address = IPAddress.Parse("fd00::11") };
        ForwardingTable table = Table();

        Trace(table with { Nodes = [six, Second] }).Node.Should().Be(Second);
        Trace(table with { Nodes = [six, Second with { Address = six.Address }] }).Verdict.Should().Be("refuse");
    }

    [Fact]
    public void AsDecided_NodeOfTheRingHasALimitAndAnotherGetsThePacket_NamesTheLimit()
    {
        ForwardingTable table = Table() with { Nodes = [First with { MaxConnections = 5 }, Second with { MaxConnections = 5 }] };
        PacketExplanation model = Trace(table);
        NodeRow other = table.Nodes.Single(node => node != model.Node);

        PacketExplanation trace = model.AsDecided(
            new PacketDecision("redirect", "forwarded_l4", null, new ServiceId(1), other.Index), table, Vip);

        trace.Node.Should().Be(other);
        trace.Why.Should().Contain(why => why.EndsWith($"or {model.Node!.Name} has its 5 connections:"));
    }

    [Theory]
    [InlineData("node-1")]
    [InlineData("node-2")]
    public void Of_KnownFlow_StaysWithItsNodeWhateverTheHashSays(string name)
    {
        NodeRow node = name == First.Name ? First : Second;

        PacketExplanation trace = Trace(Table(), flow: Flow(node));

        trace.Should().BeEquivalentTo(new { Verdict = "forward", Node = node, Slot = (int?)null, KnownFlow = true });
    }

    [Theory]
    [InlineData(false, 0, 8000)]
    [InlineData(false, 9000, 9000)]
    [InlineData(true, 9000, 8000)]
    public void Of_ANewConnection_SaysAtWhichPortTheNodeGetsIt(bool isSet, ushort nodePort, int expected)
    {
        ForwardingTable table = Table();
        table = table with
        {
            Services = [table.Services[0].With(d => d with { TargetPort = 8000, TargetPortSet = isSet })],
            Nodes = [First with { Port = nodePort }, Second with { Port = nodePort }],
        };

        PacketExplanation trace = Trace(table);

        trace.NodePort.Should().Be(expected);
        string.Join(' ', trace.Why).Should().Contain($":{expected})").And.Match(words => words.Contains("wins over") == isSet);
    }

    [Fact]
    public void Of_FlowOfANodeGivenUp_IsRefused()
    {
        ForwardingTable table = Table();
        table = table with { Nodes = [First with { Flows = NodeFlows.Refuse }, Second] };

        Trace(table, flow: Flow(First)).Verdict.Should().Be("refuse");
    }

    [Theory]
    [InlineData(Protocol.Udp, "node-2")]
    [InlineData(Protocol.Tcp, "node-1")]
    public void Of_FlowOfANodeThatLeaves_StaysUnlessItIsOfDatagrams(Protocol protocol, string expected)
    {
        ForwardingTable table = Table();
        table = table with
        {
            Services = [table.Services[0].With(d => d with { Protocol = protocol })],
            Rings = [table.Rings[0] with { Slots = [.. table.Rings[0].Slots.Select(_ => Second.Index)] }],
            Nodes = [First with { Flows = NodeFlows.KeepConnections }, Second],
        };

        Trace(table, protocol: protocol, flow: Flow(First)).Node!.Name.Should().Be(expected);
    }

    [Fact]
    public void Of_DatagramFlowOfANodeThatHasLeftTheService_FollowsTheRing()
    {
        ForwardingTable table = Table();
        table = table with
        {
            Services = [table.Services[0].With(d => d with { Protocol = Protocol.Udp })],
            Rings = [table.Rings[0] with { Slots = [.. table.Rings[0].Slots.Select(_ => Second.Index)] }],
            Nodes = [First with { DepartedServices = [table.Services[0].Id] }, Second],
        };

        Trace(table, protocol: Protocol.Udp, flow: Flow(First)).Node!.Name.Should().Be("node-2");
    }

    /// <summary>With L2 and L3, only the packet programs know the node of a flow.</summary>
    [Theory]
    [InlineData(ForwardingMode.L3, true)]
    [InlineData(ForwardingMode.L4, false)]
    public void AsDecided_ForAnotherNodeThanTheRings_IsARememberedFlowWhereTheModelKnowsOfNone(ForwardingMode forwarding, bool known)
    {
        ForwardingTable table = Table();
        table = table.With(d => d with { Forwarding = forwarding });
        PacketExplanation model = Trace(table);
        NodeRow other = model.Node == First ? Second : First;

        PacketExplanation trace = model.AsDecided(
            new PacketDecision("redirect", "forwarded_l3", null, new ServiceId(1), other.Index), table, new IPEndPoint(other.Address, 80));

        trace.Should().BeEquivalentTo(new { Verdict = "forward", Node = other, KnownFlow = known });
        trace.Why.Any(step => step.Contains("remembers", StringComparison.Ordinal)).Should().Be(known);
    }

    [Theory]
    [InlineData("203.0.113.80:81")]
    [InlineData("203.0.113.81:80")]
    public void Of_NoServicesAddress_Passes(string destination) =>
        Trace(Table(), IPEndPoint.Parse(destination)).Verdict.Should().Be("pass");

    [Fact]
    public void Of_OtherProtocol_Passes() => Trace(Table(), protocol: Protocol.Udp).Verdict.Should().Be("pass");

    [Fact]
    public void Of_ProtectedPort_PassesThoughAServiceHasIt()
    {
        ForwardingTable table = Table();
        table = table.With(d => d with { Port = 22 });

        Trace(table, new IPEndPoint(Vip.Address, 22)).Verdict.Should().Be("pass");
    }

    [Fact]
    public void Of_ServiceOfSelf_HasThisReplicasAddresses()
    {
        ForwardingTable table = Table();
        table = table with { Services = [table.Services[0] with { Address = null }] };

        Trace(table, IPEndPoint.Parse("192.0.2.1:80")).Verdict.Should().Be("forward");
        Trace(table).Verdict.Should().Be("pass");
    }

    [Theory]
    [InlineData("198.51.100.0", 24, "block")]
    [InlineData("198.51.100.8", 29, "block")]
    [InlineData("198.51.100.10", 32, "block")]
    [InlineData("198.51.100.11", 32, "forward")]
    [InlineData("198.51.101.0", 24, "forward")]
    [InlineData("::", 0, "forward")]
    public void Of_BlockedRange_HoldsItsAddressesOnly(string address, byte length, string verdict) =>
        Trace(Table() with { Blocks = [new ClientPrefix(IPAddress.Parse(address), length)] }).Verdict.Should().Be(verdict);

    [Theory]
    [InlineData("198.51.100.0", 24, "forward")]
    [InlineData("198.51.101.0", 24, "block")]
    [InlineData("::", 0, "block")]
    public void Of_ServiceForSomeClients_HoldsOthersOff(string address, byte length, string verdict)
    {
        ForwardingTable table = Table();

        Trace(table with
        {
            Services = [table.Services[0].With(d => d with { Allow = [new ClientPrefix(IPAddress.Parse(address), length)] })],
        }).Verdict.Should().Be(verdict);
    }

    [Fact]
    public void Of_ServiceWithoutNodes_IsRefused() => Trace(Table(withRing: false)).Verdict.Should().Be("refuse");

    [Theory]
    [InlineData(ForwardingMode.L2, true)]
    [InlineData(ForwardingMode.L3, false)]
    [InlineData(ForwardingMode.L4, false)]
    public void Of_NodeThatL2CannotReach_IsSkippedOnlyByL2(ForwardingMode mode, bool isSkipped)
    {
        ForwardingTable table = Table().With(d => d with { Forwarding = mode });
        NodeRow chosen = Trace(table).Node!, other = chosen == First ? Second : First;

        PacketExplanation trace = Trace(table, hops: [BehindRouter(chosen)]);

        (trace.Verdict, trace.Node).Should().Be(("forward", isSkipped ? other : chosen));
        trace.Why.Any(line => line.Contains($"{chosen.Name}, but L2 cannot reach that node: it is behind", StringComparison.Ordinal))
            .Should().Be(isSkipped);
    }

    [Fact]
    public void Of_L2ReachesNoNode_IsRefused()
    {
        ForwardingTable table = Table().With(d => d with { Forwarding = ForwardingMode.L2 });

        PacketExplanation trace = Trace(table, hops: [BehindRouter(First), BehindRouter(Second)]);

        (trace.Verdict, trace.Node).Should().Be(("refuse", null));
        trace.Why[^1].Should().Contain("on_no_nodes");
    }

    [Fact]
    public void Of_NodeWithoutAWay_SaysWhy()
    {
        ImmutableArray<NextHopStatus> hops =
            [new NextHopStatus(First.Index, First.Name, false, "no neighbour answers"), new NextHopStatus(
                Second.Index, Second.Name, false, "no neighbour answers")];

        PacketExplanation trace = Trace(Table(), hops: hops);

        trace.Verdict.Should().Be("refuse");
        trace.Why[^1].Should().Contain("no neighbour answers");
    }

    [Theory]
    [InlineData("pass_no_service", "pass", ForwardingMode.L4)]
    [InlineData("drop_blocked", "block", ForwardingMode.L3)]
    [InlineData("drop_not_allowed", "block", ForwardingMode.L4)]
    [InlineData("drop_no_nodes", "refuse", ForwardingMode.L4)]
    public void AsDecided_KernelDoesNotForward_HasItsVerdictAndNoNode(string reason, string verdict, ForwardingMode mode)
    {
        ForwardingTable table = Table();
        table = table.With(d => d with { Forwarding = mode, Scheduler = Scheduler.LeastConnections, ClientLimits = new(9, 9) });

        PacketExplanation trace = Trace(table).AsDecided(new("drop", reason, "reset", new ServiceId(1), First.Index), table, Vip);

        trace.Should().BeEquivalentTo(new { Verdict = verdict, Node = (NodeRow?)null, NodePort = (int?)null });
        trace.Why[0].Should().EndWith($": {reason}, reset.");
        trace.Why[1].Should().Contain("another result");
    }

    [Fact]
    public void AsDecided_OnAStandby_NamesTheHolderAndBlamesNoChange()
    {
        PacketExplanation trace = Trace(Table()).AsDecided(new("drop", "drop_dead_man", null, new ServiceId(1), null), Table(), Vip);

        trace.Verdict.Should().Be("refuse");
        trace.Why.Should().NotContain(line => line.Contains("just changed"));
        trace.WithHolder("10.0.0.2:9090").Why[0].Should().Contain("10.0.0.2:9090 holds the address");
        trace.WithHolder(null).Should().BeSameAs(trace);
    }

    [Fact]
    public void AsDecided_BothRefuse_KeepsTheExplanation()
    {
        PacketExplanation model = Trace(Table(), flow: Flow(First) with { WasEnded = true });

        model.AsDecided(new("drop", "drop_no_flow", null, null, null), Table(), Vip).Why.SkipLast(1).Should().Equal(model.Why);
    }

    [Fact]
    public void AsDecided_KnownFlowGoesToAnotherNode_SaysThatTheStateDiffers()
    {
        ForwardingTable table = Table().With(d => d with { Scheduler = Scheduler.LeastConnections });

        PacketExplanation trace = Trace(table, flow: Flow(First))
            .AsDecided(new("redirect", "forwarded_l4", null, new ServiceId(1), Second.Index), table, Vip);

        trace.NodePort.Should().Be(8080);
        trace.Why[0].Should().EndWith("forwarded_l4, to node-2.");
    }

    [Fact]
    public void Of_DatagramFlowOfANodeThatStays_KeepsItsNode()
    {
        ForwardingTable table = Table(withRing: false);
        table = table.With(d => d with { Protocol = Protocol.Udp });

        Trace(table, protocol: Protocol.Udp, flow: Flow(First)).Node.Should().Be(First);
        Trace(table, protocol: Protocol.Udp).Verdict.Should().Be("refuse");
    }

    [Theory]
    [InlineData(0, 80, "l4.")]
    [InlineData(8080, 80, "l4.")]
    [InlineData(9000, 89, "l4, ports 80-89.")]
    public void Of_TargetPortOverridesNoPortOfTheNode_NamesOnlyServiceAndHash(ushort nodePort, ushort lastPort, string service)
    {
        ForwardingTable table = Table() with { Nodes = [First with { Port = nodePort }, Second with { Port = nodePort }] };
        table = table.With(d => d with { TargetPortSet = true, LastPort = lastPort, Hash = HashPolicy.Source });

        Trace(table).Why.Should().SatisfyRespectively(
            first => first.Should().EndWith(service), last => last.Should().StartWith("Hash of source address:"));
    }
}
