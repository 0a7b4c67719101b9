using System.Collections.Immutable;
using GaleLb.TestKit.Histories;

namespace GaleLb.Consensus.Tests;

/// <summary>Tests that the checkers for recorded histories find all violations and report no false positives.</summary>
public sealed class HistoryTests
{
    private const string Nothing = "nothing";

    [Fact]
    public void Check_OneAfterTheOther_IsLinearizable() =>
        Check(Write("a", 1, 2), Read("a", 3, 4), Write("b", 5, 6), Read("b", 7, 8)).Should().BeEmpty();

    [Fact]
    public void Check_AcknowledgedWriteLost_IsFound() =>
        Check(Write("a", 1, 2), Write("b", 3, 4), Read("a", 5, 6)).Should().ContainSingle().Which.Should().Contain("\"b\"");

    [Fact]
    public void Check_StaleRead_IsFound() =>
        Check(Write("a", 1, 10), Read("a", 2, 3), Read(Nothing, 4, 5)).Should().ContainSingle();

    [Fact]
    public void Check_WriteCarriedOutTwice_IsFound() =>
        Check(Write("a", 1, 2), Write("b", 3, 4), Read("b", 5, 6), Read("a", 7, 8)).Should().NotBeEmpty();

    [Fact]
    public void Check_ReadBeforeItsWrite_IsFound() => Check(Read("a", 1, 2), Write("a", 3, 4)).Should().ContainSingle();

    [Fact]
    public void Check_ValueOfNobody_IsFound() => Check(Read("a", 1, 2)).Should().ContainSingle();

    [Fact]
    public void Check_WriteWithoutAnAnswer_MayHaveHappenedAtAnyTimeOrNever()
    {
        Check(Write("a", 1, null), Read(Nothing, 2, 3), Read("a", 4, 5)).Should().BeEmpty();
        Check(Write("a", 1, null), Read(Nothing, 2, 3)).Should().BeEmpty();
        Check(Write("a", 1, null), Write("b", 2, 3), Read("a", 4, 5), Read("b", 6, 7))
            .Should().NotBeEmpty("it happened after b, or before, and not both");
    }

    [Fact]
    public void Check_ValueWrittenTwice_IsRefused()
    {
        Action check = () => Check(Write("a", 1, 2), Write("a", 3, 4));
        check.Should().Throw<ArgumentException>();
    }

    /// <summary>
    /// Compares the checker with a search through all possible orders, for random histories of up to five operations on one register.
    /// </summary>
    [Fact]
    public void Check_RandomHistories_ChecksAsTryingEveryOrderDoes()
    {
        int refused = 0;
        for (int seed = 0; seed < 20_000; seed++)
        {
            ImmutableArray<RegisterOperation> history = RandomHistory(new Random(seed));
            bool expected = CanBeRequested([.. history], Nothing);
            RegisterChecker.Check(history, _ => Nothing).IsEmpty.Should().Be(expected, $"of seed {seed}: {string.Join("; ", history)}");
            refused += expected ? 0 : 1;
        }

        refused.Should().BeInRange(2_000, 18_000, "both kinds of history are tried");
    }

    [Fact]
    public void Check_IndexesInOrder_AreFine() =>
        IndexChecker.Check([new(5, 1, 4, "a"), new(4, 2, 3, "b"), new(6, 5, 6, "c")]).Should().BeEmpty("a and b ran beside each other");

    [Fact]
    public void Check_IndexBelowThatOfAnEarlierWrite_IsFound() =>
        IndexChecker.Check([new(5, 1, 2, "a"), new(4, 3, 4, "b")]).Should().ContainSingle().Which.Should().Contain("b has index 4");

    [Fact]
    public void Check_IndexOfTwoWrites_IsFound() =>
        IndexChecker.Check([new(5, 1, 4, "a"), new(5, 2, 3, "b")]).Should().ContainSingle();

    private static ImmutableArray<string> Check(params ImmutableArray<RegisterOperation> history) =>
        RegisterChecker.Check(history, _ => Nothing);

    private static RegisterOperation Write(string value, long invoked, long? answered) =>
        new("key", IsWrite: true, value, invoked, answered, "client");

    private static RegisterOperation Read(string value, long invoked, long answered) =>
        new("key", IsWrite: false, value, invoked, answered, "client");

    private static ImmutableArray<RegisterOperation> RandomHistory(Random random)
    {
        int count = 2 + random.Next(4);
        long[] times = [.. Enumerable.Range(0, 2 * count).Select(i => (long)i)];
        random.Shuffle(times);
        int commands = 1 + random.Next(Math.Min(3, count));
        ImmutableArray<RegisterOperation>.Builder history = ImmutableArray.CreateBuilder<RegisterOperation>();
        for (int i = 0; i < count; i++)
        {
            (long from, long to) = (Math.Min(times[2 * i], times[(2 * i) + 1]), Math.Max(times[2 * i], times[(2 * i) + 1]));
            int value = random.Next(commands + 1);
            history.Add(
                i < commands ? Write($"{i}", from, random.Next(4) == 0 ? null : to)
                    : Read(value == commands ? Nothing : $"{value}", from, to));
        }

        return history.ToImmutable();
    }

    /// <summary>
    /// Whether the operations can be ordered so that all reads are correct. An operation must be after all those that had ended before it
    /// began.
    /// </summary>
    private static bool CanBeRequested(List<RegisterOperation> left, string value)
    {
        if (left.TrueForAll(o => o.Answered is null))
            return true;
        foreach (RegisterOperation next in left)
        {
            if (left.Exists(o => o.Answered < next.Invoked) || (!next.IsWrite && next.Value != value))
                continue;
            if (CanBeRequested([.. left.Where(o => o != next)], next.IsWrite ? next.Value : value))
                return true;
        }

        return false;
    }
}
