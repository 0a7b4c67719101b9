using System.Collections.Immutable;
using GaleLb.Consensus;
using GaleLb.Consensus.Wire;
using GaleLb.State.Log;

namespace GaleLb.LoadBalancer.Tests.Support;

/// <summary>A <see cref="SoleReplica"/> whose status and read barriers a test can replace.</summary>
internal sealed class ControlledReplica(SoleReplica inner) : IReplica
{
    public Func<ReplicaStatus, ReplicaStatus> Change { get; set; } = status => status;

    /// <summary>Null for the barrier of the inner replica.</summary>
    public Func<Task<ReadResult>>? Barrier { get; set; }

    public MemberId Self => inner.Self;
    public ReplicaStatus Status => Change(inner.Status);
    public Membership Membership => Status.Membership;
    public bool IsLeading => inner.IsLeading;
    public ImmutableArray<Entry> FirstEntries => inner.FirstEntries;
    public TimeSpan ElectionTimeoutMax => inner.ElectionTimeoutMax;
    public long Turns => inner.Turns;
    public Task<string> Fatal => inner.Fatal;

    /// <summary>Lets all read barriers end without a confirmation.</summary>
    public void FailBarriers() => Barrier = () => Task.FromResult(new ReadResult(null));

    /// <summary>Lets a new term begin during the next read barrier.</summary>
    public void ChangeTermDuringBarrier() => Barrier = () =>
    {
        Change = status => status with { Term = new Term(2) };
        return inner.ReadBarrierAsync(CancellationToken.None);
    };

    public TimeSpan? SinceLeaderBefore(Term term) => inner.SinceLeaderBefore(term);

    public TimeSpan? SinceConfirmed(Term term) => inner.SinceConfirmed(term);

    public ImmutableArray<Entry>? EntriesAfter(LogIndex index) => inner.EntriesAfter(index);

    public void Start(IPeerTransport transport, IReplicaObserver observer) => inner.Start(transport, observer);

    public bool Receive(Message message) => inner.Receive(message);

    public void Introduced(PeerIntroduction peer) => inner.Introduced(peer);

    public void Refused(string address, string reason) => inner.Refused(address, reason);

    public Task<ProposalResult> ProposeAsync(ReadOnlyMemory<byte> command, CancellationToken cancellation) =>
        inner.ProposeAsync(command, cancellation);

    public Task<ProposalResult> ProposeReservedAsync(ReadOnlyMemory<byte> command, CancellationToken cancellation) =>
        inner.ProposeReservedAsync(command, cancellation);

    public bool Lacks(LogMark entry) => inner.Lacks(entry);

    public Task<ReadResult> ReadBarrierAsync(CancellationToken cancellation) => Barrier?.Invoke() ?? inner.ReadBarrierAsync(cancellation);

    public Task<ProposalResult> ChangeMembershipAsync(Func<Membership, Membership> change, CancellationToken cancellation) =>
        inner.ChangeMembershipAsync(change, cancellation);

    public Task<bool> TransferLeadershipAsync(MemberId to, CancellationToken cancellation) =>
        inner.TransferLeadershipAsync(to, cancellation);

    public ValueTask DisposeAsync() => inner.DisposeAsync();
}
