using GaleLb.State.Addresses;
using GaleLb.State.Events;
using GaleLb.State.Formats;
using GaleLb.State.Forwarding;
using GaleLb.State.Log;
using GaleLb.State.Nodes;
using GaleLb.State.Texts;

namespace GaleLb.State.Commands;

public static partial class CommandCodec
{
    /// <summary>The fields of each command, in the order of their encoding.</summary>
    private static Command Single(scoped ref FieldCodec codec, CommandKind kind, Command? value) => kind switch
    {
        CommandKind.Bootstrap => Fields(ref codec, (Bootstrap?)value),
        CommandKind.FoundCluster when codec.StateVersion is 1 or >= StateVersions.Founding =>
            FoundCluster.Fields(ref codec, (FoundCluster?)value),
        CommandKind.RaiseStateVersion => new RaiseStateVersion(codec.U32(((RaiseStateVersion?)value)?.Version)),
        CommandKind.StageSettings => new StageSettings(codec.Settings(((StageSettings?)value)?.Settings)),
        CommandKind.StageUnguardedSettings when codec.StateVersion >= StateVersions.EditsOnce =>
            new StageSettings(codec.Settings(((StageSettings?)value)?.Settings)) { IgnoresGuards = true },
        CommandKind.UnstageSettings => new UnstageSettings(),
        CommandKind.SwitchSettings => new SwitchSettings(codec.Index(((SwitchSettings?)value)?.Staged)),
        >= CommandKind.ApplySettings and <= CommandKind.RemoveGroup when codec.StateVersion >= StateVersions.AppliedFiles =>
            SettingsCommandFormat.Fields(ref codec, kind, value),
        CommandKind.WithdrawSettings or CommandKind.ConfirmFile when codec.StateVersion >= StateVersions.EditsOnce =>
            SettingsCommandFormat.Fields(ref codec, kind, value),
        CommandKind.BindGroup when codec.StateVersion >= StateVersions.GroupBindings => BindGroup.Fields(ref codec, (BindGroup?)value),
        CommandKind.RecordMemberCommand => Fields(ref codec, (RecordMemberCommand?)value, hasKind: false),
        CommandKind.RecordMemberRequest when codec.StateVersion >= StateVersions.MemberRequests =>
            Fields(ref codec, (RecordMemberCommand?)value, hasKind: true),
        >= CommandKind.NodeRegister and <= CommandKind.BlacklistExpired => Decision(ref codec, kind, (NodeDecision?)value),
        CommandKind.NodeDrainRequests
            when codec.StateVersion >= StateVersions.DrainRequests => Decision(ref codec, kind, (NodeDecision?)value),
        CommandKind.NodeSecondAddress
            when codec.StateVersion >= StateVersions.SecondAddresses => Decision(ref codec, kind, (NodeDecision?)value),
        CommandKind.NodeFailureConfirmed
            when codec.StateVersion >= StateVersions.ConfirmedFailures => Decision(ref codec, kind, (NodeDecision?)value),
        CommandKind.NodeUnreachable
            when codec.StateVersion >= StateVersions.UnreachableSuspects => Decision(ref codec, kind, (NodeDecision?)value),
        CommandKind.NodeClosedPorts when codec.StateVersion >= StateVersions.ClosedPorts => Decision(ref codec, kind, (NodeDecision?)value),
        CommandKind.NodeSpared when codec.StateVersion >= StateVersions.SafeDefaults => Decision(ref codec, kind, (NodeDecision?)value),
        CommandKind.NodeRefusing when codec.StateVersion >= StateVersions.RefusingNodes => Decision(ref codec, kind, (NodeDecision?)value),
        CommandKind.NodeSilentFlowsRefused
            when codec.StateVersion >= StateVersions.SilentFlows => Decision(ref codec, kind, (NodeDecision?)value),
        CommandKind.PlaceReleased => Fields(ref codec, (PlaceReleased?)value),
        CommandKind.PlaceEmptied when codec.StateVersion >= StateVersions.GracefulChanges =>
            PlaceEmptied.Fields(ref codec, (PlaceEmptied?)value),
        CommandKind.BlockExpired => Fields(ref codec, (BlockExpired?)value),
        CommandKind.SetLoadShare when codec.StateVersion >= StateVersions.LeastLoad => Fields(ref codec, (SetLoadShare?)value),
        CommandKind.DeparturesExpired when codec.StateVersion >= StateVersions.Departures =>
            new DeparturesExpired(codec.Text(((DeparturesExpired?)value)?.Node)),
        CommandKind.AdvanceSlowStart when codec.StateVersion >= StateVersions.SlowStart =>
            new AdvanceSlowStart(codec.Text(((AdvanceSlowStart?)value)?.Service)),
        CommandKind.ServiceChecked when codec.StateVersion >= StateVersions.PendingChecks => Fields(ref codec, (ServiceChecked?)value),
        CommandKind.RetryCheck when codec.StateVersion >= StateVersions.HeldChanges => RetryCheck.Fields(ref codec, (RetryCheck?)value),
        CommandKind.SetBypass when codec.StateVersion >= StateVersions.Findings => Fields(ref codec, (SetBypass?)value),
        CommandKind.RecordFinding when codec.StateVersion >= StateVersions.Findings => Fields(ref codec, (RecordFinding?)value),
        CommandKind.DrainNode => Fields(ref codec, (DrainNode?)value),
        CommandKind.UndrainNode => new UndrainNode(codec.Text(((UndrainNode?)value)?.Node)),
        CommandKind.SetNodeDrains when codec.StateVersion >= StateVersions.JointDrains => Fields(ref codec, (SetNodeDrains?)value),
        CommandKind.SetNodeWeight => Fields(ref codec, (SetNodeWeight?)value),
        CommandKind.RemoveNode => Fields(ref codec, (RemoveNode?)value),
        CommandKind.BanNode => Fields(ref codec, (BanNode?)value),
        CommandKind.UnbanNode => new UnbanNode(codec.Text(((UnbanNode?)value)?.Node)),
        CommandKind.DefineNode when codec.StateVersion >= StateVersions.DefinedNodes =>
            new DefineNode(codec.Definition(((DefineNode?)value)?.Definition)),
        CommandKind.DefineNodeGuarded when codec.StateVersion >= StateVersions.StricterCommandGuards =>
            new DefineNode(codec.Definition(((DefineNode?)value)?.Definition)) { IsGuarded = true },
        CommandKind.ChangeSourceNode when codec.StateVersion >= StateVersions.SourceOwners => Fields(ref codec, (ChangeSourceNode?)value),
        CommandKind.AddService => new AddService(codec.Service(((AddService?)value)?.Definition)),
        CommandKind.ReplaceService => new ReplaceService(codec.Service(((ReplaceService?)value)?.Definition)),
        CommandKind.ReplaceServiceGuarded when codec.StateVersion >= StateVersions.EditsOnce =>
            new ReplaceService(codec.Service(((ReplaceService?)value)?.Definition)) { IsGuarded = true },
        CommandKind.RemoveService => new RemoveService(codec.Text(((RemoveService?)value)?.Name)),
        CommandKind.BlockClients => Fields(ref codec, (BlockClients?)value),
        CommandKind.UnblockClients => new UnblockClients(codec.Prefix(((UnblockClients?)value)?.Prefix)),
        CommandKind.AssignAddress when codec.StateVersion >= StateVersions.AddressFailover => Fields(ref codec, (AssignAddress?)value),
        CommandKind.MoveAddress when codec.StateVersion >= StateVersions.AddressFailover => Fields(ref codec, (MoveAddress?)value),
        CommandKind.SetSourceAddresses when codec.StateVersion >= StateVersions.AddressFailover =>
            Fields(ref codec, (SetSourceAddresses?)value),
        CommandKind.InheritSourceAddress when codec.StateVersion >= StateVersions.InheritedSources =>
            Fields(ref codec, (InheritSourceAddress?)value),
        CommandKind.SetMemberDrain when codec.StateVersion >= StateVersions.MemberDrains =>
            SetMemberDrain.Fields(ref codec, (SetMemberDrain?)value),
        CommandKind.SetFailoverTime when codec.StateVersion >= StateVersions.FailoverTimes =>
            SetFailoverTime.Fields(ref codec, (SetFailoverTime?)value),
        CommandKind.SetWithdrawal when codec.StateVersion >= StateVersions.Withdrawals =>
            SetWithdrawal.Fields(ref codec, (SetWithdrawal?)value),
        CommandKind.SetWriterFence when codec.StateVersion >= StateVersions.SafeDefaults =>
            SetWriterFence.Fields(ref codec, (SetWriterFence?)value),
        CommandKind.ChangeClaims when codec.StateVersion >= StateVersions.Pools => codec.Claims((ChangeClaims?)value),
        CommandKind.RestoreState when codec.StateVersion >= StateVersions.Restore => Fields(ref codec, (RestoreState?)value),
        CommandKind.RestoreMovedState when codec.StateVersion >= StateVersions.MovedClusters =>
            WithMembers(ref codec, (RestoreState?)value),
        CommandKind.AddToken when codec.StateVersion >= StateVersions.Tokens =>
            new AddToken(Access.TokenRecord.Fields(ref codec, ((AddToken?)value)?.Token)),
        CommandKind.RevokeToken when codec.StateVersion >= StateVersions.Tokens => new RevokeToken(codec.Text(((RevokeToken?)value)?.Name)),
        CommandKind.SetSecuredBy when codec.StateVersion >= StateVersions.Tokens =>
            new SetSecuredBy(codec.Text(((SetSecuredBy?)value)?.Credentials)),
        CommandKind.SetMachineOnly when codec.StateVersion >= StateVersions.JoinTokens =>
            new SetMachineOnly(codec.Bool(((SetMachineOnly?)value)?.IsOn)),
        CommandKind.AddJoinToken when codec.StateVersion >= StateVersions.JoinTokens => new AddJoinToken(
            Access.TokenRecord.Fields(ref codec, ((AddJoinToken?)value)?.Token), codec.I64(((AddJoinToken?)value)?.ValidityMs)),
        CommandKind.InviteReplica when codec.StateVersion >= StateVersions.JoinTokens => Fields(ref codec, (InviteReplica?)value),
        CommandKind.EndInvitation when codec.StateVersion >= StateVersions.JoinTokens =>
            new EndInvitation(Access.Invitation.Fields(ref codec, ((EndInvitation?)value)?.Invitation)),
        _ when codec.IsWriting => throw new ArgumentException($"{kind} has no encoding.", nameof(value)),
        _ => throw codec.Bad(new(TextCode.UnknownCommand, (byte)kind)),
    };

