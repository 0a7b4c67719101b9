using GaleLb.DataPlane.Kernel;
using GaleLb.DataPlane.Native;
using GaleLb.DataPlane.Netlink;
using GaleLb.DataPlane.Programs;
using GaleLb.DataPlane.Tests.Support;
using GaleLb.State.Forwarding;

namespace GaleLb.DataPlane.Tests.Kernel;

/// <summary>Tests stops, and compares the state of the machine before and after.</summary>
public sealed class StopTests
{
    [RootTheory]
    [InlineData(XdpMode.Native)]
    [InlineData(XdpMode.Generic)]
    [InlineData(XdpMode.Tc)]
    public void Stop_WithDetach_LeavesTheNetworkAsItWas(XdpMode mode)
    {
        using Lab lab = new();
        string before = Footprint.Of(lab);
        using KernelDataPlane plane = lab.StartDataPlane(lab.Options(mode));
        lab.Balancer.Do(() => plane.Apply(Tables.TwoNodes()));
        Footprint.Of(lab).Should().NotBe(before);

        lab.Balancer.Do(plane.Stop);

        Footprint.Of(lab).Should().Be(before);
        Directory.Exists(lab.PinDirectory).Should().BeFalse();
    }

    [RootFact]
    public void Stop_WithKeep_GoesOnForwarding()
    {
        using Lab lab = new();
        lab.StartServers();
        KernelDataPlane plane = lab.StartAndApply(lab.Options() with { ForwardAfterStop = Timeout.InfiniteTimeSpan });
        lab.Balancer.Do(plane.Stop);
        lab.Connect(Lab.VipOne, 10).Should().OnlyContain(a => a.StartsWith("node"));
    }

    [RootTheory]
    [InlineData(XdpMode.Native)]
    [InlineData(XdpMode.Tc)]
    public void Stop_WithATimeToForward_EndsForwardingThenAndTheNextStartResumesIt(XdpMode mode)
    {
        using Lab lab = new();
        lab.StartServers();
        DataPlaneOptions options = lab.Options(mode) with { ForwardAfterStop = TimeSpan.FromMinutes(5) };
        KernelDataPlane plane = lab.StartAndApply(options);
        lab.Balancer.Do(plane.Stop);
        lab.Connect(Lab.VipOne, 10).Should().OnlyContain(a => a.StartsWith("node"));

        using (BpfMap until = BpfMap.OpenPinned(lab.PinDirectory + "/forward_until"))
            until.Update(0u, 1ul);
        lab.Connect(Lab.VipOne, 1).Should().Equal("ConnectionRefused");

        using KernelDataPlane next = lab.StartDataPlane(options);
        lab.Connect(Lab.VipOne, 10).Should().OnlyContain(a => a.StartsWith("node"));
    }

    [RootTheory]
    [InlineData(XdpMode.Native)]
    [InlineData(XdpMode.Tc)]
    public void DetachLeft_AfterAStopWithKeep_LeavesTheNetworkAsItWas(XdpMode mode)
    {
        using Lab lab = new();
        string before = Footprint.Of(lab);
        string pins = $"/sys/fs/bpf/galelb-left-{Environment.ProcessId}";
        string member = $"{pins}/00000000c0ffee01", foreign = $"{pins}/somebody-elses";
        KernelDataPlane plane = lab.StartAndApply(
            lab.Options(mode) with { ForwardAfterStop = Timeout.InfiniteTimeSpan, PinDirectory = member });
        lab.Balancer.Do(plane.Stop);
        Footprint.Of(lab).Should().NotBe(before);
        Directory.CreateDirectory(foreign);

        lab.Balancer.Do(() => OrphanedPrograms.Detach(pins, "pub0", "priv0")).Should().Equal(member);

        Footprint.Of(lab).Should().Be(before);
        Directory.GetDirectories(pins).Should().Equal(foreign);
        lab.Balancer.Do(() => OrphanedPrograms.Detach(pins, "pub0", "priv0")).Should().BeEmpty("nothing is left");
        Directory.Delete(foreign);
        Directory.Delete(pins);
    }

