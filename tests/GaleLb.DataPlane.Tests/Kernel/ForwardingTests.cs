using System.Collections.Immutable;
using System.Diagnostics;
using System.Net;
using System.Net.Sockets;
using GaleLb.DataPlane.Flows;
using GaleLb.DataPlane.Kernel;
using GaleLb.DataPlane.Tests.Support;
using GaleLb.State.Forwarding;

namespace GaleLb.DataPlane.Tests.Kernel;

/// <summary>Tests real connections through the real programs.</summary>
public sealed class ForwardingTests
{
    /// <summary>Merged segments may have up to 65,535 bytes in total. The encapsulated packet must stay within the same limit.</summary>
    [RootTheory]
    [InlineData(65_515, "forwarded_l3")]
    [InlineData(65_516, "drop_rewrite")]
    public void MergedSegments_InTcByL3_GoWhereTheOuterLengthHasRoomForThem(int length, string reason)
    {
        using Lab lab = new();
        lab.LeaveChecksumsToTheCard();
        using KernelDataPlane plane = Start(lab, lab.Options(XdpMode.Tc), Tables.Of(
            1, [Tables.Service(0, null, Lab.ServicePort, 0).With(d => d with { Forwarding = ForwardingMode.L3 })], [Tables.Ring(0, 0)],
            [Tables.Node(0, Lab.NodeOne)]));

        Frames.SendMerged(lab, length, segment: 1400);

        plane.ReadCounters().Reasons.Where(
            r => r.Packets > 0 && r.Reason is "forwarded_l3" or "drop_rewrite" or "drop_malformed" or "drop_too_big")
            .Select(r => (r.Reason, r.Bytes)).Should().Equal((reason, (ulong)length));
    }

    /// <summary>
    /// A reset overwrites the packet that it answers. To shorten the packet, the program first changes its length to other values. If the
    /// packet already has such a length (90 bytes), it must still lose its segment information.
    /// </summary>
    [RootTheory]
    [InlineData(76)]
    [InlineData(2840)]
    public void MergedSegments_InTcWithoutAFlow_AreAnsweredWithAReset(int length)
    {
        using Lab lab = new();
        lab.LeaveChecksumsToTheCard();
        // what is still to be cut is cut here, which a packet of one segment does not survive
        lab.Balancer.Run("ethtool", "-K", "pub0", "tso", "off");
        using KernelDataPlane plane = Start(lab, lab.Options(XdpMode.Tc), Tables.Of(
            1, [Tables.Service(0, null, Lab.ServicePort, 0)], [Tables.Ring(0, 0)], [Tables.Node(0, Lab.NodeOne)]));
        Process client = Frames.Listen(lab.Client, protocol: 6, "10.71.0.1");

        Frames.SendMerged(lab, length, segment: 20);

        client.StandardOutput.ReadLine().Should().Be("0 4");
    }

    /// <summary>The replicated state reuses a free number immediately.</summary>
    [RootFact]
    public void Counters_OfNumbersThatChangeHands_StayTheirServices()
    {
        using Lab lab = new();
        lab.StartServers();
        using KernelDataPlane plane = lab.StartDataPlane(lab.Options());
        ServiceRow web = Tables.Service(0, Lab.VipOne, Lab.ServicePort, 0).With(d => d with { Name = "web" });
        ServiceRow other = Tables.Service(0, IPAddress.Parse("192.0.2.77"), Lab.ServicePort, 0).With(d => d with { Name = "other" });
        Apply(1, web);
        Wait.Until(() => lab.Balancer.Do(() => plane.Status).NextHops.All(h => h.Resolved), "both nodes resolved");
        lab.Connect(Lab.VipOne, 5);

        Apply(2, other, web with { Id = new ServiceId(1) });
        Connections("web", "other").Should().Equal(5, 0);
        lab.Connect(Lab.VipOne, 2);
        Apply(3, other, web with { Id = new ServiceId(2) });

        Connections("web", "other").Should().Equal(7, 0);

        void Apply(ulong index, params ServiceRow[] services) =>
            lab.Balancer.Do(() => plane.Apply(Tables.TwoNodes(index) with { Services = [.. services] }));

        ulong[] Connections(params string[] names)
        {
            Counters counters = plane.ReadCounters();
            return [.. names.Select(name => counters.Services.Single(s => s.Name == name).Traffic.Connections)];
        }
    }

