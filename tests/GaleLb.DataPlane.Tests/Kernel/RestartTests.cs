using System.Net.Sockets;
using System.Runtime.InteropServices;
using GaleLb.DataPlane.Flows;
using GaleLb.DataPlane.Kernel;
using GaleLb.DataPlane.Layout;
using GaleLb.DataPlane.Native;
using GaleLb.DataPlane.Pins;
using GaleLb.DataPlane.Programs;
using GaleLb.DataPlane.Tests.Support;
using GaleLb.State.Forwarding;

namespace GaleLb.DataPlane.Tests.Kernel;

/// <summary>Tests restarts, also after a crash or with other settings, and changes of interfaces.</summary>
public sealed class RestartTests
{
    [RootTheory]
    [InlineData(XdpMode.Native)]
    [InlineData(XdpMode.Tc)]
    public void Restart_AfterACrash_TakesOverWithoutLosingPackets(XdpMode mode)
    {
        using Lab lab = new();
        lab.StartServers();
        KernelDataPlane plane = lab.StartAndApply(lab.Options(mode));
        string links = lab.Balancer.Run("bpftool", "net", "show");

        // Two streams run while three processes start and stop. One stream is forwarded, the other is passed to the host.
        using BusyConnection stream = new(lab);
        Task<string> ping = Task.Run(() => lab.Client.Run("ping", "-q", "-i", "0.005", "-c", "1000", Lab.VipOne.ToString()));
        for (int i = 0; i < 3; i++)
        {
            plane.Dispose();
            plane = lab.StartDataPlane(lab.Options(mode));
            lab.Balancer.Do(() => plane.Apply(Tables.TwoNodes())).Operations.Should().Be(0, "the maps hold the table already");
        }

        ping.Result.Should().Contain("1000 packets transmitted, 1000 received, 0% packet loss");
        stream.ShouldHaveLasted();
        lab.Balancer.Do(() => plane.Status).Attached.Should().BeTrue();
        lab.Connect(Lab.VipOne, 10).Should().OnlyContain(a => a.StartsWith("node"));
        CountLines(lab.Balancer.Run("bpftool", "net", "show")).Should().Be(CountLines(links));
        lab.Balancer.Do(plane.Stop);
    }

    /// <summary>The kernel takes longer to check the programs than everything else of a start.</summary>
    [RootFact]
    public void Restart_KeepsThePrograms_UnlessTheirMapsOrOptionsAreOthers()
    {
        using Lab lab = new();
        lab.StartAndApply(lab.Options(XdpMode.Native)).Dispose();
        string first = PublicProgramOf(lab);
        lab.StartAndApply(lab.Options(XdpMode.Native)).Dispose();
        PublicProgramOf(lab).Should().Be(first);

        using Rollback rollback = new();
        PinDirectory pins = PinDirectory.Open(lab.PinDirectory, rollback);
        PinDirectory.Remove(pins.Path("blocks"));
        // This creates the map again, and leaves the pinned programs as they are.
        ProgramSet.LoadTraced(lab.Options(XdpMode.Native), pins, explain: false).Dispose();
        lab.StartAndApply(lab.Options(XdpMode.Native)).Dispose();
        string second = PublicProgramOf(lab);
        second.Should().NotBe(first, "it used the former map");

        ProgramSet.Load(lab.Options(XdpMode.Native), pins, tcBehind: false, rollback).Dispose();
        PublicProgramOf(lab).Should().NotBe(second, "no program in TC follows");
    }

    [RootFact]
    public void Restart_InAnotherMode_TakesOverWithoutLosingPackets()
    {
        using Lab lab = new();
        string before = Footprint.Of(lab);
        lab.StartServers();
        KernelDataPlane plane = lab.StartAndApply(lab.Options(XdpMode.Native));

        using BusyConnection stream = new(lab);
        Task<string> ping = Task.Run(() => lab.Client.Run("ping", "-q", "-i", "0.005", "-c", "1500", Lab.VipOne.ToString()));
        foreach (XdpMode wanted in (XdpMode[])[XdpMode.Tc, XdpMode.Generic, XdpMode.Native, XdpMode.Generic, XdpMode.Auto, XdpMode.Native])
        {
            XdpMode mode = wanted == XdpMode.Auto ? XdpMode.Tc : wanted;
            plane.Dispose();
            plane = lab.StartDataPlane(lab.Options(wanted));
            lab.Balancer.Do(() => plane.Apply(Tables.TwoNodes())).Operations.Should().Be(0, "the maps hold the table already");
            lab.Balancer.Do(() => plane.Status).Mode.Should().Be(mode);
            lab.Balancer.Run("tc", "filter", "show", "dev", "pub0", "ingress")
                .Should().Contain("gale_tc_public", "on a veth it is behind XDP, too");
            lab.Balancer.Run("ip", "link", "show", "pub0").Contains("xdp").Should().Be(mode != XdpMode.Tc);
            lab.Balancer.Run("ip", "link", "show", "priv0").Contains("xdp").Should().Be(mode == XdpMode.Native);
        }

        ping.Result.Should().Contain("1500 packets transmitted, 1500 received, 0% packet loss");
        stream.ShouldHaveLasted();
        lab.Balancer.Do(plane.Stop);
        Footprint.Of(lab).Should().Be(before);
    }

