using System.Collections.Immutable;
using GaleLb.Consensus.Bootstrapping;
using GaleLb.State.Log;
using GaleLb.Storage;

namespace GaleLb.Consensus;

/// <summary>The settings of a replica.</summary>
public sealed record ReplicaOptions
{
    /// <summary>This replica's own address, as listed in <see cref="Addresses"/>: "ip:port".</summary>
    public required string Address { get; init; }

    /// <summary>The configured addresses of all replicas, including this one. Used only while the data directory is empty.</summary>
    public required ImmutableArray<string> Addresses { get; init; }

    /// <summary>Election and heartbeat timeouts in ticks, and the limits of the engine.</summary>
    public RaftOptions Raft { get; init; } = new();

    /// <summary>The length of a tick.</summary>
    public TimeSpan Tick { get; init; } = TimeSpan.FromMilliseconds(10);

    public StoreOptions Store { get; init; } = new();
    public BootstrapOptions Bootstrap { get; init; } = new();
    public SnapshotPolicy Snapshots { get; init; } = new();

    /// <summary>Ends the process after an unexpected exception in the applier. If it is null or returns, only this replica ends.</summary>
    public Action<string, Exception>? Abort { get; init; }

    /// <summary>
    /// Whether the leader answers reads without asking the others while no other leader can exist (thesis §6.4.1). These reads are
    /// linearizable only if the clock rates of any two replicas differ by at most <see cref="ClockDriftMax"/>, and if all replicas have the
    /// same setting and election timeout.
    /// </summary>
    public bool LeaseReads { get; init; }

    /// <summary>The shortest election timeout of any replica, on which reads under a lease rely; null if all have the same.</summary>
    public TimeSpan? PromisedTimeout { get; init; }

    /// <summary>Whether the leader leaves out every second heartbeat while nothing is written and all members answer.</summary>
    public bool SkipsIdleHeartbeats { get; init; }

    /// <summary>The maximum difference between the clock rates of two replicas, as a fraction.</summary>
    public double ClockDriftMax { get; init; } = 0.1;

    /// <summary>How long a read waits until its index is applied. Callers do not wait for this long.</summary>
    public TimeSpan ReadTimeout { get; init; } = TimeSpan.FromSeconds(10);

    /// <summary>How long to wait before repeating disk operations that ran out of disk space.</summary>
    public TimeSpan DiskRetry { get; init; } = TimeSpan.FromSeconds(1);

    /// <summary>After how long a disk that does not respond counts as failed (<see cref="ReplicaStatus.DiskFailure"/>).</summary>
    public TimeSpan DiskStallMax { get; init; } = TimeSpan.FromSeconds(10);

    /// <summary>For how long after its start a replica without a leader waits for voters that are silent or have a newer log.</summary>
    public TimeSpan NewerLogWait { get; init; }

    /// <summary>
    /// Returns a shorter time than <see cref="ElectionTimeoutMin"/> for the first election after a leader has fallen silent; null for none.
    /// It can change at any time, and has no effect with <see cref="LeaseReads"/>.
    /// </summary>
    public Func<TimeSpan?> EarlyTimeout { get; init; } = static () => null;

    /// <summary>How long a member that hears no leader waits at least before it votes or campaigns, except in an early election.</summary>
    public TimeSpan ElectionTimeoutMin => Tick * Raft.ElectionTicks;

    /// <summary>The longest time in which a member that hears no leader starts an election.</summary>
    public TimeSpan ElectionTimeoutMax => 2 * ElectionTimeoutMin;

    /// <summary>
    /// Replaces <see cref="ElectionTimeoutMin"/> inside DotNext, which always reads the system's clock. For tests with another clock.
    /// </summary>
    internal TimeSpan? LibraryTimeout { get; init; }

    /// <summary>Replaces <see cref="ElectionTimeoutMax"/> as the limit of a request. For tests with a long election timeout.</summary>
    internal TimeSpan? RequestTimeout { get; init; }

    /// <exception cref="StorageException">The data directory belongs to a member with another address.</exception>
    public void CheckAddress(MemberId self, Membership membership)
    {
        if (membership.Find(self) is { } member && member.Address != Address)
        {
            throw new StorageException(
                StorageFault.Mismatch,
                $"The data directory belongs to member {self} at {member.Address}, but the configuration gives this replica the address "
                + $"{Address}. Restore the address. Or keep the directory under another name, start with an empty data_directory and "
                + "replace the member (galectl cluster replace ID ADDRESS).");
        }
    }
}
