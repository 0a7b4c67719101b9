using System.Collections.Immutable;
using GaleLb.Decisions.Preview;
using GaleLb.State;
using GaleLb.State.Settings;

namespace GaleLb.Decisions.History;

/// <summary>Whether an item exists only in the second state, only in the first one, or in both with different fields.</summary>
public enum Change : byte
{
    Added,
    Removed,
    Changed,
}

/// <summary>The values of one field in the two states; null if a state does not have the field.</summary>
public readonly record struct FieldDifference(string Field, string? From, string? To);

/// <summary>A node, service, ban or block that differs between two states, with the different fields.</summary>
public sealed record ItemDifference(string Id, Change Change, ImmutableArray<FieldDifference> Fields);

/// <summary>
/// The differences between two states of a cluster, with the names that the configuration and the REST API use. Lists are in order of their
/// keys. Index, time, events and stored responses always differ and are omitted.
/// </summary>
/// <param name="Settings">Differences in the current, baseline and staged settings.</param>
/// <param name="Slots">Ring slots that belong to another node.</param>
public sealed record StateDifference(
    ImmutableArray<FieldDifference> Settings, ImmutableArray<ItemDifference> Services, ImmutableArray<ItemDifference> Nodes,
    ImmutableArray<ItemDifference> Blacklist, ImmutableArray<ItemDifference> Blocks, ImmutableArray<ServiceImpact> Slots)
{
    public static StateDifference Between(ClusterState from, ClusterState to) => new(
        Fields(StateFields.Of(from), StateFields.Of(to)),
        Items(from.Services, to.Services, StateFields.Of),
        Items(from.Nodes, to.Nodes, StateFields.Of),
        Items(from.Blacklist, to.Blacklist, StateFields.Of),
        Items(from.Blocks, to.Blocks, StateFields.Of),
        CommandPreview.Moves(from, to));

    private static ImmutableArray<ItemDifference> Items<TKey, TValue>(
        ImmutableSortedDictionary<TKey, TValue> from, ImmutableSortedDictionary<TKey, TValue> to, Func<TValue, List<Setting>> fields)
        where TKey : notnull
        where TValue : class
    {
        ImmutableArray<ItemDifference>.Builder differences = ImmutableArray.CreateBuilder<ItemDifference>();
        if (ReferenceEquals(from, to))
            return differences.ToImmutable();
        foreach (TKey key in from.Keys.Union(to.Keys).Order(from.KeyComparer))
        {
            TValue? before = from.GetValueOrDefault(key);
            TValue? after = to.GetValueOrDefault(key);
            if (ReferenceEquals(before, after))
                continue;
            ImmutableArray<FieldDifference> changed = Fields(before is null ? [] : fields(before), after is null ? [] : fields(after));
            if (!changed.IsEmpty)
            {
                Change ofExisting = after is null ? Change.Removed : Change.Changed;
                differences.Add(new ItemDifference(key.ToString()!, before is null ? Change.Added : ofExisting, changed));
            }
        }

        return differences.ToImmutable();
    }

    private static ImmutableArray<FieldDifference> Fields(List<Setting> from, List<Setting> to)
    {
        from.Sort((a, b) => string.CompareOrdinal(a.Key, b.Key));
        to.Sort((a, b) => string.CompareOrdinal(a.Key, b.Key));
        return
        [
            .. SettingsDigest.Compare([.. from], [.. to]).Select(d => new FieldDifference(d.Key, d.Ours, d.Theirs)),
        ];
    }
}
