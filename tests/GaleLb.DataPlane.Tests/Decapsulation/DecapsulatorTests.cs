using System.Diagnostics;
using System.Net;
using GaleLb.DataPlane.Decapsulation;
using GaleLb.DataPlane.Kernel;
using GaleLb.DataPlane.Layout;
using GaleLb.DataPlane.Native;
using GaleLb.DataPlane.Netlink;
using GaleLb.DataPlane.Tests.Support;
using GaleLb.State.Forwarding;

namespace GaleLb.DataPlane.Tests.Decapsulation;

/// <summary>Tests with the kernel, on a veth of a node.</summary>
public sealed class DecapsulatorTests
{
    private const string Device = "eth0";
    private static readonly IPAddress Own = IPAddress.Parse("10.77.0.11");
    private static readonly IPAddress Vip = IPAddress.Parse("203.0.113.10");

    [RootFact]
    public void Attach_ThenDispose_LeavesNoProgramBehind() => InNode(link =>
    {
        using (Decapsulator program = Decapsulator.Attach(link, DecapsulationHook.Xdp, []))
        {
            program.Hold(Own, [Vip]);
            program.Mode.Should().Be(XdpMode.Native);
            XdpAttachment.Query(link.Ifindex).Any.Should().BeTrue();
            program.ReadPackets()[GaleNodeOutcome.Unwrapped].Should().Be(0);
        }

        XdpAttachment.Query(link.Ifindex).Any.Should().BeFalse();
    });

    /// <summary>A process that is being started has copies of all descriptors until it executes its program.</summary>
    [TcLinkFact]
    public void Dispose_InTcWhileTheLinkIsOpenElsewhere_DetachesAtOnce() => InNode(link =>
    {
        TcHook hook = new(link.Ifindex, TcAttachPoint.Ingress);
        Decapsulator program = Decapsulator.Attach(link, DecapsulationHook.Tc, []);
        using BpfFd copy = BpfFd.Duplicate(((BpfLink)program.Hook).Fd.Number, "copy the link");
        Tcx.Query(hook).Should().ContainSingle();

        program.Dispose();

        Tcx.Query(hook).Should().BeEmpty();
    });

    /// <summary>Scripts of checks and hooks could change the maps, and would keep their memory allocated.</summary>
    [RootFact]
    public void Attach_ThenAProcessStarts_ItInheritsNoMapOrProgram() => InNode(link =>
    {
        using Decapsulator program = Decapsulator.Attach(link, DecapsulationHook.Xdp, []);

        Shell.Run("ls", "-l", "/proc/self/fd/").Should().Contain("pipe:").And.NotContain("anon_inode:bpf");
    });

    [RootTheory]
    [InlineData("", XdpMode.Generic)]
    [InlineData("bond", XdpMode.Generic)]
    [InlineData("veth", XdpMode.Native)]
    public void Attach_AutoInAKernelWithoutTcLinks_IsNativeOnlyOnAVeth(string kind, XdpMode expected) => InNode(link =>
    {
        using Decapsulator program = Decapsulator.Attach(link with { Kind = kind }, DecapsulationHook.Auto, new Version(6, 1), []);

        program.Mode.Should().Be(expected);
    });

    [RootFact]
    public void Attach_WhereAnotherProgramIs_ReportsAnErrorAndLeavesIt() => InNode(link =>
    {
        using Decapsulator first = Decapsulator.Attach(link, DecapsulationHook.Xdp, []);

        ((Action)(() => Decapsulator.Attach(link, DecapsulationHook.Xdp, []))).Should().Throw<DataPlaneException>()
            .WithMessage($"interface {Device} already has an XDP program*");

        XdpAttachment.Query(link.Ifindex).Any.Should().BeTrue();
    });

    [TcLinkFact]
    public void KeepFirst_AnotherProgramTakesTheFirstPlace_OvertakesItOnceAndThenNamesIt()
    {
        using Lab lab = new();
        NetworkNamespace node = lab.Nodes[0];
        using Decapsulator program = node.Do(() => Decapsulator.Attach(FindDevice(), DecapsulationHook.Tc, []));
        Process plugin = TcxPlugin.Start(node, TcxPlugin.Accept, Device);
        using BpfFd copy = BpfFd.Duplicate(((BpfLink)program.Hook).Fd.Number, "copy the link");

        TcxPlugin.MoveFirst(plugin);
        node.Do(program.KeepFirst).Should().BeEmpty();
        node.Do(() => Tcx.Query(new TcHook(FindDevice().Ifindex, TcAttachPoint.Ingress))).Should().HaveCount(2);
        BpfProgram.Describe(node.Do(() => Tcx.Query(new TcHook(FindDevice().Ifindex, TcAttachPoint.Ingress)))[0])
            .Should().StartWith("galenode_tc");
        TcxPlugin.MoveFirst(plugin);

        node.Do(program.KeepFirst).Should().ContainSingle().Which.Should().StartWith("network_plugin");
        program.IsAttached.Should().BeTrue();
    }

