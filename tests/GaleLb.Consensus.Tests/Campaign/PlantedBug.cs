using System.Buffers.Binary;
using System.Collections.Concurrent;
using GaleLb.Consensus.Wire;
using GaleLb.State.Log;
using GaleLb.Storage;

namespace GaleLb.Consensus.Tests.Campaign;

/// <summary>Bugs that show whether the campaign finds such ones. They are planted around the production code, never in it.</summary>
internal enum PlantedBug
{
    None,

    /// <summary>The log is never synced.</summary>
    LogNotSynced,

    /// <summary>Others hear of an entry before it is on disk: only the sync after the next write makes it durable.</summary>
    AnswerBeforeDisk,

    /// <summary>The vote is not written, only the term.</summary>
    VoteForgotten,

    /// <summary>A leader does not notice the later term in an answer.</summary>
    HigherTermIgnored,

    /// <summary>Requests to other members do not time out.</summary>
    WaitWithoutLimit,

    /// <summary>Names of files are never synced.</summary>
    DirectoryNeverSynced,

    /// <summary>The file "durable" is not written, so damage at the end of the log looks like a torn write.</summary>
    MarkNotWritten,

    /// <summary>The loss of entries is not recorded on disk.</summary>
    IncompleteNotWritten,

    /// <summary>Each replica's state machine sometimes skips another command.</summary>
    ApplyDependsOnReplica,

    /// <summary>A leader reports that a quorum has just confirmed it, as long as it leads.</summary>
    QuorumAssumed,

    /// <summary>A replica reports that it has not confirmed an earlier leader for a long time.</summary>
    EarlierLeaderForgotten,

    /// <summary>A leader reassigns an address before its lease is over.</summary>
    ReassignEarly,

    /// <summary>A member refuses its vote to a candidate that is no voter in its own log.</summary>
    UnknownCandidateRefused,

    /// <summary>A leader waits for the failover time of its own file.</summary>
    WaitByOwnFile,

    /// <summary>A successor's requests for votes do not say that the leader has asked for the election.</summary>
    TransferUnmarked,
}

/// <summary>Plants a bug in everything around the replicas of one run.</summary>
internal sealed class Planter(PlantedBug bug)
{
    private readonly ConcurrentDictionary<(MemberId Caller, ulong Call), Term> _asked = [];

    public TimeProvider Time { get; } = bug == PlantedBug.WaitWithoutLimit ? new EndlessTime() : TimeProvider.System;

    /// <summary>Whether a plan has what a bug needs to show. The search for the bug leaves out other plans.</summary>
    public static bool MayShow(PlantedBug bug, StormPlan plan) => bug switch
    {
        PlantedBug.LogNotSynced or PlantedBug.AnswerBeforeDisk => plan.Has(FaultKind.PowerFailure),
        PlantedBug.DirectoryNeverSynced => plan.Faults.Any(f => f.Kind == FaultKind.PowerFailure && f.Machines.Length == plan.Count),
        PlantedBug.VoteForgotten => plan.Has(FaultKind.Kill),
        PlantedBug.MarkNotWritten or PlantedBug.IncompleteNotWritten =>
            !plan.Has(FaultKind.PowerFailure) && plan.Faults.Any(f => f is { DamagesEnd: true, Machines: not [Fault.Leader] }),
        PlantedBug.HigherTermIgnored => plan.Faults is [.., { Kind: FaultKind.LaterTerm }],
        PlantedBug.ApplyDependsOnReplica => plan.HasState,
        PlantedBug.TransferUnmarked => !plan.HasRollback,
        PlantedBug.QuorumAssumed or PlantedBug.EarlierLeaderForgotten or PlantedBug.ReassignEarly =>
            plan is { HasState: true, LeaseReads: false } && plan.Has(FaultKind.Isolate),
        PlantedBug.WaitByOwnFile => plan.ChangesFailoverTime && plan.Has(FaultKind.Isolate),
        PlantedBug.UnknownCandidateRefused => plan.Missed != MissedChange.None,
        _ => true,
    };

    /// <summary>Returns whether the state machine of a machine leaves out a command.</summary>
    public bool Skips(int machine, Entry entry) =>
        bug == PlantedBug.ApplyDependsOnReplica && (entry.Index.Value + (ulong)machine) % 17 == 0;

    /// <summary>Returns the operation that a disk carries out instead; null for none.</summary>
    public Func<DiskOperation, DiskOperation?> Disk()
    {
        bool isLate = false;
        return operation =>
        {
            bool isLogSync = operation.Kind == DiskOperationKind.Sync && operation.File.StartsWith("wal-", StringComparison.Ordinal);
            return bug switch
            {
                PlantedBug.LogNotSynced when isLogSync => null,
                PlantedBug.AnswerBeforeDisk when isLogSync && (isLate = !isLate) => null,
                PlantedBug.VoteForgotten when operation is { Kind: DiskOperationKind.Write, File: "hard-state" } => operation with
                {
                    Bytes = WithoutVote(operation.Bytes),
                },
                PlantedBug.DirectoryNeverSynced when operation.Kind == DiskOperationKind.SyncDirectory => null,
                PlantedBug.MarkNotWritten when operation.File == "durable" => null,
                PlantedBug.IncompleteNotWritten when operation.File == "incomplete" => null,
                _ => operation,
            };
        };
    }

    /// <summary>Returns the message that is sent instead.</summary>
    /// <param name="voters">Returns the voters that a replica knows.</param>
    public Message Message(Message message, Func<MemberId, IEnumerable<MemberId>> voters)
    {
        if (bug == PlantedBug.UnknownCandidateRefused && message is CalledMessage { Body: VoteResponse vote } answer)
            return answer with { Body = vote with { Granted = vote.Granted && voters(vote.From).Contains(vote.To) } };
        if (bug == PlantedBug.TransferUnmarked && message is CalledMessage { Body: VoteRequest request } asking)
            return asking with { Body = request with { Transfer = false } };
        if (bug != PlantedBug.HigherTermIgnored || message is not CalledMessage call)
            return message;
        if (!call.IsAnswer)
        {
            _asked[(call.From, call.Call)] = call.Term;
        }
        else if (_asked.TryGetValue((call.To, call.Call), out Term asked)
            && call.Body is AppendResponse { Accepted: false } or SnapshotChunkResponse)
        {
            return call with { Body = call.Body with { Term = asked } };
        }

        return message;
    }

    private static byte[] WithoutVote(ReadOnlyMemory<byte> state)
    {
        const int Vote = 40, Checksum = 60;
        byte[] bytes = state.ToArray();
        bytes.AsSpan(Vote, sizeof(ulong)).Clear();
        BinaryPrimitives.WriteUInt32LittleEndian(bytes.AsSpan(Checksum), Crc32C.Compute(bytes.AsSpan(0, Checksum)));
        return bytes;
    }

    /// <summary>A clock on which nothing that happens once ever happens.</summary>
    private sealed class EndlessTime : TimeProvider
    {
        public override ITimer CreateTimer(TimerCallback callback, object? state, TimeSpan dueTime, TimeSpan period) =>
            base.CreateTimer(
                callback, state, period == Timeout.InfiniteTimeSpan && dueTime > TimeSpan.FromMilliseconds(100) ? period : dueTime, period);
    }
}
