using System.Collections.Immutable;
using GaleLb.State.Log;
using GaleLb.State.Nodes;
using GaleLb.State.Services;
using GaleLb.State.Settings;

namespace GaleLb.State.Formats;

/// <summary>The end of a snapshot of format version 2: the files of members, and the groups.</summary>
internal static class OwnershipFormat
{
    /// <summary>Whether the snapshot of a state needs this part.</summary>
    public static bool IsNeeded(ClusterState state) => state.MemberFilesLastChange != LogIndex.Zero || !state.Groups.IsEmpty;

    /// <param name="state">The state so far.</param>
    public static ClusterState Ownership(this scoped ref FieldCodec codec, ClusterState state)
    {
        ClusterState? value = codec.IsWriting ? state : null;
        state = state with
        {
            MemberFilesLastChange = codec.Index(value?.MemberFilesLastChange),
            MemberFiles = codec.Map(value?.MemberFiles, MemberFile.MembersMax, 10, Member, file => file.Member),
        };
        ImmutableSortedDictionary<string, GroupRecord> groups =
            codec.Map(value?.Groups, GroupRecord.GroupsMax, 10, Group, group => group.Name, StringComparer.Ordinal);
        state = state with { Groups = groups };
        if (!groups.IsEmpty)
            state = Owners(ref codec, state);
        return IsNeeded(state) ? state : throw codec.Bad("format version 2 without a need for it");
    }

    /// <summary>The group of each service and of each node, in the order of their names.</summary>
    private static ClusterState Owners(scoped ref FieldCodec codec, ClusterState state)
    {
        foreach (ServiceRecord service in state.Services.Values)
        {
            if (Owner(ref codec, state, service.Definition.Group) is var group && group != service.Definition.Group)
            {
                ServiceRecord owned = service with { Definition = service.Definition with { Group = group } };
                // SetItem would keep the present record, which is equal.
                state = state with { Services = state.Services.Remove(service.Name).Add(service.Name, owned) };
            }
        }

        foreach (NodeRecord node in state.Nodes.Values)
        {
            if (Owner(ref codec, state, node.Group) is var group && group != node.Group)
                state = state with { Nodes = state.Nodes.SetItem(node.Name, node with { Group = group }) };
        }

        return state;
    }

    private static string Owner(scoped ref FieldCodec codec, ClusterState state, string value) =>
        codec.Text(value) is var name && name.Length == 0 ? ""
        : state.Groups.GetValueOrDefault(name)?.Name ?? throw codec.Bad($"no group is named '{name}'");

    private static GroupRecord Group(scoped ref FieldCodec codec, GroupRecord? value) => new(
        codec.Text(value?.Name), codec.List(value?.Sources, NodeSource.SourcesMax, 4, static (scoped ref c, source) => c.Source(source)),
        codec.Index(value?.LastChange));

    private static MemberFile Member(scoped ref FieldCodec codec, MemberFile? value) =>
        new(codec.Member(value?.Member), codec.Text(value?.Running), codec.Settings(value?.Taken));
}
