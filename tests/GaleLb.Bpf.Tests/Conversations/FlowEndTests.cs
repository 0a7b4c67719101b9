using System.Net;
using GaleLb.Bpf.Tests.Support;
using GaleLb.DataPlane.Copies;
using GaleLb.DataPlane.Layout;

namespace GaleLb.Bpf.Tests.Conversations;

/// <summary>Both replicas learn when a flow ends, and neither ends one that is in use.</summary>
[Collection(nameof(ReplicaPair))]
public sealed class FlowEndTests(ReplicaPair pair)
{
    private static readonly IPEndPoint Client = World.Client(ipv4: true, 1);

    [RootTheory]
    [InlineData(false)]
    [InlineData(true)]
    public void PortUnreachable_AfterAMove_TheNextDatagramFollowsTheRing(bool isIPv4)
    {
        Cluster cluster = new(pair);
        Route route = Lasting(cluster, World.Client(isIPv4, 1));
        cluster.Move();
        cluster.Drain(route.Node.Address.GetAddressBytes()[^1]);

        cluster.SendError(route, Side.Node, isPortUnreachable: true).Should().BeTrue();

        cluster.StatesAfterReports(route).Should().AllBeEquivalentTo(GaleFlowState.Closed);
        Ask(cluster, route.Client).Node.Should().NotBe(route.Node);
        cluster.Time.Pass(20_000);
        cluster.StatesAfterReports(route).Should().AllBeEquivalentTo(GaleFlowState.None);
    }

    [RootFact]
    public void PortUnreachable_TheClientOpensAnotherFlowBeforeTheReport_EndsTheCopyToo()
    {
        Cluster cluster = new(pair);
        Route route = Lasting(cluster, Client);

        cluster.SendError(route, Side.Node, isPortUnreachable: true).Should().BeTrue();
        Ask(cluster, Client).Should().NotBe(route);

        cluster.StatesAfterReports(route).Should().AllBeEquivalentTo(GaleFlowState.Closed);
    }

    [RootTheory]
    [InlineData(false)]
    [InlineData(true)]
    public void Disconnect_OfAUdpFlowOnOneReplica_EndsItOnBoth(bool isAtOwner)
    {
        Cluster cluster = new(pair);
        Route route = Lasting(cluster, Client);

        cluster.Disconnect(isAtOwner ? cluster.Holder : cluster.Other, route).Should().BeTrue();

        cluster.StatesAfterReports(route).Should().AllBeEquivalentTo(GaleFlowState.Closed);
        Ask(cluster, Client).Should().NotBe(route);
    }

    [RootFact]
    public void UdpFlow_LeavesANodeThatStops_EndsAtItsOwner()
    {
        Cluster cluster = new(pair);
        Route route = Lasting(cluster, Client);
        uint index = route.Node.Address.GetAddressBytes()[^1];
        cluster.Move();
        cluster.Drain((int)index);
        cluster.Holder.Rig.Map("nodes").TryLookUp(index, out GaleNode node).Should().BeTrue();
        cluster.Holder.Rig.Map("nodes").Update(index, node with { Flags = node.Flags | GaleNodeFlag.Leaving });

        Ask(cluster, Client).Node.Should().NotBe(route.Node);

        cluster.Time.Pass(1_000);
        (cluster.Other.Find(route)?.State).Should().Be(GaleFlowState.Closed);
    }

    [RootFact]
    public void Reset_OfAYoungConnectionThatAPassHasReported_IsReportedToo()
    {
        Cluster cluster = new(pair);
        cluster.Time.Pass(49);
        Route route = Connect(cluster);
        cluster.SendPass(cluster.Holder);

        cluster.Send(route, Side.Node, new Segment(PacketBuilder.Rst)).Should().BeTrue();

        cluster.StatesAfterReports(route).Should().AllBeEquivalentTo(GaleFlowState.Closed);
    }

    /// <summary>A stray FIN can make the start of the ended flow look later than that of the flow that has its port now.</summary>
    [RootTheory]
    [InlineData(GaleFlowState.Closed)]
    [InlineData(GaleFlowState.TimeWait)]
    public void Report_OfAnEndedFlowWithALaterStart_LeavesAnotherClientsFlowAtItsPort(GaleFlowState ended)
    {
        Cluster cluster = new(pair);
        Route route = Connect(cluster);
        cluster.Time.Pass(5_000);
        List<FlowRecord> flows = [];
        cluster.Holder.Copier.ReadSets(0, cluster.Holder.Copier.Sets, cluster.Holder.Copier.Sources, flows);
        FlowRecord open = flows.Should().ContainSingle().Subject;
        FlowRecord report = open with
        {
            Key = open.Key with { Source = GaleAddress.From(World.Client(ipv4: true, 2).Address) },
            Flow = open.Flow with { State = ended, FinClient = 1, FinNode = 1, CreatedMs = open.Flow.CreatedMs + 2_000 },
        };

        cluster.Holder.Copier.Insert([report], copied: 0).Should().Be(0);
        cluster.Other.Copier.Insert([report], cluster.Other.Copier.NextNumber()).Should().Be(0);

        cluster.StatesAfterReports(route).Should().Equal(GaleFlowState.Established, GaleFlowState.Established);
    }

