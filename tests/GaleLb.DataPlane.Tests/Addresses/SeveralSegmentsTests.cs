using System.Net;
using GaleLb.DataPlane.Addresses;
using GaleLb.DataPlane.Kernel;
using GaleLb.DataPlane.Tests.Support;
using GaleLb.State.Addresses;

namespace GaleLb.DataPlane.Tests.Addresses;

/// <summary>The client has a second cable, to an interface on which the replica has routes but no address.</summary>
public sealed class SeveralSegmentsTests : IDisposable
{
    private const string Mac = "02:00:00:00:73:01", Four = "10.73.0.50", Six = "fd73::50", Routed = "10.79.0.50";

    /// <summary>Asks for two addresses in turn, and prints that of the first answer. One processor keeps the frames in order.</summary>
    private const string Asker = """
        import os, socket, sys
        os.sched_setaffinity(0, [min(os.sched_getaffinity(0))])
        s = socket.socket(socket.AF_PACKET, socket.SOCK_DGRAM); s.bind((sys.argv[1], 0x806)); s.settimeout(60)
        for a in sys.argv[2:]:
            request = bytes.fromhex("0001080006040001") + s.getsockname()[4] + bytes(10) + socket.inet_aton(a)
            s.sendto(request, (sys.argv[1], 0x806, 0, 0, bytes([255] * 6)))
        while (answer := s.recv(100))[7] != 2: pass
        print(socket.inet_ntoa(answer[14:18]), end="")
        """;

    private readonly Lab _lab = new();

    public void Dispose() => _lab.Dispose();

    [RootTheory]
    [InlineData(false)]
    [InlineData(true)]
    public void Hold_AddressesOfTwoNetworks_AreAnnouncedAndAnsweredOnlyInTheirOwn(bool isShared)
    {
        using KernelDataPlane plane = Start(_lab.Options() with { SharedMachines = isShared });
        if (!isShared)
        {
            Wait.Until(
                () => _lab.Balancer.Do(() => plane.Status).Warnings.Texts().Any(w => w.Contains("arp_ignore=1", StringComparison.Ordinal)),
                "the status names the missing setting");
            _lab.Balancer.Run("sysctl", "-qw", "net.ipv4.conf.all.arp_ignore=1");
        }

        string[] second = [Four, Six];
        _lab.Client.Ip([.. second.Select(address => $"neigh replace {address} lladdr 02:00:00:00:00:99 dev eth1 nud stale")]);

        Wait.Until(
            () =>
            {
                Hold(plane, Four, Six, Routed);
                return second.All(address => _lab.Client.Run("ip", "neigh", "show", address).Contains(Mac, StringComparison.Ordinal));
            },
            "the client has the announcements");

        FirstAnswer(plane, "eth0", Four, Routed).Should().Be(Routed);
        FirstAnswer(plane, "eth1", Routed, Four).Should().Be(Four);
        Hold(plane);
        _lab.Balancer.Run("ip", "route", "show", "dev", "pub1").Should().Contain("10.73.0.0/24");
        plane.SelfAddresses.Should().NotContain(Segment.Placeholder);
    }

    [RootFact]
    public void ReadPublicNetworks_RoutesAndLinksChange_AddressesFollowTheRoutesButNotALostLink()
    {
        using KernelDataPlane plane = Start(_lab.Options());
        PublicNetwork InterfaceOf(string address) => plane.ReadPublicNetworks(evenOne: false)!.InterfaceOf(IPAddress.Parse(address));
        Hold(plane, Routed);

        _lab.Balancer.Ip($"route add {Routed} dev pub1 table 100");
        Wait.Until(() => InterfaceOf(Routed).Interface == "pub1", "the route is known");
        Hold(plane, Routed);
        _lab.Balancer.Run("ip", "-brief", "address", "show", "to", Routed).Should().Contain("pub1").And.NotContain("pub0");

        _lab.Balancer.Ip(["link set pub1 down", "route add 10.78.0.0/24 dev pub0"]);
        Wait.Until(() => InterfaceOf("10.78.0.1").Subnets.Contains(IPNetwork.Parse("10.78.0.0/24")), "the routes were read again");
        InterfaceOf(Six).Should().BeEquivalentTo(new { Interface = "pub1", HasLink = false });

        _lab.Balancer.Ip("link set pub1 up");
        Wait.Until(() => !InterfaceOf(Six).HasLink && Warns("pub1 has lost its subnet"), "the link is back, without its routes");
        _lab.Balancer.Ip("route add 10.73.0.0/24 dev pub1");
        Wait.Until(() => InterfaceOf(Six).HasLink && Warns("pub1 has lost its subnet fd73::/64"), "one IP version is back");
        InterfaceOf(Six).Interface.Should().Be("pub1");

        bool Warns(string text) => _lab.Balancer.Do(() => plane.Status).Warnings.Texts()
            .Any(w => w.Contains(text, StringComparison.Ordinal));
    }

    [RootFact]
    public void CanHoldAddresses_WithBgp_WhileAnyUplinkWorks()
    {
        using KernelDataPlane plane = Start(_lab.Options() with { RoutesAddresses = true });
        plane.ReadPublicNetworks(evenOne: true).Should().BeNull();

        _lab.Client.Ip("link set eth0 down");
        plane.CanHoldAddresses.Should().BeTrue();
        _lab.Client.Ip("link set eth1 down");
        plane.CanHoldAddresses.Should().BeFalse();
    }

    private KernelDataPlane Start(DataPlaneOptions options)
    {
        _lab.Balancer.Ip([$"link add pub1 address {Mac} type veth peer name eth1 netns {_lab.Client.Name}", "link set pub1 up"]);
        _lab.Client.Ip(["link set eth1 up", "addr add 10.73.0.2/24 dev eth1", "addr add fd73::2/64 dev eth1 nodad"]);
        _lab.Balancer.Ip(["route add 10.73.0.0/24 dev pub1", "route add fd73::/64 dev pub1"]);
        return _lab.StartDataPlane(options with { PublicInterfaces = ["pub0", "pub1"], MovesAddresses = true });
    }

    private void Hold(KernelDataPlane plane, params string[] addresses) => _lab.Balancer.Do(() => plane.HoldAddresses(
        [.. addresses.Select(address => new ServiceAddressLease(IPAddress.Parse(address), plane.LeaseClock + TimeSpan.FromMinutes(5)))]));

    private string FirstAnswer(KernelDataPlane plane, string device, string first, string second)
    {
        Task<string> asked = Task.Run(() => _lab.Client.Run("/usr/bin/python3", "-c", Asker, device, first, second));
        Wait.Until(
            () =>
            {
                Hold(plane, Four, Six, Routed);
                return asked.IsCompleted;
            },
            "the client has an answer");
        return asked.Result;
    }
}
