using System.Security.Cryptography;
using System.Text;
using GaleLb.State.Commands;
using GaleLb.State.Events;
using GaleLb.State.Nodes;
using GaleLb.State.Snapshots;
using GaleLb.State.Texts;

namespace GaleLb.State.Tests.Texts;

/// <summary>Replicas of different releases must store the same bytes, although newer ones show corrected sentences.</summary>
public sealed class StoredTextTests
{
    /// <summary>The digests are those of releases 587cd7c and, for version 6, 1058177e. No change may alter any of them.</summary>
    [Theory]
    [InlineData(1, "7485e2ef45798af6bdd2e608410ecf635146ddc89b616051412e4c5752c3627d")]
    [InlineData(2, "199dcf2aaf42aaba230cf1ad70a6795f6c679def18086f51cf33e10d592747a2")]
    [InlineData(3, "a2d4865503e7d093547c25c2a34efaaefada94c8d88f9afc540e8dfa5323871d")]
    [InlineData(4, "ff63e5c72a8ea25e4112bbb5c9d7c5cf68fcb7148ef9f1a1480d6c321c8c619b")]
    [InlineData(5, "67526f34cf14dade98bf33004baa750dde18e6f74cbf46cb91002f72b8a82956")]
    [InlineData(6, "a15e8a184c198a11744212810ef28cb1dab631dfcf3e1d75c9ff34734a8ee8a5")]
    public void Encode_HistoryWithEveryText_HasTheSameBytesInEachRelease(uint version, string digest) =>
        Convert.ToHexStringLower(SHA256.HashData(StateSnapshotCodec.Encode(TextHistory.At(version)))).Should().Be(digest);

    [Fact]
    public void Encode_FromVersion6On_ContainsNoSentence()
    {
        ClusterState state = TextHistory.At(6);
        string stored = Encoding.Latin1.GetString(StateSnapshotCodec.Encode(state));

        state.Events.Where(e => e.Text.Code != TextCode.Literal && stored.Contains(e.Cause, StringComparison.Ordinal)).Should().BeEmpty();
    }

    [Fact]
    public void TextHistory_AtTheNewestVersion_ContainsEveryText()
    {
        ClusterState state = TextHistory.At(ClusterState.StateVersionMax);
        IEnumerable<StateText> answers = Enumerable.Range(0, ClusterState.AnswersMax).Select(n => state.AnswerTo($"key-{n}")?.Text)
            .OfType<StateText>();

        Enum.GetValues<TextCode>().Except(state.Events.Select(e => e.Text).Concat(answers).SelectMany(Codes))
            .Should().BeEquivalentTo(
                [TextCode.ServiceCount, TextCode.NoReason, TextCode.AddressTaken, TextCode.ServiceFlags, TextCode.DrainDropped],
                "a cluster starts with version 1, a node that returns has an address, all flags of a service have a meaning, "
                + "and ForgottenDrainTests has the thousand drains");

        static IEnumerable<TextCode> Codes(StateText text) => text.Values.SelectMany(Codes).Prepend(text.Code);
    }

    [Theory]
    [InlineData(5, "it said that it leaves")]
    [InlineData(6, "it announced that it leaves")]
    public void Cause_OfACorrectedText_IsNewOnlyInEventsSinceVersion6(uint version, string cause)
    {
        Cluster cluster = Cluster.BootstrappedAt(version).WithRoutable(2);
        cluster.Down("node-1", DownReason.Leaving);

        cluster.State.Events[^1].Cause.Should().Be(cause);
    }

    [Fact]
    public void Raise_ToVersion6_KeepsTheTextsOfEarlierEventsAndAnswers()
    {
        Cluster cluster = Cluster.BootstrappedAt(5).WithRoutable(2);
        cluster.Apply(new DrainNode("node-1", Force: false));
        CommandEnvelope repeated = new(new DrainNode("node-1", Force: false)) { IdempotencyKey = "key" };
        cluster.Apply(repeated).Message.Should().Be("it is draining already");
        StateEvent[] events = [.. cluster.State.Events];
        cluster.Machine.Restore(cluster.State.AppliedIndex, StateSnapshotCodec.Encode(cluster.State));

        cluster.Apply(new RaiseStateVersion(6)).IsOk.Should().BeTrue();
        cluster.Machine.Restore(cluster.State.AppliedIndex, StateSnapshotCodec.Encode(cluster.State));

        cluster.State.Events.Take(events.Length).Should().Equal(events);
        cluster.State.Events[^1].Text.Should().Be(new StateText(TextCode.VersionRaised, 6));
        cluster.Apply(repeated).Message.Should().Be("it is draining already");
    }

    [Theory]
    [InlineData(5, "silent, failure 5 of 5")]
    [InlineData(13, "silent, failure 13")]
    public void ToString_Failure_NamesNoLimitThatItExceeds(int count, string text) =>
        new StateText(TextCode.FailureOf, "silent", count, 5).ToString().Should().Be(text);

    [Fact]
    public void ToString_ValueWithBraces_IsNotReplaced() =>
        new StateText(TextCode.BannedFor, 5, "{0} {1}").ToString().Should().Be("for 5 ms: {0} {1}");
}
