using System.Net;
using GaleLb.DataPlane.Addresses;
using GaleLb.DataPlane.Tests.Support;

namespace GaleLb.DataPlane.Tests.Addresses;

public sealed class TemporaryAddressesTests : IDisposable
{
    private const int Loopback = 1;
    private static readonly IPAddress Four = IPAddress.Parse("203.0.113.10"), Six = IPAddress.Parse("2001:db8::10");

    private readonly NetworkNamespace _space = new($"galedp-kept-{Environment.ProcessId}");
    private TimeSpan _now = TimeSpan.FromHours(1);

    public void Dispose() => _space.Dispose();

    [RootFact]
    public void Keep_AnotherProgramRemovesTheAddress_AddsItAgainWithinASecond()
    {
        using TemporaryAddresses kept = Open();
        foreach (IPAddress address in (IPAddress[])[Four, Six])
        {
            kept.Keep(Loopback, address, _now).Should().Be(KeptAddress.Added);
            kept.Keep(Loopback, address, _now).Should().Be(KeptAddress.Present);
            _space.Ip($"addr del {address} dev lo");
            _now += TimeSpan.FromSeconds(1);

            kept.Keep(Loopback, address, _now).Should().Be(KeptAddress.Added);

            Show().Should().Contain($"{address}/");
        }
    }

    [RootFact]
    public void Keep_AddressIsRemovedShortlyBeforeItsRenewal_ReportsThatItWasAdded()
    {
        using TemporaryAddresses kept = Open();
        kept.Keep(Loopback, Four, _now);
        kept.Keep(Loopback, Four, _now + TimeSpan.FromSeconds(7));
        _space.Ip($"addr del {Four} dev lo");

        kept.Keep(Loopback, Four, _now + TimeSpan.FromSeconds(7.5));

        kept.Keep(Loopback, Four, _now + TimeSpan.FromSeconds(8)).Should().Be(KeptAddress.Added);
    }

    [RootFact]
    public void Keep_KeepsNothingForever()
    {
        using TemporaryAddresses kept = Open();

        kept.Keep(Loopback, Four, _now);
        kept.Keep(Loopback, Six, _now);

        Show().Split("valid_lft").Count(part => part.TrimStart().StartsWith("30sec", StringComparison.Ordinal)).Should().Be(2, Show());
    }

    [RootFact]
    public void Keep_AddressOfTheHostsConfiguration_StaysAsItIs()
    {
        _space.Ip($"addr add {Four}/32 dev lo");
        string before = Show();
        using TemporaryAddresses kept = Open();

        kept.Keep(Loopback, Four, _now).Should().Be(KeptAddress.Permanent);
        kept.Remove(Loopback, Four).Should().BeFalse();

        Show().Should().Be(before);
    }

    [RootFact]
    public void Remove_LeftByAnEarlierProcess_IsGone()
    {
        string before = Show();
        using (TemporaryAddresses former = Open())
            former.Keep(Loopback, Four, _now);
        using TemporaryAddresses next = Open();

        next.Remove(Loopback, Four).Should().BeTrue();

        Show().Should().Be(before);
    }

    [RootFact]
    public void Keep_LeftWithoutAPrefixRoute_GetsOneOnlyForARoutingDaemon()
    {
        using TemporaryAddresses plain = Open(), announced = OpenAnnounced();
        plain.Keep(Loopback, Six, _now);
        Show().Should().Contain("noprefixroute");

        announced.Keep(Loopback, Six, _now).Should().Be(KeptAddress.Present);

        Show().Should().Contain($"{Six}/").And.NotContain("noprefixroute");
        ShowRoutes().Should().Contain($"{Six} dev lo");
    }

    [RootTheory]
    [InlineData(false)]
    [InlineData(true)]
    public void Remove_AnnouncedAddress_LeavesNoRoute(bool kernelKeepsIt)
    {
        using TemporaryAddresses announced = OpenAnnounced();
        announced.Keep(Loopback, Six, _now);
        // With this flag, every kernel keeps the route when the address goes.
        if (kernelKeepsIt)
            _space.Ip($"addr change {Six}/128 dev lo valid_lft 600 preferred_lft 0 noprefixroute");

        announced.Remove(Loopback, Six).Should().BeTrue();

        ShowRoutes().Should().NotContain($"{Six}");
    }

    [RootFact]
    public void RemoveAll_RouteOfAnExpiredAddress_RemovesOnlyThatOne()
    {
        _space.Ip($"route add {Six}/128 dev lo proto kernel", "route add fd99::2/128 dev lo", "addr add fd99::3/128 dev lo");
        using TemporaryAddresses announced = OpenAnnounced();

        _space.Do(() => announced.RemoveAll(Loopback)).Should().BeFalse();

        ShowRoutes().Should().NotContain($"{Six}").And.ContainAll("fd99::2 dev lo", "fd99::3 dev lo");
    }

    private TemporaryAddresses OpenAnnounced() => _space.Do(() => new TemporaryAddresses(TimeSpan.FromMinutes(10), isAnnounced: true));

    private string ShowRoutes() => _space.Run("ip", "-6", "route", "show");

    private TemporaryAddresses Open() => _space.Do(() => new TemporaryAddresses(TimeSpan.FromSeconds(30), isHostOnly: true));

    private string Show() => _space.Run("ip", "addr", "show", "dev", "lo");
}
