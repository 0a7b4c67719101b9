using System.Collections.Immutable;
using System.IO.Hashing;
using GaleLb.State.Commands;
using GaleLb.State.Log;
using GaleLb.State.Nodes;
using GaleLb.State.Released;

namespace GaleLb.State.Rules;

/// <summary>Applies commands. This is the only way to change a state. Every command has a response in every state.</summary>
public static class CommandRules
{
    /// <param name="term">Of the entry.</param>
    public static (ClusterState State, CommandAnswer Answer) Apply(
        ClusterState state, LogIndex index, CommandEnvelope envelope, Term term = default)
    {
        Transition transition = new(state, index, envelope, term);
        ulong bodyHash = 0;
        if (envelope.IdempotencyKey is { } key)
        {
            bodyHash = XxHash64.HashToUInt64(CommandCodec.Identify(envelope.Command.WithoutCircumstances(), state.StateVersion));
            if (state.Answers.TryGetValue(key, out RememberedAnswer? remembered))
                return (transition.State, Repeat(transition, remembered, bodyHash));
        }

        CommandAnswer answer = CheckIfMatch(transition, envelope) ?? Run(transition, envelope.Command);
        HeldChangeRules.ReleasePorts(transition);
        ClosedPortRules.Follow(transition);
        LastNodeRules.BlacklistOrSpare(transition, state);
        AddressRules.Release(transition, state);
        ServiceIdRules.Follow(transition);
        AdmissionRules.Follow(transition);
        transition.AssignRings(state);
        if (transition.HasChangedServices || envelope.Command is RestoreState)
            WithdrawalRules.Follow(transition, state);
        if (envelope.IdempotencyKey is not null && answer.IsOk)
            Remember(transition, new RememberedAnswer(envelope.IdempotencyKey, bodyHash, Storable(transition, answer)));
        return (transition.State, answer);
    }

    /// <summary>Whether a request with this key was already carried out. A repeated request gets the first response.</summary>
    public static bool IsRepeated(ClusterState state, string idempotencyKey) => state.Answers.ContainsKey(idempotencyKey);

    /// <summary>
    /// Returns the index at which the resource of a command last changed, which is its ETag. Null if it does not exist or has no ETag.
    /// </summary>
    public static LogIndex? LastChangeOf(ClusterState state, Command command) => command switch
    {
        NodeCommand requested => state.FindNode(requested.Node)?.LastChange,
        ServiceCommand requested => state.FindService(requested.Service)?.LastChange,
        GroupCommand requested => state.Groups.GetValueOrDefault(requested.Group)?.LastChange,
        BlockCommand requested => state.Blocks.GetValueOrDefault(requested.Prefix)?.LastChange,
        ChangeClaims claims => state.Groups.GetValueOrDefault(claims.Group)?.AddressesChange ?? LogIndex.Zero,
        MoveAddress move => state.Addresses.GetValueOrDefault(IpKey.Of(move.Address))?.LastChange,
        StageSettings or UnstageSettings or BaselineChange => state.SettingsLastChange,
        _ => null,
    };

    internal static CommandAnswer Run(Transition transition, Command command) =>
        SizeRules.Limit(transition, command, static (t, limited) => SharedNodeRules.Guard(t, limited, Dispatch));

