using System.Diagnostics;
using System.Net;
using System.Net.Sockets;
using GaleLb.DataPlane.Addresses;
using GaleLb.DataPlane.Kernel;
using GaleLb.DataPlane.Native;
using GaleLb.DataPlane.Programs;
using GaleLb.DataPlane.Tests.Support;
using GaleLb.DataPlane.Tracing;
using GaleLb.State.Forwarding;

namespace GaleLb.DataPlane.Tests.Kernel;

/// <summary>Another program is attached in TC, such as that of a network plugin.</summary>
public sealed class ProgramOrderTests
{
    [TcLinkTheory]
    [InlineData(XdpMode.Tc, true)]
    [InlineData(XdpMode.Native, false)]
    public void SharedMachine_BesideAProgramThatAccepts_ForwardsAndPassesItTheLocalPackets(XdpMode mode, bool oneInterface)
    {
        using SharedLab lab = new(mode, oneInterface);
        TcxPlugin.Start(lab.Machine, TcxPlugin.Accept, oneInterface ? ["priv0", "lo"] : ["pub0", "priv0", "lo"]);
        TcxPlugin.DropUnseen(lab.Machine);

        lab.Start();

        foreach (NetworkNamespace client in new[] { lab.Lab.Client, lab.Machine })
        {
            foreach (ushort port in new[] { SharedLab.Native, SharedLab.Remote })
            {
                GreetedClient.ByTcp(client, lab.Addresses[0], port).Should().StartWith($"server-{port}");
                GreetedClient.ByUdp(client, lab.Addresses[1], port, bytes: 4000).Should().StartWith($"server-{port}");
            }
        }

        lab.Status.Warnings.Texts().Should().BeEmpty();
    }

    [TcLinkFact]
    public void Replica_ThatIsNotShared_PassesOnTheMachinesPacketsButNoDatagramThatItHasSplit()
    {
        using SharedLab lab = new();
        TcxPlugin.Start(lab.Machine, TcxPlugin.Accept, "pub0", "priv0", "lo");
        lab.Start(isShared: false);

        GreetedClient.ByUdp(lab.Machine, lab.Addresses[0], SharedLab.Remote, bytes: 4000).Should().StartWith("server-8003");
        lab.Machine.Run("cat", "/proc/net/sockstat").Should().Contain("FRAG: inuse 0");

        TcxPlugin.DropUnseen(lab.Machine);
        GreetedClient.ByTcp(lab.Lab.Nodes[0], Lab.PrivateOne, SharedLab.WithoutService).Should().StartWith("server-8005");
    }

    [TcLinkFact]
    public void L2_ToALocalNodeBesideAProgramThatPassesOn_IsBalancedOnce()
    {
        using SharedLab lab = new(oneInterface: true) { ForwardAfterStop = Timeout.InfiniteTimeSpan };
        TcxPlugin.Start(lab.Machine, TcxPlugin.Next, "priv0");
        lab.Start();
        lab.Stop();
        lab.Hold(true);
        lab.Start(change: row => row.With(d => d with { Forwarding = ForwardingMode.L2 }));
        lab.Machine.Ip($"addr add {lab.Addresses[0]} dev lo");

        using GreetedClient client = new(lab.Lab.Client, lab.Addresses[0], SharedLab.Native);
        client.Exchange();

        lab.Plane.ReadCounters().Nodes.Select(node => node.Traffic.Connections).Should().Equal(1, 0, 0, 0);
        Links(lab.Lab).Should().HaveCount(4);
        lab.Stop();
        client.Exchange();
    }

    /// <summary>Cilium deletes all filters when it attaches its programs, and Calico deletes the qdisc.</summary>
    [TcLinkFact]
    public void Connection_BesideALaterProgram_OutlastsTraceCrashAndRestart()
    {
        using Lab lab = new();
        lab.StartServers();
        using KernelDataPlane crashing = lab.StartAndApply(lab.Options());
        Links(lab).Should().BeEmpty();

        TcxPlugin.Start(lab.Balancer, TcxPlugin.Accept, "pub0", "priv0");
        lab.Balancer.Run("tc", "filter", "del", "dev", "pub0", "ingress");
        Wait.Until(() => Links(lab).Length == 2, "the programs are at TCX");
        using BusyConnection connection = new(lab);
        lab.Balancer.Run("tc", "qdisc", "del", "dev", "priv0", "clsact");
        IPacketTrace trace = lab.Balancer.Do(() => crashing.TryTrace(PacketFilter.Everything))!;
        Wait.Until(() => trace.Take().Any(packet => packet.Decision.Reason == "returned_l4"), "an answer is traced");
        lab.Balancer.Do(trace.Dispose);
        crashing.Dispose();
        ShouldForward(lab);
        using KernelDataPlane plane = lab.StartAndApply(lab.Options() with { EstablishedFlows = lab.Options().EstablishedFlows * 4 });

        ShouldForward(lab);
        connection.ShouldHaveLasted();
        lab.Balancer.Do(() => plane.Status).Attached.Should().BeTrue();
    }

