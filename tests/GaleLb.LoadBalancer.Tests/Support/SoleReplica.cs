using System.Collections.Concurrent;
using System.Collections.Immutable;
using GaleLb.Consensus;
using GaleLb.Consensus.Wire;
using GaleLb.LoadBalancer.Local;
using GaleLb.State;
using GaleLb.State.Commands;
using GaleLb.State.Log;
using GaleLb.State.Rules;
using GaleLb.State.Settings;

namespace GaleLb.LoadBalancer.Tests.Support;

/// <summary>A cluster with one member. The real state machine commits and applies each proposal immediately.</summary>
internal sealed class SoleReplica(StateStore store) : IReplica
{
    public static readonly MemberId Id = new(0x11);
    public const string Address = "127.0.0.1:9090";

    private readonly Lock _log = new();
    private MemberId? _successor;

    public MemberId Self { get; init; } = Id;

    public Membership Membership { get; set; } = new([new Member(Id, Address, MemberRole.Voter)]);

    public ImmutableArray<Entry> FirstEntries { get; set; } = [];

    /// <summary>The end of the log, which is not applied, as after a start without a quorum. Null while a snapshot replaces it.</summary>
    public ImmutableArray<Entry>? Unapplied { get; set; } = [];

    public RaftRole Role { get; set; } = RaftRole.Leader;

    /// <summary>The current leader while this replica is a follower.</summary>
    public MemberId Follows { get; set; } = MemberId.None;

    /// <summary>The result of all proposals, or null if they are committed.</summary>
    public ProposalOutcome? Refuses { get; set; }

    /// <summary>
    /// Returns true for a proposal that is not committed now; its outcome is then unknown. A test can apply it later.
    /// </summary>
    public Func<CommandEnvelope, bool> Delays { get; set; } = _ => false;

    /// <summary>Commands that were committed through another replica. The next read barrier applies them.</summary>
    public ConcurrentQueue<CommandEnvelope> NotYetApplied { get; } = [];

    /// <summary>Whether a proposal gets its answer while it is in <see cref="NotYetApplied"/>, as on a follower.</summary>
    public bool AppliesLate { get; set; }

    /// <summary>
    /// Whether a leader confirms that this replica is up to date. If not, waiting for the confirmation ends with a timeout.
    /// </summary>
    public bool Confirms { get; set; } = true;

    /// <summary>How long ago a quorum last confirmed this leader. If it is not zero, read barriers take longer than callers wait.</summary>
    public TimeSpan ConfirmedBefore { get; set; }

    public List<MemberProgress> Progress { get; } = [];

    /// <summary>The targets of all leadership transfers, in order.</summary>
    public List<MemberId> Transfers { get; } = [];

    /// <summary>The member that leads after a transfer; none for its target.</summary>
    public MemberId ElectedInstead { get; set; }

    public bool HasLeaderContact { get; set; } = true;

    public BootstrapStatus Bootstrap { get; set; } = new(false, "");

    public bool DirectoryEmpty { get; set; }

    public LogLoss Loss { get; set; }

    public string? DiskFailure { get; set; }

    public LogHistory History { get; set; }

    /// <summary>Whether only <see cref="ProposeReservedAsync"/> commits.</summary>
    public bool UsesReserve { get; set; }

    /// <summary>Whether the target of a transfer becomes leader in time.</summary>
    public bool HandsOver { get; set; } = true;

    public ReplicaStatus Status => new(
        Self, Role, new Term(1), Leader, new LogIndex(1), LastIndex, store.AppliedIndex, store.AppliedIndex,
        LogIndex.Zero, Membership, [.. Progress], HasLeaderContact, DirectoryEmpty, Bootstrap, Loss)
    {
        LastTerm = Unapplied is [.., var last] ? last.Term : default,
        DiskFailure = DiskFailure,
        History = History,
        UsesReserve = UsesReserve,
    };

    private LogIndex LastIndex => Unapplied is [.., var last] ? last.Index : store.AppliedIndex;

    /// <summary>After a transfer, the status names the successor. The role stays, so that a test can go on.</summary>
    private MemberId Leader => Role != RaftRole.Leader ? Follows : _successor ?? Self;

    public bool IsLeading => Role == RaftRole.Leader;

    public TimeSpan ElectionTimeoutMax { get; set; } = TimeSpan.FromMilliseconds(300);

    public long Turns => 0;

    public TimeSpan? SinceLeaderBefore(Term term) => null;

    /// <summary>What happens before a caller of <see cref="SinceConfirmed"/> can use the result.</summary>
    public Action? AfterConfirmation { get; set; }

    public TimeSpan? SinceConfirmed(Term term)
    {
        bool isConfirmed = Confirms && IsLeading && term == Status.Term;
        AfterConfirmation?.Invoke();
        return isConfirmed ? ConfirmedBefore : null;
    }

    public Task<string> Fatal { get; } = new TaskCompletionSource<string>().Task;

    public void Start(IPeerTransport transport, IReplicaObserver observer)
    {
    }

    public bool Receive(Message message) => false;