    private static CommandAnswer Dispatch(Transition transition, Command command)
    {
        if (LongNameRules.Check(transition, command) is { } tooLong)
            return tooLong;
        if (command is FoundCluster founding)
            return transition.Attempt(() => ClusterRules.Found(transition, founding));
        if (command is Bootstrap bootstrap)
            return BootstrapRules.Apply(transition, bootstrap);
        if (!transition.State.IsBootstrapped)
            return transition.Conflict("the cluster has not been bootstrapped");
        return MachineOnlyRules.Refuse(transition, command) ?? command switch
        {
            Batch batch => ApplyBatch(transition, batch),
            BaselineChange change => BaselineRules.Apply(transition, change),
            NodeRegister register => RegistrationRules.Register(transition, register),
            NodeDecision decision => HealthRules.Apply(transition, decision),
            BindGroup bind => BindingRules.Apply(transition, bind),
            GroupCommand requested => GroupRules.Apply(transition, requested),
            NodeCommand requested => GroupRules.Follow(transition, requested, () => NodeCommandRules.Apply(transition, requested)),
            SetNodeDrains drains => transition.Attempt(() => NodeCommandRules.SetDrains(transition, drains)),
            ChangeSourceNode change => SourceRules.Apply(transition, change),
            ServiceCommand requested => GroupRules.Follow(transition, requested, () => ServiceRules.Apply(transition, requested)),
            BlockCommand or BlockExpired => BlockRules.Apply(transition, command),
            AssignAddress or MoveAddress or SetSourceAddresses or InheritSourceAddress or SetFailoverTime =>
                AddressRules.Apply(transition, command),
            SetMemberDrain drain => MemberDrainRules.Apply(transition, drain),
            SetWithdrawal withdrawal => WithdrawalRules.Apply(transition, withdrawal),
            SetWriterFence fence => ServiceRules.SetWriterFence(transition, fence),
            ChangeClaims claims => PoolRules.Apply(transition, claims),
            SetLoadShare share => HealthRules.SetLoadShare(transition, share),
            SetBypass bypass => FindingRules.SetBypass(transition, bypass),
            RecordFinding finding => FindingRules.Record(transition, finding),
            DeparturesExpired expired => DepartureRules.Expire(transition, expired),
            AdvanceSlowStart advance => ServiceRules.AdvanceSlowStart(transition, advance),
            ServiceChecked results => ServiceCheckRules.Finish(transition, results),
            RetryCheck retry => HeldChangeRules.Retry(transition, retry),
            RestoreState restore => RestoreRules.Apply(transition, restore),
            PlaceReleased released => RegistrationRules.Release(transition, released),
            PlaceEmptied emptied => LingeringRules.Apply(transition, emptied),
            AddToken add => AccessRules.Add(transition, add.Token),
            RevokeToken revoke => AccessRules.Revoke(transition, revoke.Name),
            SetSecuredBy secured => AccessRules.SetSecuredBy(transition, secured.Credentials),
            SetMachineOnly files => MachineOnlyRules.Set(transition, files.IsOn),
            AddJoinToken add => JoinRules.Add(transition, add),
            InviteReplica invite => JoinRules.Invite(transition, invite),
            EndInvitation end => JoinRules.End(transition, end.Invitation),
            _ => ClusterRules.Apply(transition, command),
        };
    }

    private static CommandAnswer ApplyBatch(Transition transition, Batch batch)
    {
        ImmutableArray<CommandAnswer>.Builder items = ImmutableArray.CreateBuilder<CommandAnswer>(batch.Commands.Length);
        foreach (Command command in batch.Commands)
            items.Add(command is Batch ? transition.Invalid("", "batches do not nest") : Run(transition, command));
        return transition.Ok() with { Items = items.MoveToImmutable() };
    }

    private static CommandAnswer? CheckIfMatch(Transition transition, CommandEnvelope envelope)
    {
        if (envelope.IfMatch is not { } expected)
            return null;
        if (LastChangeOf(transition.State, envelope.Command) is { } changed)
            return changed == expected ? null : transition.Stale($"it last changed at index {changed}, not at {expected}");
        // The resource no longer exists. A command that would create it again does not match the caller's expectation.
        return envelope.Command is BanNode or DefineNode or AddService or BlockClients or ChangeGroup
            ? transition.Stale($"it does not exist; expected one that last changed at index {expected}")
            : null;
    }

    private static CommandAnswer Repeat(Transition transition, RememberedAnswer remembered, ulong bodyHash) =>
        remembered.BodyHash == bodyHash
            ? remembered.Answer
            : transition.Invalid(
                "idempotency_key", $"the key '{remembered.Key}' was used at index {remembered.Answer.Index} for another request");

    /// <summary>
    /// Refusals have no codes. From state version 6 on, those in the answer to a batch are therefore stored without their messages.
    /// </summary>
    private static CommandAnswer Storable(Transition transition, CommandAnswer answer)
    {
        uint version = transition.State.StateVersion;
        if (version < StateVersions.TextCodes)
            return answer;
        int itemsMax = version < StateVersions.SizeLimits ? int.MaxValue : ClusterState.AnswerItemsMax;
        return answer with { Items = [.. answer.Items.Take(itemsMax).Select(item => item.IsOk ? item : item with { Text = "" })] };
    }

    private static void Remember(Transition transition, RememberedAnswer answer)
    {
        ClusterState state = transition.State;
        ImmutableSortedDictionary<string, RememberedAnswer> answers = state.Answers.SetItem(answer.Key, answer);
        ImmutableList<string> keys = state.AnswerKeys.Add(answer.Key);
        if (keys.Count > ClusterState.AnswersMax)
        {
            answers = answers.Remove(keys[0]);
            keys = keys.RemoveAt(0);
        }

        transition.State = state with { Answers = answers, AnswerKeys = keys };
    }
}
