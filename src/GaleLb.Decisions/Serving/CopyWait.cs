using System.Collections.Immutable;

namespace GaleLb.Decisions.Serving;

/// <summary>
/// Says whether a replica has the flows of the others. Without them, their connections would end when it takes over an address.
/// </summary>
public sealed record CopyWait
{
    /// <summary>A replica that has no leader for longer is not waiting for an election. It has lost the quorum.</summary>
    private static readonly TimeSpan ElectionTime = TimeSpan.FromSeconds(2);

    /// <summary>
    /// A replica that can be reached replaces a stream that hangs within this time. If it sends nothing, it cannot connect to this one.
    /// </summary>
    private static readonly TimeSpan StreamPatience = TimeSpan.FromSeconds(10);

    /// <summary>Most L2 and L3 connections need no copy, so clients wait no longer than this for a replica that lacks some.</summary>
    private static readonly TimeSpan DirectPatience = TimeSpan.FromSeconds(5);

    /// <summary>
    /// Whether it has had the L4 flows of all others since it started, or was cut off. That others start or fail changes nothing, and with
    /// a leader it does not wait for those that send nothing.
    /// </summary>
    public bool HasNatFlows { get; private init; }

    /// <summary>The same for L2 and L3 flows. They only delay the beginning, because the last replica must go on alone.</summary>
    public bool HasDirectFlows { get; private init; }

    /// <summary>When this replica was first and last in touch with the quorum; null while it is cut off.</summary>
    private (TimeSpan First, TimeSpan Last)? Contact { get; init; }

    private int EndedSilences { get; init; }

    private TimeSpan? ReadySince { get; init; }

    /// <param name="isInTouch">Whether the replica has a leader, or knows that nobody else has one.</param>
    /// <param name="extension">Prolongs the silence, so that a replica stays ready through a stall that its leases outlast.</param>
    public CopyWait Next(LocalFacts local, bool isInTouch, TimeSpan extension, TimeSpan now)
    {
        CopyFacts copies = local.Copies;
        // A process that was paused may hear its leader again before it looks.
        TimeSpan gapMax = isInTouch ? CopyFacts.Silence + extension : ElectionTime;
        (TimeSpan First, TimeSpan Last)? kept = now - Contact?.Last < gapMax ? Contact : null;
        CopyWait next = this with { Contact = isInTouch ? (kept?.First ?? now, now) : kept, EndedSilences = copies.EndedSilences };
        // Beside a quorum, it is the others that are gone, and nobody serves clients better.
        bool wasCutOff = (copies.IsSilent || copies.EndedSilences != EndedSilences) && kept is null;
        // A replica that does not forward yet may not know the others, so that it seems to have nobody to wait for.
        bool areComplete = local is { Obstacle: null, HasLink: true } && next.AreComplete(copies.NatSenders);
        return next with { HasNatFlows = (HasNatFlows && !wasCutOff) || areComplete };
    }

    /// <param name="isReady">Whether the replica is ready in all other respects.</param>
    public CopyWait NextOfDirect(CopyFacts copies, bool isReady, TimeSpan now)
    {
        if (!isReady)
            return this with { ReadySince = null, HasDirectFlows = false };
        TimeSpan since = ReadySince ?? now;
        bool hasFlows = HasDirectFlows || now - since >= DirectPatience || AreComplete(copies.DirectSenders);
        return this with { ReadySince = since, HasDirectFlows = hasFlows };
    }

    /// <summary>
    /// Whether all senders that can be reached have sent everything. If none has, this replica must have had a leader for so long that
    /// they would have been heard.
    /// </summary>
    private bool AreComplete(ImmutableArray<CopySender> senders)
    {
        TimeSpan connected = Contact is var (first, last) ? last - first : TimeSpan.Zero;
        if (senders.Any(sender => sender is { IsReachable: true, IsComplete: false } && MaySend(sender)))
            return false;
        return senders.IsEmpty || connected >= CopyFacts.Silence || senders.Any(sender => sender.IsComplete);

        bool MaySend(CopySender sender) => connected < StreamPatience || sender.SinceMessage < StreamPatience;
    }
}
