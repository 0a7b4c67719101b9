using GaleLb.State.Commands;
using GaleLb.State.Forwarding;
using GaleLb.State.Services;
using static GaleLb.State.Tests.Settings.EditedCluster;

namespace GaleLb.State.Tests.Settings;

/// <summary>Flows store the id of their service, so it must stay with their address and port.</summary>
public sealed class ServiceIdTests
{
    private const string One = "192.0.2.1", Two = "192.0.2.2";

    [Theory]
    [InlineData("apply", "inside")]
    [InlineData("apply", "zone")]
    [InlineData("stage", "zone")]
    [InlineData("group", "inside")]
    public void Edit_GivesAnAddressItsOwnService_TheIdFollowsTheAddress(string way, string name)
    {
        EditedCluster edited = new([Cluster.Service("web", 80, One, Two)], way);
        ushort[] before = Ids(edited, "web");

        edited.Services = [Cluster.Service("web", 80, One), Cluster.Shared("dns", 53, One), Cluster.Shared(name, 80, Two)];
        edited.Edit([A, B, C]);

        Ids(edited, "web").Concat(Ids(edited, name)).Should().Equal(before);
        before.Should().NotIntersectWith(Ids(edited, "dns"));
    }

    [Theory]
    [InlineData(8u, true)]
    [InlineData(9u, false)]
    public void Add_AfterARemoval_TakesTheFreeIdOnlyInEarlierVersions(uint version, bool isReused)
    {
        EditedCluster edited = new([Web], version: 8);
        if (version > 8)
            edited.Do(new RaiseStateVersion(version));
        ushort removed = Ids(edited, "web").Single();
        edited.Do(new RemoveService("web"));

        edited.Do(new AddService(Db));

        (Ids(edited, "db").Single() == removed).Should().Be(isReused);
    }

    [Fact]
    public void Replace_WithAnotherPort_KeepsTheIdUnlessAnotherServiceTakesThePort()
    {
        EditedCluster edited = new([Web]);
        ushort[] first = Ids(edited, "web");
        ServiceDefinition moved = Cluster.Service("web", 82, One);
        edited.Do(new ReplaceService(moved));
        Ids(edited, "web").Should().Equal(first);

        edited.Services = [Cluster.Service("web", 83, One), moved with { Name = "zone", Nodes = Cluster.AllNodes }];
        edited.Edit([A, B, C]);

        Ids(edited, "zone").Should().Equal(first);
        Ids(edited, "web").Should().NotEqual(first);
    }

    [Fact]
    public void Restore_BackupHasOtherIds_KeepsThoseOfThePresentAddresses()
    {
        EditedCluster edited = new([Web]);
        RestoreState restore = RestoreState.Of(edited.State, force: true);
        edited.Do(new RemoveService("web"));
        edited.Do(new AddService(Db));
        edited.Do(new AddService(Web with { Nodes = Cluster.AllNodes }));
        ushort[] present = Ids(edited, "web");

        edited.Do(restore);

        Ids(edited, "web").Should().Equal(present);
    }

    [Fact]
    [Trait("Category", "Extended")]
    public void Add_AgainAndAgain_UsesAllFreeIdsBeforeOneReturns()
    {
        Cluster cluster = Cluster.BootstrappedAt(ClusterState.StateVersionMax, null, Web);
        List<int> ids = [];

        for (int i = 0; i < ServiceId.Max; i++)
        {
            cluster.Apply(new AddService(Db));
            ids.Add(cluster.State.Services["db"].Endpoints[0].Id.Value);
            cluster.Apply(new RemoveService("db"));
        }

        ids.Should().Equal([.. Enumerable.Range(2, ServiceId.Max - 1), 2]);
    }

    private static ushort[] Ids(EditedCluster edited, string service) =>
        [.. edited.State.Services[service].Endpoints.Select(endpoint => endpoint.Id.Value)];
}
