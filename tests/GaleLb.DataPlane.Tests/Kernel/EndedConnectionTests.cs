using System.Net;
using System.Net.Sockets;
using GaleLb.DataPlane.Flows;
using GaleLb.DataPlane.Kernel;
using GaleLb.DataPlane.Tests.Support;
using GaleLb.State.Blocks;
using GaleLb.State.Forwarding;

namespace GaleLb.DataPlane.Tests.Kernel;

/// <summary>Tests connections that a table or a request ends, with clients and servers that only wait.</summary>
public sealed class EndedConnectionTests : IDisposable
{
    private const ushort OtherPort = Lab.ServicePort + 1;

    private readonly Lab _lab = new();

    public void Dispose() => _lab.Dispose();

    [RootTheory]
    [InlineData(XdpMode.Native, false)]
    [InlineData(XdpMode.Tc, true)]
    public void Connection_IsEndedForAnyReason_BothEndsAreNotified(XdpMode mode, bool ipv6)
    {
        _lab.StartServers();
        using KernelDataPlane plane = _lab.StartDataPlane(_lab.Options(mode));
        ForwardingTable open = Table(ipv6);
        NodeRow node = open.Nodes[0];
        IPAddress client = ipv6 ? Lab.ClientOneSix : Lab.ClientOne, service = ipv6 ? Lab.VipSix : Lab.VipOne;
        ClientPrefix others = new(IPAddress.Parse("192.0.2.0"), 24);
        Dictionary<string, Action> reasons = new()
        {
            ["departure"] = () => Apply(plane, Departed(open)),
            ["given up"] = () => Apply(plane, open with { Nodes = [node with { Flows = NodeFlows.Refuse }] }),
            ["node replaced"] = () => Apply(plane, open with { Nodes = [node with { Generation = new Generation(9) }] }),
            ["service removed"] = () => Apply(plane, open with { Services = [open.Services[1]] }),
            ["block"] = () => Apply(plane, open with { Blocks = [new ClientPrefix(client, ipv6 ? (byte)128 : (byte)32)] }),
            ["not allowed"] = () =>
                Apply(plane, open with { Services = [open.Services[0].With(d => d with { Allow = [others] }), open.Services[1]] }),
            ["request"] = () => plane.EndFlows(FlowFilter.Everything with { Node = node.Index }).Should().Be(1),
        };

        foreach ((string reason, Action end) in reasons)
        {
            ApplyAndResolve(plane, open);
            using TcpClient connection = _lab.Open(service);
            end();
            ShouldBeReset(connection, reason);
            Wait.Until(() => OpenAtNode() == 0, $"the node is told ({reason})");
        }

        plane.Status.Warnings.Texts().Should().NotContainMatch("*ended*");
    }

    [RootFact]
    [Trait("Category", "Extended")]
    public void Connection_ItsFailedNodeSendsNoData_BothEndsAreNotified()
    {
        _lab.StartServers();
        using KernelDataPlane plane = _lab.StartDataPlane();
        ForwardingTable open = Table();
        ApplyAndResolve(plane, open);
        using TcpClient connection = _lab.Open();
        connection.ReceiveTimeout = 120_000;
        NodeRow failed = open.Nodes[0] with { Flows = NodeFlows.RefuseSilent, WatchedServices = [open.Services[0].Id] };

        Apply(plane, open with { Nodes = [failed] });

        ShouldBeReset(connection, "the node is silent");
        Wait.Until(() => OpenAtNode() == 0, "the node is told");
    }

    [RootFact]
    public void EndOldestFlows_QuotaOfOne_EndsOnlyTheOldestOfTheService()
    {
        _lab.StartServers();
        using KernelDataPlane plane = _lab.StartDataPlane();
        ForwardingTable table = Table();
        ApplyAndResolve(plane, table);
        using TcpClient ofOtherService = _lab.Client.Do(() => new TcpClient($"{Lab.VipOne}", OtherPort));
        ofOtherService.ReceiveTimeout = 60_000;
        ofOtherService.GetStream().ReadExactly(new byte["node1\n".Length]);
        using TcpClient oldest = _lab.Open();
        Wait.Until(() => plane.ListFlows(FlowFilter.Everything, 9).All(flow => flow.Age > TimeSpan.FromMilliseconds(20)), "it is older");
        using TcpClient second = _lab.Open(), third = _lab.Open();

        plane.EndOldestFlows(FlowFilter.Everything with { Services = [table.Services[0].Id] }, [new([table.Nodes[0].Index], 1)])
            .Should().Equal(1);

        ShouldBeReset(oldest, "it is the oldest");
        Wait.Until(() => OpenAtNode() == 3, "the node is told");
        Array.ForEach([ofOtherService, second, third], connection => Lab.Exchange(connection));
    }

