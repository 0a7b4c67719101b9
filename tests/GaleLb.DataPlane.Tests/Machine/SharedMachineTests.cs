using System.Collections.Immutable;
using System.Net;
using GaleLb.DataPlane.Flows;
using GaleLb.DataPlane.Tests.Support;
using GaleLb.DataPlane.Tracing;
using GaleLb.State.Forwarding;

namespace GaleLb.DataPlane.Tests.Machine;

/// <summary>Clients and nodes on the replica's own machine, natively and in a container.</summary>
public sealed class SharedMachineTests
{
    [RootTheory]
    [InlineData(XdpMode.Tc, false, false, false, "192.0.0.8", "fd67:616c:6500::8")]
    [InlineData(XdpMode.Tc, true, false, false, "10.72.0.80", "fd72::80")]
    [InlineData(XdpMode.Tc, true, true, true, "10.72.0.61", "fd72::61")]
    [InlineData(XdpMode.Native, false, true, false, "10.72.0.61", "fd72::61")]
    [InlineData(XdpMode.Native, true, false, false, "10.72.0.80", "fd72::80")]
    [InlineData(XdpMode.Generic, false, false, false, "192.0.0.8", "fd67:616c:6500::8")]
    public void Clients_OfEveryKind_ReachNodesOfEveryKind(
        XdpMode mode, bool oneInterface, bool movingSources, bool bridged, string sourceFour, string sourceSix)
    {
        using SharedLab lab = new(mode, oneInterface, movingSources, bridged);
        lab.Start();

        foreach (NetworkNamespace client in new[] { lab.Lab.Client, lab.Machine, lab.Container })
        {
            foreach ((IPAddress address, string source) in lab.Addresses.Zip([sourceFour, sourceSix]))
            {
                foreach (ushort port in new[] { SharedLab.Native, SharedLab.Published, SharedLab.Remote })
                {
                    string greeting = $"server-{port} {(port == SharedLab.Remote ? "*" : source)}", way = $"{client.Name} {address} {port}";
                    client.Invoking(from => GreetedClient.ByTcp(from, address, port)).Should().NotThrow(way).Which.Should().Match(greeting);
                    client.Invoking(from => GreetedClient.ByUdp(from, address, port, bytes: 4000))
                        .Should().NotThrow($"UDP {way}").Which.Should().Match(greeting);
                }

                GreetedClient.ShouldBeRefused(client, address, SharedLab.WithoutNodes);
                GreetedClient.ShouldBeRefused(client, address, SharedLab.WithoutService);
            }
        }

        lab.Status.LocalSources.Select(source => $"{source}").Should().Equal(sourceFour, sourceSix);
        lab.Status.Warnings.Texts().Should().BeEmpty();
        lab.Plane.AddressConflicts.Should().BeEmpty();
    }

    [RootTheory]
    [InlineData(XdpMode.Tc, true)]
    [InlineData(XdpMode.Tc, false)]
    [InlineData(XdpMode.Native, true)]
    [InlineData(XdpMode.Native, false)]
    public void L2_ToANodeOnThisMachine_IsBalancedOnce(XdpMode mode, bool oneInterface)
    {
        using SharedLab lab = new(mode, oneInterface);
        lab.Start(change: row => row.With(d => d with { Forwarding = ForwardingMode.L2 }));
        lab.Machine.Ip([.. lab.Addresses.Select(address => $"addr add {address} dev lo")]);
        // As on any node whose answers leave through another interface.
        if (!oneInterface)
            lab.Machine.Run("sysctl", "-qw", "net.ipv4.conf.priv0.rp_filter=2");

        lab.Addresses.Select(address => GreetedClient.ByTcp(lab.Lab.Client, address, SharedLab.Native).Split(' ')[1])
            .Should().Equal(oneInterface ? ["10.72.0.50", "fd72::50"] : ["10.71.0.2", "fd71::2"]);

        lab.Plane.ReadCounters().Nodes.Select(node => node.Traffic.Connections).Should().Equal(1, 1, 0, 0);
    }

