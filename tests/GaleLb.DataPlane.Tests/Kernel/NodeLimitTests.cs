using System.Net.Sockets;
using GaleLb.DataPlane.Kernel;
using GaleLb.DataPlane.Tests.Support;
using GaleLb.State.Blocks;
using GaleLb.State.Forwarding;
using GaleLb.State.Scheduling;
using GaleLb.State.Services;

namespace GaleLb.DataPlane.Tests.Kernel;

/// <summary>Tests max_connections, least_connections and client_limits, from the forwarding table to the packet.</summary>
public sealed class NodeLimitTests
{
    [RootTheory]
    [InlineData(32_768u)]
    [InlineData(65_536u)]
    public void Limit_OfANodeWithConnections_CountsThemAlsoAfterAStartWithAnyTable(uint flowsOfNextStart)
    {
        using Lab lab = new();
        lab.StartServers();
        KernelDataPlane first = lab.StartAndApply(lab.Options());
        TcpClient[] connections = [.. Enumerable.Range(0, 30).Select(_ => lab.Open())];
        long held = (long)first.ReadCounters().Nodes[0].Traffic.Connections;
        lab.Balancer.Do(() => first.Apply(Limited())).Operations.Should().Be(1);
        Wait.Until(() => OpenAt(first) == held, "the sweeper has found the connections that were open before");
        lab.Connect(Lab.VipOne, 20).Should().OnlyContain(name => name == "node2");
        first.Dispose();

        using KernelDataPlane next = lab.StartDataPlane(lab.Options() with { EstablishedFlows = flowsOfNextStart });
        lab.Balancer.Do(() => next.Apply(Limited())).Operations.Should().Be(0);
        OpenAt(next).Should().Be(held);
        foreach (TcpClient connection in connections)
            connection.Dispose();
        Wait.Until(() => OpenAt(next) == 0, "all connections have ended");

        lab.Connect(Lab.VipOne, 30).Should().Contain("node1").And.OnlyContain(name => name.StartsWith("node"));
        lab.Balancer.Do(() => next.Apply(Tables.TwoNodes(3))).Operations.Should().Be(1);
        OpenAt(next).Should().BeNull();
    }

    [RootFact]
    public void Policies_OfAServiceWithConnections_CountThemAlsoAfterARestart()
    {
        using Lab lab = new();
        lab.StartServers();
        ForwardingTable two = Tables.TwoNodes();
        ForwardingTable table = two with
        {
            Services = [two.Services[0].With(d => d with
            {
                Scheduler = Scheduler.LeastConnections,
                ClientLimits = new ClientLimits(9, 0) { Except = [new ClientPrefix(Lab.NodeOne, 32)] },
            })],
            Rings = [two.Rings[0] with { Weights = [new RingWeight(new NodeIndex(0), 200), new RingWeight(new NodeIndex(1), 100)] }],
        };
        KernelDataPlane first = lab.StartAndApply(lab.Options());
        lab.Balancer.Do(() => first.Apply(table));
        List<TcpClient> connections = [.. Enumerable.Range(0, 5).Select(_ => lab.Open())];
        first.Dispose();

        using KernelDataPlane next = lab.StartDataPlane();
        lab.Balancer.Do(() => next.Apply(table)).Operations.Should().Be(0);
        connections.AddRange(Enumerable.Range(0, 4).Select(_ => lab.Open()));

        next.ReadCounters().Nodes.Select(node => node.Traffic.Connections).Should().Equal(6, 3);
        lab.Connect(Lab.VipOne, 1).Should().Equal("ConnectionRefused");
        lab.Balancer.Do(() => next.Apply(two));
        lab.Connect(Lab.VipOne, 1).Single().Should().StartWith("node");
        connections.ForEach(connection => connection.Dispose());
    }

    [RootFact]
    public void Connect_AllNodesHaveTheirLimit_SucceedsOnceAnotherConnectionEnds()
    {
        using Lab lab = new();
        lab.StartServers();
        using KernelDataPlane plane = lab.StartAndApply(lab.Options());
        ForwardingTable table = Tables.TwoNodes(2);
        lab.Balancer.Do(() => plane.Apply(table with { Nodes = [.. table.Nodes.Select(node => node with { MaxConnections = 1 })] }));
        using TcpClient first = lab.Open(), second = lab.Open(), third = lab.Begin(1)[0];
        Wait.Until(
            () => plane.ReadCounters().Reasons.Single(r => r.Reason == "drop_node_full").Packets > 0, "its SYN is dropped");
        third.Connected.Should().BeFalse();

        first.Dispose();

        Wait.Until(() => third.Connected, "the client has repeated its SYN");
    }

    /// <summary>No sweep and no packet sees the node while it is given up.</summary>
    [RootFact]
    public void Connect_FullNodeWasGivenUpAndHasReturned_Succeeds()
    {
        using Lab lab = new();
        lab.StartServers();
        using KernelDataPlane plane = lab.StartAndApply(lab.Options());
        Apply(2, NodeFlows.Keep);
        using TcpClient former = lab.Open();
        Wait.Until(() => OpenAt(plane) == 1, "the connection is counted");

        Apply(3, NodeFlows.Refuse);
        Apply(4, NodeFlows.Keep);

        Wait.Until(() => OpenAt(plane) == 0, "the sweeper has left out the former connection");
        lab.Connect(Lab.VipOne, 1).Should().Equal("node1");

        void Apply(ulong index, NodeFlows flows) => lab.Balancer.Do(() => plane.Apply(Tables.Of(
            index, [Tables.Service(0, null, Lab.ServicePort, 0)], [Tables.Ring(0, 0)],
            [Tables.Node(0, Lab.NodeOne, flows: flows) with { MaxConnections = 1 }])));
    }

    private static long? OpenAt(KernelDataPlane plane) => plane.ReadCounters().Nodes[0].Open;

    private static ForwardingTable Limited()
    {
        ForwardingTable table = Tables.TwoNodes(2);
        return table with { Nodes = table.Nodes.SetItem(0, table.Nodes[0] with { MaxConnections = 1 }) };
    }
}
