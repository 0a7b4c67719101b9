using System.Text.Json;
using GaleLb.E2E.Tests.Harness;

namespace GaleLb.E2E.Tests.Upgrades;

/// <summary>Starts a replica on the data of a release before the floor, as after an upgrade with all replicas stopped.</summary>
public sealed class StoredDataTests : BareReplicaTests
{
    [RootTheory]
    [InlineData("43fe317")]
    [InlineData("state-8")]
    public async Task Replica_OnTheDataOfAnOldRelease_RaisesItsVersionAndTakesChanges(string fixture)
    {
        var stored = Path.Combine(Repository.Root, "e2e", "data", fixture);
        using var before = JsonDocument.Parse(await File.ReadAllTextAsync($"{stored}.json"));
        var home = Directory.CreateDirectory(Path.GetDirectoryName(Replicas.DataDirectory(1))!);
        await Command.SucceedAsync("tar", "-xJf", $"{stored}.tar.xz", "-C", home.FullName);

        await Replicas.RestartAsync(1, ["GALE_LISTED=1", BareReplicas.NoKey]);

        await Eventually.HoldsAsync("the replica has the newest version", async () =>
            (await Replicas.Api(1).GetAsync("/api/v1/state")).GetProperty("state_version").GetUInt32()
            == State.ClusterState.StateVersionMax);
        await Replicas.Api(1).WriteAsync(HttpMethod.Post, "/api/v1/blocks", new { cidr = "198.51.100.77" });
        var after = await Replicas.Api(1).GetAsync("/api/v1/state");
        after.GetProperty("cluster_id").GetString().Should().Be(before.RootElement.GetProperty("cluster_id").GetString());
        NamesOf(after).Should().NotBeEmpty().And.Equal(NamesOf(before.RootElement));
    }

    private static IEnumerable<string?> NamesOf(JsonElement state) =>
        state.GetProperty("services").EnumerateArray().Select(service => service.GetProperty("name").GetString());
}