    [RootTheory]
    [InlineData(true)]
    [InlineData(false)]
    public void RoutedClient_BehindTheHolderWithADefaultRoute_GetsItsAnswers(bool isContainer)
    {
        using SharedLab lab = new();
        using TunNetwork vpn = new(leavesChecksums: false);
        lab.Machine.Run("nft", "delete table inet host");
        lab.Machine.Ip("route add default via 10.71.0.2", "route add ::/0 via fd71::2");
        if (!isContainer)
        {
            lab.Machine.Ip("link del box");
            vpn.Add(lab.Machine, "tun0", lab.Addresses);
            vpn.Add(lab.Container, "tun0", IPAddress.Parse("10.8.0.6"), IPAddress.Parse("fd08::6"));
            lab.Machine.Ip(
                "link set tun0 up", "addr add 10.8.0.1 peer 10.8.0.2 dev tun0", "route add 10.8.0.0/24 via 10.8.0.2",
                "addr add fd08::1/64 dev tun0 nodad");
            lab.Container.Ip(
                "link set tun0 up", "addr add 10.8.0.6 dev tun0", "addr add fd08::6 dev tun0 nodad", "route add default dev tun0",
                "route add ::/0 dev tun0");
            vpn.Start();
        }

        lab.Start(isShared: false);
        lab.Share(true);

        foreach (IPAddress address in lab.Addresses)
        {
            GreetedClient.ByTcp(lab.Container, address, SharedLab.Remote).Should().StartWith("server-8003");
            GreetedClient.ByTcp(lab.Container, address, SharedLab.Native).Should().StartWith("server-8001");
        }
    }

    [RootFact]
    public void ProxyHeader_ForALocalClientAndNode_HasTheClientsAddress()
    {
        using SharedLab lab = new();
        lab.Start(change: row => row.With(d => d with { ProxyProtocol = row.Protocol == Protocol.Tcp }));

        using GreetedClient client = new(lab.Machine, lab.Addresses[0], SharedLab.Native);

        new IPAddress(client.Read(28)[16..20]).Should().Be(Lab.VipOne);
        client.Exchange(40_000);
    }

    [RootTheory]
    [InlineData(XdpMode.Tc)]
    [InlineData(XdpMode.Native)]
    public void TraceAndExplain_OfALocalClientAndNode_ShowBothWays(XdpMode mode)
    {
        using SharedLab lab = new(mode);
        lab.Start();
        IPEndPoint service = new(lab.Addresses[0], SharedLab.Native);
        IPacketTrace trace = lab.Machine.Do(() => lab.Plane.TryTrace(PacketFilter.Everything))!;

        GreetedClient.ByUdp(lab.Machine, service.Address, SharedLab.Native);

        ImmutableArray<TracedPacket> traced = trace.Take();
        lab.Machine.Do(trace.Dispose);
        traced.Select(p => (p.Decision.Reason, p.Left?.Destination.Address))
            .Should().BeEquivalentTo([("forwarded_l4", Lab.PrivateOne), ("returned_l4", Lab.VipOne)]);
        lab.Machine.Do(() => lab.Plane.Explain(Protocol.Tcp, new IPEndPoint(Lab.VipOne, 40000), service, opening: true))
            .Should().Be(new PacketDecision("redirect", "forwarded_l4", Answer: null, new ServiceId(0), new NodeIndex(0)));
        GreetedClient.ByTcp(lab.Lab.Client, service.Address, SharedLab.Native).Should().StartWith("server-8001");
    }

    [RootTheory]
    [InlineData(0)]
    [InlineData(1)]
    public void EndFlows_OfALocalClientThatOnlyWaits_ResetsBothEnds(int version)
    {
        using SharedLab lab = new();
        lab.Start();
        using GreetedClient client = new(lab.Machine, lab.Addresses[version], SharedLab.Native);
        client.Exchange();

        lab.Machine.Do(() => lab.Plane.EndFlows(FlowFilter.Everything)).Should().Be(1);

        Wait.Until(() => lab.Machine.Run("ss", "-Htn", "state", "established").Length == 0, "both sockets are closed");
    }
}
