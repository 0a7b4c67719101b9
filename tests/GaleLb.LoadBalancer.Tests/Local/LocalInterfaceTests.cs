using System.Net;
using GaleLb.Configuration.Options;
using GaleLb.DataPlane.Netlink;
using GaleLb.LoadBalancer.Local;
using GaleLb.LoadBalancer.Runtime;

namespace GaleLb.LoadBalancer.Tests.Local;

/// <summary>Tests which addresses of an interface are this machine's own, where service addresses move between replicas.</summary>
public sealed class LocalInterfaceTests
{
    private static readonly IPAddress Own = IPAddress.Parse("203.0.113.1"), Service = IPAddress.Parse("203.0.113.10");

    /// <summary>Only eth2 has an address. eth1 has a link-local one, eth3 is up without any, and eth4 is down.</summary>
    private static readonly NetworkSnapshot Network = new(
        [.. Enumerable.Range(1, 4).Select(n => new Link(n, $"eth{n}", default, 1500, IsUp: n < 4, 0, 0, 0))],
        [new InterfaceAddress(1, IPAddress.Parse("fe80::1"), 64, false), new InterfaceAddress(2, Own, 24, true)]);

    [Theory]
    [InlineData("eth99", "*no such interface; expected one of: eth1, eth2, eth3, eth4.")]
    [InlineData("eth1", "the interface has no address; *")]
    public void FindPrivate_NoInterfaceOrNoAddress_IsRefused(string name, string message) =>
        FluentActions.Invoking(() => LocalInterface.FindPrivate(Network, name)).Should().Throw<StartException>()
            .WithMessage($"private_interface.net_interface_private = \"{name}\": {message}");

    [Fact]
    public void FindPublic_SeveralInterfaces_NeedsOneAddress() =>
        LocalInterface.FindPublic(Network, ["eth1", "eth2"], AddressFailover.Arp).Addresses.Should().Equal(new LocalAddress(Own, 24));

    [Theory]
    [InlineData("eth1")]
    [InlineData("eth4 eth3")]
    public void FindPublic_BgpWithAnInterfaceThatIsUp_NeedsNoAddress(string names) =>
        LocalInterface.FindPublic(Network, [.. names.Split(' ')], AddressFailover.Bgp).Addresses.Should().BeEmpty();

    [Theory]
    [InlineData("eth1 eth3", AddressFailover.None, "*no address on eth1 or eth3*")]
    [InlineData("eth1", AddressFailover.Arp, "*has no address*only with failover = \"bgp\".")]
    [InlineData("eth4", AddressFailover.Bgp, "*has no address*set the interface up*")]
    [InlineData("eth2 eth9", AddressFailover.Bgp, "*eth9*no such interface*")]
    public void FindPublic_ClientsCannotArrive_IsRefused(string names, AddressFailover failover, string message) =>
        FluentActions.Invoking(() => LocalInterface.FindPublic(Network, [.. names.Split(' ')], failover)).Should().Throw<StartException>()
            .WithMessage(message);

    [Theory]
    [InlineData("bridge", "*has no address; it is a port of the bridge upper, so name that.")]
    [InlineData("bond", "*has no address; it is a port of the bond upper, so name that.")]
    [InlineData("vrf", "*has no address; add one*")]
    public void FindPublic_PortOfAnotherInterface_NamesThatOne(string kind, string message)
    {
        Link upper = new(9, "upper", default, 1500, IsUp: true, 0, 0, 0) { Kind = kind };
        NetworkSnapshot network = new([Network.Find("eth1")! with { Master = 9 }, upper], []);

        FluentActions.Invoking(() => LocalInterface.FindPublic(network, ["eth1"], AddressFailover.Arp)).Should().Throw<StartException>()
            .WithMessage(message);
    }

    [Fact]
    public void Of_AddressExpiresWithinSeconds_IsLeftOut()
    {
        NetworkSnapshot network = new(
            [new Link(2, "eth1", default, 1500, IsUp: true, 0, 0, 0)],
            [new InterfaceAddress(2, Own, 24, true), new InterfaceAddress(2, Service, 32, true) { IsMoving = true }]);

        LocalInterface.Of(network, "eth1")!.Addresses.Should().Equal(new LocalAddress(Own, 24));
    }

    [Fact]
    public void Without_AddressLeftByAnEarlierProcess_IsNotItsOwn()
    {
        LocalInterface found = new("eth1", [new LocalAddress(Own, 24), new LocalAddress(Service, 32)]);

        found.Without([Service]).Addresses.Should().Equal(new LocalAddress(Own, 24));
    }

    [Fact]
    public void Without_TheMachinesOwnAddress_IsRefused()
    {
        LocalInterface found = new("eth1", [new LocalAddress(Own, 24)]);

        FluentActions.Invoking(() => found.Without([Own])).Should().Throw<StartException>()
            .WithMessage("203.0.113.1 is configured on eth1*");
    }

    [Fact]
    public void Without_AFloatingAddressThatKeepalivedStillHas_NeedsAnotherOfItsVersion()
    {
        IPAddress floating = IPAddress.Parse("203.0.113.50");
        LocalInterface alone = new("eth1", [new(floating, 24), new(IPAddress.Parse("fd00::1"), 64)]);

        alone.Invoking(found => found.Without([floating], floating)).Should().Throw<StartException>();
        new LocalInterface("eth1", [new(Own, 24), new(floating, 24)]).Without([floating], floating).Addresses.Should().HaveCount(1);
    }
}
