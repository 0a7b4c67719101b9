using System.Collections.Immutable;
using GaleLb.State;
using GaleLb.State.Commands;
using GaleLb.State.Log;
using GaleLb.State.Nodes;
using GaleLb.State.Pools;

namespace GaleLb.Decisions.Pools;

/// <summary>A group's request for one address. The key and the family identify it.</summary>
public sealed record AddressClaim(string Key, bool V6)
{
    /// <summary>The address must be of this pool.</summary>
    public string? Pool { get; init; }

    /// <summary>Only this address will do.</summary>
    public IpKey? Address { get; init; }

    /// <summary>The first choice, if the claim has no address yet.</summary>
    public IpKey? Preferred { get; init; }

    /// <summary>Why the request for this claim could not be read. It then keeps what it has.</summary>
    public string? Fault { get; init; }

    public (string Key, bool V6) Id => (Key, V6);

    /// <summary>The part of the key before its first '/'; empty if it has none.</summary>
    public string Namespace => Key[..Math.Max(0, Key.IndexOf('/', StringComparison.Ordinal))];
}

/// <summary>What a claim gets. It can have both: a refusal of its request, and the address that it had before.</summary>
public sealed record ClaimResult(AddressClaim Claim, PoolAssignment? Assignment, string? Refusal);

/// <summary>
/// Chooses the addresses for all claims of a group. The replica that has the request does this, and the log gets only the outcome. So the
/// choice can use what only replicas know, and can change without a new state version.
/// </summary>
public sealed class ClaimPlanner
{
    private readonly PoolState _before;
    private readonly AddressUsers _users;
    private readonly string _group;
    private readonly IReadOnlyList<string> _pools;
    private readonly Dictionary<(string Key, bool V6), PoolAssignment> _held;
    private readonly Dictionary<IpKey, PoolAssignment> _assigned;
    private readonly Dictionary<(string Key, bool V6), IpKey> _former = [];

    /// <summary>Oldest first.</summary>
    private readonly List<IpKey> _freed;

    /// <summary>The addresses that claims name or had before. Other claims get them only if nothing else is left.</summary>
    private readonly SortedSet<IpKey> _requested = [];

    /// <summary>Where the search in each pool continues, so that it passes each address that is in use only once.</summary>
    private readonly Dictionary<(string Pool, bool V6), IEnumerator<IpKey>> _searches = [];

    private ClaimPlanner(ClusterState state, AddressUsers users, string group, IReadOnlyList<string> pools)
    {
        (_before, _users, _group, _pools) = (state.Pools, users, group, pools);
        _held = _before.Of(group).ToDictionary(assignment => (assignment.Key, assignment.Address.V6));
        _assigned = new Dictionary<IpKey, PoolAssignment>(_before.Assigned);
        _freed = [.. _before.Freed.Select(freed => freed.Address)];
        foreach (PoolAssignment freed in _before.Freed.Where(freed => freed.Group == group))
            _former[(freed.Key, freed.Address.V6)] = freed.Address;
    }

    /// <summary>Returns the command that gives a group these claims and no others, and the result of each claim.</summary>
    /// <param name="pools">The names of the pools that new addresses come from, in order.</param>
    /// <param name="claims">No two have the same key and family.</param>
    public static (ChangeClaims Command, ImmutableArray<ClaimResult> Results) Plan(
        ClusterState state, AddressUsers users, string group, IReadOnlyList<string> pools, IReadOnlyList<AddressClaim> claims)
    {
        ClaimPlanner planner = new(state, users, group, pools);
        ImmutableArray<ClaimResult> results = planner.Serve(claims);
        PoolAssignment[] before = [.. state.Pools.Of(group)], after = [.. results.Select(r => r.Assignment).OfType<PoolAssignment>()];
        ChangeClaims command = new(
            group, state.Groups.GetValueOrDefault(group)?.AddressesChange ?? LogIndex.Zero, Request: 0,
            [.. before.Except(after).Select(assignment => assignment.Address)],
            [.. after.Except(before).Select(assignment => new KeyAddress(assignment.Key, assignment.Address))]);
        return (command, results);
    }

