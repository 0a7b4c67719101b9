using System.Net;
using GaleLb.DataPlane.Netlink;
using GaleLb.LoadBalancer.Local;
using GaleLb.LoadBalancer.Runtime;

namespace GaleLb.LoadBalancer.Tests.Local;

/// <summary>Tests which addresses of an interface are this machine's own, where service addresses move between replicas.</summary>
public sealed class LocalInterfaceTests
{
    private static readonly IPAddress Own = IPAddress.Parse("203.0.113.1"), Service = IPAddress.Parse("203.0.113.10");

    [Fact]
    public void Find_NoSuchInterface_NamesTheOthers() =>
        FluentActions.Invoking(() => LocalInterface.Find("private_interface.net_interface_private", "eth99")).Should()
            .Throw<StartException>()
            .WithMessage("private_interface.net_interface_private = \"eth99\": *no such interface*expected one of: *lo*");

    [Fact]
    public void Find_SeveralInterfaces_NeedsAllOfThemAndOneAddress()
    {
        NetworkSnapshot network = new(
            [.. Enumerable.Range(1, 3).Select(n => new Link(n, $"eth{n}", default, 1500, IsUp: true, 0, 0, 0))],
            [new InterfaceAddress(2, Own, 24, true)]);

        LocalInterface.Find(network, "key", ["eth1", "eth2"]).Addresses.Should().Equal(new LocalAddress(Own, 24));
        FluentActions.Invoking(() => LocalInterface.Find(network, "key", ["eth1", "eth3"])).Should().Throw<StartException>()
            .WithMessage("*no address on eth1 or eth3*");
        FluentActions.Invoking(() => LocalInterface.Find(network, "key", ["eth2", "eth9"])).Should().Throw<StartException>()
            .WithMessage("*eth9*no such interface*");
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