    /// <summary>
    /// Sends traffic through an IPv4 node with inner packets of either family. In TC, packets arrive as local senders create them: with
    /// partial checksums and merged segments. Both programs must preserve this.
    /// </summary>
    [RootTheory]
    [MemberData(nameof(PlacesAndFamilies))]
    public void Echo_ByL3_ComesBackWhole(bool isInTc, bool isSix)
    {
        IPAddress vip = IPAddress.Parse(isSix ? "fd71:9::1" : "10.71.9.1");
        const int Bytes = 2_000_000;
        using Lab lab = new();
        if (isInTc)
        {
            lab.LeaveChecksumsToTheCard();
            TcxPlugin.Start(lab.Nodes[0], TcxPlugin.Accept, Device);
        }

        lab.StartServers(Lab.ServicePort);
        lab.Client.Ip($"route add {vip} via {(isSix ? Lab.VipSix : Lab.VipOne)}");
        lab.Balancer.Run("sysctl", "-qw", "net.ipv4.ip_forward=1", "net.ipv6.conf.all.forwarding=1");
        lab.Nodes[0].Ip($"addr add {vip} dev lo");
        lab.Nodes[0].Ip(isSix ? "route add fd71::/64 via fd72::1" : $"route add 10.71.0.0/24 via {Lab.PrivateOne}");
        using KernelDataPlane plane = lab.StartDataPlane(lab.Options(isInTc ? XdpMode.Tc : XdpMode.Native));
        lab.Balancer.Do(() => plane.Apply(Tables.Of(
            1, [Tables.Service(0, vip, Lab.ServicePort, 0).With(d => d with { Forwarding = ForwardingMode.L3 })], [Tables.Ring(0, 0)],
            [Tables.Node(0, Lab.NodeOne)])));
        Wait.Until(() => lab.Balancer.Do(() => plane.Status).NextHops.All(h => h.Resolved), "the node resolved");
        Decapsulator program = lab.Nodes[0].Do(
            () => Decapsulator.Attach(FindDevice(), isInTc ? DecapsulationHook.Auto : DecapsulationHook.Xdp, []));
        try
        {
            program.Hold(Lab.NodeOne, [vip]);

            lab.Echo(vip, Bytes).Should().Be($"same {Bytes}");

            program.Mode.Should().Be(isInTc ? XdpMode.Tc : XdpMode.Native);
            ulong unwrapped = program.ReadPackets()[GaleNodeOutcome.Unwrapped];
            if (isInTc)
                unwrapped.Should().BeInRange(Bytes / 65536, (Bytes / 1448) - 1);
            else
                unwrapped.Should().BeGreaterThan(Bytes / 1500);
        }
        finally
        {
            program.Dispose();
        }

        lab.Connect(vip, 1, timeoutSeconds: 2).Should().Equal("TimedOut");
    }

    [TcLinkFact]
    public void Attach_InTc_StandsBesideOthers() => InNode(link =>
    {
        using Decapsulator first = Decapsulator.Attach(link, DecapsulationHook.Tc, []);
        using Decapsulator second = Decapsulator.Attach(link, DecapsulationHook.Tc, []);

        second.Mode.Should().Be(XdpMode.Tc);
        XdpAttachment.Query(link.Ifindex).Any.Should().BeFalse();
    });

    /// <summary>Native XDP on a veth sees partial checksums, generic XDP on a software device merged packets as well.</summary>
    [TcLinkFact]
    public void Attach_AutoOnSoftwareDevice_TakesTc() => InNode(link =>
    {
        List<string> warnings = [];

        using Decapsulator program = Decapsulator.Attach(link, DecapsulationHook.Auto, warnings);

        program.Mode.Should().Be(XdpMode.Tc);
        warnings.Should().BeEmpty();
        XdpAttachment.Query(link.Ifindex).Any.Should().BeFalse();
    });

    public static TheoryData<bool, bool> PlacesAndFamilies()
    {
        TheoryData<bool, bool> rows = [];
        foreach (bool isInTc in TcLinkFactAttribute.IsKnown ? (bool[])[false, true] : [false])
        {
            rows.Add(isInTc, false);
            rows.Add(isInTc, true);
        }

        return rows;
    }

    private static void InNode(Action<Link> code)
    {
        using NetworkNamespace node = new($"galedp-{Environment.ProcessId % 10000}-unwrap");
        node.Ip($"link add {Device} type veth peer name far");
        node.Do(() => code(FindDevice()));
    }

    private static Link FindDevice()
    {
        using NetlinkSocket socket = NetlinkSocket.Open();
        return NetworkSnapshot.Read(socket).Find(Device)!;
    }
}