    private static InviteReplica Fields(scoped ref FieldCodec codec, InviteReplica? value) => new(
        Access.Invitation.Fields(ref codec, value?.Invitation),
        codec.Bool(value?.Token is not null) ? Access.TokenRecord.Fields(ref codec, value?.Token) : null);

    /// <summary>All decisions about nodes begin with the name and the index.</summary>
    private static NodeDecision Decision(scoped ref FieldCodec codec, CommandKind kind, NodeDecision? value)
    {
        string node = codec.Text(value?.Node);
        LogIndex seen = codec.Index(value?.Seen);
        return kind switch
        {
            CommandKind.NodeRegister => new NodeRegister(
                node, seen, codec.Description(((NodeRegister?)value)?.Description), codec.Bool(((NodeRegister?)value)?.Serving)),
            CommandKind.NodeReturned => new NodeReturned(node, seen),
            CommandKind.NodeRoutable => new NodeRoutable(node, seen),
            CommandKind.NodeSuspectCleared => new NodeSuspectCleared(node, seen),
            CommandKind.NodeDown => new NodeDown(node, seen, codec.Reason(((NodeDown?)value)?.Reason)),
            CommandKind.NodeServiceHealth => new NodeServiceHealth(
                node, seen, codec.Texts(((NodeServiceHealth?)value)?.NotServing, NodeDescription.ServicesMax)),
            CommandKind.NodeSecondAddress => new NodeSecondAddress(
                node, seen, codec.OptionalAddress(((NodeSecondAddress?)value)?.Address),
                codec.Texts(((NodeSecondAddress?)value)?.NotServing, NodeDescription.ServicesMax)),
            CommandKind.NodeDrainRequests => new NodeDrainRequests(
                node, seen, codec.Texts(((NodeDrainRequests?)value)?.NotServing, NodeDescription.ServicesMax),
                codec.Texts(((NodeDrainRequests?)value)?.Draining, NodeDescription.ServicesMax)),
            CommandKind.NodeFailureConfirmed => new NodeFailureConfirmed(node, seen),
            CommandKind.NodeUnreachable => new NodeUnreachable(node, seen, codec.Reason(((NodeUnreachable?)value)?.Reason)),
            CommandKind.NodeClosedPorts => new NodeClosedPorts(
                node, seen, codec.Texts(((NodeClosedPorts?)value)?.Services, NodeDescription.ServicesMax)),
            CommandKind.NodeSpared => new NodeSpared(node, seen, codec.Texts(((NodeSpared?)value)?.Services, NodeDescription.ServicesMax)),
            CommandKind.NodeRefusing => new NodeRefusing(node, seen),
            CommandKind.NodeFlowsRefused => new NodeFlowsRefused(node, seen),
            CommandKind.NodeSilentFlowsRefused => new NodeSilentFlowsRefused(node, seen),
            CommandKind.NodeFailsReset => new NodeFailsReset(node, seen),
            CommandKind.NodeForget => new NodeForget(node, seen),
            _ => new BlacklistExpired(node, seen),
        };
    }

