using System.Net;
using GaleLb.DataPlane.Decapsulation;
using GaleLb.DataPlane.Kernel;
using GaleLb.DataPlane.Netlink;
using GaleLb.DataPlane.Probes;
using GaleLb.DataPlane.Tests.Support;
using GaleLb.State.Forwarding;

namespace GaleLb.DataPlane.Tests.Probes;

/// <summary>Probes of a real kernel's TCP.</summary>
public sealed class ProbeTests
{
    private const ushort ControlPort = 9090;

    private static readonly NodeProbe[] Direct =
        [new(new NodeIndex(0), Lab.NodeOne, Lab.TargetPort), new(new NodeIndex(1), Lab.NodeOneSix, Lab.TargetPort)];

    [RootTheory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task Probe_OfAServer_TellsItsAnswerAndLeavesNoHandshake(bool isHeaderless)
    {
        using Lab lab = new();
        if (isHeaderless)
            lab.ReplaceSwitchByTun();
        using KernelDataPlane plane = Start(lab);
        Drop(lab.Balancer, "meta l4proto tcp");
        Drop(lab.Nodes[0], "tcp dport 7");

        foreach (NodeProbe probe in Direct)
        {
            plane.Paths.SourcesFor(probe.Node, probe.Address).Should().ContainSingle().Which.Should().BeNull();
            Until(plane, probe, ProbeAnswer.Accepted);
            Until(plane, probe with { Port = 9 }, ProbeAnswer.Refused);
        }

        (await plane.Paths.ProbeAsync(Direct[0] with { Port = 7 })).Answer.Should().Be(ProbeAnswer.Silent);
        (await plane.Paths.ProbeAsync(Direct[0] with { Node = new NodeIndex(5) })).Answer.Should().Be(ProbeAnswer.Unresolved);
        Wait.Until(() => Count(lab.Nodes[0], "TcpExtEmbryonicRsts") >= 2, "the node has got the resets");
        Count(lab.Nodes[0], "TcpPassiveOpens").Should().Be(0);
        plane.Paths.TakeHandshakes().Should().BeEmpty();
    }

    [RootFact]
    public void Probe_FirewallDropsOneKindOfSourcePort_IsAnsweredAtTheOther()
    {
        using Lab lab = new();
        using KernelDataPlane plane = Start(lab);
        Drop(lab.Nodes[0], $"meta nfproto ipv4 tcp sport {ControlPort}");
        Drop(lab.Nodes[0], "meta nfproto ipv6 tcp sport 0-1023");

        foreach (NodeProbe probe in Direct)
            Until(plane, probe, ProbeAnswer.Accepted).Mss.Should().Be((ushort)(probe == Direct[0] ? 1460 : 1440));
    }

    /// <summary>The service addresses are the replica's own too, as on their holder.</summary>
    [RootFact]
    public async Task Probe_WithL2AndL3_NeedsTheAddressTheTunnelAndItsMtu()
    {
        using Lab lab = new();
        using KernelDataPlane plane = Start(lab);
        NetworkNamespace node = lab.Nodes[0];
        NodeProbe[] byMac = [Direct[0] with { ServiceAddress = Lab.VipOne }, Direct[0] with { ServiceAddress = Lab.VipSix }];
        await AreSilentAsync(plane, byMac);

        node.Run("sysctl", "-qw", "net.ipv4.conf.all.arp_announce=2");
        node.Ip($"addr add {Lab.VipOne} dev lo", $"addr add {Lab.VipSix} dev lo");
        foreach (NodeProbe probe in byMac)
            Until(plane, probe, ProbeAnswer.Accepted);
        await AreSilentAsync(plane, byMac.Select(probe => probe with { IsTunneled = true }));

        using Decapsulator tunnel = node.Do(() =>
        {
            using NetlinkSocket netlink = NetlinkSocket.Open();
            return Decapsulator.Attach(NetworkSnapshot.Read(netlink).Find("eth0")!, DecapsulationHook.Auto, []);
        });
        foreach (NodeProbe outer in Direct)
        {
            tunnel.Hold(outer.Address, [Lab.VipOne, Lab.VipSix]);
            foreach (IPAddress inner in new[] { Lab.VipOne, Lab.VipSix })
                Until(plane, outer with { ServiceAddress = inner, IsTunneled = true, PaddedForMss = 1460 }, ProbeAnswer.Accepted);
        }

        lab.Switch.Ip("link set node1 mtu 1400");
        NodeProbe fitting = Direct[1] with { ServiceAddress = Lab.VipOne, IsTunneled = true, PaddedForMss = 1320 };
        Until(plane, fitting, ProbeAnswer.Accepted);
        (await plane.Paths.ProbeAsync(fitting with { PaddedForMss = 1330 })).Should().Be(new ProbeResult(ProbeAnswer.Silent, Length: 1410));
        lab.Switch.Ip("link set lb mtu 1400");
        Until(plane, Direct[0] with { PaddedForMss = 1360 }, ProbeAnswer.Accepted);
        await AreSilentAsync(plane, [Direct[0] with { PaddedForMss = 1460 }]);
    }

    [RootTheory]
    [InlineData(XdpMode.Tc, false)]
    [InlineData(XdpMode.Native, true)]
    public async Task Probe_OnASharedMachine_ComesFromTheHeldSourceAddresses(XdpMode mode, bool oneInterface)
    {
        using SharedLab lab = new(mode, oneInterface, movingSources: true);
        lab.Start();
        NodeProbe local = new(new NodeIndex(0), Lab.PrivateOne, SharedLab.Native);
        NodeProbe remote = new(new NodeIndex(3), Lab.NodeOneSix, SharedLab.Remote);

        foreach ((NodeProbe probe, IPAddress source) in new[] { local, remote }.Zip(SharedLab.Sources))
        {
            lab.Plane.Paths.SourcesFor(probe.Node, probe.Address).Should().Equal(source);
            Until(lab.Plane, probe with { Source = source }, ProbeAnswer.Accepted);
        }

        (await lab.Plane.Paths.ProbeAsync(local)).Answer.Should().Be(ProbeAnswer.Unknown);
        lab.Hold(false);
        Wait.Until(() => lab.Plane.Paths.SourcesFor(remote.Node, remote.Address).IsEmpty, "no source address is left");
    }

    internal static void Drop(NetworkNamespace space, string packets) => space.Run(
        "nft",
        $"add table inet slip; add chain inet slip in {{ type filter hook input priority 0; }}; add rule inet slip in {packets} drop");

    private static KernelDataPlane Start(Lab lab)
    {
        lab.StartServers();
        KernelDataPlane plane = lab.StartDataPlane(lab.Options() with { ControlPorts = [ControlPort], ProbePort = ControlPort });
        lab.Balancer.Do(() => plane.Apply(Tables.Of(1, [], [], [Tables.Node(0, Lab.NodeOne), Tables.Node(1, Lab.NodeOneSix)])));
        Wait.Until(() => lab.Balancer.Do(() => plane.Status).NextHops.All(hop => hop.Resolved), "both nodes resolved");
        return plane;
    }

    /// <summary>On a busy machine, an answer may come too late for one probe.</summary>
    private static ProbeResult Until(KernelDataPlane plane, NodeProbe probe, ProbeAnswer expected)
    {
        ProbeResult result = default;
        Wait.Until(() => (result = plane.Paths.ProbeAsync(probe).Result).Answer != ProbeAnswer.Silent, $"an answer to {probe}");
        result.Answer.Should().Be(expected);
        return result;
    }

    private static async Task AreSilentAsync(KernelDataPlane plane, IEnumerable<NodeProbe> probes) =>
        (await Task.WhenAll(probes.Select(plane.Paths.ProbeAsync))).Should().OnlyContain(result => result.Answer == ProbeAnswer.Silent);

    private static int Count(NetworkNamespace space, string counter) => int.Parse(
        space.Run("nstat", "-asz", counter).Split(' ', StringSplitOptions.RemoveEmptyEntries)[1], provider: null);
}
