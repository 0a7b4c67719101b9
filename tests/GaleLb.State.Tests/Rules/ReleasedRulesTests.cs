using System.Security.Cryptography;
using GaleLb.State.Commands;
using GaleLb.State.Services;
using GaleLb.State.Snapshots;

namespace GaleLb.State.Tests.Rules;

/// <summary>A replica of a later release must compute the same states and tables from the log of a released state version.</summary>
public sealed class ReleasedRulesTests
{
    /// <summary>
    /// Release 0.3.0 computes the digests up to version 9, 0.4.0 that of version 10, and 0.5.0 that of version 11. Another one means that a
    /// rule has changed without a new state version.
    /// </summary>
    [Theory]
    [InlineData(3, 1_000, "febaefd3fbd79dea")]
    [InlineData(5, 1_000, "8212aba8d902e2ce")]
    [InlineData(6, 3_000, "d4151024a011caa4")]
    [InlineData(7, 15_000, "970b9fc68c0abc0a")]
    [InlineData(8, 15_000, "16b1b19f6cd5884b")]
    [InlineData(9, 15_000, "7fb12ee80e8d38da")]
    [InlineData(10, 15_000, "fe3ab12744da4f18")]
    [InlineData(11, 15_000, "07162c78cf273102")]
    [Trait("Category", "Extended")]
    public void Apply_MixedLog_GivesTheRecordedStates(uint version, int entries, string digest)
    {
        using IncrementalHash hash = IncrementalHash.CreateHash(HashAlgorithmName.SHA256);
        Cluster cluster = Cluster.BootstrappedAt(version);
        MixedLog log = new(cluster);

        for (int i = 0; i < entries; i++)
        {
            CommandAnswer answer = log.ApplyNext();
            byte[] snapshot = StateSnapshotCodec.Encode(
                cluster.State with { Events = [.. cluster.State.EventsAfter(answer.Index.Previous())] });
            hash.AppendData([(byte)answer.Outcome]);
            hash.AppendData(snapshot);
            // Reading a snapshot counts all rings again, and refuses it if the rules have lost track of one.
            if (i % 20 == 0)
                cluster.Machine.Restore(answer.Index, snapshot);
            // Replicas of different releases compare these.
            if (i % 250 == 0)
                hash.AppendData(Convert.FromHexString(cluster.Table().Digest));
        }

        Convert.ToHexStringLower(hash.GetCurrentHash())[..16].Should().Be(digest);
    }

    [Theory]
    [InlineData(7, 1_000, true)]
    [InlineData(7, 999, false)]
    [InlineData(8, 999, true)]
    public void Apply_IntervalBelowTheDefaultTimeout_IsRefusedBeforeVersion8(uint version, long interval, bool isOk)
    {
        ServiceDefinition db = Cluster.Service("db", 5432) with { HealthCheck = new() { IntervalMs = interval } };
        Command[] commands = [new AddService(db), new ApplySettings(new(new(), [db]), [], Prune: false, Overrides.Force)];

        foreach (Command command in commands)
            Cluster.BootstrappedAt(version).Apply(command).IsOk.Should().Be(isOk);
    }
}
