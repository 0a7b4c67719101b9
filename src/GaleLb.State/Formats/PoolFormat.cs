using System.Collections.Immutable;
using GaleLb.State.Commands;
using GaleLb.State.Keys;
using GaleLb.State.Log;
using GaleLb.State.Nodes;
using GaleLb.State.Pools;
using GaleLb.State.Settings;
using GaleLb.State.Texts;

namespace GaleLb.State.Formats;

/// <summary>Encodes pools and claims, and the end of a snapshot of format version 3.</summary>
internal static class PoolFormat
{
    /// <summary>Whether the snapshot of a state needs this part.</summary>
    public static bool IsNeeded(ClusterState state) =>
        state.Pools is not { Defined.IsEmpty: true, Assigned.IsEmpty: true, Freed.IsEmpty: true }
        || state.Groups.Values.Any(group => group.AddressesChange != LogIndex.Zero);

    public static ImmutableArray<AddressPool> Pools(this scoped ref FieldCodec codec, ImmutableArray<AddressPool>? value) =>
        codec.List(value, AddressPool.PoolsMax, 6, Pool);

    /// <summary>An empty text in place of the name says that the pool follows as tagged fields.</summary>
    public static AddressPool Pool(scoped ref FieldCodec codec, AddressPool? value)
    {
        string name = codec.Text(codec.IsTagged && NeedsTags(value) ? "" : value?.Name);
        if (name.Length > 0 || !codec.IsTagged)
            return new(name, codec.List(value?.Ranges, AddressPool.RangesMax, 11, Range));
        AddressPool pool = codec.Tagged(PoolKeys.All, value);
        return NeedsTags(pool) ? pool : throw codec.Bad(TextCode.RedundantFlags);

        static bool NeedsTags(AddressPool? pool) => pool is { StateVersionMin: >= StateVersions.ReservedPools } or { Name: "" };
    }

    public static ChangeClaims Claims(this scoped ref FieldCodec codec, ChangeClaims? value) => new(
        codec.Text(value?.Group), codec.Index(value?.Seen), codec.U64(value?.Request),
        codec.List(value?.Released, PoolState.AssignedToGroupMax, 5, static (scoped ref c, address) => Key(ref c, address)),
        codec.List(
            value?.Assigned, PoolState.AssignedToGroupMax, 7,
            static (scoped ref c, item) => new KeyAddress(c.Text(item?.Key), Key(ref c, item?.Address))));

    /// <param name="state">The state so far, with its groups.</param>
    public static ClusterState PoolsOfState(this scoped ref FieldCodec codec, ClusterState state)
    {
        PoolState? value = codec.IsWriting ? state.Pools : null;
        PoolState pools = new()
        {
            Defined = codec.Pools(value?.Defined),
            Assigned = codec.Map(value?.Assigned, PoolState.AssignedMax, 11, Assignment, assignment => assignment.Address),
            Freed = codec.Sequence(value?.Freed, PoolState.FreedMax, 11, Assignment),
        };
        ImmutableSortedDictionary<string, GroupRecord> groups = state.Groups;
        foreach (GroupRecord group in state.Groups.Values)
            groups = groups.SetItem(group.Name, group with { AddressesChange = codec.Index(group.AddressesChange) });
        state = state with { Pools = pools, Groups = groups };
        return codec.IsWriting || FindFault(state) is not { } fault ? state : throw codec.Bad(fault);
    }

    private static string? FindFault(ClusterState state)
    {
        HashSet<(string, string, bool)> keys = [];
        foreach (PoolAssignment assigned in state.Pools.Assigned.Values)
        {
            if (!state.Groups.ContainsKey(assigned.Group))
                return $"no group is named '{assigned.Group}'";
            if (!keys.Add((assigned.Group, assigned.Key, assigned.Address.V6)))
                return $"the key '{assigned.Key}' has two addresses of one family";
        }

        return IsNeeded(state) ? AddressPool.Check(state.Pools.Defined)?.Message : "format version 3 without a need for it";
    }

    public static AddressRange Range(scoped ref FieldCodec codec, AddressRange? value) =>
        new(Key(ref codec, value?.Low), Key(ref codec, value?.High), codec.Bool(value?.IsPrefix));

    private static PoolAssignment Assignment(scoped ref FieldCodec codec, PoolAssignment? value) =>
        new(Key(ref codec, value?.Address), codec.Text(value?.Group), codec.Text(value?.Key), codec.Text(value?.Pool));

    private static IpKey Key(scoped ref FieldCodec codec, IpKey? value) => IpKey.Of(codec.Address(value?.ToAddress()));
}
