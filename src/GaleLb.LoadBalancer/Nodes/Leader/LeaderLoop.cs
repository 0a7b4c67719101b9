using System.Buffers.Binary;
using System.Collections.Immutable;
using System.Security.Cryptography;
using GaleLb.Consensus;
using GaleLb.LoadBalancer.Cluster;
using GaleLb.LoadBalancer.Local;
using GaleLb.LoadBalancer.Nodes.Heartbeats;
using GaleLb.LoadBalancer.Peers;
using GaleLb.LoadBalancer.Runtime;
using GaleLb.Platform;
using GaleLb.Rpc.Client;
using GaleLb.Rpc.V1;
using GaleLb.State;
using GaleLb.State.Commands;
using GaleLb.State.Log;
using GaleLb.State.Services;
using Grpc.Core;

namespace GaleLb.LoadBalancer.Nodes.Leader;

/// <summary>
/// The periodic work of the leader. It bootstraps the state of a new cluster, raises the state version once all members support it, and
/// proposes the decisions about nodes. Safety does not depend on it: each command is checked again when it is applied, so two leaders do no
/// harm.
/// </summary>
internal sealed class LeaderLoop(
    IReplica replica, StateStore store, SynchronizedHealthEvaluator health, HeartbeatRegistry registry, CommandProposer proposer,
    PeerNetwork network, FileSettings file, PeerHandshake introductions, StateVersionKeeper versions, ReplicaIdentity identity,
    TimeProvider time, ILogger<LeaderLoop> log)
    : PeriodicWork(WorkThread.Interval, time, log, Work.Nodes)
{
    private static readonly TimeSpan LastHeardTimeout = TimeSpan.FromMilliseconds(300);
    private static readonly TimeSpan ProposalTimeout = TimeSpan.FromSeconds(2);
    private static readonly DecisionTexts WithoutRejections = DecisionTexts.General with { NoEffect = null };

    /// <summary>The term for which this replica has become leader here; null while it follows.</summary>
    private Term? _leads;

    /// <summary>The staged settings last rejected, and the services at that time. Not retried until either changes.</summary>
    private (LogIndex Staged, ImmutableArray<ServiceDefinition> Beside)? _refused;

    /// <summary>When this replica last proposed a state version as a follower.</summary>
    private long? _raisedAt;

    /// <summary>The bootstrap whose remaining services were rejected.</summary>
    private LogIndex? _refusedBootstrap;

    protected override async ValueTask RoundAsync(CancellationToken stop)
    {
        ReplicaStatus status = replica.Status;
        if (status.Role != RaftRole.Leader)
        {
            health.Follow();
            _leads = null;
            await RaiseThroughLeaderAsync(status, stop);
            return;
        }
        if (_leads != status.Term && !await BecomeLeaderAsync(status.Term, stop))
            return;
        if (!store.State.IsBootstrapped)
        {
            // A witness passes leadership on. Its file may lack the services.
            if (!identity.IsWitness)
                await BootstrapAsync(stop);
            return;
        }
        if (DueVersion(status) is { } version)
            await proposer.ProposeDecisionAsync(new CommandEnvelope(new RaiseStateVersion(version)), DecisionTexts.General, Log, stop);
        if (!identity.IsWitness && store.State.IsBootstrapIncomplete
            && store.State.StateVersion >= Math.Max(StateVersions.RepeatedBootstrap, file.Cluster.StateVersionMin))
        {
            await CompleteBootstrapAsync(stop);
        }

        if (store.State.Staged is { } staged && IsStagedEverywhere(status.Membership))
            await SwitchAsync(staged.Index, stop);
        registry.ConfirmChecks();
        foreach (Command entry in Batch.Pack(health.Decide(status.Membership.Quorum)))
        {
            if (await proposer.ProposeDecisionAsync(new CommandEnvelope(entry), DecisionTexts.General, Log, stop) is null)
                health.Lost(entry is Batch batch ? batch.Commands : [entry]);
        }
    }

    private uint? DueVersion(ReplicaStatus status) => versions.Current.IsHeld ? null : SupportedVersions.Due(
        store.State, store.VersionMax, status.Membership, status.Self, network.Directory,
        network.Directory.All.Where(peer => identity.Peers.Contains(peer.Address) && network.IsReachable(peer)));

    /// <summary>Proposes the next state version as a follower, if a leader of an earlier release would wait for a placeholder.</summary>
    private async Task RaiseThroughLeaderAsync(ReplicaStatus status, CancellationToken stop)
    {
        if (!status.LeaderContact || !store.State.IsBootstrapped || DueVersion(status) is not { } version)
            return;
        if (!SupportedVersions.IsLeftToFollowers(status.Membership, status.Leader, network.Directory))
            return;
        if (_raisedAt is { } last && Time.GetElapsedTime(last) < ProposalTimeout)
            return;

        _raisedAt = Time.GetTimestamp();
        using CancellationTokenSource timeout = new(ProposalTimeout, Time);
        using CancellationTokenSource either = CancellationTokenSource.CreateLinkedTokenSource(timeout.Token, stop);
        // The members and the version must be the present ones.
        if (!await ReadBarrier.PassAsync(replica, Time, either.Token) || DueVersion(replica.Status) != version)
            return;
        CommandResult result = await proposer.SubmitAsync(new CommandEnvelope(new RaiseStateVersion(version)), either.Token);
        if (result.Answer is null)
            Log.LogWarning("State version {Version} was not committed ({Failure}); retrying", version, result.Failure);
    }

    /// <summary>Whether every voter's configuration file equals the staged settings.</summary>
    private bool IsStagedEverywhere(Membership membership)
    {
        string? staged = introductions.Agreed?.Staged;
        return file.Digest == staged && membership.Members.Where(IsOtherVoter).All(voter => network.ConfigDigestOf(voter.Id) == staged);

        bool IsOtherVoter(Member member) => member.Role == MemberRole.Voter && !member.Vacant && member.Id != network.Self;
    }

    private async Task SwitchAsync(LogIndex staged, CancellationToken stop)
    {
        ImmutableArray<ServiceDefinition> beside = [.. store.State.Services.Values.Select(s => s.Definition)];
        if (_refused is { } refused && refused.Staged == staged && refused.Beside.SequenceEqual(beside))
            return;
        CommandEnvelope change = new(new SwitchSettings(staged));
        if (await proposer.ProposeDecisionAsync(change, WithoutRejections, Log, stop) is not { } answer)
            return;
        if (answer.IsOk)
        {
            Log.LogInformation(
                "All voters have the staged settings of entry {Staged}: they are in effect since entry {Index}", staged, answer.Index);
            return;
        }
        _refused = (staged, beside);
        Log.LogError(
            "All voters have the staged settings of entry {Staged}, but they cannot take effect: {Reason}", staged, answer.Message);
    }

    /// <summary>Waits until this leader has applied all entries of earlier ones, then starts to decide about nodes.</summary>
    private async Task<bool> BecomeLeaderAsync(Term term, CancellationToken stop)
    {
        using TimeLimit timeout = new(ProposalTimeout, Time, stop);
        try
        {
            if ((await replica.ReadBarrierAsync(timeout.Token)).Index is null || replica.Status.Term != term)
                return false;
        }
        catch (OperationCanceledException) when (!stop.IsCancellationRequested)
        {
            // No majority answered in time. The next round tries again.
            return false;
        }
        LastHeardResponse?[] others = await Task.WhenAll(network.Links.Select(link => AskLastHeardAsync(link, term, stop)));
        IEnumerable<MemberId> otherMembers =
            replica.Status.Membership.Members.Where(m => m.Id != network.Self && !m.Vacant).Select(m => m.Id);
        health.BecomeLeader(
            others.OfType<LastHeardResponse>().Append(registry.LastHeardHere()), complete: !others.Contains(null), otherMembers);
        _leads = term;
        return true;
    }

    /// <summary>Asks a replica when it last received a heartbeat of each node. Returns null if it does not answer.</summary>
    private async Task<LastHeardResponse?> AskLastHeardAsync(PeerLink link, Term term, CancellationToken stop)
    {
        LastHeardRequest request = new() { Term = term.Value };
        try
        {
            return await link.CallAsync((peer, options) => peer.LastHeardAsync(request, options), LastHeardTimeout, Time, stop);
        }
        catch (RpcException error)
        {
            // Its nodes get a full checks_timeout instead.
            Log.LogInformation(
                "Replica {Address} did not report the heartbeats that it received: {Status}", link.Address, error.Status.Describe());
            return null;
        }
    }

    /// <summary>
    /// Bootstraps the cluster. Services that the first state version does not support follow once the version has been raised.
    /// </summary>
    private async Task BootstrapAsync(CancellationToken stop)
    {
        Span<byte> random = stackalloc byte[16];
        RandomNumberGenerator.Fill(random);
        ClusterId id = new(BinaryPrimitives.ReadUInt64LittleEndian(random) | 1);
        ulong seed = BinaryPrimitives.ReadUInt64LittleEndian(random[8..]);
        uint version = store.State.StateVersion;
        CommandEnvelope bootstrap = new(new Bootstrap(id, seed, file.Cluster.For(version)));
        if (file.Cluster.StateVersionMin > version)
            bootstrap = bootstrap with { Origin = Bootstrap.PartialOrigin };
        await proposer.ProposeDecisionAsync(bootstrap, DecisionTexts.General, Log, stop);
    }

    private async Task CompleteBootstrapAsync(CancellationToken stop)
    {
        ClusterState state = store.State;
        if (_refusedBootstrap == state.SettingsLastChange)
            return;
        CommandEnvelope bootstrap = new(new Bootstrap(state.ClusterId, state.HashSeed, file.Cluster));
        if (await proposer.ProposeDecisionAsync(bootstrap, WithoutRejections, Log, stop) is not { IsOk: false } answer)
            return;

        // An earlier attempt without an answer may have succeeded.
        if (!store.State.IsBootstrapIncomplete)
            return;
        _refusedBootstrap = state.SettingsLastChange;
        Log.LogError(
            "The cluster has only some of the services in this replica's file, and the others cannot be added: {Reason}", answer.Message);
    }
}
