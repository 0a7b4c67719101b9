using System.Collections.Immutable;
using System.Net;
using GaleLb.State.Commands;
using GaleLb.State.Events;
using GaleLb.State.Log;
using GaleLb.State.Nodes;
using GaleLb.State.Pools;
using GaleLb.State.Settings;
using GaleLb.State.Texts;

namespace GaleLb.State.Rules;

/// <summary>Changes the pools with the files, and assigns their addresses to groups.</summary>
internal static class PoolRules
{
    /// <inheritdoc cref="NamedSections.After"/>
    public static ImmutableArray<AddressPool> After(
        ClusterState state, ClusterSettings next, IEnumerable<AddressPool> wanted, bool prunes = false) =>
        NamedSections.After(state.Pools.Defined, state.Baseline.Pools, next.Pools, wanted, prunes);

    /// <summary>Returns the same for staged settings, which set only the pools that they change.</summary>
    public static ImmutableArray<AddressPool> After(ClusterState state, ClusterSettings next) =>
        After(state, next, next.Pools.Except(state.Baseline.Pools));

    /// <summary>Refuses pools that cannot be in effect together.</summary>
    public static CommandAnswer? Check(Transition t, ImmutableArray<AddressPool> pools) =>
        AddressPool.Check(pools) is { } wrong ? t.Conflict(wrong.Message, wrong.Field) : null;

    /// <summary>Refuses addresses that are assigned to another group than <paramref name="owner"/>, which is empty for none.</summary>
    public static CommandAnswer? CheckUse(Transition t, ImmutableArray<IPAddress> addresses, string owner, string field)
    {
        foreach (IPAddress address in addresses)
        {
            if (t.State.Pools.Assigned.GetValueOrDefault(IpKey.Of(address)) is { } assigned && assigned.Group != owner)
                return t.Conflict($"{address} is assigned to group '{assigned.Group}', so only its services can have it", field);
        }

        return null;
    }

    public static CommandAnswer Apply(Transition t, ChangeClaims command) => t.Attempt(() =>
    {
        string name = command.Group;
        GroupRecord? group = t.State.Groups.GetValueOrDefault(name);
        if (GroupRecord.CheckName(name) is { } wrong)
            return t.Invalid("name", wrong);
        if ((group?.AddressesChange ?? LogIndex.Zero) != command.Seen)
            return t.Stale($"the addresses of group '{name}' have changed since index {command.Seen}");
        if (command.IsEmpty)
            return t.Ok(TextCode.NothingToChange);
        if (group is null && t.State.Groups.Count >= GroupRecord.GroupsMax)
            return t.Conflict($"at most {GroupRecord.GroupsMax} groups are possible");
        HashSet<IpKey> released = [.. command.Released];
        PoolAssignment[] ending = [.. t.State.Pools.Of(name).Where(assigned => released.Contains(assigned.Address))];
        if (ending.Length != command.Released.Length)
            return t.Invalid("claims", $"group '{name}' can release only its own addresses");

        if (group is null)
            t.Record(EventKind.SettingsChanged, $"group {name}", TextCode.Ordered);
        group = (group ?? new GroupRecord(name, [], t.Index)) with { AddressesChange = t.Index };
        t.State = t.State with { Groups = t.State.Groups.SetItem(name, group) };
        Release(t, ending);
        return Assign(t, command) ?? t.Ok();
    });

    public static void Release(Transition t, IEnumerable<PoolAssignment> ending)
    {
        PoolState pools = t.State.Pools;
        foreach (PoolAssignment assigned in ending)
        {
            ImmutableList<PoolAssignment> freed = pools.Freed.Count < PoolState.FreedMax ? pools.Freed : pools.Freed.RemoveAt(0);
            pools = pools with { Assigned = pools.Assigned.Remove(assigned.Address), Freed = freed.Add(assigned) };
            Record(t, EventKind.PoolAddressReleased, assigned);
        }

        t.State = t.State with { Pools = pools };
    }

    /// <summary>Returns the refusal; null if there is none. What another entry has caused since the plan makes the plan stale.</summary>
    private static CommandAnswer? Assign(Transition t, ChangeClaims command)
    {
        PoolState pools = t.State.Pools;
        AddressUsers users = new(t.State, ImmutableDictionary<IpKey, string>.Empty);
        HashSet<(string, bool)> keys = [.. pools.Of(command.Group).Select(assigned => (assigned.Key, assigned.Address.V6))];
        foreach ((string key, IpKey address) in command.Assigned)
        {
            if ((PoolAssignment.CheckKey(key) ?? (keys.Add((key, address.V6)) ? null : $"'{key}' already has an address")) is { } wrong)
                return t.Invalid("claims", wrong);
            if (pools.FindContaining(address) is not { } pool)
                return t.Stale($"{address.ToAddress()} is in no pool");
            if (pools.Assigned.GetValueOrDefault(address) is { } taken)
                return t.Stale($"{address.ToAddress()} is assigned to group '{taken.Group}'");
            if (users.FindObstacle(address, command.Group) is { } obstacle)
                return t.Stale(obstacle);
            if (keys.Count > PoolState.AssignedToGroupMax || pools.Assigned.Count >= PoolState.AssignedMax)
                return t.Stale("the limit of assigned addresses is reached");
            PoolAssignment assigned = new(address, command.Group, key, pool.Name);
            pools = pools with { Assigned = pools.Assigned.Add(address, assigned) };
            Record(t, EventKind.PoolAddressAssigned, assigned);
        }

        t.State = t.State with { Pools = pools with { Freed = pools.Freed.RemoveAll(freed => pools.Assigned.ContainsKey(freed.Address)) } };
        return null;
    }

    private static void Record(Transition t, EventKind kind, PoolAssignment assigned) =>
        t.Record(kind, assigned.Address.ToAddress().ToString(), new(TextCode.PoolAddress, assigned.Key, assigned.Group, assigned.Pool));
}
