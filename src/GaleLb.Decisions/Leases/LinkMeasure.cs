using System.Numerics;

namespace GaleLb.Decisions.Leases;

/// <summary>The share of recent exchanges with a neighbour that have worked, in small and in large frames. Each round adds some.</summary>
/// <remarks>
/// <see cref="Loses"/> and <see cref="Carries"/> are so far apart that chance almost never gives one to a replica and the other to a
/// replica with the same losses. A loss also begins later and ends sooner than it keeps a link from <see cref="Carries"/>. So nothing
/// moves when all links get a fault or recover from it.
/// </remarks>
public readonly record struct LinkMeasure
{
    /// <summary>The small exchanges of a round. It also has one large one.</summary>
    public const int SmallPerRound = 3;

    private const int Rounds = 10, Small = Rounds * SmallPerRound;

    /// <summary>A loss begins with so many missed small exchanges, if the first of them is so many rounds old.</summary>
    private const int LossMisses = 12, LastingRounds = 6;

    /// <summary>The loss of large frames begins when so many rounds have at most one pass.</summary>
    private const int LargeRounds = 8;

    /// <summary>A loss ends when so many rounds have at most one miss. The silence of a gateway counts after as many.</summary>
    private const int RecentRounds = 4;

    /// <summary>So many rounds without a miss show that the neighbour answers such questions.</summary>
    private const int ProofRounds = 2;

    /// <summary>Fewer packets in a round saturate no link.</summary>
    private const ulong FloodPacketsMin = 2_000;

    /// <inheritdoc cref="LinkQuality.Loses"/>
    public FrameSizes Loses { get; private init; }

    /// <summary>The sizes of which it has lost none in all rounds.</summary>
    public FrameSizes Carries { get; private init; }

    /// <summary>The sizes that have ever passed for some rounds. A neighbour may never answer some questions.</summary>
    public FrameSizes HasCarried { get; private init; }

    /// <summary>Whether most recent exchanges have failed. Then only chance may tell this link from a silent one.</summary>
    public bool IsWeak => HasCarried != FrameSizes.None
        && 2 * Among(SmallMisses, RecentRounds * SmallPerRound) > RecentRounds * SmallPerRound;

    /// <summary>Whether the neighbour is gone, rather than behind a link that loses frames.</summary>
    public bool IsSilent => Among(SmallMisses, LastingRounds * SmallPerRound) == LastingRounds * SmallPerRound;

    /// <summary>Whether the last large exchanges have failed, and the small ones beside them have worked.</summary>
    public bool LacksOnlyLarge => Among(LargeMisses, ProofRounds) == ProofRounds && Among(SmallMisses, SmallPerRound) == 0;

    /// <summary>One bit for each exchange, set if it has failed. The lowest is the newest.</summary>
    private uint SmallMisses { get; init; }

    private uint LargeMisses { get; init; }

    private int Count { get; init; }

    /// <summary>The packets of a round without a miss, as a mean over about half a minute.</summary>
    private ulong SoundPackets { get; init; }

    /// <summary>Forgets the exchanges so far, because the cause of their failures is gone.</summary>
    public LinkMeasure Restart() => new() { HasCarried = HasCarried, SoundPackets = SoundPackets };

    /// <param name="smallMisses">At most <see cref="SmallPerRound"/>.</param>
    /// <param name="packets">All that the replica has received in the round.</param>
    public LinkMeasure After(int smallMisses, bool missesLarge, ulong packets = 0)
    {
        // A faulty link brings no more packets than before. A flood does, and would follow the address.
        bool misses = smallMisses > 0 || (missesLarge && HasCarried.HasFlag(FrameSizes.Large));
        if (misses && packets >= FloodPacketsMin && 2 * packets > 3 * SoundPackets)
            return this;
        LinkMeasure next = this with
        {
            SoundPackets = misses ? SoundPackets : ((15 * SoundPackets) + packets) / 16,
            SmallMisses = Last((SmallMisses << SmallPerRound) | Last(uint.MaxValue, smallMisses), Small),
            LargeMisses = Last((LargeMisses << 1) | (missesLarge ? 1u : 0), Rounds),
            Count = Math.Min(Rounds, Count + 1),
        };
        FrameSizes loses = (next.LosesSmall() ? FrameSizes.Small : default) | (next.LosesLarge() ? FrameSizes.Large : default);
        return next with { Loses = loses, Carries = next.FindCarried(Rounds), HasCarried = HasCarried | next.FindCarried(ProofRounds) };
    }

    private static uint Last(uint bits, int count) => bits & ((1u << count) - 1);

    private static int Among(uint bits, int count) => BitOperations.PopCount(Last(bits, count));

    private bool LosesSmall()
    {
        if (Loses.HasFlag(FrameSizes.Small))
            return Among(SmallMisses, RecentRounds * SmallPerRound) > 1;
        bool lasts = Among(SmallMisses, SmallPerRound) > 0 && SmallMisses >> (LastingRounds * SmallPerRound) != 0;
        return lasts && Among(SmallMisses, Small) >= LossMisses;
    }

    /// <summary>The size must be the cause, so most small exchanges must work.</summary>
    private bool LosesLarge() => Loses.HasFlag(FrameSizes.Large)
        ? Among(LargeMisses, RecentRounds) > 1
        : Among(LargeMisses, LargeRounds) >= LargeRounds - 1 && Among(SmallMisses, Small) < LossMisses / 2;

    private FrameSizes FindCarried(int rounds)
    {
        if (Count < rounds || Among(SmallMisses, rounds * SmallPerRound) > 0)
            return FrameSizes.None;
        return Among(LargeMisses, rounds) == 0 ? FrameSizes.All : FrameSizes.Small;
    }
}
