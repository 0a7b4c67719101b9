using System.Collections.Immutable;
using GaleLb.State.Forwarding;
using GaleLb.State.Scheduling;

namespace GaleLb.State.Tests.Scheduling;

public sealed class MaglevTests
{
    private static readonly MaglevNode B0 = new(new NodeIndex(0), new MaglevPermutation(3, 4), 1);
    private static readonly MaglevNode B1 = new(new NodeIndex(1), new MaglevPermutation(0, 2), 1);
    private static readonly MaglevNode B2 = new(new NodeIndex(2), new MaglevPermutation(3, 1), 1);

    [Fact]
    public void Build_PaperTableOne_GivesThePapersRing() =>
        Values(Maglev.Build([B0, B1, B2], slots: 7)).Should().Equal(1, 0, 1, 0, 2, 2, 0);

    [Fact]
    public void Build_PaperTableOneWithoutSecond_GivesThePapersRing() =>
        Values(Maglev.Build([B0, B2], slots: 7)).Should().Equal(0, 0, 0, 0, 2, 2, 2);

    [Fact]
    public void Build_NoNodeWithWeight_IsEmpty() =>
        Maglev.Build([B0 with { Weight = 0 }], slots: 7).Should().BeEmpty();

    [Theory]
    [InlineData(1)]
    [InlineData(3)]
    [InlineData(1000)]
    public void Build_EqualWeights_DiffersByLessThanOnePercent(int count)
    {
        ImmutableArray<NodeIndex> ring = Maglev.Build(Nodes(count, _ => 100));

        int[] shares = Shares(ring, count);
        ring.Should().HaveCount(ForwardingTable.RingSlots);
        (shares.Max() - shares.Min()).Should().BeLessThanOrEqualTo(1, "equal turns differ by at most one slot");
    }

    [Fact]
    public void Build_UnequalWeights_GivesSharesInProportion()
    {
        ushort[] weights = [2, 13, 111, 10];

        int[] shares = Shares(Maglev.Build(Nodes(4, i => weights[i])), 4);

        for (int i = 0; i < weights.Length; i++)
        {
            int ideal = ForwardingTable.RingSlots * weights[i] / 136;
            shares[i].Should().BeInRange(ideal - 2, ideal + 2);
        }
    }

    [Fact]
    public void Build_WeightZero_GetsNoSlot() =>
        Shares(Maglev.Build(Nodes(3, i => (ushort)(i == 1 ? 0 : 100))), 3)[1].Should().Be(0);

    [Fact]
    [Trait("Category", "Extended")]
    public void Build_ManyLightNodesBesideAHeavyOne_EqualsTheTurnsTakenRoundByRound()
    {
        // Enough visits to use the queue. The ring is compared with a direct implementation of the definition.
        MaglevNode[] nodes = Nodes(3000, i => (ushort)(i == 1234 ? 1000 : 1 + (i % 3)));

        ImmutableArray<NodeIndex> ring = Maglev.Build(nodes);

        ring.AsSpan().SequenceEqual(ByDefinition(nodes, 1000)).Should().BeTrue();
    }

    [Fact]
    public void Build_OneNodeOfThousandGone_MovesLittleBeyondItsShare()
    {
        MaglevNode[] nodes = Nodes(1000, _ => 100);
        ImmutableArray<NodeIndex> before = Maglev.Build(nodes);
        ImmutableArray<NodeIndex> after = Maglev.Build([.. nodes.Where(n => n.Index.Value != 500)]);

        int moved = 0;
        int owned = 0;
        for (int i = 0; i < before.Length; i++)
        {
            owned += before[i].Value == 500 ? 1 : 0;
            moved += before[i] != after[i] ? 1 : 0;
        }

        owned.Should().BeInRange(65, 66);
        moved.Should().BeGreaterThanOrEqualTo(owned);
        moved.Should().BeLessThan(ForwardingTable.RingSlots * 3 / 100, "the paper's figure 12 has under 3 % for 1 % of the nodes");
    }

    [Fact]
    public void Permutation_AnyName_IsWithinTheSlots()
    {
        for (int i = 0; i < 2000; i++)
        {
            MaglevPermutation permutation = Maglev.Permutation($"node-{i}", hashSeed: (ulong)i, slots: 7);
            permutation.Offset.Should().BeLessThan(7);
            permutation.Skip.Should().BeInRange(1, 6);
        }
    }

    private static MaglevNode[] Nodes(int count, Func<int, ushort> weight) =>
        [.. Enumerable.Range(0, count).Select(
            i => new MaglevNode(new NodeIndex((ushort)i), Maglev.Permutation($"node-{i}", 42), weight(i)))];

    private static int[] Shares(ImmutableArray<NodeIndex> ring, int count)
    {
        int[] shares = new int[count];
        foreach (NodeIndex slot in ring)
            shares[slot.Value]++;
        return shares;
    }

    private static int[] Values(ImmutableArray<NodeIndex> ring) => [.. ring.Select(s => (int)s.Value)];

    private static NodeIndex[] ByDefinition(MaglevNode[] nodes, int heaviest)
    {
        NodeIndex?[] ring = new NodeIndex?[ForwardingTable.RingSlots];
        uint[] next = [.. nodes.Select(n => n.Permutation.Offset)];
        int free = ring.Length;
        for (long round = 1; ; round++)
        {
            for (int i = 0; i < nodes.Length; i++)
            {
                long turns = round * nodes[i].Weight / heaviest;
                if (turns == (round - 1) * nodes[i].Weight / heaviest)
                    continue;
                while (ring[next[i]] is not null)
                    next[i] = (next[i] + nodes[i].Permutation.Skip) % (uint)ring.Length;
                ring[next[i]] = nodes[i].Index;
                if (--free == 0)
                    return [.. ring.Select(s => s!.Value)];
            }
        }
    }
}
