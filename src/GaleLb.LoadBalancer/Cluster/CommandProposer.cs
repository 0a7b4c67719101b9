using GaleLb.Consensus;
using GaleLb.LoadBalancer.Local;
using GaleLb.LoadBalancer.Peers;
using GaleLb.Platform;
using GaleLb.Rpc.Client;
using GaleLb.Rpc.V1;
using GaleLb.State;
using GaleLb.State.Commands;
using GaleLb.State.Log;
using Google.Protobuf;
using Grpc.Core;
using PeerServiceClient = GaleLb.Rpc.V1.PeerService.PeerServiceClient;

namespace GaleLb.LoadBalancer.Cluster;

/// <summary>The outcome of a write request.</summary>
/// <param name="Answer">
/// The state machine's answer; null if the request was not committed. <paramref name="Failure"/> then has the reason.
/// </param>
/// <param name="Unknown">The request may still be committed. Repeat it with the same idempotency key.</param>
internal readonly record struct CommandResult(CommandAnswer? Answer, string? Failure, bool Unknown);

/// <summary>Brings write requests to the leader, which may be this replica or a peer.</summary>
internal sealed class CommandProposer(IReplica replica, PeerNetwork network, StateStore store, TimeProvider time)
{
    public const string BelowFloor = "the cluster is still being created, or is raising the state version of its stored data";

    /// <summary>More than a batch of assignments. A busy leader does not decode larger commands.</summary>
    private const int ReservedBytesMax = 128 << 10;

    private static readonly TimeSpan NoLeaderRetry = TimeSpan.FromMilliseconds(50);
    private static readonly TimeSpan DecisionTimeout = TimeSpan.FromSeconds(2);

    private static readonly CommandResult UnknownResult =
        new(null, "leadership changed during the request; it may or may not have been carried out", Unknown: true);

    /// <summary>Encodes a command so that all members can read it.</summary>
    public byte[] Encode(CommandEnvelope envelope) => CommandCodec.Encode(envelope, store.State.StateVersion);

    /// <summary>Submits a command and waits until it is committed.</summary>
    public Task<CommandResult> SubmitAsync(CommandEnvelope envelope, CancellationToken cancellation)
    {
        if (store.State.IsBelowFloor)
            return Task.FromResult(new CommandResult(null, BelowFloor, Unknown: false));
        byte[] command = Encode(Sign(envelope));
        return SubmitAsync(
            () => ProposeHereAsync(command, cancellation),
            (leader, options) => leader.ProposeAsync(new ProposeRequest { Command = UnsafeByteOperations.UnsafeWrap(command) }, options),
            isIdempotent: envelope.IdempotencyKey is not null, cancellation);
    }

