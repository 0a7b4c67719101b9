using System.Collections.Immutable;

namespace GaleLb.Consensus.Tests.Campaign;

internal enum FaultKind
{
    /// <summary>The process ends without notice. The machine goes on, so everything written stays.</summary>
    Kill,

    /// <summary>The machine stops. Unsynced writes are lost, kept or torn.</summary>
    PowerFailure,

    /// <summary>Messages from the first machine to the second one are lost.</summary>
    CutLink,

    /// <summary>Nothing that the machine sends arrives.</summary>
    Mute,

    /// <summary>Nothing arrives at the machine.</summary>
    Deafen,

    Isolate,

    /// <summary>Each sync takes a given time.</summary>
    SlowDisk,

    FullDisk,

    /// <summary>The process ends, and one byte of its log changes on the disk.</summary>
    Damage,

    /// <summary>The machine returns with an empty disk, so its replica is a new member.</summary>
    ReplaceDisk,

    /// <summary>The replica is removed from the cluster, and added again later.</summary>
    RemoveMember,

    /// <summary>The leader is asked to transfer leadership to the machine's replica.</summary>
    Transfer,

    /// <summary>The process ends, and returns with a later term, like a candidate whose requests for votes were all lost.</summary>
    LaterTerm,
}

/// <summary>One fault of a storm.</summary>
/// <param name="At">When it begins, in milliseconds since the start of the storm.</param>
/// <param name="Lasts">
/// After how many milliseconds it ends. Null: only after the others have shown that they work without this machine.
/// </param>
/// <param name="Machines">The affected machines. <see cref="Leader"/> is the leader at that time.</param>
/// <param name="Amount">The time of each sync of a slow disk, in milliseconds.</param>
internal sealed record Fault(FaultKind Kind, int At, int? Lasts, ImmutableArray<int> Machines, int Amount = 0)
{
    public const int Leader = -1;

    /// <summary>Whether damage hits the last byte of the log, as half of it does.</summary>
    public bool DamagesEnd => Kind == FaultKind.Damage && At % 2 == 0;

    public override string ToString()
    {
        string machines = string.Join(", ", Machines.Select(machine => machine == Leader ? "leader" : $"{machine}"));
        string amount = Amount > 0 ? $", {Amount} ms" : "", duration = Lasts is { } ms ? $" for {ms} ms" : " until the end";
        return $"{At} ms: {Kind} {machines}{amount}{duration}";
    }
}
