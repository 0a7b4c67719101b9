using System.Net;
using GaleLb.DataPlane.Layout;
using GaleLb.DataPlane.Netlink;
using GaleLb.DataPlane.NextHops;
using GaleLb.DataPlane.Tests.Support;
using GaleLb.State.Forwarding;

namespace GaleLb.DataPlane.Tests.NextHops;

public sealed class L2ReachTests
{
    private static readonly IPAddress Replica = IPAddress.Parse("10.73.0.2");
    private static readonly IPAddress Node = IPAddress.Parse("10.73.0.11");
    private static readonly IPAddress Gateway = IPAddress.Parse("10.73.0.254");
    private static readonly MacAddress ReplicaMac = new(2, 0, 0, 0, 0, 2);
    private static readonly MacAddress OtherMac = new(2, 0, 0, 0, 0, 11);
    private static readonly Route OnLink = new(RouteType.Unicast, 3, null, null, null);

    [Fact]
    public void Obstacle_NodeOnLink_HasNone()
    {
        Reach().Obstacle(Node, OnLink, Hop(OtherMac)).Should().BeNull();
        Reach().Obstacle(Node, OnLink, default).Should().BeNull("it may still answer");
        Reach().Obstacle(Node, OnLink with { Gateway = Node }, Hop(OtherMac)).Should().BeNull("it is its own gateway");
    }

    [Fact]
    public void Obstacle_OtherNodes_IsNamed()
    {
        Reach().Obstacle(Node, OnLink with { Gateway = Gateway }, default).Should().Be("it is behind the router 10.73.0.254");
        OnReplicasMachines(Reach()).Should().Equal(
            "it is on this replica's machine, and shared_machines is not set",
            "it is on the machine of replica two, and shared_machines is not set",
            "it has the MAC address 02:00:00:00:00:02 of replica two, and shared_machines is not set");
        Reach().Obstacle(Node, OnLink, Hop(default)).Should().Be("the interface towards it has no Ethernet headers");
    }

    [Fact]
    public void Obstacle_OnSharedMachines_HasNone() => OnReplicasMachines(Reach(areShared: true)).Should().Equal(null, null, null);

    [Fact]
    public void MemberThatMayBeAWitness_CanBeANode_ButItsFramesAreNotForwarded()
    {
        L2Reach reach = Reach(isIntroduced: false);

        reach.Obstacle(Replica, OnLink, Hop(ReplicaMac)).Should().BeNull();
        reach.Senders(isNode: true).Macs.Should().Equal(ReplicaMac);
        reach.Senders(isNode: true).Addresses.Should().Equal(Replica);
    }

    [Fact]
    public void Senders_OnAMachineThatIsNoNode_AreNone() => Reach().Senders(isNode: false).Macs.Should().BeEmpty();

    [Fact]
    public void Senders_GatewayThatAnswersForAReplica_IsNone() =>
        Reach(gatewayMac: ReplicaMac).Senders(isNode: true).Macs.Should().BeEmpty();

    [Theory]
    [InlineData(true, 1)]
    [InlineData(false, 0)]
    public void Senders_ReplicaThatIsAGateway_IsOneOnlyOnSharedMachines(bool areShared, int count) =>
        Reach(areShared, via: Replica).Senders(isNode: true).Macs.Should().HaveCount(count);

    [Fact]
    public void Probes_AreTheNeighboursThatAreNotKnown()
    {
        Reach().Probes.Should().Equal(new NeighbourKey(3, Gateway));
        Reach(gatewayMac: OtherMac).Probes.Should().BeEmpty();
    }

    [Fact]
    public void Warnings_NameOnlyTheNodesOfL2Services()
    {
        ServiceRow L2(int id, uint? ring) =>
            Tables.Service(id, null, (ushort)id, ring).With(d => d with { Forwarding = ForwardingMode.L2 });
        NextHopStatus Far(int node) => new(new NodeIndex((ushort)node), $"n{node}", Resolved: true, null) { L2Obstacle = "it is far" };
        ForwardingTable table = Tables.Of(
            1, [L2(1, 1), L2(2, 2), L2(3, 3), L2(4, null), Tables.Service(5, null, 5, 1)],
            [Tables.Ring(1, 0, 1), Tables.Ring(2, 0), Tables.Ring(3, 1, 2, 3, 4)], []);

        DataPlaneWarning[] warnings = [.. L2Warnings.Of(table, [Far(0) with { L2Obstacle = null }, Far(1), Far(2), Far(3), Far(4)])];

        warnings.Select(warning => warning.Kind).Should().Equal(WarningKind.SomeBeyondL2, WarningKind.AllBeyondL2);
        warnings.Texts().Should().Equal(
            "service service-1: forwarding \"l2\" cannot reach node n1, because it is far. The other nodes get their clients",
            "service service-3: forwarding \"l2\" cannot reach node n1, because it is far; n2, because it is far; n3, because it is far; "
            + "and 1 more. The service has no other node");
    }

    private static GaleNextHop Hop(MacAddress mac) => new() { State = GaleNextHopState.Resolved, DestinationMac = mac };

    private static string?[] OnReplicasMachines(L2Reach reach) =>
    [
        reach.Obstacle(Node, OnLink with { Type = RouteType.Local }, default), reach.Obstacle(Replica, OnLink, default),
        reach.Obstacle(Node, OnLink, Hop(ReplicaMac)),
    ];

    private static L2Reach Reach(bool areShared = false, bool isIntroduced = true, MacAddress? gatewayMac = null, IPAddress? via = null)
    {
        Neighbour[] neighbours =
        [
            new(new NeighbourKey(3, Replica), ReplicaMac, NeighbourState.Reachable),
            new(new NeighbourKey(3, Gateway), gatewayMac, NeighbourState.Reachable),
        ];
        return new L2Reach(
            new OtherReplicas([new PeerAddress("two", Replica, isIntroduced)], [via ?? Gateway]),
            [new InterfaceAddress(3, IPAddress.Parse("10.73.0.1"), 24, IsGlobal: true), new(4, IPAddress.Parse("10.74.0.1"), 24, true)],
            neighbours.ToDictionary(n => n.Key))
        { AreShared = areShared };
    }
}
