using System.Net;
using GaleLb.Configuration.Options;
using GaleLb.DataPlane;
using GaleLb.LoadBalancer.Hosting;
using GaleLb.LoadBalancer.Local;
using GaleLb.LoadBalancer.Tests.Support;

namespace GaleLb.LoadBalancer.Tests.Hosting;

public sealed class DataPlaneModuleTests
{
    private static readonly LocalInterface PublicSide = new("pub", [new LocalAddress(IPAddress.Parse("10.98.1.1"), 24)]);

    [Theory]
    [InlineData(AddressFailover.None, true, false, false)]
    [InlineData(AddressFailover.Arp, false, true, false)]
    [InlineData(AddressFailover.Arp, true, true, true)]
    [InlineData(AddressFailover.Bgp, false, false, false)]
    [InlineData(AddressFailover.Bgp, true, true, true)]
    public void Bind_ByFailoverAndSourceAddresses_MovesAddressesAndCopiesFlows(
        AddressFailover failover, bool hasSource, bool moves, bool copies)
    {
        LoadBalancerOptions file = SampleOptions.Of(services: hasSource ? "[data_plane]\nsource_addresses = ['10.98.2.51']" : "");

        DataPlaneOptions bound = DataPlaneModule.Bind(file with { PublicInterface = new("pub", failover) }, SoleReplica.Id, PublicSide, []);

        (bound.MovesAddresses, bound.CopyFlows, bound.KeepsAddresses).Should().Be((moves, copies, failover == AddressFailover.Bgp));
        bound.SelfAddresses.Should().BeEmpty("the data plane follows the interface");
    }

    [Fact]
    public void Bind_XdpModeIsOff_ShowsTheAddressesOfTheStart()
    {
        LoadBalancerOptions file = SampleOptions.Of(services: "[data_plane]\nxdp_mode = 'off'");

        DataPlaneModule.Bind(file, SoleReplica.Id, PublicSide, []).SelfAddresses.Should().Equal(IPAddress.Parse("10.98.1.1"));
    }
}