    [RootTheory]
    [InlineData(XdpMode.Native)]
    [InlineData(XdpMode.Generic)]
    [InlineData(XdpMode.Tc)]
    [Trait("Category", "Short")]
    public void Connections_ThroughTwoNodes_AreBalanced(XdpMode mode)
    {
        using Lab lab = new();
        lab.StartServers();
        using KernelDataPlane plane = lab.StartDataPlane(lab.Options(mode));
        lab.Balancer.Do(() => plane.Apply(Tables.TwoNodes()));
        Wait.Until(() => lab.Balancer.Do(() => plane.Status).NextHops.All(h => h.Resolved), "both nodes resolved");

        string[] answers = lab.Connect(Lab.VipOne, 60);

        answers.Should().OnlyContain(a => a == "node1" || a == "node2");
        answers.Count(a => a == "node1").Should().BeInRange(15, 45);
        DataPlaneStatus status = lab.Balancer.Do(() => plane.Status);
        (status.Mode, status.Attached, status.AppliedIndex!.Value.Value).Should().Be((mode, true, 1ul));
        Counters counters = plane.ReadCounters();
        counters.Services.Single().Traffic.Connections.Should().Be(60);
        counters.Nodes.Sum(n => (long)n.Traffic.Connections).Should().Be(60);
        counters.Reasons.Single(r => r.Reason == "forwarded_l4").Packets.Should().BeGreaterThan(60);
    }

    [RootFact]
    [Trait("Category", "Short")]
    public void Connections_OverIPv6_AreBalanced()
    {
        using Lab lab = new();
        lab.StartServers();
        using KernelDataPlane plane = Start(lab, lab.Options(XdpMode.Native), Tables.Of(
            1, [Tables.Service(0, null, Lab.ServicePort, 0)], [Tables.Ring(0, 0, 1)],
            [Tables.Node(0, Lab.NodeOneSix), Tables.Node(1, Lab.NodeTwoSix)]));
        lab.Connect(Lab.VipSix, 20).Distinct().Order(StringComparer.Ordinal).Should().Equal("node1", "node2");
    }

    /// <summary>
    /// Packets as a local sender creates them, with partial checksums and merged segments. They are sent in both directions, with both
    /// address families, and to both nodes.
    /// </summary>
    [RootTheory]
    [InlineData(false)]
    [InlineData(true)]
    public void Echo_InTcWithChecksumsLeftToTheCard_ComesBackWhole(bool six)
    {
        const int Bytes = 30_000_000;
        using Lab lab = new();
        lab.LeaveChecksumsToTheCard();
        lab.StartServers();
        using KernelDataPlane plane = Start(lab, lab.Options(XdpMode.Tc), Tables.Of(
            1, [Tables.Service(0, null, Lab.ServicePort, 0)], [Tables.Ring(0, 0, 1)],
            [Tables.Node(0, six ? Lab.NodeOneSix : Lab.NodeOne), Tables.Node(1, six ? Lab.NodeTwoSix : Lab.NodeTwo)]));

        for (int i = 0; i < 4; i++)
            lab.Echo(six ? Lab.VipSix : Lab.VipOne, Bytes).Should().Be($"same {Bytes}");

        Counters counters = plane.ReadCounters();
        ReasonCounter forwarded = counters.Reasons.Single(r => r.Reason == "forwarded_l4");
        (forwarded.Bytes / forwarded.Packets).Should().BeGreaterThan(3000, "segments come merged");
        Traffic(counters).PacketsToNode.Should().BeGreaterThan(4ul * Bytes / 1500, "they are counted singly");
        Traffic(counters).PacketsFromNode.Should().BeGreaterThan(4ul * Bytes / 1500);
        static TrafficCounter Traffic(Counters counters) => counters.Services.Single().Traffic;
    }

