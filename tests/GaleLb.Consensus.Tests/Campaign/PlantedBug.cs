using System.Buffers.Binary;
using System.Collections.Concurrent;
using GaleLb.Consensus.Wire;
using GaleLb.State.Log;
using GaleLb.Storage;

namespace GaleLb.Consensus.Tests.Campaign;

/// <summary>Bugs that show whether the campaign finds such ones. They are in the disks, clocks and network around the adapter.</summary>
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
}

/// <summary>Plants a bug in everything around the replicas of one run.</summary>
internal sealed class Planter(PlantedBug bug)
{
    private readonly ConcurrentDictionary<(MemberId Caller, ulong Call), Term> _asked = [];

    public TimeProvider Time { get; } = bug == PlantedBug.WaitWithoutLimit ? new EndlessTime() : TimeProvider.System;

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
                _ => operation,
            };
        };
    }

    /// <summary>Returns the message that is sent instead.</summary>
    public Message Message(Message message)
    {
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