    /// <summary>
    /// Several instances share pin_path. One uses other interfaces. Another one is in another network namespace, where the interfaces have
    /// the same numbers.
    /// </summary>
    [RootTheory]
    [InlineData(XdpMode.Native)]
    [InlineData(XdpMode.Tc)]
    public void DetachLeft_BesideOtherInstances_LeavesTheirs(XdpMode mode)
    {
        using Lab lab = new();
        using Lab elsewhere = new();
        lab.Balancer.Ip("link add pub1 type veth peer name priv1");
        lab.Balancer.Ip("addr add 10.75.0.1/24 dev pub1");
        lab.Balancer.Ip("addr add 10.76.0.1/24 dev priv1");
        string pins = $"/sys/fs/bpf/galelb-shared-{Environment.ProcessId}";
        string one = $"{pins}/00000000c0ffee01", two = $"{pins}/00000000c0ffee02", three = $"{pins}/00000000c0ffee03";
        lab.StartDataPlane(lab.Options(mode) with { PinDirectory = one }).Dispose();
        lab.StartDataPlane(lab.Options(mode) with { PinDirectory = two, PublicInterface = "pub1", PrivateInterface = "priv1" }).Dispose();
        elsewhere.StartDataPlane(elsewhere.Options(mode) with { PinDirectory = three }).Dispose();

        lab.Balancer.Do(() => OrphanedPrograms.Detach(pins, "pub0", "priv0")).Should().Equal(one);
        lab.Balancer.Run("bpftool", "net", "show").Should().Contain("pub1").And.Contain("priv1").And.NotContain("pub0");

        lab.Balancer.Ip("link del pub1");
        lab.Balancer.Do(() => OrphanedPrograms.Detach(pins, "pub0", "priv0")).Should().Equal(two);
        elsewhere.Balancer.Do(() => OrphanedPrograms.Detach(pins, "pub0", "priv0")).Should().Equal(three);
        Directory.Exists(pins).Should().BeFalse();
    }

    /// <summary>
    /// If both filters are on one interface, its clsact qdisc must be removed with the second filter, not with the first.
    /// </summary>
    [RootFact]
    public void Stop_WhereBothFiltersAreOnOneInterface_LeavesTheNetworkAsItWas()
    {
        using Lab lab = new();
        string before = Footprint.Of(lab);
        using KernelDataPlane plane = lab.StartAndApply(lab.Options(XdpMode.Tc) with { PublicInterface = "priv0" });
        lab.Balancer.Run("tc", "filter", "show", "dev", "priv0", "ingress")
            .Should().Contain("gale_tc_public").And.Contain("gale_tc_private");
        lab.Balancer.Do(plane.Stop);
        Footprint.Of(lab).Should().Be(before);
    }

    [RootFact]
    public void Stop_WhereClsactWasThereBefore_LeavesIt()
    {
        using Lab lab = new();
        lab.Balancer.Run("tc", "qdisc", "add", "dev", "priv0", "clsact");
        string before = Footprint.Of(lab);
        using KernelDataPlane plane = lab.StartAndApply(lab.Options());
        lab.Balancer.Do(plane.Stop);
        Footprint.Of(lab).Should().Be(before);
    }

    [RootFact]
    public void Stop_WhereSomebodyElseUsesOurClsact_LeavesIt()
    {
        using Lab lab = new();
        using BpfObject other = BpfObject.Open(Clang.Compile(Path.Combine(AppContext.BaseDirectory, "Native/binding.bpf.c")), "other");
        other.Load();
        using BpfProgram program = other.OpenProgram("tc_accept");
        using KernelDataPlane plane = lab.StartAndApply(lab.Options());
        lab.Balancer.Do(() =>
        {
            using NetlinkSocket netlink = NetlinkSocket.Open();
            new TcHook(NetworkSnapshot.Read(netlink).Find("priv0")!.Ifindex, TcAttachPoint.Egress).Attach(program, 1, 7);
        });
        lab.Balancer.Do(plane.Stop);
        lab.Balancer.Run("tc", "filter", "show", "dev", "priv0", "egress").Should().Contain("tc_accept");
        lab.Balancer.Run("tc", "filter", "show", "dev", "priv0", "ingress").Should().BeEmpty();
    }
}