    [RootTheory]
    [InlineData(XdpMode.Native)]
    [InlineData(XdpMode.Generic)]
    [InlineData(XdpMode.Tc)]
    public void Connections_WithOneInterfaceForBothSides_AreBalanced(XdpMode mode)
    {
        using Lab lab = new();
        lab.StartServers();
        lab.MoveClientToTheNodes();
        using KernelDataPlane plane = Start(lab, lab.Options(mode) with { PublicInterface = "priv0" }, Tables.TwoNodes());
        lab.Connect(Lab.PrivateOne, 20).Distinct().Order(StringComparer.Ordinal).Should().Equal("node1", "node2");
        DataPlaneStatus status = lab.Balancer.Do(() => plane.Status);
        status.Interfaces.Should().Equal(
            [new InterfaceStatus("priv0", status.Interfaces[0].Ifindex, InterfaceRole.Both, mode, Attached: true)
            {
                Reason = "set by xdp_mode",
            }]);
    }

    /// <summary>This happens after a router advertisement, or if DHCP adds a second address.</summary>
    [RootFact]
    public void Connections_ToAnAddressThatCameAfterTheStart_AreBalanced()
    {
        IPAddress late = IPAddress.Parse("10.71.0.9");
        using Lab lab = new();
        lab.StartServers();
        using KernelDataPlane plane = Start(lab, lab.Options(), Tables.TwoNodes());

        lab.Balancer.Ip($"addr add {late}/24 dev pub0");

        Wait.Until(() => lab.Connect(late, 1, timeoutSeconds: 3).Single().StartsWith("node"), "a node's answer at the new address");
        plane.SelfAddresses.Should().BeEquivalentTo([Lab.VipOne, Lab.VipSix, late]);
    }

    /// <summary>After a power cut, router advertisements can come later than gale-lb starts.</summary>
    [RootFact]
    public void Connections_PrivateAddressesChangedAfterTheStart_HaveThePresentOne()
    {
        IPAddress other = IPAddress.Parse("fd72::2");
        using Lab lab = new();
        lab.StartServers();
        lab.Balancer.Ip($"addr del {Lab.PrivateOneSix}/64 dev priv0");
        using KernelDataPlane plane = lab.StartDataPlane();
        int changes = 0;
        plane.WhenNetworkChanged(() => changes++);
        lab.Balancer.Do(() => plane.Apply(Tables.Of(
            1, [Tables.Service(0, null, Lab.ServicePort, 0)], [Tables.Ring(0, 0)], [Tables.Node(0, Lab.NodeOneSix)])));

        foreach (IPAddress source in (IPAddress[])[Lab.PrivateOneSix, other])
        {
            lab.Balancer.Ip("addr flush dev priv0 to fd72::/64");
            int before = changes;
            lab.Balancer.Ip($"addr add {source}/64 dev priv0 nodad");
            Wait.Until(() => changes > before, "the new address is reported");

            Wait.Until(() => lab.Connect(Lab.VipSix, 1, timeoutSeconds: 3).Single() == "node1", $"a node's answer to {source}");
            plane.ListFlows(FlowFilter.Everything, 10).Should().Contain(f => f.Source.Address.Equals(source));
        }
    }

    /// <summary>
    /// Opens as many connections as there are source ports. One of the ports is also that of the service. Each port must be used once.
    /// </summary>
    [RootTheory]
    [InlineData(XdpMode.Native)]
    [InlineData(XdpMode.Tc)]
    public void Connections_WithOneInterfaceAndTheServicesPortAmongTheSourcePorts_AreAnsweredAll(XdpMode mode)
    {
        using Lab lab = new();
        lab.StartServers();
        lab.MoveClientToTheNodes();
        PortRange ports = new(Lab.ServicePort - 2, Lab.ServicePort + 2);
        using KernelDataPlane plane = Start(lab, lab.Options(mode) with { PublicInterface = "priv0", SourcePorts = ports }, Tables.Of(
            1, [Tables.Service(0, null, Lab.ServicePort, 0)], [Tables.Ring(0, 0)], [Tables.Node(0, Lab.NodeOne)]));
        lab.Connect(Lab.PrivateOne, ports.Count).Should().Equal(Enumerable.Repeat("node1", ports.Count));
    }