    [RootFact]
    public void Restart_FromNativeToGeneric_LeavesNoProgramThatOnlyNativeNeeds()
    {
        using Lab lab = new();
        lab.StartAndApply(lab.Options(XdpMode.Native)).Dispose();
        lab.Balancer.Run("ip", "link", "show", "priv0").Should().Contain("xdp");
        using KernelDataPlane plane = lab.StartAndApply(lab.Options(XdpMode.Generic));
        lab.Balancer.Run("ip", "link", "show", "priv0").Should().NotContain("xdp");
    }

    [RootTheory]
    [InlineData(XdpMode.Native)]
    [InlineData(XdpMode.Tc)]
    public void Restart_OnOtherInterfaces_LeavesNothingOnTheFormerOnes(XdpMode mode)
    {
        using Lab lab = new();
        lab.Balancer.Ip("link add pub1 type veth peer name priv1");
        lab.Balancer.Ip("addr add 10.75.0.1/24 dev pub1");
        lab.Balancer.Ip("addr add 10.76.0.1/24 dev priv1");
        string before = Footprint.Of(lab);
        lab.StartDataPlane(lab.Options(mode) with { PublicInterface = "pub1", PrivateInterface = "priv1" }).Dispose();

        using KernelDataPlane plane = lab.StartDataPlane(lab.Options(mode));

        lab.Balancer.Run("bpftool", "net", "show")
            .Should().Contain("pub0").And.Contain("priv0").And.NotContain("pub1").And.NotContain("priv1");
        lab.Balancer.Do(plane.Stop);
        Footprint.Of(lab).Should().Be(before);
    }

    [RootTheory]
    [InlineData("priv0", "pub0")]
    [InlineData("pub0", "pub0")]
    [InlineData("priv0", "priv0")]
    public void Restart_AfterTheSidesWereMixedUp_TakesTheInterfacesOver(string formerPublic, string formerPrivate)
    {
        using Lab lab = new();
        string before = Footprint.Of(lab);
        lab.StartServers();
        lab.StartDataPlane(lab.Options(XdpMode.Native) with { PublicInterface = formerPublic, PrivateInterface = formerPrivate }).Dispose();

        using KernelDataPlane plane = lab.StartAndApply(lab.Options(XdpMode.Native));

        lab.Connect(Lab.VipOne, 5).Should().OnlyContain(a => a.StartsWith("node"));
        lab.Balancer.Do(plane.Stop);
        Footprint.Of(lab).Should().Be(before);
    }

    [RootFact]
    public void Restart_WhileAProcessListensAmongTheSourcePorts_KeepsConnectionsAndLosesOnePort()
    {
        using Lab lab = new();
        lab.StartServers();
        KernelDataPlane plane = lab.StartAndApply(lab.Options());
        using TcpClient connection = lab.Open();
        int port = lab.Balancer.Do(() => plane.ListFlows(FlowFilter.Everything, 10)).Single().Source.Port;
        int before = plane.SourcePorts[0].Count;
        lab.Balancer.Start(
            "/usr/bin/python3", "-c",
            "import socket, sys; s = socket.create_server(('', int(sys.argv[1]))); print('listening', flush=True); s.accept()", $"{port}");

        plane.Dispose();
        plane = lab.StartDataPlane();

        Lab.Exchange(connection);
        lab.Balancer.Do(() => plane.Status).Warnings.Texts().Should().BeEmpty();
        plane.SourcePorts[0].Should().Be(new SourceAddressPorts(Lab.PrivateOne, new PortRange(1024, 32767), before - 1));
        lab.Balancer.Do(plane.Stop);
    }