    [TcLinkFact]
    public void Program_ThatTakesTheFirstPlace_IsOvertakenOnceAndThenNamed()
    {
        using Lab lab = new();
        lab.StartServers();
        TcxPlugin.Start(lab.Balancer, TcxPlugin.Accept, "pub0");
        Process plugin = TcxPlugin.Start(lab.Balancer, TcxPlugin.Next, "pub0");
        using KernelDataPlane plane = lab.StartAndApply(lab.Options());
        using BpfLink former = BpfLink.OpenPinned(Links(lab).Single());
        using BusyConnection connection = new(lab);

        TcxPlugin.MoveFirst(plugin);
        Wait.Until(() => former.ReadInfo().Ifindex == 0, "the program has moved");
        Warnings(lab, plane).Should().BeEmpty();
        TcxPlugin.MoveFirst(plugin);

        Wait.Until(() => Warnings(lab, plane).Length > 0, "there is a warning");
        Warnings(lab, plane).Should().ContainSingle().Which.Should().Match("*network_plugin (id *) runs ahead*ingress of pub0*");
        connection.ShouldHaveLasted();
        plugin.Kill();
        Wait.Until(() => Warnings(lab, plane).Length == 0, "the warning has ended");
    }

    [TcLinkFact]
    public void Link_ThatAnotherProgramDetaches_IsAttachedAgain()
    {
        using Lab lab = new();
        lab.StartServers();
        TcxPlugin.Start(lab.Balancer, TcxPlugin.Accept, "pub0");
        using KernelDataPlane plane = lab.StartAndApply(lab.Options());

        lab.Balancer.Run("bpftool", "link", "detach", "pinned", Links(lab).Single());

        Wait.Until(() => Warnings(lab, plane).Any(text => text.Contains("attached them again")), "there is a warning");
        ShouldForward(lab);
    }

    [RootFact]
    public void Filter_WithALowerPriorityNumber_IsNamed()
    {
        using Lab lab = new();
        using KernelDataPlane plane = lab.StartAndApply(lab.Options());
        using BpfObject other = BpfObject.Open(Clang.Compile(Path.Combine(AppContext.BaseDirectory, "Native/binding.bpf.c")), "other");
        other.Load();
        using BpfProgram program = other.OpenProgram("tc_accept");
        TcHook hook = new(lab.Balancer.Do(() => plane.Status).Interfaces[0].Ifindex, TcAttachPoint.Ingress);

        lab.Balancer.Do(() => hook.Attach(program, handle: 1, priority: 50000));
        lab.Balancer.Do(() => hook.Attach(program, handle: 1, priority: 1));

        Wait.Until(() => Warnings(lab, plane).Length > 0, "there is a warning");
        Warnings(lab, plane).Should().ContainSingle().Which.Should().Match("*tc_accept*(priority 1) runs ahead*ingress of pub0*");
    }

    [TcLinkFact]
    public void Fence_BesideAProgramThatAccepts_DropsInBothDirections()
    {
        using Lab lab = new();
        IPAddress address = IPAddress.Parse("10.71.0.80");
        TcxPlugin.Start(lab.Balancer, TcxPlugin.Accept, "pub0");
        using KernelDataPlane plane = lab.StartDataPlane(
            lab.Options() with { MovesAddresses = true, FailoverTime = State.Addresses.FailoverTime.Longest });
        lab.Balancer.Do(plane.FenceFloating).Should().BeNull();
        lab.Balancer.Do(() => plane.HoldAddresses([new ServiceAddressLease(address, TimeSpan.Zero) { IsFloating = true }]));
        plane.Dispose();
        lab.Balancer.Ip($"addr add {address} dev pub0");
        lab.Client.Ip($"route add {address} via {Lab.VipOne}");
        using UdpClient server = Bind(lab.Balancer, IPAddress.Any, 9), fenced = Bind(lab.Balancer, address, 10);
        using UdpClient client = Bind(lab.Client, Lab.ClientOne, 9);
        IPEndPoint? sender = null;

        client.Send([1], new IPEndPoint(address, 9));
        client.Send([2], new IPEndPoint(Lab.VipOne, 9));
        server.Receive(ref sender).Should().Equal(2);
        fenced.Send([3], sender);
        server.Send([4], sender);
        client.Receive(ref sender).Should().Equal(4);

        static UdpClient Bind(NetworkNamespace space, IPAddress own, int port) =>
            space.Do(() => new UdpClient(new IPEndPoint(own, port)) { Client = { ReceiveTimeout = 60_000 } });
    }

