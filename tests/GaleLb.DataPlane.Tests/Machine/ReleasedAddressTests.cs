using System.Net;
using GaleLb.DataPlane.Addresses;
using GaleLb.DataPlane.Kernel;
using GaleLb.DataPlane.Layout;
using GaleLb.DataPlane.Maps;
using GaleLb.DataPlane.Native;
using GaleLb.DataPlane.Netlink;
using GaleLb.DataPlane.Pins;
using GaleLb.DataPlane.Programs;
using GaleLb.DataPlane.Tests.Support;
using GaleLb.State.Addresses;
using GaleLb.State.Forwarding;

namespace GaleLb.DataPlane.Tests.Machine;

/// <summary>Moving addresses after a clean stop, while the programs are still attached.</summary>
public sealed class ReleasedAddressTests
{
    private static readonly TimeSpan OnExit = TimeSpan.FromMinutes(10);

    [RootTheory]
    [InlineData(XdpMode.Tc, true)]
    [InlineData(XdpMode.Native, false)]
    public void Stop_AnotherProgramAddsTheAddresses_ItsServerGetsTheClients(XdpMode mode, bool isShared)
    {
        using SharedLab lab = new(mode) { ForwardAfterStop = OnExit };
        lab.Machine.Run("nft", "delete table inet host");
        lab.Start(isShared);
        using GreetedClient open = new(lab.Lab.Client, lab.Addresses[0], SharedLab.Remote);

        lab.Stop();

        open.Exchange();
        AddToPublicInterface(lab);
        lab.Lab.Client.Ip("neigh flush all");
        ShouldReachTheKernel(lab);
        GreetedClient.ByTcp(lab.Machine, lab.Addresses[0], SharedLab.Native).Should().Be($"server-8001 {lab.Addresses[0]}");
    }

    [RootTheory]
    [InlineData(0)]
    [InlineData(1)]
    public void Stop_BesideAnL2Node_BalancesUntilTheMachineClaimsTheAddresses(int arpIgnore)
    {
        using SharedLab lab = new(oneInterface: true) { ForwardAfterStop = OnExit };
        lab.Machine.Run("nft", "delete table inet host");
        lab.Machine.Run("sysctl", "-qw", $"net.ipv4.conf.all.arp_ignore={arpIgnore}", "net.ipv4.conf.priv0.arp_ignore=0");
        lab.Lab.Nodes[0].Run("sysctl", "-qw", "net.ipv4.conf.all.arp_ignore=1", "net.ipv4.conf.all.arp_announce=2");
        lab.Start(change: row => row.With(d => d with { Forwarding = ForwardingMode.L2 }));
        foreach (NetworkNamespace node in new[] { lab.Machine, lab.Lab.Nodes[0] })
            node.Ip([.. lab.Addresses.Select(address => $"addr add {address} dev lo")]);
        Link link = lab.Machine.Do(() => ReadLink("priv0"));
        lab.Lab.Client.Ip([.. lab.Addresses.Select(address => $"neigh replace {address} lladdr {link.Mac} dev eth0 nud permanent")]);

        lab.Stop();

        // The machine's own server does not have this port.
        lab.Addresses.Select(address => GreetedClient.ByTcp(lab.Lab.Client, address, SharedLab.Remote))
            .Should().AllSatisfy(greeting => greeting.Should().StartWith("server-8003"));
        LeaseOf(lab.Lab, lab.Addresses[0]).Flags.HasFlag(GaleLeaseFlag.Hidden).Should().Be(arpIgnore == 0);

        AddToPublicInterface(lab, "priv0");
        lab.Lab.Client.Ip("neigh flush all nud all");
        if (arpIgnore == 0)
        {
            using FrameSocket socket = lab.Machine.Do(() => FrameSocket.Open(link.Ifindex));
            socket.Send(Announcement.Frame(lab.Addresses[0], link.Mac));
        }

        Array.ForEach(lab.Addresses, address => GreetedClient.ShouldBeRefused(lab.Lab.Client, address, SharedLab.Remote));
    }