    [RootFact]
    public void Expiry_AtTheOwner_IsNotReported()
    {
        Cluster cluster = new(pair);
        Route route = Lasting(cluster, Client);
        cluster.Holder.Rig.AgeFlows(200_000);

        cluster.Holder.Sweep();

        cluster.StatesAfterReports(route).Should().Equal(GaleFlowState.None, GaleFlowState.Udp);
    }

    /// <summary>The time stamp of a copy is 55 s ahead. After about that time, it looks like that of a packet of the last second.</summary>
    [RootTheory]
    [InlineData(53_500)]
    [InlineData(54_000)]
    [InlineData(54_500)]
    [InlineData(55_000)]
    [InlineData(100_000)]
    public void Datagram_WithoutAnAnswerAtTheOtherReplica_IsReportedToTheOwnerAtOnce(int pauseMs)
    {
        Cluster cluster = new(pair);
        Route route = Lasting(cluster, Client);
        cluster.Move();
        cluster.Time.Pass(pauseMs);

        Ask(cluster, Client).Should().Be(route);

        cluster.Time.Pass(1_000);
        IdleMs(cluster.Other, route).Should().BeLessThan(10_000);
    }

    [RootFact]
    public void Datagram_ThatAPassOfTheOwnerDoesNotKnow_IsReported()
    {
        Cluster cluster = new(pair);
        Route route = Lasting(cluster, Client);
        cluster.Move();
        Ask(cluster, Client);
        cluster.Time.Pass(10_000);
        Ask(cluster, Client);

        cluster.SendPass(cluster.Other);

        cluster.Time.Pass(1_000);
        IdleMs(cluster.Other, route).Should().BeLessThan(6_000);
    }

    [RootFact]
    public void UdpFlow_ItsClientHadABriefExchangeAtTheOtherReplica_KeepsItsRouteThere()
    {
        Cluster cluster = new(pair);
        Route first = Ask(cluster, Client);
        cluster.Time.Pass(2_000);
        cluster.Move();
        Ask(cluster, Client).Should().NotBe(first);
        cluster.Move();
        Lasting(cluster, Client).Should().Be(first);

        cluster.Move();

        Ask(cluster, Client).Should().Be(first);
    }

    [RootFact]
    public void UdpFlow_ALaterOneOfItsClientHasEndedAtTheOtherReplica_IsCopiedThere()
    {
        Cluster cluster = new(pair);
        Route first = Ask(cluster, Client);
        cluster.Time.Pass(2_000);
        cluster.Move();
        Route second = Ask(cluster, Client);
        cluster.Send(second, Side.Node, Segment.Datagram).Should().BeTrue();
        cluster.Time.Pass(2_500);
        Ask(cluster, Client).Should().Be(second);
        cluster.SendError(second, Side.Node, isPortUnreachable: true).Should().BeTrue();
        cluster.Move();

        Lasting(cluster, Client).Should().Be(first);
    }

    private static Route Connect(Cluster cluster)
    {
        Route route = cluster.FromClient(Client, PacketBuilder.Tcp, new Segment(PacketBuilder.Syn))!;
        cluster.Send(route, Side.Node, new Segment(PacketBuilder.Syn | PacketBuilder.Ack)).Should().BeTrue();
        cluster.Send(route, Side.Client, new Segment(PacketBuilder.Ack)).Should().BeTrue();
        return route;
    }

    private static Route Ask(Cluster cluster, IPEndPoint client) => cluster.FromClient(client, PacketBuilder.Udp, Segment.Datagram)!;

    private static int IdleMs(Replica replica, Route route) => (int)(replica.Copier.NowMs - replica.Find(route)!.Value.LastSeenMs);

    /// <summary>Returns a UDP flow that both replicas have.</summary>
    private static Route Lasting(Cluster cluster, IPEndPoint client)
    {
        Route route = Ask(cluster, client);
        cluster.Send(route, Side.Node, Segment.Datagram).Should().BeTrue();
        cluster.Time.Pass(2_500);
        Ask(cluster, client).Should().Be(route);
        cluster.StatesAfterReports(route).Should().AllBeEquivalentTo(GaleFlowState.Udp);
        return route;
    }
}
