using System.Collections.Immutable;

namespace GaleLb.Decisions.Serving;

/// <summary>What a replica has received of the other replicas' flows.</summary>
public sealed record CopyFacts
{
    /// <summary>Every replica sends something each second. If nobody does for so long, they are gone, or this one is cut off.</summary>
    public static readonly TimeSpan Silence = TimeSpan.FromSeconds(3);

    /// <summary>The replicas that copy L4 flows.</summary>
    public ImmutableArray<CopySender> NatSenders { get; init; } = [];

    /// <summary>The replicas that copy L2 and L3 flows; empty while no service has such flows.</summary>
    public ImmutableArray<CopySender> DirectSenders { get; init; } = [];

    /// <summary>Whether all replicas are silent now, after one has sent something.</summary>
    public bool IsSilent { get; init; }

    /// <summary>How often a message has ended such a silence. A paused process can get that message before it looks.</summary>
    public int EndedSilences { get; init; }
}

/// <param name="IsComplete">It has sent all its flows and copies since this replica started, or since all were silent.</param>
/// <param name="SinceMessage">Null if it has sent nothing yet.</param>
public readonly record struct CopySender(bool IsReachable, bool IsComplete, TimeSpan? SinceMessage);