    public void Introduced(PeerIntroduction peer)
    {
    }

    public void Refused(string address, string reason)
    {
    }

    public ValueTask DisposeAsync() => ValueTask.CompletedTask;

    /// <summary>Creates a cluster in the oldest state version that takes changes.</summary>
    public void Found(ClusterSettings settings)
    {
        Apply(new Bootstrap(new ClusterId(0xC1), 42, settings)).IsOk.Should().BeTrue();
        Apply(new RaiseStateVersion(ClusterState.StateVersionFloor)).IsOk.Should().BeTrue();
    }

    public CommandAnswer Apply(Command command) => Apply(new CommandEnvelope(command));

    public CommandAnswer Apply(CommandEnvelope envelope)
    {
        ReadOnlyMemory<byte> answer = Commit(
            EntryKind.Command,
            CommandCodec.Encode(envelope with { LogTime = new LogTime(store.LogTimeMs) }, store.State.StateVersion));
        return CommandAnswerCodec.Decode(answer.Span);
    }

    /// <summary>Adds commands to <see cref="Unapplied"/>.</summary>
    public void Append(ulong term, params IEnumerable<Command> commands)
    {
        foreach (Command command in commands)
        {
            byte[] payload = CommandCodec.Encode(new CommandEnvelope(command), store.State.StateVersion);
            Unapplied = [.. Unapplied ?? [], new Entry(LastIndex.Next(), new Term(term), EntryKind.Command, payload)];
        }
    }

    public ImmutableArray<Entry>? EntriesAfter(LogIndex index) => Unapplied?.RemoveAll(entry => entry.Index <= index);

    public bool Lacks(LogMark entry) => entry.Index > store.AppliedIndex;

    public Task<ProposalResult> ProposeAsync(ReadOnlyMemory<byte> command, CancellationToken cancellation) => UsesReserve
        ? Task.FromResult(new ProposalResult(ProposalOutcome.Busy, LogIndex.Zero, Id, default))
        : ProposeReservedAsync(command, cancellation);

    public Task<ProposalResult> ProposeReservedAsync(ReadOnlyMemory<byte> command, CancellationToken cancellation) =>
        (Delays(CommandCodec.Decode(command.Span)) ? ProposalOutcome.Unknown : Refuses) is { } outcome
        ? Task.FromResult(new ProposalResult(outcome, LogIndex.Zero, MemberId.None, default))
        : Role == RaftRole.Leader
        ? Task.FromResult(new ProposalResult(ProposalOutcome.Committed, store.AppliedIndex, Id, Answer(command)))
        : Task.FromResult(new ProposalResult(ProposalOutcome.NotLeader, LogIndex.Zero, MemberId.None, default));

    /// <summary>If set, barriers wait for this, as while a large entry is applied.</summary>
    public Task<ReadResult>? SlowBarrier { get; set; }

    public Task<ReadResult> ReadBarrierAsync(CancellationToken cancellation)
    {
        if (SlowBarrier is not null)
            return SlowBarrier;
        if (!Confirms || ConfirmedBefore != TimeSpan.Zero)
            return Task.FromCanceled<ReadResult>(new CancellationToken(canceled: true));
        while (NotYetApplied.TryDequeue(out CommandEnvelope? committed))
            Apply(committed);
        return Task.FromResult(new ReadResult(store.AppliedIndex));
    }

    public Task<ProposalResult> ChangeMembershipAsync(Func<Membership, Membership> change, CancellationToken cancellation)
    {
        Membership next = change(Membership);
        if (next.Equals(Membership))
            return Task.FromResult(new ProposalResult(ProposalOutcome.MembershipChangePending, LogIndex.Zero, Id, default));
        Membership = next;
        Commit(EntryKind.Membership, default);
        return Task.FromResult(new ProposalResult(ProposalOutcome.Committed, store.AppliedIndex, Id, default));
    }

    public Task<bool> TransferLeadershipAsync(MemberId to, CancellationToken cancellation)
    {
        Transfers.Add(to);
        bool isDone = HandsOver && Progress.Any(p => p.Id == to && p.RecentlyActive);
        if (isDone)
            _successor = ElectedInstead.IsNone ? to : ElectedInstead;
        return Task.FromResult(isDone);
    }

    private ReadOnlyMemory<byte> Answer(ReadOnlyMemory<byte> command)
    {
        if (!AppliesLate)
            return Commit(EntryKind.Command, command);
        CommandEnvelope envelope = CommandCodec.Decode(command.Span);
        (_, CommandAnswer answer) = CommandRules.Apply(store.State, store.AppliedIndex.Next(), envelope);
        NotYetApplied.Enqueue(envelope);
        return CommandAnswerCodec.Encode(answer);
    }

    /// <summary>Applies one entry at a time, as a log does.</summary>
    private ReadOnlyMemory<byte> Commit(EntryKind kind, ReadOnlyMemory<byte> payload)
    {
        lock (_log)
            return store.Apply(new Entry(store.AppliedIndex.Next(), new Term(1), kind, payload));
    }
}
