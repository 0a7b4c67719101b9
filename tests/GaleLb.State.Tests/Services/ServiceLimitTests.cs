using System.Collections.Immutable;
using System.Net;
using GaleLb.State.Commands;
using GaleLb.State.Forwarding;
using GaleLb.State.Services;
using GaleLb.State.Settings;

namespace GaleLb.State.Tests.Services;

[Trait("Category", "Extended")]
public sealed class ServiceLimitTests
{
    private static readonly NodeHealthSettings Health = new();

    /// <summary>Members of the last release support 512 addresses.</summary>
    [Fact]
    public void Apply_ManyAddresses_FitOnceTheVersionAllows()
    {
        Cluster cluster = new();
        ClusterSettings most = new(Health, Many(ForwardingTable.AddressesMax / 50, addresses: 50));
        most.Check().Should().BeNull();
        (most.StateVersionMin, most.For(1).Services.Length).Should().Be((4u, ForwardingTable.ServicesMax / 50));
        cluster.Apply(new Bootstrap(new ClusterId(7), 42, most.For(1))).IsOk.Should().BeTrue();
        cluster.Apply(new StageSettings(most)).Message.Should().Be("services can have at most 512 addresses in total, not 2000");

        cluster.Apply(new RaiseStateVersion(4));
        cluster.Apply(new StageSettings(most)).IsOk.Should().BeTrue();
        cluster.Apply(new SwitchSettings(cluster.State.Staged!.Index)).IsOk.Should().BeTrue();

        cluster.Table().Services.Should().HaveCount(ForwardingTable.AddressesMax);
        cluster.Apply(new AddService(Cluster.Service("more", 1))).Message
            .Should().Be("services can have at most 2000 addresses in total; this would make 2001");
    }

    [Fact]
    public void Apply_OneServiceTooMany_IsRefusedWhereverItComesFrom()
    {
        Cluster cluster = Cluster.Bootstrapped(null, [.. Many(ForwardingTable.ServicesMax, addresses: 1)]);
        cluster.Apply(new RaiseStateVersion(4));
        ServiceDefinition more = Cluster.Service("more", 1);

        cluster.Apply(new AddService(more)).Message.Should().Be("at most 512 services are possible");
        new ClusterSettings(Health, [.. cluster.State.Baseline.Services, more]).Check()
            .Should().Be(("services", "at most 512 services are possible, not 513"));
        cluster.Apply(new RemoveService("s-0"));
        cluster.Apply(new AddService(more)).IsOk.Should().BeTrue();
        cluster.Apply(new StageSettings(cluster.State.Baseline)).IsOk.Should().BeTrue("what was removed at run time stays so");
        ImmutableArray<ServiceDefinition> other = cluster.State.Baseline.Services.SetItem(0, Cluster.Service("other", 2));
        cluster.Apply(new StageSettings(new ClusterSettings(Health, other))).Message
            .Should().Be("at most 512 services are possible");
    }

    [Theory]
    [InlineData(40, 50, "services can have at most 2000 addresses in total")]
    [InlineData(512, 1, "at most 512 services are possible")]
    public void Put_ServiceOfAGroupInAFullCluster_IsRefused(int services, int addresses, string message)
    {
        Cluster cluster = Cluster.Bootstrapped();
        cluster.Apply(new ApplySettings(new(Health, Many(services, addresses)), [], Prune: false, Overrides.None)).IsOk.Should().BeTrue();

        cluster.Apply(new ChangeGroup("shop", Overrides.None, default, 0, new(Health, [Cluster.Web]), [], [])).Items.Single().Message
            .Should().Be(message);
        cluster.Apply(new ReplaceService(Cluster.Service("s-0", 1))).IsOk.Should().BeTrue();
    }

    [Fact]
    public void Stage_TooManyAddressesWithThoseAddedAtRunTime_IsRefused()
    {
        Cluster cluster = Cluster.Bootstrapped();
        cluster.Apply(new AddService(Cluster.Service("more", 1)));

        cluster.Apply(new StageSettings(new(Health, Many(40, addresses: 50)))).Message
            .Should().Be("services can have at most 2000 addresses in total");
    }

    private static ImmutableArray<ServiceDefinition> Many(int services, int addresses) =>
    [
        .. Enumerable.Range(0, services).Select(i => Cluster.Service($"s-{i}", 80) with
        {
            Addresses = [.. Enumerable.Range(0, addresses).Select(j => new IPAddress([10, (byte)j, (byte)(i >> 8), (byte)i]))],
        }),
    ];
}
