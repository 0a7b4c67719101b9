using GaleLb.State.Access;
using GaleLb.State.Addresses;
using GaleLb.State.Commands;
using GaleLb.State.Formats;
using GaleLb.State.Forwarding;
using GaleLb.State.Keys;
using GaleLb.State.Log;
using GaleLb.State.Nodes;
using GaleLb.State.Services;
using GaleLb.State.Settings;

namespace GaleLb.State.Snapshots;

// From state version 8 on, a node, a service and the whole state end with tagged fields. New parts of the state belong here.
public static partial class StateSnapshotCodec
{
    private static readonly ListKind<string> ServiceNames = new(KeyKinds.Text, ForwardingTable.ServicesMax);

    private static readonly ListKind<System.Net.IPAddress> AddressList = new(KeyKinds.Address, ForwardingTable.AddressesMax);

    private static readonly ListKind<MemberId> Members =
        new(new(static (scoped ref codec, member) => codec.Member(member)), SetMemberDrain.MembersMax);

    private static readonly ListKind<ServiceId> ServiceIds = new(new(FreeServiceId), ServiceId.Max);

    private static readonly ListKind<ulong> FileDigests =
        new(new(static (scoped ref codec, digest) => codec.U64(digest)), FormerFiles.CountMax);

    private static readonly KeyTable<NodeRecord> NodeFields = new KeyTable<NodeRecord>(
            new() { Name = "", Instance = 0, Place = null, Phase = default, PhaseSince = default, RegisteredIndex = default })
        .Field(tag: 1, ServiceNames, n => n.Bypassed, (n, v) => n with { Bypassed = v })
        .Field(tag: 2, new KeyKind<ushort?>(FormerPort), n => n.FormerPort, (n, v) => n with { FormerPort = v })
        .Field(tag: 3, new KeyKind<NodePlace?>(Place), n => n.SecondPlace, (n, v) => n with { SecondPlace = v })
        .Field(tag: 4, ServiceNames, n => n.SecondNotServing, (n, v) => n with { SecondNotServing = v })
        .Field(tag: 5, KeyKinds.Flag, n => n.IsUnansweredSuspect, (n, v) => n with { IsUnansweredSuspect = v })
        .Field(tag: 6, ServiceNames, n => n.Closed, (n, v) => n with { Closed = v })
        .Field(tag: 7, KeyKinds.Flag, n => n.IsSpared, (n, v) => n with { IsSpared = v });

    private static readonly KeyTable<ServiceRecord> ServiceFields = new KeyTable<ServiceRecord>(
            new() { Definition = ServiceKeys.All.Blank, Endpoints = [], LastChange = default })
        .Field(tag: 1, new KeyKind<FormerCheck?>(FormerCheck), s => s.Pending?.Former, WithFormerCheck)
        .Field(tag: 2, new KeyKind<NodeList?>(FormerNodes), s => s.Pending?.FormerNodes, WithFormerNodes)
        .Field(tag: 3, KeyKinds.Flag, s => s.TakesRegistrations, (s, v) => s with { TakesRegistrations = v })
        .Field(tag: 4, KeyKinds.Text, s => s.FormerWriter, (s, v) => s with { FormerWriter = v })
        .Field(tag: 5, new KeyKind<LogIndex?>(Entry), s => s.WriterChange, (s, v) => s with { WriterChange = v })
        .Field(tag: 6, new KeyKind<ServiceCheck?>(AddedCheck), s => s.AddedCheck, (s, v) => s with { AddedCheck = v });

