using GaleLb.State.Commands;
using GaleLb.State.Snapshots;
using GaleLb.State.Tests.Rules;

namespace GaleLb.State.Tests.Snapshots;

/// <summary>Replicas compare their digests, so a snapshot must lose nothing that a later state shows.</summary>
public sealed class StateDigestTests
{
    [Theory]
    [InlineData(40)]
    [InlineData(170)]
    [InlineData(450)]
    [Trait("Category", "Extended")]
    public void Digest_OneReplicaStartsFromSnapshotsThroughAllUpgrades_StaysEqual(int entriesOfEachVersion)
    {
        const uint first = 3;
        Cluster running = Cluster.BootstrappedAt(first), restarting = Cluster.BootstrappedAt(first);
        MixedLog ofRunning = new(running), ofRestarting = new(restarting);

        for (uint version = first; version <= ClusterState.StateVersionMax; version++)
        {
            running.Apply(new RaiseStateVersion(version));
            restarting.Apply(new RaiseStateVersion(version));
            for (int i = 0; i < entriesOfEachVersion; i++)
            {
                ofRunning.ApplyNext();
                ofRestarting.ApplyNext();
                if (i % 10 != 9)
                    continue;
                StateSnapshotCodec.Digest(restarting.State)
                    .Should().Be(StateSnapshotCodec.Digest(running.State), "version {0} has applied {1} entries", version, i + 1);
                restarting.Machine.Restore(restarting.State.AppliedIndex, StateSnapshotCodec.Encode(restarting.State));
            }
        }

        running.State.StateVersion.Should().Be(ClusterState.StateVersionMax);
    }
}
