using System.Collections.Immutable;
using GaleLb.State.Nodes;

namespace GaleLb.State.Pools;

/// <summary>An address of a pool that a group has for one of its keys. A key has at most one of each family.</summary>
/// <param name="Pool">The pool that it was assigned from, which may have changed or gone since.</param>
public sealed record PoolAssignment(IpKey Address, string Group, string Key, string Pool)
{
    public const int KeyMax = 512;

    /// <summary>Returns why a text cannot be a key; null if it can.</summary>
    public static string? CheckKey(string key) => key.Length is > 0 and <= KeyMax && key.All(c => c is >= ' ' and < '\x7F')
        ? null : $"a key has 1 to {KeyMax} printable ASCII characters";
}

/// <summary>The pools that are in effect, and what became of their addresses.</summary>
public sealed record PoolState
{
    public const int AssignedMax = 8192;

    /// <summary>Less than <see cref="AssignedMax"/>, so that one group cannot block all others.</summary>
    public const int AssignedToGroupMax = 2048;
    public const int FreedMax = 4096;

    public static readonly PoolState Empty = new();

    /// <summary>In the order of their names. They are those of the baseline, unless a backup has brought others.</summary>
    public ImmutableArray<AddressPool> Defined { get; init; } = [];

    public ImmutableSortedDictionary<IpKey, PoolAssignment> Assigned { get; init; } =
        ImmutableSortedDictionary<IpKey, PoolAssignment>.Empty;

    /// <summary>The last <see cref="FreedMax"/> assignments that ended and whose addresses were not assigned since, oldest first.</summary>
    public ImmutableList<PoolAssignment> Freed { get; init; } = [];

    public AddressPool? Find(string name) => Defined.FirstOrDefault(pool => pool.Name == name);

    public AddressPool? FindContaining(IpKey address) => Defined.FirstOrDefault(pool => pool.Contains(address));

    public IEnumerable<PoolAssignment> Of(string group) => Assigned.Values.Where(assignment => assignment.Group == group);

    /// <summary>Returns the pool that has the address now, or else the one that it was assigned from.</summary>
    public string PoolOf(PoolAssignment assignment) => FindContaining(assignment.Address)?.Name ?? assignment.Pool;

    /// <summary>Whether the address was assigned from a pool, or is in it now.</summary>
    public bool IsOf(PoolAssignment assignment, string pool) => assignment.Pool == pool || Find(pool)?.Contains(assignment.Address) == true;
}
