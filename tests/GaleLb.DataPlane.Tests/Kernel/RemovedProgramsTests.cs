using GaleLb.DataPlane.Kernel;
using GaleLb.DataPlane.Tests.Support;
using GaleLb.State.Forwarding;

namespace GaleLb.DataPlane.Tests.Kernel;

/// <summary>Another program on the host removes packet programs, as scripts do that clear the filters of an interface.</summary>
public sealed class RemovedProgramsTests
{
    [RootTheory]
    [InlineData(XdpMode.Tc, "pub0", "tc filter del dev pub0 ingress")]
    [InlineData(XdpMode.Tc, "pub0", "tc qdisc del dev pub0 clsact")]
    [InlineData(XdpMode.Native, "priv0", "tc filter del dev priv0 ingress")]
    [InlineData(XdpMode.Native, "priv0", "tc qdisc del dev priv0 clsact")]
    [InlineData(XdpMode.Native, "pub0", "bpftool link detach pinned PINS/xdp_public")]
    [InlineData(XdpMode.Native, "priv0", "bpftool link detach pinned PINS/xdp_private")]
    public void Status_AnotherProgramRemovedOne_IsAttachedAgainWithAWarning(XdpMode mode, string device, string removal)
    {
        using Lab lab = new();
        string before = Footprint(lab);
        lab.StartServers();
        using KernelDataPlane plane = lab.StartDataPlane(lab.Options(mode));
        lab.Balancer.Do(() => plane.Apply(Tables.TwoNodes()));
        string[] command = removal.Replace("PINS", lab.PinDirectory, StringComparison.Ordinal).Split(' ');

        for (int i = 1; i <= 2; i++)
        {
            lab.Balancer.Run(command[0], command[1..]);

            string warning =
                $"another program has removed the packet programs of {device}, and gale-lb has attached them again (number {i} since its "
                + "start)";
            Wait.Until(() => lab.Balancer.Do(() => plane.Status).Warnings.Texts().Contains(warning), warning);
            lab.Balancer.Do(() => plane.Status).Attached.Should().BeTrue();
            lab.Connect(Lab.VipOne, 5).Should().OnlyContain(a => a.StartsWith("node"));
        }

        lab.Balancer.Do(plane.Stop);
        Footprint(lab).Should().Be(before);
    }

    /// <summary>The pins are gone too, as after `gale-lb --detach` while the replica runs.</summary>
    [RootFact]
    public void Status_NothingIsLeftToAttachAgain_WarnsAndCreatesNothing()
    {
        using Lab lab = new();
        using KernelDataPlane plane = lab.StartDataPlane(lab.Options(XdpMode.Tc));

        Directory.Delete(lab.PinDirectory, recursive: true);
        lab.Balancer.Run("tc", "qdisc", "del", "dev", "priv0", "clsact");

        Wait.Until(
            () => lab.Balancer.Do(() => plane.Status).Warnings.Texts().Any(w => w.Contains("they cannot be attached again")), "a warning");
        Directory.Exists(lab.PinDirectory).Should().BeFalse();
    }

    private static string Footprint(Lab lab) => lab.Balancer.Run("bpftool", "net", "show") + lab.Balancer.Run("tc", "qdisc", "show");
}
