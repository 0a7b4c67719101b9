using System.Net;
using GaleLb.DataPlane.Kernel;
using GaleLb.DataPlane.Native;
using GaleLb.DataPlane.Netlink;
using GaleLb.DataPlane.Programs;
using GaleLb.DataPlane.Tests.Support;
using GaleLb.State.Forwarding;

namespace GaleLb.DataPlane.Tests.Kernel;

/// <summary>Tests starts on a machine with remains or programs of other processes.</summary>
public sealed class StartTests
{
    [RootFact]
    public void Start_OfTwoInstances_DoesNotCollide()
    {
        using Lab one = new() { SharesPrograms = false };
        using Lab two = new() { SharesPrograms = false };
        one.StartServers();
        using KernelDataPlane first = one.StartAndApply(one.Options());
        using KernelDataPlane second = two.StartAndApply(two.Options());
        two.Balancer.Do(second.Stop);
        one.Connect(Lab.VipOne, 5).Should().OnlyContain(a => a.StartsWith("node"));
        one.Balancer.Do(() => first.Status).Attached.Should().BeTrue();
    }

    [RootFact]
    public void Start_WithAMissingInterface_NamesThoseThatExist()
    {
        using Lab lab = new() { SharesPrograms = false };
        string before = Footprint.Of(lab);
        Action start = () => lab.StartDataPlane(lab.Options() with { PublicInterface = "eth7" });
        start.Should().Throw<DataPlaneException>()
            .WithMessage("the public interface \"eth7\" does not exist; expected one of: lo, priv0, pub0");
        Footprint.Of(lab).Should().Be(before);
    }

    [RootFact]
    public void Start_WherePacketsAreMergedBeyondWhatAHeaderAllows_Warns()
    {
        using Lab lab = new() { SharesPrograms = false };
        lab.Balancer.Run("ip", "link", "set", "dev", "priv0", "gro_max_size", "131072");
        using KernelDataPlane plane = lab.StartDataPlane(lab.Options(XdpMode.Tc));

        lab.Balancer.Do(() => plane.Status).Warnings.Texts().Should().ContainSingle()
            .Which.Should().StartWith(
                "interface priv0 merges received packets (GRO) up to 131072 bytes, but packets above 65536 bytes cannot be forwarded");
    }

    [RootFact]
    public void Start_WithAPinnedMapOfAnotherLayout_NamesTheCommandThatHelps()
    {
        using Lab lab = new() { SharesPrograms = false };
        lab.StartAndApply(lab.Options()).Dispose();
        string pin = $"{lab.PinDirectory}/dead_man";
        File.Delete(pin);
        using (BpfMap other = BpfMap.Create(BpfMapType.Array, "dead_man", sizeof(uint), sizeof(uint), 1, 0))
            other.Pin(pin);
        string before = Footprint.Of(lab);

        Action start = () => lab.StartDataPlane();

        start.Should().Throw<DataPlaneException>()
            .WithMessage($"the pinned map {pin} belongs to another version of gale-lb *: run `gale-lb --config FILE --detach`*");
        Footprint.Of(lab).Should().Be(before);
    }

    [RootFact]
    public void Start_WithThePinsOfAnOutdatedRelease_NamesTheStepsAndChangesNothing()
    {
        using Lab lab = new() { SharesPrograms = false };
        lab.StartAndApply(lab.Options()).Dispose();
        using (BpfMap counters = BpfMap.Create(BpfMapType.PerCpuArray, "node_stats", sizeof(uint), 48, 1, 0))
            counters.Pin($"{lab.PinDirectory}/node_stats");
        string before = Footprint.Of(lab);

        Action start = () => lab.StartDataPlane();

        start.Should().Throw<DataPlaneException>().WithMessage("*before 0.3.0*upgrade to 0.5.0 first, or run `gale-lb *--detach`*");
        Footprint.Of(lab).Should().Be(before);
    }

    [RootFact]
    public void Start_WhereAnotherXdpProgramIs_NamesItAndChangesNothing()
    {
        using Lab lab = new() { SharesPrograms = false };
        using BpfObject other = BpfObject.Open(Clang.Compile(Path.Combine(AppContext.BaseDirectory, "Native/binding.bpf.c")), "other");
        other.Load();
        using BpfProgram program = other.OpenProgram("xdp_answer");
        using BpfLink link = lab.Balancer.Do(() =>
        {
            using NetlinkSocket netlink = NetlinkSocket.Open();
            return BpfLink.AttachXdp(program, NetworkSnapshot.Read(netlink).Find("pub0")!.Ifindex, XdpAttachFlags.Native);
        });
        string before = Footprint.Of(lab);

        Action start = () => lab.StartDataPlane(lab.Options(XdpMode.Native));

        start.Should().Throw<DataPlaneException>().WithMessage(
            $"interface pub0 already has an XDP program that does not belong to GaleLB: id {program.Info.Id}, name xdp_answer; *");
        Footprint.Of(lab).Should().Be(before);
        Directory.Exists(lab.PinDirectory).Should().BeFalse();
    }

