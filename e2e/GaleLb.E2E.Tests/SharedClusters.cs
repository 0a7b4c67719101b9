using System.Text;
using GaleLb.E2E.Tests.Failover;
using GaleLb.E2E.Tests.Harness;

namespace GaleLb.E2E.Tests;

/// <summary>One cluster in which no process stops, and only the test of the connection log has clients.</summary>
[CollectionDefinition(nameof(QuietClusterFixture))]
public sealed class QuietClusterFixture : ClusterFixture, ICollectionFixture<QuietClusterFixture>;

/// <summary>One cluster for the classes that only start and stop nodes, among them a fourth one.</summary>
[CollectionDefinition(nameof(ChangingNodesFixture))]
public sealed class ChangingNodesFixture : ClusterFixture, ICollectionFixture<ChangingNodesFixture>
{
    protected override async Task ResetAsync()
    {
        await Cluster.StopFurtherNodesAsync();
        await base.ResetAsync();
    }
}

/// <summary>One cluster for the classes that change services and static nodes. Each test begins with the first definitions.</summary>
[CollectionDefinition(nameof(ChangingDefinitionsFixture))]
public sealed class ChangingDefinitionsFixture : ClusterFixture, ICollectionFixture<ChangingDefinitionsFixture>
{
    private string? _first;

    protected override async Task ResetAsync()
    {
        Cluster.StartReplicas();
        await Cluster.WaitForReadyAsync();
        var present = await Cluster.Api(1).GetTextAsync("/api/v1/config/export");
        _first ??= present;
        if (present != _first)
        {
            await Cluster.Api(1).WriteAsync(HttpMethod.Put, "/api/v1/config?force=true", Encoding.UTF8.GetBytes(_first));
        }

        await base.ResetAsync();
        // A node that is added before then becomes routable without getting connections.
        await Eventually.HoldsAsync("the service has the results of its first check again", async () =>
            !(await Cluster.Api(1).GetAsync($"/api/v1/services/{Cluster.Service}")).GetProperty("checking").GetBoolean());
    }
}

/// <summary>One cluster with moving addresses, for the classes that undo their changes themselves.</summary>
[CollectionDefinition(nameof(MovingAddressesFixture))]
public sealed class MovingAddressesFixture : ConnectionFailoverFixture, ICollectionFixture<MovingAddressesFixture>;