    [RootFact]
    public void Start_AfterAStop_FencesTheAddressFromItsFirstLeasesOnAndAfterACrash()
    {
        using Lab lab = new();
        IPAddress address = IPAddress.Parse("10.71.0.80");
        DataPlaneOptions options = lab.Options() with { MovesAddresses = true, KeepsAddresses = true, ForwardAfterStop = OnExit };
        using (KernelDataPlane crashing = lab.StartDataPlane(options))
            lab.Balancer.Do(() => crashing.HoldAddresses([new ServiceAddressLease(address, crashing.LeaseClock + OnExit)]));
        LeaseOf(lab, address).Flags.Should().Be(GaleLeaseFlag.Keep);

        // This process has never been ready.
        lab.Balancer.Do(lab.StartDataPlane(options).Stop);

        lab.Balancer.Run("ip", "address").Should().NotContain($"{address}/");
        using KernelDataPlane plane = lab.StartDataPlane(options);
        (LeaseOf(lab, address), HasReleased()).Should().Be((new GaleLease { Flags = GaleLeaseFlag.Released }, true));
        lab.Balancer.Do(() => plane.HoldAddresses([new ServiceAddressLease(address, TimeSpan.Zero)]));
        (LeaseOf(lab, address), HasReleased()).Should().Be((new GaleLease { Flags = GaleLeaseFlag.Keep }, false));

        bool HasReleased() => KernelMaps.ReadConfig(new PinDirectory(lab.PinDirectory))!.Value.Flags.HasFlag(GaleConfigFlag.Released);
    }

    [RootFact]
    public void Detach_AfterACrash_RemovesOnlyTheAddressesThatTheProcessHasLeft()
    {
        using Lab lab = new();
        string pins = $"{lab.PinDirectory}/00000000c0ffee01";
        DataPlaneOptions options = lab.Options() with { MovesAddresses = true, FailoverTime = FailoverTime.Longest, PinDirectory = pins };
        using (KernelDataPlane crashing = lab.StartDataPlane(options))
        {
            TimeSpan until = crashing.LeaseClock + OnExit;
            lab.Balancer.Do(() => crashing.HoldAddresses([.. Enumerable.Range(80, 3).Select(
                host => new ServiceAddressLease(IPAddress.Parse($"10.71.0.{host}"), host == 80 ? until : TimeSpan.Zero))]));
        }

        int seconds = (InterfaceAddress.MovingLifetime + FailoverTime.Longest.Extension).Seconds;
        string brief = $"valid_lft {seconds} preferred_lft {seconds}";
        lab.Balancer.Ip("addr add 10.71.0.81 dev pub0", $"addr add 10.71.0.82 dev lo {brief}", $"addr add 10.71.0.83 dev pub0 {brief}");

        lab.Balancer.Do(() => OrphanedPrograms.Detach(lab.PinDirectory, "pub0")).Should().Equal(pins);

        lab.Balancer.Run("ip", "address").Should().NotContain("10.71.0.80/").And.ContainAll("10.71.0.81/", "10.71.0.82/", "10.71.0.83/");
    }

    private static void AddToPublicInterface(SharedLab lab, string name = "pub0") =>
        lab.Machine.Ip($"addr add {lab.Addresses[0]} dev {name}", $"addr add {lab.Addresses[1]} dev {name} nodad");

    private static void ShouldReachTheKernel(SharedLab lab)
    {
        lab.Addresses.Select(address => GreetedClient.ByTcp(lab.Lab.Client, address, SharedLab.Native))
            .Should().Equal($"server-8001 {Lab.ClientOne}", $"server-8001 {Lab.ClientOneSix}");
    }

    private static Link ReadLink(string name)
    {
        using NetlinkSocket netlink = NetlinkSocket.Open();
        return NetworkSnapshot.Read(netlink).Find(name)!;
    }

    private static GaleLease LeaseOf(Lab lab, IPAddress address)
    {
        using BpfMap leases = BpfMap.OpenPinned($"{lab.PinDirectory}/address_leases");
        leases.TryLookUp(GaleAddress.From(address), out GaleLease lease).Should().BeTrue();
        return lease;
    }
}