    /// <summary>This happens if data_directory was emptied and on_exit is "keep".</summary>
    [RootFact]
    public void Start_WhereTheReplicaWasAnotherMember_NamesTheCommandThatHelps()
    {
        using Lab lab = new() { SharesPrograms = false };
        string pins = $"/sys/fs/bpf/galelb-member-{Environment.ProcessId}";
        DataPlaneOptions next = lab.Options(XdpMode.Native) with { PinDirectory = $"{pins}/00000000c0ffee02" };
        lab.StartDataPlane(lab.Options(XdpMode.Native) with { PinDirectory = $"{pins}/00000000c0ffee01" }).Dispose();
        Action start = () => lab.StartDataPlane(next).Dispose();
        start.Should().Throw<DataPlaneException>().WithMessage("*another gale-lb*`gale-lb --config FILE --detach`");

        lab.Balancer.Do(() => OrphanedPrograms.Detach(pins, "pub0", "priv0")).Should().ContainSingle();

        start.Should().NotThrow();
        lab.Balancer.Do(() => OrphanedPrograms.Detach(pins, "pub0", "priv0")).Should().ContainSingle();
    }

    /// <summary>This happens if data_directory was emptied after a normal stop.</summary>
    [RootTheory]
    [InlineData(XdpMode.Native)]
    [InlineData(XdpMode.Tc)]
    public void Start_WhereAnotherMemberWasStopped_TakesItsPlace(XdpMode mode)
    {
        using Lab lab = new() { SharesPrograms = false };
        string pins = $"/sys/fs/bpf/galelb-stopped-{Environment.ProcessId}";
        DataPlaneOptions options = lab.Options(mode) with
        {
            ForwardAfterStop = TimeSpan.FromMinutes(5),
            PinDirectory = $"{pins}/00000000c0ffee01",
        };
        KernelDataPlane former = lab.StartDataPlane(options);
        lab.Balancer.Do(former.Stop);

        lab.StartDataPlane(options with { PinDirectory = $"{pins}/00000000c0ffee02" }).Dispose();

        Directory.GetDirectories(pins).Should().Equal($"{pins}/00000000c0ffee02");
        lab.Balancer.Do(() => OrphanedPrograms.Detach(pins, "pub0", "priv0")).Should().ContainSingle();
    }

    /// <summary>The process was killed after it attached a filter and before it renamed the pin to its final name.</summary>
    [RootTheory]
    [InlineData(XdpMode.Native)]
    [InlineData(XdpMode.Tc)]
    public void Start_AfterOneThatWasKilledWhileAttaching_KnowsItsFiltersForItsOwn(XdpMode mode)
    {
        using Lab lab = new() { SharesPrograms = false };
        string before = Footprint.Of(lab);
        string pins = $"/sys/fs/bpf/galelb-killed-{Environment.ProcessId}", member = $"{pins}/00000000c0ffee01";
        DataPlaneOptions options = lab.Options(mode) with { PinDirectory = member };
        lab.StartDataPlane(options).Dispose();
        Kill();

        lab.StartDataPlane(options).Dispose();
        Kill();
        lab.Balancer.Do(() => OrphanedPrograms.Detach(pins, "pub0", "priv0")).Should().Equal(member);

        Footprint.Of(lab).Should().Be(before);

        void Kill()
        {
            foreach (string pin in Directory.GetFiles(member, "tc_*"))
                File.Move(pin, pin + "_new");
        }
    }

    [RootFact]
    public void Start_WhereAnotherReplicaRuns_SaysSoAndChangesNothing()
    {
        using Lab lab = new() { SharesPrograms = false };
        using KernelDataPlane plane = lab.StartAndApply(lab.Options());
        string before = Footprint.Of(lab);
        Action start = () => lab.StartDataPlane(lab.Options() with { PinDirectory = lab.PinDirectory + "x", PublicInterface = "priv0" });
        start.Should().Throw<DataPlaneException>().WithMessage("interface priv0 *another replica runs on this machine*only gale-kube*")
            .Which.Message.Should().NotContain("filter del");
        Footprint.Of(lab).Should().Be(before);
        Directory.Exists(lab.PinDirectory + "x").Should().BeFalse();
    }

    [RootFact]
    public void Start_WhereAnotherTcFilterHasOurPlace_NamesItAndChangesNothing()
    {
        using Lab lab = new() { SharesPrograms = false };
        using BpfObject other = BpfObject.Open(Clang.Compile(Path.Combine(AppContext.BaseDirectory, "Native/binding.bpf.c")), "other");
        other.Load();
        using BpfProgram program = other.OpenProgram("tc_accept");
        lab.Balancer.Do(() =>
        {
            using NetlinkSocket netlink = NetlinkSocket.Open();
            TcHook hook = new(NetworkSnapshot.Read(netlink).Find("priv0")!.Ifindex, TcAttachPoint.Ingress);
            hook.Create();
            hook.Attach(program, handle: 1, priority: 27746);
        });
        string before = Footprint.Of(lab);

        Action start = () => lab.StartDataPlane();

        start.Should().Throw<DataPlaneException>().WithMessage("interface priv0 already has a TC filter * that does not belong to GaleLB*");
        Footprint.Of(lab).Should().Be(before);
    }

    [RootFact]
    public void Start_WithSourcePortsInUse_IsRefused()
    {
        using Lab lab = new() { SharesPrograms = false };
        Action start = () => lab.StartDataPlane(lab.Options() with { SourcePorts = new PortRange(30000, 40000) });
        start.Should().Throw<DataPlaneException>().WithMessage("source ports 30000-40000: the range overlaps *ip_local_port_range*");
    }

    [RootFact]
    public void Start_WithForeignSourceAddress_IsRefused()
    {
        using Lab lab = new() { SharesPrograms = false };
        Action start = () => lab.StartDataPlane(lab.Options() with { SourceAddresses = [IPAddress.Parse("192.0.2.9")] });
        start.Should().Throw<DataPlaneException>().WithMessage("source_addresses: 192.0.2.9 is not an address of this machine*");
    }
}
