using System.Buffers.Binary;
using System.Security.Cryptography;
using GaleLb.Consensus;
using GaleLb.LoadBalancer.Local;
using GaleLb.LoadBalancer.Peers;
using GaleLb.State;
using GaleLb.State.Commands;
using GaleLb.State.Log;
using GaleLb.State.Rules;

namespace GaleLb.LoadBalancer.Cluster;

/// <summary>
/// Bootstraps the state of a new cluster, raises the state version once all members support it, and puts staged settings into effect.
/// It has no thread and no lock: the rounds of <c>LeaderLoop</c> call it, one at a time.
/// </summary>
internal sealed class ClusterUpkeep(
    IReplica replica, StateStore store, CommandProposer proposer, PeerNetwork network, FileSettings file, PeerHandshake introductions,
    StateVersionKeeper versions, ReplicaIdentity identity, TimeProvider time, ILogger log)
{
    private static readonly TimeSpan ProposalTimeout = TimeSpan.FromSeconds(2);

    /// <summary>Trying a large file takes time from the decisions about nodes.</summary>
    private static readonly TimeSpan SwitchInterval = TimeSpan.FromSeconds(1);

    /// <summary>The texts for commands whose rejection this class logs itself, as an error.</summary>
    private static readonly DecisionTexts WithoutRejections = DecisionTexts.General with { NoEffect = null };

    /// <summary>When the staged settings last could not take effect, and the reason.</summary>
    private (long At, string Reason)? _refused;

    /// <summary>When this replica last proposed a state version as a follower.</summary>
    private long? _raisedAt;

    /// <summary>The bootstrap whose remaining services were rejected.</summary>
    private LogIndex? _refusedBootstrap;

    /// <summary>
    /// Bootstraps the cluster. Services that the first state version does not support follow once the version has been raised.
    /// </summary>
    public async Task BootstrapAsync(CancellationToken stop)
    {
        // A witness passes leadership on. Its file may lack the services.
        if (identity.IsWitness)
            return;
        Span<byte> random = stackalloc byte[16];
        RandomNumberGenerator.Fill(random);
        ClusterId id = new(BinaryPrimitives.ReadUInt64LittleEndian(random) | 1);
        ulong seed = BinaryPrimitives.ReadUInt64LittleEndian(random[8..]);
        uint version = store.State.StateVersion;
        CommandEnvelope bootstrap = new(new Bootstrap(id, seed, file.Cluster.For(version)));
        if (file.Cluster.StateVersionMin > version)
            bootstrap = bootstrap with { Origin = Bootstrap.PartialOrigin };
        await proposer.ProposeDecisionAsync(bootstrap, DecisionTexts.General, log, stop);
    }

    /// <summary>Proposes what is due, as the leader: the next state version, the rest of the bootstrap, and the staged settings.</summary>
    public async ValueTask AdvanceAsync(ReplicaStatus status, CancellationToken stop)
    {
        if (DueVersion(status) is { } version)
            await proposer.ProposeDecisionAsync(new CommandEnvelope(new RaiseStateVersion(version)), DecisionTexts.General, log, stop);
        if (!identity.IsWitness && store.State.IsBootstrapIncomplete
            && store.State.StateVersion >= Math.Max(StateVersions.RepeatedBootstrap, file.Cluster.StateVersionMin))
        {
            await CompleteBootstrapAsync(stop);
        }

        if (DueMachineOnly(status.Membership) is { } isOn)
            await proposer.ProposeDecisionAsync(new CommandEnvelope(new SetMachineOnly(isOn)), DecisionTexts.General, log, stop);
        if (store.State.Staged is { } staged && IsStagedEverywhere(status.Membership))
            await SwitchAsync(staged.Index, stop);
    }

    /// <summary>Proposes the next state version as a follower, if a leader of an earlier release would wait for a placeholder.</summary>
    public async Task RaiseThroughLeaderAsync(ReplicaStatus status, CancellationToken stop)
    {
        if (!status.LeaderContact || !store.State.IsBootstrapped || DueVersion(status) is not { } version)
            return;
        if (!SupportedVersions.IsLeftToFollowers(status.Membership, status.Leader, network.Directory))
            return;
        if (_raisedAt is { } last && time.GetElapsedTime(last) < ProposalTimeout)
            return;

        _raisedAt = time.GetTimestamp();
        using CancellationTokenSource timeout = new(ProposalTimeout, time);
        using CancellationTokenSource either = CancellationTokenSource.CreateLinkedTokenSource(timeout.Token, stop);
        // The members and the version must be the present ones.
        if (!await ReadBarrier.PassAsync(replica, time, either.Token) || DueVersion(replica.Status) != version)
            return;
        CommandResult result = await proposer.SubmitAsync(new CommandEnvelope(new RaiseStateVersion(version)), either.Token);
        if (result.Answer is null)
            log.LogWarning("State version {Version} was not committed ({Failure}); retrying", version, result.Failure);
    }

    /// <summary>Returns the state version to propose; null if none is due, or the version is held.</summary>
    private uint? DueVersion(ReplicaStatus status) => versions.Current.IsHeld ? null : SupportedVersions.Due(
        store.State, store.VersionMax, status.Membership, status.Self, network.Directory,
        network.Directory.All.Where(peer => identity.Peers.Contains(peer.Address) && network.IsReachable(peer)));

    /// <summary>Returns whether all members have machine_only, if that is known and the log says otherwise; otherwise null.</summary>
    private bool? DueMachineOnly(Membership membership)
    {
        ClusterState state = store.State;
        if (state.StateVersion < StateVersions.JoinTokens || !(identity.IsMachineOnly || state.IsMachineOnly))
            return null;
        bool?[] members = [.. membership.Members.Where(member => !member.Vacant).Select(HasMachineOnly)];
        if (state.IsMachineOnly)
            return members.Contains(false) ? false : null;
        return members.All(has => has == true) ? true : null;

        bool? HasMachineOnly(Member member) =>
            member.Id == network.Self ? identity.IsMachineOnly : network.Directory.Find(member.Id)?.Introduction?.MachineOnly;
    }

    /// <summary>Whether every voter's configuration file equals the staged settings.</summary>
    private bool IsStagedEverywhere(Membership membership)
    {
        string? staged = introductions.Agreed?.Staged;
        return file.Digest == staged && membership.Members.Where(IsOtherVoter).All(voter => network.ConfigDigestOf(voter.Id) == staged);

        bool IsOtherVoter(Member member) => member.Role == MemberRole.Voter && !member.Vacant && member.Id != network.Self;
    }

    /// <summary>Puts the staged settings into effect. A refused command is in the log too, so it is tried here first.</summary>
    private async Task SwitchAsync(LogIndex staged, CancellationToken stop)
    {
        if (_refused is { } last && time.GetElapsedTime(last.At) < SwitchInterval)
            return;
        ClusterState state = store.State;
        CommandEnvelope change = new(new SwitchSettings(staged));
        if (CommandRules.Apply(state, state.AppliedIndex.Next(), change).Answer is { IsOk: false, Message: var reason })
        {
            if (_refused?.Reason != reason)
            {
                log.LogError(
                    "All voters have the staged settings of entry {Staged}, but they cannot take effect: {Reason}", staged, reason);
            }

            _refused = (time.GetTimestamp(), reason);
        }
        else if (await proposer.ProposeDecisionAsync(change, WithoutRejections, log, stop) is { IsOk: true } answer)
        {
            _refused = null;
            log.LogInformation(
                "All voters have the staged settings of entry {Staged}: they are in effect since entry {Index}", staged, answer.Index);
        }
    }

    /// <summary>Adds the services of the file that the bootstrap had to leave out.</summary>
    private async Task CompleteBootstrapAsync(CancellationToken stop)
    {
        ClusterState state = store.State;
        if (_refusedBootstrap == state.SettingsLastChange)
            return;
        CommandEnvelope bootstrap = new(new Bootstrap(state.ClusterId, state.HashSeed, file.Cluster.SpelledFor(state.StateVersion)));
        if (await proposer.ProposeDecisionAsync(bootstrap, WithoutRejections, log, stop) is not { IsOk: false } answer)
            return;

        // An earlier attempt without an answer may have succeeded.
        if (!store.State.IsBootstrapIncomplete)
            return;
        _refusedBootstrap = state.SettingsLastChange;
        log.LogError(
            "The cluster has only some of the services in this replica's file, and the others cannot be added: {Reason}", answer.Message);
    }
}