    /// <summary>
    /// Opens as many connections as all addresses have ports together. The kernel itself would use only one of the addresses.
    /// </summary>
    [RootFact]
    public void Connections_WithSeveralSourceAddresses_HaveThePortsOfAll()
    {
        using Lab lab = new();
        lab.StartServers();
        lab.Balancer.Ip("addr add 10.72.0.2/24 dev priv0");
        lab.Balancer.Ip("addr add 10.72.0.3/24 dev priv0");
        PortRange ports = new(20_000, 20_001);
        ImmutableArray<IPAddress> sources = [Lab.PrivateOne, IPAddress.Parse("10.72.0.2"), IPAddress.Parse("10.72.0.3")];
        using KernelDataPlane plane = Start(lab, lab.Options() with { SourceAddresses = sources, SourcePorts = ports }, Tables.Of(
            1, [Tables.Service(0, null, Lab.ServicePort, 0)], [Tables.Ring(0, 0)], [Tables.Node(0, Lab.NodeOne)]));

        TcpClient[] clients = [.. Enumerable.Range(0, sources.Length * ports.Count).Select(_ => lab.Open())];

        plane.ListFlows(FlowFilter.Everything, 10).GroupBy(f => f.Source.Address).Select(g => (g.Key, g.Count()))
            .Should().BeEquivalentTo(sources.Select(s => (s, ports.Count)));
        foreach (TcpClient client in clients)
            client.Dispose();
    }

    [RootFact]
    [Trait("Category", "Short")]
    public void Connections_AfterANodeLeftTheRing_GoToTheOther()
    {
        using Lab lab = new();
        lab.StartServers();
        using KernelDataPlane plane = Start(lab, lab.Options(), Tables.TwoNodes());
        lab.Balancer.Do(() => plane.Apply(Tables.Of(
            2, [Tables.Service(0, null, Lab.ServicePort, 0)], [Tables.Ring(0, 1)], Tables.TwoNodes().Nodes)));
        lab.Connect(Lab.VipOne, 20).Should().OnlyContain(a => a == "node2");
    }

    [RootFact]
    [Trait("Category", "Short")]
    public void Connection_WhoseNodeIsGivenUp_IsReset()
    {
        using Lab lab = new();
        lab.StartServers();
        using KernelDataPlane plane = Start(lab, lab.Options(XdpMode.Native), Tables.Of(
            1, [Tables.Service(0, null, Lab.ServicePort, 0)], [Tables.Ring(0, 0)], [Tables.Node(0, Lab.NodeOne)]));
        Task<string> client = Task.Run(() => lab.Talk(seconds: 120));
        Wait.Until(() => plane.ListFlows(FlowFilter.Everything, 10).Any(f => f.State == "established"), "a flow is established");
        FlowRow flow = plane.ListFlows(FlowFilter.Everything, 10).Single();
        (flow.Client.Address, flow.Service.Port, flow.Node.Address, flow.Node.Port).Should().Be(
            (Lab.ClientOne, (int)Lab.ServicePort, Lab.NodeOne, (int)Lab.TargetPort));
        plane.FindFlow(Protocol.Tcp, flow.Client, flow.Service)!.Source.Should().Be(flow.Source);
        plane.FindFlow(Protocol.Udp, flow.Client, flow.Service).Should().BeNull();
        plane.FindFlow(Protocol.Tcp, flow.Node, flow.Source).Should().BeNull("that is the other half's key");

        lab.Balancer.Do(() => plane.Apply(Tables.Of(
            2, [Tables.Service(0, null, Lab.ServicePort, null)], [], [Tables.Node(0, Lab.NodeOne, flows: NodeFlows.Refuse)])));

        client.Result.Should().Contain("ConnectionResetError");
        plane.ReadCounters().Reasons.Single(r => r.Reason == "drop_node_refused").Packets.Should().BePositive();
    }

