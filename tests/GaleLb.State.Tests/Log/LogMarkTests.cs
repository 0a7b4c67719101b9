using GaleLb.State.Log;

namespace GaleLb.State.Tests.Log;

public sealed class LogMarkTests
{
    private static readonly LogMark Mark = new(new LogIndex(5), new Term(2), Digest: 7);

    [Theory]
    [InlineData(EntryKind.Command, 5, false)]
    [InlineData(EntryKind.Empty, 5, true)]
    [InlineData(EntryKind.Empty, 0, false)]
    public void Next_SameEntryInAnotherHistory_DiffersUnlessItIsACommandOrTheFirst(EntryKind kind, ulong after, bool differs)
    {
        LogMark before = Mark with { Index = new LogIndex(after) };
        Entry entry = new(before.Index.Next(), before.Term, kind, default);

        before.Next(entry).DiffersFrom((before with { Digest = 8 }).Next(entry)).Should().Be(differs);
        ((before with { Digest = 0 }).Next(entry).Digest == 0).Should().Be(differs, "an unknown history has no digest");
    }

    [Theory]
    [InlineData(2, 7, false)]
    [InlineData(2, 0, false)]
    [InlineData(2, 8, true)]
    [InlineData(3, 0, true)]
    public void DiffersFrom_ByTermOrByKnownDigests(ulong term, uint digest, bool differs)
    {
        LogMark other = new(Mark.Index, new Term(term), digest);

        (Mark.DiffersFrom(other), other.DiffersFrom(Mark)).Should().Be((differs, differs));
    }

    [Fact]
    public void EarlierDigestAt_OutsideOfThoseKept_IsUnknown()
    {
        Snapshot snapshot = new(new SnapshotMetadata(Mark.Index, Mark.Term, Membership.Empty), default) { EarlierDigests = [33, 44] };

        Enumerable.Range(2, 5).Select(index => snapshot.EarlierDigestAt(new LogIndex((ulong)index))).Should().Equal(0U, 33U, 44U, 0U, 0U);
    }
}
