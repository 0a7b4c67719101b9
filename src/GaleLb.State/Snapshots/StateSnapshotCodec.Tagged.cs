using GaleLb.State.Commands;
using GaleLb.State.Formats;
using GaleLb.State.Forwarding;
using GaleLb.State.Keys;
using GaleLb.State.Log;
using GaleLb.State.Nodes;
using GaleLb.State.Services;

namespace GaleLb.State.Snapshots;

// From state version 8 on, a node, a service and the whole state end with tagged fields. New parts of the state belong here.
public static partial class StateSnapshotCodec
{
    private static readonly ListKind<string> ServiceNames = new(KeyKinds.Text, ForwardingTable.ServicesMax);

    private static readonly ListKind<MemberId> Members =
        new(new(static (scoped ref codec, member) => codec.Member(member)), SetMemberDrain.MembersMax);

    private static readonly KeyTable<NodeRecord> NodeFields = new KeyTable<NodeRecord>(
            new() { Name = "", Instance = 0, Place = null, Phase = default, PhaseSince = default, RegisteredIndex = default })
        .Field(tag: 1, ServiceNames, n => n.Bypassed, (n, v) => n with { Bypassed = v });

    private static readonly KeyTable<ServiceRecord> ServiceFields = new(
        new() { Definition = ServiceKeys.All.Blank, Endpoints = [], LastChange = default });

    private static readonly KeyTable<ClusterState> ClusterFields = new KeyTable<ClusterState>(ClusterState.Empty)
        .Field(tag: 1, Members, s => s.DrainedMembers, (s, v) => s with { DrainedMembers = v });

    /// <param name="read">The record with its fields before the tagged ones.</param>
    private static T WithTagged<T>(scoped ref FieldCodec codec, KeyTable<T> fields, T? value, T read)
        where T : class => codec.IsTagged ? codec.Tagged(fields, value, read) : read;
}
