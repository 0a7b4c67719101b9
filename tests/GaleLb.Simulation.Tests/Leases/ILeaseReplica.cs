using GaleLb.Decisions.Leases;
using GaleLb.State;
using GaleLb.State.Addresses;
using GaleLb.State.Commands;
using GaleLb.State.Log;

namespace GaleLb.Simulation.Tests.Leases;

/// <summary>
/// What leases need from the process of a replica. The simulator implements it with a model, and the fault campaign with the real engine.
/// Callbacks run one at a time, never inside the call that registers them, and not after the process has ended.
/// </summary>
internal interface ILeaseReplica
{
    MemberId Self { get; }

    /// <summary>The monotonic clock of the machine.</summary>
    TimeSpan Clock { get; }

    /// <summary>This replica's term, and its leader if that is known.</summary>
    (Term Term, MemberId Leader) Leadership { get; }

    /// <summary>The newest members in the log.</summary>
    Membership Members { get; }

    ClusterState State { get; }

    /// <summary>That of its file.</summary>
    FailoverTime Configured { get; }

    /// <summary>How long ago this replica last confirmed a leader of an earlier term; null if that is unknown.</summary>
    TimeSpan? SinceLeaderBefore(Term term);

    /// <summary>How long ago the leader of this term sent the newest messages that a quorum answered; null if it does not lead.</summary>
    TimeSpan? SinceConfirmed(Term term);

    /// <summary>Calls back once this replica has applied everything that was committed before. It may never call back.</summary>
    void ReadBarrier(Action passed);

    void Propose(Command command);

    /// <summary>Carries a request to the <see cref="LeaseGranter"/> of a replica, and the answer back. Either may be lost.</summary>
    void Call(MemberId leader, LeaseRequest request, Action<LeaseAnswer> answered);

    void After(TimeSpan delay, Action action);
}
