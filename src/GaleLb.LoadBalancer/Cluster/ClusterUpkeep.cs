using System.Buffers.Binary;
using System.Security.Cryptography;
using GaleLb.Consensus;
using GaleLb.LoadBalancer.Local;
using GaleLb.LoadBalancer.Peers;
using GaleLb.Platform;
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

    /// <summary>How long a new cluster waits for the version of a member. It would otherwise begin as one that is being upgraded.</summary>
    private static readonly TimeSpan IntroductionWait = TimeSpan.FromSeconds(10);

    /// <summary>Trying a large file takes time from the decisions about nodes.</summary>
    private static readonly TimeSpan SwitchInterval = TimeSpan.FromSeconds(1);

    /// <summary>The texts for commands whose rejection this class logs itself, as an error.</summary>
    private static readonly DecisionTexts WithoutRejections = DecisionTexts.General with { NoEffect = null };

    /// <summary>When the staged settings last could not take effect, and the reason.</summary>
    private (long At, string Reason)? _refused;

    /// <summary>The bootstrap whose remaining services were rejected.</summary>
    private LogIndex? _refusedBootstrap;

    /// <summary>The founding that this replica has proposed, until its entries for older programs are committed.</summary>
    private FoundCluster? _founding;

    /// <summary>When this replica first could have founded the cluster.</summary>
    private long? _firstChanceAt;

    /// <summary>
    /// Founds the cluster with one entry. If a member cannot read that, or the rules refuse the file, the cluster begins in the first state
    /// version with what that supports. The rest follows once the version has been raised.
    /// </summary>
    public async Task BootstrapAsync(CancellationToken stop)
    {
        // A witness passes leadership on. Its file may lack the services.
        if (identity.IsWitness)
            return;
        _firstChanceAt ??= time.GetTimestamp();
        if (CommonVersion(replica.Status) is null && time.GetElapsedTime(_firstChanceAt.Value) < IntroductionWait)
            return;
        Span<byte> random = stackalloc byte[16];
        RandomNumberGenerator.Fill(random);
        ClusterId id = new(BinaryPrimitives.ReadUInt64LittleEndian(random) | 1);
        ulong seed = BinaryPrimitives.ReadUInt64LittleEndian(random[8..]);
        if (PlanFounding(id, seed) is { } founding)
        {
            // A repeated proposal keeps its id, because the first one may still be committed.
            _founding ??= founding;
            await proposer.ProposeDecisionAsync(new CommandEnvelope(_founding), DecisionTexts.General, log, stop);
            return;
        }

        uint version = store.State.StateVersion;
        CommandEnvelope bootstrap = new(new Bootstrap(id, seed, file.Cluster.For(version)));
        if (file.Cluster.StateVersionMin > version)
            bootstrap = bootstrap with { Origin = Bootstrap.PartialOrigin };
        await proposer.ProposeDecisionAsync(bootstrap, DecisionTexts.General, log, stop);
    }

    /// <summary>Proposes what is due, as the leader: the next state version, the rest of the bootstrap, and the staged settings.</summary>
    public async ValueTask AdvanceAsync(ReplicaStatus status, CancellationToken stop)
    {
        if (_founding is { } founding && (founding.ClusterId != store.State.ClusterId || await StopOlderProgramsAsync(founding, stop)))
            _founding = null;
        if (DueVersion(status) is { } version)
            await proposer.ProposeDecisionAsync(new CommandEnvelope(new RaiseStateVersion(version)), DecisionTexts.General, log, stop);
        if (store.State.IsBelowFloor)
            return;
        if (!identity.IsWitness && store.State.IsBootstrapIncomplete && store.State.StateVersion >= file.Cluster.StateVersionMin)
            await CompleteBootstrapAsync(stop);
        if (DueMachineOnly(status.Membership) is { } isOn)
            await proposer.ProposeDecisionAsync(new CommandEnvelope(new SetMachineOnly(isOn)), DecisionTexts.General, log, stop);
        if (store.State.Staged is { } staged && IsStagedEverywhere(status.Membership))
            await SwitchAsync(staged.Index, stop);
    }

    /// <summary>Returns null unless all members support the command, and the rules accept it.</summary>
    private FoundCluster? PlanFounding(ClusterId id, ulong seed)
    {
        if (DueVersion(replica.Status) is not (>= StateVersions.Founding and { } version) || file.Cluster.StateVersionMin > version)
            return null;
        FoundCluster founding = new(version, id, seed, file.Cluster.SpelledFor(version));
        ClusterState state = store.State;
        return CommandRules.Apply(state, state.AppliedIndex.Next(), new CommandEnvelope(founding)).Answer.IsOk ? founding : null;
    }

    /// <summary>Proposes the entries of <see cref="FoundCluster.EncodeStop"/>. Returns false unless all are committed.</summary>
    private async Task<bool> StopOlderProgramsAsync(FoundCluster founding, CancellationToken stop)
    {
        using TimeLimit timeout = new(ProposalTimeout, time, stop);
        foreach (byte[] entry in founding.EncodeStop())
        {
            if ((await proposer.ProposeHereAsync(entry, timeout.Token)).Outcome != ProposalOutcome.Committed)
                return false;
        }

        return true;
    }

    /// <summary>Returns the state version to propose; null if none is due. Neither a pin nor a member keeps it below the floor.</summary>
    private uint? DueVersion(ReplicaStatus status)
    {
        uint? common = versions.Current.IsHeld ? null : CommonVersion(status);
        return store.State.IsBelowFloor ? Math.Max(common ?? 0, ClusterState.StateVersionFloor) : common;
    }

    /// <inheritdoc cref="SupportedVersions.Due"/>
    private uint? CommonVersion(ReplicaStatus status) => SupportedVersions.Due(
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