    private static readonly KeyTable<ClusterState> ClusterFields = new KeyTable<ClusterState>(ClusterState.Empty)
        .Field(tag: 1, Members, s => s.DrainedMembers, (s, v) => s with { DrainedMembers = v })
        .Field(tag: 2, new LingeringKind(), s => s.Lingering, (s, v) => s with { Lingering = v })
        .Field(tag: 3, GroupBinding.ByGroup, s => s.Bindings, (s, v) => s with { Bindings = v })
        .Field(tag: 6, AddressList, s => s.WithdrawnAddresses, (s, v) => s with { WithdrawnAddresses = v })
        .Field(tag: 7, new KeyKind<FailoverTimes>(FailoverTimes.Fields), s => s.FailoverTimes, (s, v) => s with { FailoverTimes = v })
        .Field(tag: 8, ServiceIds, s => s.ServiceIdsFree, (s, v) => s with { ServiceIdsFree = v })
        .Field(tag: 9, FileDigests, s => s.FormerFiles, (s, v) => s with { FormerFiles = v })
        .Field(tag: 10, new KeyKind<AccessState>(AccessState.Fields), s => s.Access, (s, v) => s with { Access = v })
        .WithFloating(tag: 11, s => s.Floating, (s, v) => s with { Floating = v })
        .Field(tag: 12, ForgottenDrain.List, s => s.ForgottenDrains, (s, v) => s with { ForgottenDrains = v })
        .Field(tag: 13, new KeyKind<LogIndex?>(Entry), s => s.WriterFence, (s, v) => s with { WriterFence = v })
        .Field(tag: 14, new KeyKind<EditHistory>(EditHistory.Fields), s => s.EditHistory, (s, v) => s with { EditHistory = v })
        .Field(tag: 15, KeyKinds.Flag, s => s.Staged?.IgnoresGuards == true, WithUnguardedStaging)
        .Field(tag: 20, KeyKinds.Flag, s => s.IsMachineOnly, (s, v) => s with { IsMachineOnly = v })
        .Field(tag: 21, TokenExpiry.List, s => s.TokenExpiries, (s, v) => s with { TokenExpiries = v })
        .Field(tag: 22, Invitation.List, s => s.Invitations, (s, v) => s with { Invitations = v });

    private static ClusterState WithUnguardedStaging(ClusterState state, bool ignoresGuards) =>
        state.Staged is { } staged ? state with { Staged = staged with { IgnoresGuards = ignoresGuards } } : state;

    private static ushort? FormerPort(scoped ref FieldCodec codec, ushort? port) => codec.U16(port);

    private static LogIndex? Entry(scoped ref FieldCodec codec, LogIndex? index) => codec.Index(index);

    private static ServiceId FreeServiceId(scoped ref FieldCodec codec, ServiceId id) =>
        codec.U16(id.Value) is > 0 and <= ServiceId.Max and var value
            ? new ServiceId(value)
            : throw codec.Bad($"the id of a service must be 1 to {ServiceId.Max}");

    private static FormerCheck FormerCheck(scoped ref FieldCodec codec, FormerCheck? value) => new(
        codec.Bool(value?.Check is not null) ? codec.Tagged(CheckKeys.All, value?.Check) : null,
        (ChangeStage)codec.Choice((byte?)value?.Stage, (byte)ChangeStage.Retrying, "a stage of a change"));

    private static ServiceCheck AddedCheck(scoped ref FieldCodec codec, ServiceCheck? value) => codec.Tagged(CheckKeys.All, value);

    private static ServiceRecord WithFormerCheck(ServiceRecord service, FormerCheck? former) =>
        service.Pending is { IsNew: false } pending ? service with { Pending = pending with { Former = former } } : service;

    private static NodeList FormerNodes(scoped ref FieldCodec codec, NodeList? value) => new(codec.List(
        value?.Items, NodeList.ItemsMax, elementBytesMin: 2, static (scoped ref c, item) => KeyKinds.ListedNode.Code(ref c, item)));

    private static ServiceRecord WithFormerNodes(ServiceRecord service, NodeList? former) =>
        service.Pending is { IsNew: false } pending ? service with { Pending = pending with { FormerNodes = former } } : service;

    /// <param name="read">The record with its fields before the tagged ones.</param>
    private static T WithTagged<T>(scoped ref FieldCodec codec, KeyTable<T> fields, T? value, T read)
        where T : class => codec.IsTagged ? codec.Tagged(fields, value, read) : read;
}
