using GaleLb.Consensus.Log;
using GaleLb.State.Log;

namespace GaleLb.Consensus.Tests;

/// <summary>Compares the log with a simple model that keeps all entries in a list, over random sequences of operations.</summary>
[Trait("Category", "Extended")]
public sealed class RaftLogPropertyTests
{
    [Theory]
    [InlineData(1)]
    [InlineData(2)]
    [InlineData(3)]
    [InlineData(4)]
    public void AnySchedule_AgreesWithPlainLog(int seed)
    {
        var random = new Random(seed);
        for (int run = 0; run < 200; run++)
            RunSchedule(random, steps: 120);
    }

    private static void RunSchedule(Random random, int steps)
    {
        var log = new RaftLog(LogIndex.Zero, Term.Zero, []);
        var plain = new PlainLog();
        for (int step = 0; step < steps; step++)
        {
            Act(random, log, plain);
            plain.ShouldAgreeWith(log, random);
        }
    }

    private static void Act(Random random, RaftLog log, PlainLog plain)
    {
        switch (random.Next(7))
        {
            case 0 or 1 or 2:
                ulong term = plain.LastTerm + (random.Next(4) == 0 ? 1UL : 0);
                Entry entry = new(
                    new LogIndex(plain.LastIndex + 1), new Term(Math.Max(1, term)), EntryKind.Command, ReadOnlyMemory<byte>.Empty);
                log.Append(entry);
                plain.Entries.Add(entry);
                break;
            case 3:
                var last = new LogIndex(plain.Base + (ulong)random.NextInt64((long)(plain.LastIndex - plain.Base) + 1));
                log.TruncateAfter(last);
                plain.Truncate(last.Value);
                break;
            case 4:
                ulong stable = Math.Min(plain.LastIndex, plain.Stable + (ulong)random.Next(5));
                log.AdvanceStable(new LogIndex(stable));
                plain.Stable = stable;
                break;
            case 5 when plain.LastIndex > plain.Base:
                ulong after = plain.Base + (ulong)random.NextInt64((long)(plain.LastIndex - plain.Base));
                log.Slice(new LogIndex(after + 1), log.LastIndex).Select(e => (e.Index, e.Term))
                    .Should().Equal(plain.Range(after, plain.LastIndex));
                break;
            default:
                ulong index = plain.Base + (ulong)random.NextInt64((long)(plain.Stable - plain.Base) + 1);
                log.Compact(new LogIndex(index));
                plain.Base = index;
                break;
        }
    }

    private sealed class PlainLog
    {
        public List<Entry> Entries { get; } = [];
        public ulong Base { get; set; }
        public ulong Stable { get; set; }
        public ulong LastIndex => (ulong)Entries.Count;
        public ulong LastTerm => TermAt(LastIndex);

        public void Truncate(ulong last)
        {
            Entries.RemoveRange((int)last, Entries.Count - (int)last);
            Stable = Math.Min(Stable, last);
        }

        public void ShouldAgreeWith(RaftLog log, Random random)
        {
            (log.LastIndex.Value, log.LastTerm.Value, log.Stable.Value, log.BaseIndex.Value)
                .Should().Be((LastIndex, LastTerm, Stable, Base));
            ulong index = (ulong)random.NextInt64((long)LastIndex + 3);
            bool retained = index >= Base && index <= LastIndex;
            log.TryTermAt(new LogIndex(index), out Term term).Should().Be(retained);
            if (retained)
                term.Value.Should().Be(TermAt(index));
            ulong asked = (ulong)random.NextInt64((long)LastTerm + 2);
            ulong from = Math.Min(Math.Max(index, Base), LastIndex);
            log.LastAtMost(new LogIndex(from), new Term(asked)).Value.Should().Be(SlowLastAtMost(from, asked));
        }

        private ulong SlowLastAtMost(ulong from, ulong term)
        {
            while (from > Base && TermAt(from) > term)
                from--;
            return from;
        }

        public List<(LogIndex Index, Term Term)> Range(ulong after, ulong last) =>
            [.. Entries.Where(e => e.Index.Value > after && e.Index.Value <= last).Select(e => (e.Index, e.Term))];

        private ulong TermAt(ulong index) => index == 0 ? 0 : Entries[(int)index - 1].Term.Value;
    }
}