    private static Bootstrap Fields(scoped ref FieldCodec codec, Bootstrap? value) =>
        new(new ClusterId(codec.U64(value?.ClusterId.Value)), codec.U64(value?.HashSeed), codec.Settings(value?.Settings));

    private static RecordMemberCommand Fields(scoped ref FieldCodec codec, RecordMemberCommand? value, bool hasKind)
    {
        RecordMemberCommand command = new(codec.Text(value?.Member), codec.Text(value?.Text));
        if (!hasKind)
            return command;
        MemberRequestKind request = (MemberRequestKind)codec.U8((byte?)value?.Request);
        return request != MemberRequestKind.None && Enum.IsDefined(request)
            ? command with { Request = request }
            : throw codec.Bad(new(TextCode.UnknownMemberRequest, (byte)request));
    }

    private static RestoreState Fields(scoped ref FieldCodec codec, RestoreState? value) => new(
        codec.List(value?.Deflated, RestoreState.DeflatedBytesMaxIn(codec.StateVersion), 1, static (scoped ref c, b) => c.U8(b)),
        codec.Bool(value?.Force));

    private static RestoreState WithMembers(scoped ref FieldCodec codec, RestoreState? value) =>
        Fields(ref codec, value) with { Members = SettingsCommandFormat.Members(ref codec, value?.Members) };