    [RootFact]
    public void Restart_WithAnotherTable_WritesOnlyTheDifference()
    {
        using Lab lab = new();
        lab.StartAndApply(lab.Options()).Dispose();
        using KernelDataPlane plane = lab.StartDataPlane();
        ForwardingTable next = Tables.Of(2, [Tables.Service(0, null, Lab.ServicePort, 5)], [Tables.Ring(5, 1)], Tables.TwoNodes().Nodes);
        ApplyResult result = lab.Balancer.Do(() => plane.Apply(next with { HashSeed = Tables.TwoNodes().HashSeed }));

        // These are the new ring, the service's change to it at both addresses, and the removal of the old ring.
        result.Operations.Should().Be(4);
    }

    [RootFact]
    public void PublicInterface_WhoseMtuChanges_IsFollowedInTheConfiguration()
    {
        using Lab lab = new();
        using KernelDataPlane plane = lab.StartAndApply(lab.Options());
        using BpfMap map = BpfMap.OpenPinned($"{lab.PinDirectory}/config");
        GaleConfig before = Config(map);
        before.PublicMtu.Should().Be(1500);

        lab.Balancer.Ip("link set pub0 mtu 1400");
        Wait.Until(() => Config(map).PublicMtu == 1400, "the smaller MTU in the configuration");

        // Other changes of the configuration element must keep the MTU, and a change of the MTU must keep them.
        lab.Balancer.Do(() => plane.RefuseNewFlows(true));
        Bytes(Config(map)).Should().Equal(Bytes(before with { PublicMtu = 1400, Flags = before.Flags | GaleConfigFlag.DeadMan }));
        lab.Balancer.Do(() => plane.RefuseNewFlows(false));
        lab.Balancer.Ip("link set pub0 mtu 1500");
        Wait.Until(() => Config(map).PublicMtu == 1500, "the former MTU in the configuration");
        Bytes(Config(map)).Should().Equal(Bytes(before));
    }

    [RootTheory]
    [InlineData("pub0", XdpMode.Native)]
    [InlineData("pub0", XdpMode.Tc)]
    [InlineData("priv0", XdpMode.Native)]
    public void Interface_ThatIsRecreated_TakesANewStartWhichTakesTheMapsOver(string name, XdpMode mode)
    {
        using Lab lab = new();
        DataPlaneOptions options = lab.Options(mode) with { SelfAddresses = [Lab.VipOne] };
        using KernelDataPlane plane = lab.StartAndApply(options);

        lab.Balancer.Ip($"link del {name}");
        Wait.Until(() => !lab.Balancer.Do(() => plane.Status).Attached, "the programs gone with the interface");
        plane.ReadCounters().RedirectErrors.Should().Be(0);
        plane.Fatal.IsCompleted.Should().BeFalse("there is nothing to start with");

        lab.Balancer.Ip($"link add {name} type veth peer name far0");
        Wait.Until(() => plane.Fatal.IsCompleted, "the new interface noticed");
        plane.Fatal.Result.Should().StartWith($"interface {name} was recreated");

        lab.Balancer.Ip($"addr add {(name == "pub0" ? Lab.VipOne : Lab.PrivateOne)}/24 dev {name}");
        plane.Dispose();
        using KernelDataPlane next = lab.StartDataPlane(options);
        lab.Balancer.Do(() => next.Apply(Tables.TwoNodes())).Operations.Should().Be(0, "the maps hold the table already");
        lab.Balancer.Do(() => next.Status).Attached.Should().BeTrue();
    }

    private static GaleConfig Config(BpfMap map) => map.TryLookUp(0u, out GaleConfig config) ? config : default;

    private static byte[] Bytes(GaleConfig config) => MemoryMarshal.AsBytes(new ReadOnlySpan<GaleConfig>(in config)).ToArray();

    /// <summary>Returns the id of the program that the next start may use again.</summary>
    private static string PublicProgramOf(Lab lab)
    {
        string pin = Directory.GetFiles(lab.PinDirectory, "loaded-*-gale_xdp_public").Should().ContainSingle().Subject;
        return lab.Balancer.Run("bpftool", "prog", "show", "pinned", pin).Split(':')[0];
    }

    private static int CountLines(string text) => text.Split('\n', StringSplitOptions.RemoveEmptyEntries).Length;
}