    /// <summary>Overtaking drops packets.</summary>
    [TcLinkFact]
    public void Restart_BehindItsOwnFence_KeepsItsLink()
    {
        using Lab lab = new();
        TcxPlugin.Start(lab.Balancer, TcxPlugin.Accept, "pub0");
        var options = lab.Options() with { MovesAddresses = true, ForwardAfterStop = Timeout.InfiniteTimeSpan };
        using KernelDataPlane stopping = lab.StartAndApply(options);
        using BpfLink link = BpfLink.OpenPinned(Links(lab).Single());
        lab.Balancer.Do(stopping.FenceFloating).Should().BeNull();
        lab.Balancer.Do(stopping.Stop);

        using KernelDataPlane plane = lab.StartAndApply(options);

        link.ReadInfo().Ifindex.Should().NotBe(0);
    }

    [TcLinkTheory]
    [InlineData(true)]
    [InlineData(false)]
    public void Detach_AtTheStopOrAfterACrash_LeavesNothing(bool crashes)
    {
        using Lab lab = new() { SharesPrograms = false };
        TcxPlugin.Start(lab.Balancer, TcxPlugin.Accept, "pub0", "priv0", "lo");
        string before = Footprint.Of(lab), member = $"{lab.PinDirectory}/00000000c0ffee01";
        using KernelDataPlane plane = lab.StartDataPlane(lab.Options() with { PinDirectory = member });
        BpfLink[] links = [.. Links(lab).Select(BpfLink.OpenPinned)];

        lab.Balancer.Do(crashes ? plane.Dispose : plane.Stop);
        lab.Balancer.Do(() => OrphanedPrograms.Detach(lab.PinDirectory, "other0")).Should().BeEmpty();
        lab.Balancer.Do(() => OrphanedPrograms.Detach(lab.PinDirectory, "pub0")).Should().HaveCount(crashes ? 1 : 0);

        links.Select(link => link.ReadInfo().Ifindex).Should().Equal(0, 0, 0);
        Array.ForEach(links, link => link.Dispose());
        Footprint.Of(lab).Should().Be(before);
    }

    [RootFact]
    public void Filters_WhosePinsAreLost_CanBeDeletedAsListed()
    {
        using Lab lab = new() { SharesPrograms = false };
        lab.StartDataPlane().Dispose();
        Directory.Delete(lab.PinDirectory, recursive: true);

        string[] commands = [.. lab.Balancer.Do(() => OrphanedPrograms.ListDeletions("pub0", "priv0", "lo", "gone0"))];
        lab.Balancer.Run("sh", "-ec", string.Join("; ", commands));

        commands.Should().HaveCount(3);
        lab.Balancer.Do(() => OrphanedPrograms.ListDeletions("pub0", "priv0", "lo")).Should().BeEmpty();
    }

    [TcLinkFact]
    public void Start_BesideAReplicaAtTcx_IsRefused()
    {
        using Lab lab = new() { SharesPrograms = false };
        lab.StartServers();
        TcxPlugin.Start(lab.Balancer, TcxPlugin.Accept, "pub0", "priv0");
        using KernelDataPlane plane = lab.StartAndApply(lab.Options());

        lab.Invoking(same => same.StartDataPlane(lab.Options() with { PinDirectory = lab.PinDirectory + "x" }))
            .Should().Throw<DataPlaneException>().WithMessage("*another replica runs on this machine*");

        ShouldForward(lab);
    }

    private static string[] Links(Lab lab) => Directory.GetFiles(lab.PinDirectory, "loaded-tcx-*", SearchOption.AllDirectories);

    private static string[] Warnings(Lab lab, KernelDataPlane plane) => [.. lab.Balancer.Do(() => plane.Status).Warnings.Texts()];

    private static void ShouldForward(Lab lab) => lab.Connect(Lab.VipOne, 5).Should().OnlyContain(answer => answer.StartsWith("node"));
}