    /// <summary>The firewall drops the first notice, which is outside the window.</summary>
    [RootFact]
    public void Departure_DuringARestartAndWithAFirewallAtTheClient_EndsOnlyTheConnectionsOfThatService()
    {
        _lab.StartServers();
        _lab.Client.Run("nft", "add table inet wall; add chain inet wall in { type filter hook input priority 0; }; "
            + "add rule inet wall in ct state invalid drop");
        KernelDataPlane first = _lab.StartDataPlane();
        ApplyAndResolve(first, Table());
        using TcpClient writer = _lab.Open(), reader = _lab.Client.Do(() => new TcpClient($"{Lab.VipOne}", OtherPort));
        reader.ReceiveTimeout = 60_000;
        reader.GetStream().ReadExactly(new byte["node1\n".Length]);
        first.Dispose();

        using KernelDataPlane next = _lab.StartDataPlane();
        Apply(next, Departed(Table()));

        ShouldBeReset(writer, "departure");
        Lab.Exchange(reader);
    }

    [RootFact]
    public void Connection_EndedWithoutAnswersAndItsNodeReturns_StaysEnded()
    {
        _lab.StartServers();
        using KernelDataPlane plane = _lab.StartDataPlane(_lab.Options() with { OnNodeFailure = RefusalPolicy.Drop });
        ApplyAndResolve(plane, Table());
        using TcpClient ended = _lab.Open();
        Apply(plane, Departed(Table()));
        Wait.Until(() => plane.ListFlows(FlowFilter.Everything, 9) is [{ State: "closed" }], "the flow has ended");
        Apply(plane, Table());

        ended.GetStream().Write(new byte[100]);

        Wait.Until(() => Packets(plane, "drop_node_refused") > 0, "the data is dropped");
        using TcpClient later = _lab.Open();
        Lab.Exchange(later);
        ended.Available.Should().Be(0);
        Packets(plane, "reset_sent").Should().Be(0);
        OpenAtNode().Should().Be(2);
    }

    /// <summary>Two services with the same node.</summary>
    private static ForwardingTable Table(bool ipv6 = false) => Tables.Of(
        1, [Tables.Service(1, null, Lab.ServicePort, 0), Tables.Service(2, null, OtherPort, 0)], [Tables.Ring(0, 0)],
        [Tables.Node(0, ipv6 ? Lab.NodeOneSix : Lab.NodeOne)]);

    private static ForwardingTable Departed(ForwardingTable table) => table with
    {
        Services = [table.Services[0] with { Ring = null }, table.Services[1]],
        Nodes = [table.Nodes[0] with { DepartedServices = [table.Services[0].Id] }],
    };

    private static void ShouldBeReset(TcpClient connection, string reason) =>
        connection.Client.Invoking(socket => socket.Receive(new byte[1])).Should().Throw<SocketException>(reason)
            .Which.SocketErrorCode.Should().Be(SocketError.ConnectionReset, reason);

    private static ulong Packets(KernelDataPlane plane, string reason) =>
        plane.ReadCounters().Reasons.Single(r => r.Reason == reason).Packets;

    private int OpenAtNode() => _lab.Nodes[0].Run("ss", "-Htn", "state", "established").Count(c => c == '\n');

    private void Apply(KernelDataPlane plane, ForwardingTable table) => _lab.Balancer.Do(() => plane.Apply(table));

    private void ApplyAndResolve(KernelDataPlane plane, ForwardingTable table)
    {
        Apply(plane, table);
        Wait.Until(() => _lab.Balancer.Do(() => plane.Status).NextHops.All(h => h.Resolved), "the node is resolved");
    }
}
