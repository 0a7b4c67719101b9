using System.Net;
using GaleLb.Configuration.Options;
using GaleLb.DataPlane;
using GaleLb.LoadBalancer.Hosting;
using GaleLb.LoadBalancer.Local;
using GaleLb.LoadBalancer.Tests.Support;
using GaleLb.State;
using GaleLb.State.Commands;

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

    [Theory]
    [InlineData(AddressFailover.Arp, null, null)]
    [InlineData(AddressFailover.Bgp, null, null)]
    [InlineData(AddressFailover.Arp, true, true)]
    [InlineData(AddressFailover.Bgp, false, false)]
    [InlineData(AddressFailover.None, true, false)]
    public void Bind_RefuseOtherPorts_AppliesToAddressesThatFailoverAdds(AddressFailover failover, bool? key, bool? refuses)
    {
        LoadBalancerOptions file = SampleOptions.Of() with { PublicInterface = new("pub", failover) { RefusesOtherPorts = key } };

        DataPlaneModule.Bind(file, SoleReplica.Id, PublicSide, []).RefusesOtherPorts.Should().Be(refuses);
    }

    [Fact]
    public async Task Table_OfTheVersionWithSafeDefaults_ClosesOtherPorts()
    {
        await using NodeSide side = new();
        ScriptedDataPlane kernel = new(side.Context.DataPlane);
        await using DataPlaneModule module = new(side.Context with { DataPlane = kernel });
        module.Tables.Reconcile();
        kernel.RefusesOtherPortsByDefault.Should().BeNull("the state may be older than the kernel's settings");
        module.Tables.Release();

        foreach (uint version in new[] { StateVersions.SafeDefaults - 1, StateVersions.SafeDefaults })
        {
            side.Apply(new RaiseStateVersion(version));
            module.Tables.Reconcile();
            kernel.RefusesOtherPortsByDefault.Should().Be(version == StateVersions.SafeDefaults);
        }
    }

    [Fact]
    public void Bind_XdpModeIsOff_ShowsTheAddressesOfTheStart()
    {
        LoadBalancerOptions file = SampleOptions.Of(services: "[data_plane]\nxdp_mode = 'off'");

        DataPlaneModule.Bind(file, SoleReplica.Id, PublicSide, []).SelfAddresses.Should().Equal(IPAddress.Parse("10.98.1.1"));
    }
}
