using System.Net;
using System.Net.Sockets;
using GaleLb.DataPlane.Kernel;
using GaleLb.DataPlane.Layout;
using GaleLb.DataPlane.Maps;
using GaleLb.DataPlane.Native;
using GaleLb.DataPlane.Netlink;
using GaleLb.DataPlane.Pins;
using GaleLb.DataPlane.Programs;
using GaleLb.DataPlane.Tests.Support;
using GaleLb.DataPlane.Tracing;
using GaleLb.State.Forwarding;

namespace GaleLb.DataPlane.Tests.Kernel;

/// <summary>Tests a replica that the client reaches by pub0 and by pub1. Its kernel resets what the programs do not take.</summary>
public sealed class SeveralInterfacesTests : IDisposable
{
    private const string Member = "00000000c0ffee77";

    private readonly Lab _lab = new();
    private KernelDataPlane? _plane;

    public SeveralInterfacesTests()
    {
        _lab.Client.Run("sysctl", "-qw", "net.ipv4.conf.all.rp_filter=0", "net.ipv4.conf.eth0.rp_filter=0");
        _lab.Balancer.Ip(
            $"link add pub1 up numrxqueues 1 numtxqueues 1 type veth peer name eth1 netns {_lab.Client.Name} numrxqueues 1 numtxqueues 1",
            "addr add 10.73.0.1/24 dev pub1", "addr add fd73::1/64 dev pub1 nodad", "route add 10.71.0.0/24 via 10.73.0.2 metric 10");
        _lab.Client.Ip("link set eth1 up", "addr add 10.73.0.2/24 dev eth1", "addr add fd73::2/64 dev eth1 nodad");
        _lab.Client.Run("ethtool", "-K", "eth1", "tx", "off", "gro", "on");
        _lab.StartServers();
    }

    private DataPlaneStatus Status => _lab.Balancer.Do(() => _plane!.Status);

    private string Programs => _lab.Balancer.Run("bpftool", "net", "show");

    [RootTheory]
    [InlineData(XdpMode.Native)]
    [InlineData(XdpMode.Tc)]
    public void Connections_ChangeTheirInterface_Continue(XdpMode mode)
    {
        Start(mode, "pub0", "pub1");
        using TcpClient four = _lab.Open(), six = _lab.Open(Lab.VipSix);

        SendByPub1();

        Lab.Exchange(four);
        Lab.Exchange(six);
        _plane!.SelfAddresses.Should().Contain([Lab.VipOne, IPAddress.Parse("10.73.0.1")]);
        _plane.Explain(Protocol.Tcp, new(Lab.ClientOne, 4000), new(Lab.VipOne, Lab.ServicePort), opening: true)!.Reason
            .Should().Be("forwarded_l4");
    }

    [RootFact]
    public void Frame_ForTheMacOfAnotherPublicInterface_IsNotForwardedUntilThisOneHasIt()
    {
        const string Mac = "02:00:00:00:77:01";
        _lab.Balancer.Ip($"link set pub0 address {Mac}");
        Start(XdpMode.Native, "pub0", "pub1");
        SendByPub1();
        _lab.Client.Ip($"neigh replace 10.73.0.1 lladdr {Mac} dev eth1");
        _lab.Connect(Lab.VipOne, 1, timeoutSeconds: 1).Should().Equal("TimedOut");

        _lab.Balancer.Ip($"link set pub1 address {Mac} mtu 1400");

        Wait.Until(() => ReadConfig().PublicMtu == 1400, "the programs know the change");
        _lab.Open().Dispose();
    }

    [RootTheory]
    [InlineData(XdpMode.Native)]
    [InlineData(XdpMode.Tc)]
    public void Restart_WithAnotherList_KeepsConnectionsAndLeavesNoProgram(XdpMode mode)
    {
        SendByPub1();
        Start(mode, "pub1");
        using BusyConnection stream = new(_lab);

        foreach (string[] names in (string[][])[["pub0", "pub1"], ["pub1", "priv0", "pub0"], ["pub1", "priv0"], ["pub1"]])
        {
            Start(mode, names);

            Status.Interfaces.Where(side => side is { Attached: true, Role: not InterfaceRole.Private }).Select(side => side.Name)
                .Should().Equal(names);
            Programs.Contains("pub0").Should().Be(names.Contains("pub0"));
            Programs.Split('\n').Count(line => line.Contains("gale_tc_public")).Should().Be(names.Length);
        }

        stream.ShouldHaveLasted();
        Directory.GetFiles(_lab.PinDirectory, "xdp_public_*").Should().BeEmpty("a single interface has the pin of earlier releases");
    }

    [RootFact]
    public void Restart_FailsAtTheLastInterface_LeavesTheFormerProgramsWorking()
    {
        Start(XdpMode.Native, "pub0");
        using TcpClient connection = _lab.Open();
        _lab.Balancer.Ip("link add bridge type bridge");
        string before = Programs;

        Action start = () => Start(XdpMode.Native, "pub1", "pub0", "bridge");

        start.Should().Throw<DataPlaneException>().WithMessage("native XDP cannot be attached to interface bridge*\"auto\" uses TC*");
        Programs.Should().Be(before);
        Directory.GetFiles(_lab.PinDirectory, "xdp_public*").Should().Equal($"{_lab.PinDirectory}/xdp_public");
        Lab.Exchange(connection);
    }