    private static string Family(bool v6) => v6 ? "IPv6" : "IPv4";

    private ImmutableArray<ClaimResult> Serve(IReadOnlyList<AddressClaim> claims)
    {
        foreach (PoolAssignment missing in _before.Of(_group).ExceptBy(claims.Select(claim => claim.Id), a => (a.Key, a.Address.V6)))
            Release(missing);
        _requested.UnionWith(claims.Where(claim => !IsServed(claim))
            .SelectMany(claim => new[] { claim.Address, claim.Preferred, FormerOf(claim) }).OfType<IpKey>());
        string?[] refusals = new string?[claims.Count];

        // A claim that moves to another address frees one, which an earlier claim may wait for.
        for (int freed = -1; freed != _freed.Count;)
        {
            freed = _freed.Count;
            _searches.Clear();
            for (int i = 0; i < claims.Count; i++)
                refusals[i] = claims[i].Fault ?? PoolAssignment.CheckKey(claims[i].Key) ?? (IsServed(claims[i]) ? null : Serve(claims[i]));
        }

        return [.. claims.Select((claim, i) => new ClaimResult(claim, _held.GetValueOrDefault(claim.Id), refusals[i]))];
    }

    private bool IsServed(AddressClaim claim)
    {
        if (!_held.TryGetValue(claim.Id, out PoolAssignment? held))
            return false;
        if (claim.Address is { } named && named != held.Address)
            return false;
        return claim.Pool is null || _before.IsOf(held, claim.Pool);
    }

    private IpKey? FormerOf(AddressClaim claim) => _former.TryGetValue(claim.Id, out IpKey address) ? address : null;

    /// <summary>Returns the refusal; null if the claim has got an address.</summary>
    private string? Serve(AddressClaim claim)
    {
        IReadOnlyList<string> names = claim.Pool is null ? _pools : [claim.Pool];
        AddressPool[] pools = [.. names.Select(_before.Find).OfType<AddressPool>()];
        if (names.Count == 0)
            return "no pool is given that the address could come from";
        if (pools.Length == 0)
            return $"no pool is named {Join(names)}";
        if (claim.Pool is not null && !_pools.Contains(claim.Pool))
            return $"group '{_group}' takes no addresses from pool '{claim.Pool}'{(_pools.Count > 0 ? $", only from {Join(_pools)}" : "")}";
        if (!_held.ContainsKey(claim.Id) && (_held.Count >= PoolState.AssignedToGroupMax || _assigned.Count >= PoolState.AssignedMax))
            return $"a group can have at most {PoolState.AssignedToGroupMax} addresses, and all groups together {PoolState.AssignedMax}";
        if (claim.Address is { } named && FindObstacle(claim, named, pools) is { } obstacle)
            return obstacle;
        if ((claim.Address ?? ChooseAddress(claim, pools)) is not { } address)
            return DescribeShortage(claim, names, pools);
        Assign(claim, address);
        return null;
    }

    /// <summary>Returns the preferred address, the former one, or the next free one of the pools; null if none is free.</summary>
    private IpKey? ChooseAddress(AddressClaim claim, AddressPool[] pools)
    {
        foreach (IpKey address in new[] { _held.ContainsKey(claim.Id) ? null : claim.Preferred, FormerOf(claim) }.OfType<IpKey>())
        {
            if (FindObstacle(claim, address, pools) is null)
                return address;
        }

        foreach (AddressPool pool in pools.Where(pool => FindReservation(claim, pool) is null))
        {
            if (!_searches.TryGetValue((pool.Name, claim.V6), out IEnumerator<IpKey>? search))
                _searches[(pool.Name, claim.V6)] = search = Candidates(pool, claim.V6).Where(IsUnused).GetEnumerator();
            if (search.MoveNext())
                return search.Current;
        }

        return null;
    }

