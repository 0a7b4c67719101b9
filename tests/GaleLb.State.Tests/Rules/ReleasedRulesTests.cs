using System.Security.Cryptography;
using GaleLb.State.Commands;
using GaleLb.State.Snapshots;

namespace GaleLb.State.Tests.Rules;

/// <summary>A replica of a later release must compute the same states from the log of a released state version.</summary>
public sealed class ReleasedRulesTests
{
    /// <summary>Release 3564d20f computes these digests. Another one means that a rule has changed without a new state version.</summary>
    [Theory]
    [InlineData(3, 1_000, "fe7d32126e343971")]
    [InlineData(5, 1_000, "71dee9af7278c01b")]
    [InlineData(6, 3_000, "9c937a0e61099b36")]
    [InlineData(7, 15_000, "e2a2e53f16ed63a4")]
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
        }

        Convert.ToHexStringLower(hash.GetCurrentHash())[..16].Should().Be(digest);
    }
}
