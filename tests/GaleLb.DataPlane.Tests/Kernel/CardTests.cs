using System.Net.Sockets;
using GaleLb.DataPlane.Kernel;
using GaleLb.DataPlane.Native;
using GaleLb.DataPlane.Netlink;
using GaleLb.DataPlane.Programs;
using GaleLb.DataPlane.Tests.Support;
using GaleLb.State.Forwarding;

namespace GaleLb.DataPlane.Tests.Kernel;

/// <summary>
/// Cards that refuse frames, and links that must not be reset. A veth stands for the card: it transmits what XDP sends only while its peer
/// processes packets with NAPI (GRO).
/// </summary>
public sealed class CardTests
{
    [RootTheory]
    [InlineData(false)]
    [InlineData(true)]
    public void Card_ThatBeginsToRefuseFrames_LeavesThemToTcWithoutDetaching(bool oneInterface)
    {
        using Lab lab = new();
        if (oneInterface)
            lab.MoveClientToTheNodes();
        string side = oneInterface ? "priv0" : "pub0";
        lab.StartServers();
        using KernelDataPlane plane = lab.StartAndApply(lab.Options(XdpMode.Native) with { PublicInterface = side });
        using TcpClient connection = lab.Open(oneInterface ? Lab.PrivateOne : Lab.VipOne);
        (uint, uint) programs = ProgramsOn(lab);
        lab.Balancer.Do(() => plane.Status).Mode.Should().Be(XdpMode.Native);

        lab.Switch.Run("ethtool", "-K", "lb", "gro", "off");
        Lab.Exchange(connection);

        Wait.Until(() => lab.Balancer.Do(() => plane.Status).Mode == XdpMode.Tc, "the status names TC");
        lab.Balancer.Do(() => plane.Status).Warnings.Texts().Should().ContainMatch("priv0 *, so this replica has gone over to TC*");
        plane.ReadCounters().RedirectErrors.Should().BePositive();
        lab.Balancer.Do(() => plane.IsAttached).Should().BeTrue();
        ProgramsOn(lab).Should().Be(programs);
    }

    /// <summary>The kernel reports nothing about the public card's sending, so only the lost frames show it.</summary>
    [RootFact]
    public void PublicCard_ThatRefusesItsOwnFrames_IsNamed()
    {
        using Lab lab = new();
        lab.StartServers();
        using KernelDataPlane plane = lab.StartDataPlane(lab.Options(XdpMode.Native));
        lab.Balancer.Do(() => plane.Apply(Tables.Of(1, [Tables.Service(0, Lab.VipOne, Lab.ServicePort, null)], [], [])));
        lab.Client.Run("ethtool", "-K", "eth0", "gro", "off");

        lab.Client.Run("ping", "-c", "1", "-i", "0.2", "-w", "60", $"{Lab.VipOne}");

        Wait.Until(
            () => lab.Balancer.Do(() => plane.Status).Warnings.Texts().Any(text => text.StartsWith("pub0 keeps refusing frames")),
            "the status names the public card");
    }

    [RootFact]
    public void Card_ThatTransmitsNothingAtTheStart_LosesNoFrame()
    {
        using Lab lab = new();
        lab.StartServers();
        lab.Switch.Run("ethtool", "-K", "lb", "gro", "off");
        using KernelDataPlane plane = lab.StartAndApply(lab.Options(XdpMode.Native));

        lab.Connect(Lab.VipOne, 3).Should().AllSatisfy(name => name.Should().StartWith("node"));

        plane.ReadCounters().RedirectErrors.Should().Be(0);
        lab.Balancer.Do(() => plane.Status).Interfaces[0].Reason.Should().Be("priv0 does not transmit what XDP redirects to it");
    }

    [RootFact]
    public void Restart_InWhichAutoChoosesTc_KeepsNativeXdpAttachedButIdle()
    {
        using Lab lab = new();
        string before = Footprint.Of(lab);
        lab.StartServers();
        KernelDataPlane plane = lab.StartAndApply(lab.Options(XdpMode.Native));
        using TcpClient connection = lab.Open();
        string[] links = ReadLinks(lab);
        (uint Public, uint Private) native = ProgramsOn(lab);

        plane.Dispose();
        plane = lab.StartAndApply(lab.Options(XdpMode.Auto));
        (uint Public, uint Private) idle = ProgramsOn(lab);
        plane.Dispose();
        plane = lab.StartAndApply(lab.Options(XdpMode.Auto) with { EstablishedFlows = 65536 });

        Lab.Exchange(connection);
        lab.Balancer.Do(() => plane.Status).Mode.Should().Be(XdpMode.Tc);
        lab.Balancer.Run("ip", "link", "show", "pub0").Should().Contain("xdp");
        BpfProgram.Describe(idle.Public).Should().Contain("gale_xdp_pass");
        idle.Private.Should().Be(native.Private);
        ProgramsOn(lab).Should().Be(idle, "some drivers reset the link when a program is replaced");
        ReadLinks(lab).Should().Equal(links);
        lab.Balancer.Do(plane.Stop);
        Footprint.Of(lab).Should().Be(before);
    }

    [Theory]
    [InlineData(false, 0.0)]
    [InlineData(false, 0.0, 1.0, 1.9)]
    [InlineData(true, 0.0, 1.0, 2.0)]
    [InlineData(true, 0.0, 10.0)]
    [InlineData(false, 0.0, 1.0, 11.1, 12.0)]
    public void Streak_OfRefusals_LastsOnlyIfTheyGoOn(bool isLasting, params double[] seconds) =>
        seconds.Aggregate((RefusalStreak?)null, (streak, at) => RefusalStreak.Continue(streak, TimeSpan.FromSeconds(at)))!.Value.IsLasting
            .Should().Be(isLasting);

    [RootFact]
    public void CountQueues_OfADevice_IsThatOfEthtool()
    {
        using Lab lab = new();
        lab.Balancer.Ip("link add many numrxqueues 8 numtxqueues 8 type veth peer name far numrxqueues 8 numtxqueues 8");
        lab.Balancer.Run("ethtool", "-L", "many", "rx", "5", "tx", "3");

        lab.Balancer.Do(() => (NetworkDriver.CountQueues("many"), NetworkDriver.CountQueues("lo"))).Should().Be((3, 0));
    }

    private static (uint Public, uint Private) ProgramsOn(Lab lab) => lab.Balancer.Do(() =>
    {
        using NetlinkSocket socket = NetlinkSocket.Open();
        NetworkSnapshot network = NetworkSnapshot.Read(socket);
        return (On("pub0"), On("priv0"));

        uint On(string name) => network.Find(name) is { } link ? XdpAttachment.Query(link.Ifindex).NativeProgramId : 0;
    });

    /// <summary>Returns the pins of the XDP links with their times, which differ for a link that was attached again.</summary>
    private static string[] ReadLinks(Lab lab) =>
        [.. Directory.GetFiles(lab.PinDirectory, "xdp_*").Order().Select(pin => $"{pin} {File.GetLastWriteTimeUtc(pin):O}")];
}