    private static PlaceReleased Fields(scoped ref FieldCodec codec, PlaceReleased? value) =>
        new(new NodeIndex(codec.U16(value?.Index.Value)), new Generation(codec.U32(value?.Generation.Value)));

    private static BlockExpired Fields(scoped ref FieldCodec codec, BlockExpired? value) =>
        new(codec.Prefix(value?.Prefix), codec.Index(value?.Seen));

    private static SetLoadShare Fields(scoped ref FieldCodec codec, SetLoadShare? value) =>
        new(codec.Text(value?.Node), codec.U8(value?.Percent));

    private static ServiceChecked Fields(scoped ref FieldCodec codec, ServiceChecked? value) => new(
        codec.Text(value?.Service), codec.Index(value?.Seen),
        codec.List(value?.Passed, ForwardingTable.NodesMax, 2, static (scoped ref c, index) => new NodeIndex(c.U16(index.Value))));

    private static SetBypass Fields(scoped ref FieldCodec codec, SetBypass? value) =>
        new(codec.Text(value?.Node), codec.Text(value?.Service), codec.Bool(value?.IsBypassed));

    private static RecordFinding Fields(scoped ref FieldCodec codec, RecordFinding? value) => new(
        new FindingKey(
            codec.Text(value?.Key.Code), codec.Text(value?.Key.Service), codec.Text(value?.Key.Node), codec.Text(value?.Key.Subject),
            codec.Text(value?.Key.Replica)),
        codec.Bool(value?.IsRaised), codec.Text(value?.Message));

