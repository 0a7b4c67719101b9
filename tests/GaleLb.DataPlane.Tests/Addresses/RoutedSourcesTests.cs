using System.Net;
using GaleLb.DataPlane.Addresses;
using GaleLb.DataPlane.Kernel;
using GaleLb.DataPlane.Netlink;
using GaleLb.DataPlane.Tests.Support;
using GaleLb.State.Forwarding;

namespace GaleLb.DataPlane.Tests.Addresses;

/// <summary>Which source addresses a routing daemon finds on lo.</summary>
public sealed class RoutedSourcesTests : IDisposable
{
    private static readonly IPAddress Own = IPAddress.Parse("10.79.0.1"), Taken = IPAddress.Parse("10.79.0.2");

    private readonly Lab _lab = new();

    public void Dispose() => _lab.Dispose();

    [RootTheory]
    [InlineData(true, true)]
    [InlineData(true, false)]
    [InlineData(false, true)]
    public void Hold_SourceOfAnotherRack_IsAnnouncedAndProbedOnlyWithBgpAndTheKey(bool usesBgp, bool hasKey)
    {
        DataPlaneOptions copying = _lab.Options(XdpMode.Tc) with { MovesAddresses = true, CopyFlows = true, SourceAddresses = [Own] };
        using KernelDataPlane plane = _lab.StartDataPlane(copying with { RoutesAddresses = usesBgp, AnnounceSourceAddresses = hasKey });

        _lab.Balancer.Do(() => plane.HoldAddresses(Leases(TimeSpan.FromHours(1), Own, Taken)));

        plane.Paths.SourcesFor(new NodeIndex(1), Lab.NodeOne).Should().Equal(usesBgp && hasKey ? [Own, Taken] : [Own]);
    }

    [RootFact]
    public void Apply_SubnetsAndOnLinkRoutes_OnlySubnetsKeepAddressesBack()
    {
        IPAddress far = IPAddress.Parse("fd79::1");
        IPAddress[] all = [Own, far, .. "10.72.0.51 fd72::51 fd77::51".Split(' ').Select(IPAddress.Parse)];
        _lab.Balancer.Ip("route add fd79::/64 dev priv0");
        using RoutedSources sources = Open();
        _lab.Balancer.Ip("address flush dev priv0", "address add fd77::1/64 dev priv0");
        _lab.Balancer.Do(() => sources.SetNetwork(ReadNetwork()));

        sources.Apply(Leases(TimeSpan.FromHours(1), all), [.. all]);

        sources.Announced.Should().BeEquivalentTo([Own, far]);
    }

    [RootFact]
    public void Apply_InterfaceLacksTheVersionSoFar_AnnouncesNothing()
    {
        _lab.Balancer.Run("ip", "-4", "address", "flush", "dev", "priv0");
        using RoutedSources sources = Open();

        sources.Apply(Leases(TimeSpan.FromHours(1), Own), [Own]);

        sources.Announced.Should().BeEmpty();
    }

    [RootFact]
    public void Apply_CutOffFromTheLeader_KeepsOnlyItsOwnUntilThatIsClaimed()
    {
        using RoutedSources sources = Open();
        sources.Apply(Leases(TimeSpan.FromHours(1), Own, Taken), [Own, Taken]);

        sources.Apply(Leases(-RoutedSources.Grace, Own, Taken), [Own, Taken]);
        sources.Announced.Should().Equal(Own);

        sources.Apply(Leases(-RoutedSources.Grace, Own, Taken), []);
        _lab.Balancer.Run("ip", "address", "show", "dev", "lo").Should().NotContain("10.79.");
    }

    private static ServiceAddressLease[] Leases(TimeSpan left, params IPAddress[] addresses) =>
        [.. addresses.Select(address => new ServiceAddressLease(address, BootClock.Now + left, IsSource: true))];

    private static NetworkSnapshot ReadNetwork()
    {
        using NetlinkSocket netlink = NetlinkSocket.OpenForChanges();
        return NetworkSnapshot.Read(netlink);
    }

    private RoutedSources Open() => _lab.Balancer.Do(() => new RoutedSources([Own], ReadNetwork().Find("priv0")!, ReadNetwork()));
}