    [RootFact]
    public void Sender_WithoutSourceNatAfterPerDatagramHasEnded_IsStillAnswered()
    {
        using Lab lab = new();
        lab.StartDatagramServers();
        lab.Nodes[0].Ip($"route replace {Lab.ClientOne} via {Lab.PrivateOne}");
        ServiceRow service = Tables.Service(0, null, Lab.ServicePort, 0).With(d => d with { Protocol = Protocol.Udp });
        using KernelDataPlane plane = Start(lab, lab.Options() with { SourceNat = false }, Table(perDatagram: true));
        using var client = lab.Client.Do(() => new System.Net.Sockets.UdpClient { Client = { ReceiveTimeout = 30_000 } });
        IPEndPoint? peer = new(Lab.VipOne, Lab.ServicePort);
        client.Send([1], peer);
        client.Receive(ref peer).Should().Equal(1);

        lab.Balancer.Do(() => plane.Apply(Table(perDatagram: false)));

        client.Send([2], peer);
        client.Receive(ref peer).Should().Equal(2);

        ForwardingTable Table(bool perDatagram) =>
            Tables.Of(1, [service.With(d => d with { PerDatagram = perDatagram })], [Tables.Ring(0, 0)], [Tables.Node(0, Lab.NodeOne)]);
    }

    [RootFact]
    public void Connection_WhileTheKernelForgetsItsNeighbours_GoesOn()
    {
        using Lab lab = new();
        lab.StartServers();
        using KernelDataPlane plane = Start(lab, lab.Options(XdpMode.Native), Tables.TwoNodes());
        using BusyConnection client = new(lab);
        for (int i = 0; i < 5; i++)
        {
            lab.Balancer.Ip("neigh flush dev priv0");
            Wait.Until(() => plane.ListFlows(FlowFilter.Everything, 10).Any(f => f.State == "established"), "a flow is established");
        }

        client.ShouldHaveLasted();
        plane.ReadCounters().Reasons.Single(r => r.Reason == "drop_unresolved").Packets.Should().Be(0);
    }

    [RootFact]
    public void Connections_AfterANodeChangedItsMac_GoOn()
    {
        using Lab lab = new();
        lab.StartServers();
        using KernelDataPlane plane = Start(lab, lab.Options(XdpMode.Native), Tables.TwoNodes());
        lab.Nodes[0].Ip("link set eth0 address 02:00:00:00:aa:01");
        lab.Nodes[0].Run("ping", "-q", "-c", "1", "-W", "60", Lab.PrivateOne.ToString());
        lab.Connect(Lab.VipOne, 20).Distinct().Order(StringComparer.Ordinal).Should().Equal("node1", "node2");
    }

    [RootFact]
    public void Node_ThatDoesNotAnswer_IsShownAndItsConnectionsCounted()
    {
        using Lab lab = new();
        using KernelDataPlane plane = lab.StartDataPlane(lab.Options(XdpMode.Native));
        lab.Balancer.Do(() => plane.Apply(Tables.Of(
            1, [Tables.Service(0, null, Lab.ServicePort, 0)], [Tables.Ring(0, 0)], [Tables.Node(0, IPAddress.Parse("10.72.0.99"))])));
        lab.Connect(Lab.VipOne, 1, timeoutSeconds: 3).Should().Equal("TimedOut");
        lab.Balancer.Do(() => plane.Status).NextHops.Should().Equal(
            new NextHopStatus(new NodeIndex(0), "node-0", Resolved: false, "10.72.0.99 does not answer on priv0"));
        plane.ReadCounters().Reasons.Single(r => r.Reason == "drop_unresolved").Packets.Should().BePositive();
    }