    private static string DescribeShortage(AddressClaim claim, IReadOnlyList<string> names, AddressPool[] pools)
    {
        List<string> reasons = [];
        if (Array.FindAll(pools, pool => FindReservation(claim, pool) is null) is { Length: > 0 } open)
        {
            reasons.Add(open.Any(pool => pool.Count(claim.V6) > 0)
                ? $"no {Family(claim.V6)} address is free in {Describe(open)}"
                : $"there are no {Family(claim.V6)} addresses in {Describe(open)}");
        }

        reasons.AddRange(pools.Select(pool => FindReservation(claim, pool)).OfType<string>());
        if (names.Except(pools.Select(pool => pool.Name)).ToArray() is { Length: > 0 } unknown)
            reasons.Add($"no pool is named {Join(unknown)}");
        return string.Join("; ", reasons);
    }

    /// <summary>Returns why a pool gives a claim no new address; null if it does.</summary>
    private static string? FindReservation(AddressClaim claim, AddressPool pool)
    {
        if (!pool.Namespaces.IsEmpty && !pool.Namespaces.Contains(claim.Namespace))
            return $"pool '{pool.Name}' is reserved for other namespaces";
        return !pool.AutoAssign && claim is { Pool: null, Address: null }
            ? $"pool '{pool.Name}' is used only if it or one of its addresses is named" : null;
    }

    private static string Join(IEnumerable<string> names) => string.Join(" or ", names.Select(name => $"'{name}'"));

    private static string Describe(AddressPool[] pools) => $"pool {Join(pools.Select(pool => pool.Name))}";

    private string? FindObstacle(AddressClaim claim, IpKey address, AddressPool[] pools)
    {
        if (address.V6 != claim.V6)
            return $"{address.ToAddress()} is no {Family(claim.V6)} address";
        if (Array.Find(pools, pool => pool.Contains(address)) is not { } containing)
            return $"{address.ToAddress()} is not in {Describe(pools)}";
        // Clients already use an address that is adopted, so it stays like one that was assigned before the reservation.
        bool isAdopted = address == claim.Preferred && !_held.ContainsKey(claim.Id);
        if (!isAdopted && FindReservation(claim, containing) is { } reservation)
            return reservation;
        if (_assigned.GetValueOrDefault(address) is not { } taken)
            return _users.FindObstacle(address, _group);
        string owner = taken.Group == _group ? taken.Key : $"group '{taken.Group}'";
        return $"{address.ToAddress()} is assigned to {owner}";
    }

    /// <summary>Returns the addresses that nobody has had, then the freed ones, and at last those that other claims ask for.</summary>
    private IEnumerable<IpKey> Candidates(AddressPool pool, bool v6)
    {
        HashSet<IpKey> later = [.. _freed, .. _requested];
        IpKey[] known = [.. _freed.Except(_requested), .. _requested];
        IEnumerable<IpKey> unclaimed =
            pool.Ranges.Where(range => range.Low.V6 == v6).SelectMany(range => range.Addresses()).Where(a => !later.Contains(a));
        return unclaimed.Concat(known.Where(address => address.V6 == v6 && pool.Contains(address)));
    }

    private bool IsUnused(IpKey address) =>
        !_assigned.ContainsKey(address) && !_users.Services.Contains(address) && _users.FindMachine(address) is null;

    /// <summary>Gives the claim an address, and releases the one that it had.</summary>
    private void Assign(AddressClaim claim, IpKey address)
    {
        if (_held.GetValueOrDefault(claim.Id) is { } present)
            Release(present);
        _held[claim.Id] = _assigned[address] = new PoolAssignment(address, _group, claim.Key, _before.FindContaining(address)!.Name);
    }

    private void Release(PoolAssignment assignment)
    {
        _held.Remove((assignment.Key, assignment.Address.V6));
        _assigned.Remove(assignment.Address);
        _freed.Add(assignment.Address);
    }
}