    [RootFact]
    public void Restart_AfterACrashBetweenTwoInterfaces_RecognizesBothFilters()
    {
        Start(XdpMode.Tc, "pub0", "pub1");
        _plane!.Dispose();
        using BpfProgram other = BpfProgram.OpenPinned($"{_lab.PinDirectory}/tc_private");
        other.Pin($"{_lab.PinDirectory}/tc_public_new");
        _lab.Balancer.Do(() => new TcHook(IndexOf("pub0"), TcAttachPoint.Ingress).Attach(other, handle: 1, priority: 0x6c61));

        Start(XdpMode.Tc, "pub0", "pub1");

        Status.Attached.Should().BeTrue();
    }

    [RootFact]
    public void Detach_NamesOnlyOneInterface_RemovesTheProgramsOfAll()
    {
        string before = Programs;
        _lab.StartDataPlane(Options(XdpMode.Native, "pub0", "pub1") with { PinDirectory = $"{_lab.PinDirectory}/{Member}" }).Dispose();

        _lab.Balancer.Do(() => OrphanedPrograms.Detach(_lab.PinDirectory, "pub1")).Should().ContainSingle();

        Programs.Should().Be(before);
    }

    [RootTheory]
    [InlineData(XdpMode.Native)]
    [InlineData(XdpMode.Tc)]
    public void Interface_GoesDownAndIsDeleted_TheOtherOneWorks(XdpMode mode)
    {
        string before = Programs;
        SendByPub1();
        Start(mode, "pub0", "pub1");
        _lab.Balancer.Do(() => _plane!.ShareMachine(true));
        using TcpClient connection = _lab.Open();
        _lab.Client.Ip($"addr add {Lab.ClientOne}/32 dev lo");

        _lab.Balancer.Ip("link set pub0 down");
        Wait.Until(() => Status.Warnings.Texts().Any(w => w.Contains("pub0 has no link")), "the warning");
        Lab.Exchange(connection);
        _lab.Balancer.Ip("link del pub0");
        Wait.Until(() => Status.Warnings.Texts().Any(w => w.Contains("pub0 was deleted")), "the next warning");
        _lab.Balancer.Run("tc", "qdisc", "del", "dev", "pub1", "clsact");
        Wait.Until(() => Status.Warnings.Texts()
            .Any(w => w.Contains("of pub1, and gale-lb has attached them again")), "the programs are back");

        (Status.Attached, Status.IsMachineShared).Should().Be((true, true));
        IPacketTrace trace = _lab.Balancer.Do(() => _plane!.TryTrace(PacketFilter.Everything))!;
        Lab.Exchange(connection);
        trace.Take().Select(packet => packet.Interface).Distinct().Should().BeEquivalentTo("pub1", "priv0");
        _lab.Balancer.Do(trace.Dispose);

        _lab.Balancer.Ip("link add pub0 type veth peer name unused");
        Wait.Until(() => _plane!.Fatal.IsCompleted, "the replica asks for a restart");
        Start(mode, "pub0", "pub1");
        Lab.Exchange(connection);
        _lab.Balancer.Do(_plane!.Stop);
        Programs.Should().Be(before);
    }

    [RootTheory]
    [InlineData("10.79.0.1", "10.73.0.1")]
    [InlineData("fd79::1", "fd73::1")]
    public void Status_ClientsArriveOnAnUnlistedInterface_NamesIt(string service, string gateway)
    {
        IPAddress address = IPAddress.Parse(service);
        _lab.Client.Ip($"route add {service} via {gateway}");
        _plane = _lab.StartDataPlane(_lab.Options() with { RoutesAddresses = true });
        _lab.Balancer.Do(() => _plane.Apply(Tables.Of(1, [Tables.Service(0, address, Lab.ServicePort, null)], [], [])));

        Wait.Until(IsNamed, "the warning");

        bool IsNamed()
        {
            _lab.Balancer.Do(() => _plane.RouteAddresses([new(address, TimeSpan.MaxValue)]));
            _lab.Connect(address, 1);
            return Status.Warnings.Texts().Any(w => w.Contains("arrive on pub1"));
        }
    }

    public void Dispose()
    {
        _plane?.Dispose();
        _lab.Dispose();
    }

    private static int IndexOf(string name)
    {
        using NetlinkSocket netlink = NetlinkSocket.Open();
        return NetworkSnapshot.Read(netlink).Find(name)!.Ifindex;
    }

    private GaleConfig ReadConfig() => KernelMaps.ReadConfig(new PinDirectory(_lab.PinDirectory))!.Value;

    private DataPlaneOptions Options(XdpMode mode, params string[] names) => _lab.Options(mode) with { PublicInterfaces = [.. names] };

    private void SendByPub1() =>
        _lab.Client.Ip($"route add {Lab.VipOne} via 10.73.0.1 src {Lab.ClientOne}", $"route add {Lab.VipSix} via fd73::1");

    private void Start(XdpMode mode, params string[] names)
    {
        _plane?.Dispose();
        _plane = _lab.StartDataPlane(Options(mode, names));
        _lab.Balancer.Do(() => _plane.Apply(Tables.Of(
            1, [Tables.Service(0, Lab.VipOne, Lab.ServicePort, 0), Tables.Service(1, Lab.VipSix, Lab.ServicePort, 1)],
            [Tables.Ring(0, 0), Tables.Ring(1, 1)], [Tables.Node(0, Lab.NodeOne), Tables.Node(1, Lab.NodeOneSix)])));
        Wait.Until(() => Status.NextHops.All(hop => hop.Resolved), "the nodes are resolved");
    }
}