    private static DrainNode Fields(scoped ref FieldCodec codec, DrainNode? value) =>
        new(codec.Text(value?.Node), codec.Bool(value?.Force));

    private static SetNodeDrains Fields(scoped ref FieldCodec codec, SetNodeDrains? value) =>
        new(codec.Texts(value?.Nodes, SetNodeDrains.NodesMax), codec.Bool(value?.IsDrained), codec.Bool(value?.Force));

    private static SetNodeWeight Fields(scoped ref FieldCodec codec, SetNodeWeight? value) =>
        new(codec.Text(value?.Node), codec.OptionalU16(value?.Weight), codec.Bool(value?.Force));

    private static RemoveNode Fields(scoped ref FieldCodec codec, RemoveNode? value) =>
        new(codec.Text(value?.Node), codec.Bool(value?.Force));

    private static ChangeSourceNode Fields(scoped ref FieldCodec codec, ChangeSourceNode? value) => new(
        codec.Text(value?.Group), codec.Text(value?.Source), codec.Index(value?.Seen), codec.Bool(value?.IsAtMember),
        ChangeOfSource(ref codec, value?.Change));

    private static NodeCommand ChangeOfSource(scoped ref FieldCodec codec, NodeCommand? value)
    {
        CommandKind kind = (CommandKind)codec.U8((byte?)value?.Kind);
        if (kind is CommandKind.DefineNode or CommandKind.SetNodeWeight or CommandKind.RemoveNode)
            return (NodeCommand)Single(ref codec, kind, value);
        if (codec.IsWriting)
            throw new ArgumentException($"{kind} is no command of a source.", nameof(value));
        throw codec.Bad(new(TextCode.UnknownCommand, (byte)kind));
    }

    private static BanNode Fields(scoped ref FieldCodec codec, BanNode? value) =>
        new(codec.Text(value?.Node), codec.OptionalI64(value?.DurationMs), codec.Text(value?.Reason), codec.Bool(value?.Force));

    private static BlockClients Fields(scoped ref FieldCodec codec, BlockClients? value) =>
        new(codec.Prefix(value?.Prefix), codec.OptionalI64(value?.DurationMs), codec.Text(value?.Reason));

    private static AssignAddress Fields(scoped ref FieldCodec codec, AssignAddress? value)
    {
        const byte MachineFlag = 4;
        AssignAddress read = new(codec.Address(value?.Address), codec.Index(value?.Epoch), codec.Member(value?.To), default, default);
        int last = (byte)AssignmentReason.Moved | (codec.StateVersion >= StateVersions.HolderMachines ? MachineFlag : 0);
        int reason = codec.Choice((byte?)((byte?)value?.Reason | (value?.Machine > 0 ? MachineFlag : 0)), (byte)last, TextCode.Reason);
        return read with
        {
            Reason = (AssignmentReason)(reason & ~MachineFlag),
            Term = new Term(codec.U64(value?.Term.Value)),
            Machine = reason >= MachineFlag ? AddressAssignment.MachineField(ref codec, value?.Machine) : 0,
        };
    }

    private static MoveAddress Fields(scoped ref FieldCodec codec, MoveAddress? value) =>
        new(codec.Address(value?.Address), codec.Member(value?.To));

    private static InheritSourceAddress Fields(scoped ref FieldCodec codec, InheritSourceAddress? value) =>
        new(codec.Address(value?.Address), codec.Member(value?.From), codec.Member(value?.To));

    private static SetSourceAddresses Fields(scoped ref FieldCodec codec, SetSourceAddresses? value) => new(
        codec.Member(value?.Home),
        codec.List(value?.Addresses, SetSourceAddresses.AddressesMax, 5, static (scoped ref c, address) => c.Address(address)));
}