    /// <summary>Retries without a leader until <paramref name="cancellation"/>.</summary>
    /// <param name="here">Carries out the request if this replica leads.</param>
    /// <param name="there">Sends the request to the leader.</param>
    /// <param name="isIdempotent">Whether a request that may have been committed is submitted again.</param>
    public async Task<CommandResult> SubmitAsync(
        Func<Task<ProposalResult>> here, Func<PeerServiceClient, CallOptions, AsyncUnaryCall<ProposeResponse>> there, bool isIdempotent,
        CancellationToken cancellation)
    {
        string failure = "no known leader";
        bool mayBeCommitted = false;
        while (!cancellation.IsCancellationRequested)
        {
            ReplicaStatus status = replica.Status;
            ProposalResult? result = null;
            if (status.Role == RaftRole.Leader)
                result = await here();
            else if (network.Link(status.Leader) is { } leader)
                result = await SendAsync(leader, there, cancellation);
            switch (result?.Outcome)
            {
                case ProposalOutcome.Committed:
                    return new CommandResult(CommandAnswerCodec.Decode(result.Value.Answer.Span), null, Unknown: false);
                case ProposalOutcome.Unknown when isIdempotent:
                    mayBeCommitted = true;
                    break;
                case ProposalOutcome.Unknown:
                    return UnknownResult;
                case ProposalOutcome.Busy or ProposalOutcome.MembershipChangePending:
                    failure = "the leader is busy: too many requests wait to be committed, or disks are full (see `galectl health`)";
                    break;
                case ProposalOutcome.NotLeader:
                    failure = "the replica that was the leader is no longer the leader";
                    break;
            }
            await Task.Delay(NoLeaderRetry, time, cancellation)
                .ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing | ConfigureAwaitOptions.ContinueOnCapturedContext);
        }
        return mayBeCommitted ? UnknownResult : new CommandResult(null, failure, Unknown: false);
    }

    /// <summary>Proposes a decision of this leader once, and logs its failures. It never passes the decision to another leader.</summary>
    /// <returns>Null if the decision was not committed in time, as far as is known. The caller then decides again.</returns>
    public async Task<CommandAnswer?> ProposeDecisionAsync(
        CommandEnvelope decision, DecisionTexts texts, ILogger log, CancellationToken cancellation)
    {
        using TimeLimit timeout = new(DecisionTimeout, time, cancellation);
        ProposalResult result = await ProposeHereAsync(Encode(Sign(decision)), timeout.Token);
        if (result.Outcome != ProposalOutcome.Committed)
        {
            log.LogWarning("{NotCommitted} ({Outcome}); retrying", texts.NotCommitted, result.Outcome);
            return null;
        }
        CommandAnswer answer = CommandAnswerCodec.Decode(result.Answer.Span);
        if (texts.NoEffect is null)
            return answer;
        foreach (CommandAnswer refused in answer.Items.Append(answer).Where(item => !item.IsOk))
            log.LogInformation("Entry {Index}: {NoEffect}: {Reason}", answer.Index, texts.NoEffect, refused.Message);
        return answer;
    }

    /// <summary>Proposes an encoded command on this replica, with the leader's times.</summary>
    /// <exception cref="InvalidDataException">The bytes do not contain a command.</exception>
    public async Task<ProposalResult> ProposeHereAsync(ReadOnlyMemory<byte> command, CancellationToken cancellation)
    {
        byte[] stamped = CommandCodec.Stamp(command.Span, new LogTime(store.Clock.NowMs), time.GetUtcNow().ToUnixTimeMilliseconds());
        try
        {
            // Below the floor, no address is assigned either. So the way up may use the reserve of a full disk.
            if (store.State.IsBelowFloor)
            {
                return LeadsToFloor(CommandCodec.Decode(stamped).Command)
                    ? await replica.ProposeReservedAsync(stamped, cancellation)
                    : new ProposalResult(ProposalOutcome.Busy, LogIndex.Zero, replica.Self, default);
            }

            ProposalResult result = await replica.ProposeAsync(stamped, cancellation);
            bool mayUseReserve = result.Outcome == ProposalOutcome.Busy && stamped.Length <= ReservedBytesMax;
            return mayUseReserve && KeepsAddressesUp(CommandCodec.Decode(stamped).Command)
                ? await replica.ProposeReservedAsync(stamped, cancellation)
                : result;
        }
        catch (OperationCanceledException)
        {
            return new ProposalResult(ProposalOutcome.Unknown, LogIndex.Zero, MemberId.None, default);
        }
    }

    private CommandEnvelope Sign(CommandEnvelope envelope) => envelope with { Origin = envelope.Origin.At(replica.Self) };

    private static bool LeadsToFloor(Command command) => command is FoundCluster or Bootstrap or RaiseStateVersion;

    private static bool KeepsAddressesUp(Command command) => command is Batch batch
        ? batch.Commands.All(KeepsAddressesUp)
        : command is AssignAddress or MoveAddress or SetSourceAddresses or InheritSourceAddress or SetFailoverTime or SetWriterFence;

    private async Task<ProposalResult> SendAsync(
        PeerLink leader, Func<PeerServiceClient, CallOptions, AsyncUnaryCall<ProposeResponse>> there, CancellationToken cancellation)
    {
        try
        {
            return ProposalMessages.Read(
                await there(leader.Client, new CallOptions(network.CallerHeader, cancellationToken: cancellation)));
        }
        catch (Exception error) when (WasNotProposed(error))
        {
            return new ProposalResult(ProposalOutcome.NotLeader, LogIndex.Zero, MemberId.None, default);
        }
        catch (RpcException)
        {
            // The leader may have received the request and carried it out.
            return new ProposalResult(ProposalOutcome.Unknown, LogIndex.Zero, MemberId.None, default);
        }

        static bool WasNotProposed(Exception error) => error switch
        {
            ObjectDisposedException => true, // The link was closed just before.
            RpcException call => call.NeverLeft || call.StatusCode is StatusCode.FailedPrecondition or StatusCode.PermissionDenied,
            _ => false,
        };
    }
}
