using System.Net;
using GaleLb.DataPlane.Layout;
using GaleLb.DataPlane.Netlink;
using GaleLb.DataPlane.Routing;
using GaleLb.DataPlane.Tests.Support;

namespace GaleLb.DataPlane.Tests.Routing;

/// <summary>Tests the choice with the rules and routes of a real kernel.</summary>
public sealed class ClientRouteMonitorTests : IDisposable
{
    private const string Defaults = "route add default via 10.1.0.2; route add ::/0 via fd01::2";

    private readonly NetworkNamespace _space = new($"galedp-{Environment.ProcessId}-routes");
    private ClientRoutePlan _plan = new();

    public void Dispose() => _space.Dispose();

    [RootTheory]
    [InlineData("rule add from 192.0.2.0/24 lookup 7", "10.1.0.7")]
    [InlineData("rule add from 192.0.2.2 lookup 7", "10.2.0.2")]
    [InlineData("rule add to 198.51.100.0/25 iif lo lookup 7", "10.1.0.7")]
    [InlineData("rule add to 198.51.100.128/25 lookup 7", "10.2.0.2")]
    [InlineData("rule add oif pub lookup 7", "10.1.0.7")]
    [InlineData("rule add ipproto tcp lookup 7", "10.1.0.7")]
    [InlineData("rule add iif priv lookup 7; rule add fwmark 1 lookup 7; rule add sport 80 lookup 7", "10.2.0.2")]
    [InlineData("rule add uidrange 5-9 lookup 7; rule add tos 0x10 lookup 7; rule add ipproto icmp lookup 7", "10.2.0.2")]
    [InlineData("rule add not fwmark 1 lookup 7", "10.1.0.7")]
    [InlineData("rule add lookup 7 suppress_prefixlength 0", "10.2.0.2")]
    [InlineData("rule add pref 2 lookup 7; rule add pref 1 goto 32766", "10.2.0.2")]
    [InlineData("rule add lookup 7; route add throw 198.51.100.0/24 table 7", "10.2.0.2")]
    [InlineData("rule add from 192.0.2.1 prohibit", "")]
    [InlineData("route add blackhole 198.51.100.0/24", "")]
    [InlineData("route add 198.0.0.0/8 via inet6 fe80::2 dev pub; route add 198.51.100.1 via 10.2.0.3", "fe80::2")]
    [InlineData("route replace default nexthop via 10.2.0.2 nexthop via inet6 fe80::2 dev pub nexthop via 10.1.0.3", "fe80::2 10.1.0.3")]
    public void Find_ByRulesAndRoutes_ReturnsTheGateways(string commands, string gateways)
    {
        using ClientRouteMonitor monitor = Start($"route add default via 10.2.0.2; route add default via 10.1.0.7 table 7; {commands}");

        ClientHop[] hops = monitor.Find(IPAddress.Parse("192.0.2.1"), IPAddress.Parse("198.51.100.1"));

        string.Join(' ', hops.Select(hop => hop.Gateway)).Should().Be(gateways);
    }

    [RootTheory]
    [InlineData(true, "route add 172.17.0.2 dev box", "box")]
    [InlineData(true, "route add 172.17.0.0/16 dev box", "box")]
    [InlineData(false, "route add 172.17.0.0/16 dev box", "pub")]
    [InlineData(true, "route add 172.17.0.0/16 dev priv", "pub")]
    [InlineData(true, "route add 172.17.0.0/16 via 10.3.0.2", "pub")]
    [InlineData(true, "route add 172.17.0.0/16 dev box; route add default via 10.3.0.2 table 7", "pub")]
    [InlineData(true, "route add 172.17.0.0/16 dev box; route add 172.17.0.0/16 via 10.1.0.2 metric 9", "pub")]
    [InlineData(true, "route add 128.0.0.0/1 dev box", "pub")]
    public void Find_ClientHasARouteOnAFurtherInterface_TakesItIfTheClientIsBehindThisMachine(bool isShared, string commands, string link)
    {
        using ClientRouteMonitor monitor = Start(
            $"{Defaults}; link add box up type veth peer name peer; link set peer up; addr add 10.3.0.1/24 dev box; {commands}", isShared);

        monitor.Find(IPAddress.Parse("10.1.0.80"), IPAddress.Parse("172.17.0.2")).Single().Link.Name.Should().Be(link);
    }