    [RootFact]
    public void Connections_WithoutTheControlPlane_AreRefusedByTheDeadMan()
    {
        using Lab lab = new();
        lab.StartServers();
        using KernelDataPlane plane = Start(lab, lab.Options() with { DeadMan = TimeSpan.FromMinutes(5) }, Tables.TwoNodes());
        lab.Connect(Lab.VipOne, 1).Should().OnlyContain(a => a.StartsWith("node"));

        // The last confirmation was made by a process whose control-plane timeout is very short.
        plane.Dispose();
        using KernelDataPlane next = Start(lab, lab.Options() with { DeadMan = TimeSpan.FromMilliseconds(1) }, Tables.TwoNodes());
        next.ConfirmControl();
        Wait.Until(() => !next.TakesNewFlows, "the timeout has passed");
        lab.Connect(Lab.VipOne, 1).Should().OnlyContain(a => a == "ConnectionRefused");
        next.ReadCounters().Reasons.Single(r => r.Reason == "drop_dead_man").Packets.Should().BePositive();
        next.Dispose();

        using KernelDataPlane last = Start(lab, lab.Options() with { DeadMan = TimeSpan.FromMinutes(5) }, Tables.TwoNodes());
        lab.Connect(Lab.VipOne, 1).Should().OnlyContain(
            a => a == "ConnectionRefused", "a start is no sign of life: there may be one after the other");
        last.TakesNewFlows.Should().BeFalse();
        last.ConfirmControl();
        last.TakesNewFlows.Should().BeTrue();
        lab.Connect(Lab.VipOne, 1).Should().OnlyContain(a => a.StartsWith("node"));
    }

    [RootFact]
    public void Connections_WhileNewOnesAreRefused_GoOnIfTheyWereEstablished()
    {
        using Lab lab = new();
        lab.StartServers();
        using KernelDataPlane plane = Start(lab, lab.Options(), Tables.TwoNodes());
        using BusyConnection established = new(lab);
        Wait.Until(() => plane.ListFlows(FlowFilter.Everything, 10).Any(f => f.State == "established"), "a flow is established");

        plane.RefuseNewFlows(true);
        lab.Connect(Lab.VipOne, 1).Should().OnlyContain(a => a == "ConnectionRefused");
        established.ShouldHaveLasted();

        plane.RefuseNewFlows(false);
        lab.Connect(Lab.VipOne, 1).Should().OnlyContain(a => a.StartsWith("node"));
    }

    [RootFact]
    public void Flows_OfEndedConnections_AreSweptAfterTheirTimeout()
    {
        using Lab lab = new();
        lab.StartServers();
        FlowTimeoutOptions quick = new()
        {
            TimeWait = TimeSpan.FromMilliseconds(50),
            Fin = TimeSpan.FromMilliseconds(50),
            Closed = TimeSpan.FromMilliseconds(50),
        };
        using KernelDataPlane plane = Start(lab, lab.Options() with { Timeouts = quick }, Tables.TwoNodes());
        Wait.Until(
            () => plane.ReadCounters().Sweeper.Sweeps > 0, "the sweeper runs, so that packets do not remove expired flows");
        lab.Connect(Lab.VipOne, 30).Should().OnlyContain(a => a.StartsWith("node"));
        // Expired flows are counted at the end of a step, shortly after they were removed.
        Wait.Until(() => plane.ReadCounters().Sweeper.Expired >= 30, "all flows swept");
        plane.ReadCounters().Sweeper.Expired.Should().Be(30);
        plane.ListFlows(FlowFilter.Everything, 100).Should().BeEmpty();
    }

    private static KernelDataPlane Start(Lab lab, DataPlaneOptions options, ForwardingTable table)
    {
        KernelDataPlane plane = lab.StartDataPlane(options);
        lab.Balancer.Do(() => plane.Apply(table));
        Wait.Until(() => lab.Balancer.Do(() => plane.Status).NextHops.All(h => h.Resolved), "every node resolved");
        return plane;
    }
}