    [RootTheory]
    [InlineData("route add 10.3.0.0/16 via 10.2.0.2; route add blackhole 192.0.2.0/24", GaleConfigFlag.None)]
    [InlineData("route add ::/0 via fd02::2 metric 2000; route append ::/0 via fd01::3", GaleConfigFlag.None)]
    [InlineData("route add fd03::/64 via fd02::2", GaleConfigFlag.RoutesUla)]
    [InlineData("route add 2001:db8::/64 via fd02::2", GaleConfigFlag.RoutesV6)]
    [InlineData("route del default", GaleConfigFlag.RoutesV4)]
    public void Start_DefaultRoutesOnThePublicInterface_UsesTheMapOnlyForExceptions(string commands, GaleConfigFlag flags)
    {
        Start($"{Defaults}; {commands}").Dispose();

        _plan.Flags.Should().Be(flags);
    }

    [RootTheory]
    [InlineData("route add 198.51.100.0/24 via 10.1.0.3", "198.0.0.0/8 10.1.0.0/24")]
    [InlineData("route add blackhole 198.51.100.0/24", "10.1.0.0/24")]
    [InlineData("rule add from 192.0.2.1 prohibit", "")]
    public void Start_NoDefaultRoute_SparesPublicNetworksTheLookUp(string command, string networks)
    {
        Start($"route add 198.0.0.0/8 via 10.1.0.2; {command}").Dispose();

        GaleMachine machine = _plan.WithUsualNetworks(default);

        IEnumerable<string> usual = ((ReadOnlySpan<GaleNetwork>)machine.UsualV4).ToArray().Where(network => network.Address != 0)
            .Select(network => $"{new IPAddress((long)network.Address)}/{ulong.PopCount(~network.HostMask)}");
        string.Join(' ', usual).Should().Be(networks);
    }

    [RootTheory]
    [InlineData("route add ::/0 via fd02::2")]
    [InlineData("route add unreachable ::/0")]
    public void Find_LargeTableOnTheOnlyPublicInterface_LeavesTheGatewayToTheKernel(string lastResort)
    {
        IEnumerable<string> table = Enumerable.Range(0, RouteCollector.GroupMax + 1)
            .Select(n => $"route add 2001:db8:{n:x}::/48 via fd01::{2 + (n % 2)} proto 186");
        using ClientRouteMonitor monitor = Start(string.Join("; ", table.Append(lastResort)));

        ClientHop hop = monitor.Find(null, IPAddress.Parse("2001:db8:1::1")).Single();

        (hop.Link.Name, hop.IsFoundByKernel).Should().Be(("pub", true));
    }

    [RootFact]
    public void Start_NextHopsWithWeights_DividesTheHashes()
    {
        Start($"{Defaults}; route replace default nexthop via 10.2.0.2 nexthop via 10.2.0.3 weight 3").Dispose();

        GaleRoute route = _plan.Entries.MinBy(entry => entry.Key.PrefixLength).Value;
        (route.Hops[0].LastHash, route.Hops[1].LastHash).Should().Be((49151, 65535));
    }

    [RootFact]
    public void Start_ServiceAddressOnLoopback_TakesNoEntry()
    {
        using ClientRouteMonitor monitor = Start(
            $"{Defaults}; route add 2001:db8::/64 via fd02::2; link set lo up; addr add 2001:db8:100::10/128 dev lo");

        _plan.Entries.Keys.Should().NotBeEmpty().And.NotContain(key => key.PrefixLength == GaleRouteLimit.HeadBits + 128);
    }

    [RootFact]
    public void Start_TooManyRulesAndRoutes_WarnsAndUsesNoMap()
    {
        using ClientRouteMonitor monitor = Start(
            string.Join("; ", Enumerable.Range(0, 256).Select(n => $"rule add from 192.0.2.{n} to 198.51.100.{n} lookup 7")));

        monitor.Failure.Should().StartWith("answers to IPv4 clients use only the routes of the first public interface");
        _plan.Flags.Should().NotHaveFlag(GaleConfigFlag.RoutesV4);
    }

    private ClientRouteMonitor Start(string commands, bool isShared = false)
    {
        _space.Ip([
            "link add pub index 11 type veth peer name priv index 12", "link set pub up", "link set priv up",
            "addr add 10.1.0.1/24 dev pub", "addr add 10.2.0.1/24 dev priv",
            "addr add fd01::1/64 dev pub nodad", "addr add fd02::1/64 dev priv nodad",
            .. commands.Split("; "),
        ]);
        RoutingSides sides = new([11], 12, Prefix.Of([0xfd, 2], 64)) { IsShared = isShared };
        ClientRouteMonitor monitor = _space.Do(() => new ClientRouteMonitor(sides, plan => _plan = plan, TimeProvider.System));
        _space.Do(monitor.Start);
        return monitor;
    }
}
