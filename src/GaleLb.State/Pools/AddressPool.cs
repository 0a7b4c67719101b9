using System.Collections.Immutable;
using GaleLb.State.Keys;
using GaleLb.State.Nodes;

namespace GaleLb.State.Pools;

/// <summary>Addresses that groups can claim for their services. <see cref="PoolKeys"/> describes the keys.</summary>
public sealed record AddressPool(string Name, ImmutableArray<AddressRange> Ranges) : Settings.INamedSection
{
    public const int PoolsMax = 64;
    public const int RangesMax = 64;
    public const int NameMax = 63;
    public const int NamespacesMax = 256;
    public const string NamespaceExpected = "a namespace of 1 to 63 lowercase letters, digits and inner '-'";

    /// <summary>Whether claims get its addresses without naming the pool or an address.</summary>
    public bool AutoAssign { get; init; } = true;

    /// <summary>The only namespaces whose claims get new addresses; empty for all.</summary>
    public ImmutableArray<string> Namespaces { get; init; } = [];

    public uint StateVersionMin => Math.Max(StateVersions.Pools, PoolKeys.All.StateVersionMinOf(this));

    /// <summary>Whether Kubernetes allows this name for a namespace.</summary>
    public static bool IsNamespace(string name) =>
        name is { Length: > 0 and <= NameMax } and not (['-', ..] or [.., '-'])
        && name.All(c => c is (>= 'a' and <= 'z') or (>= '0' and <= '9') or '-');

    /// <summary>Returns why a text cannot be the name of a pool; null if it can.</summary>
    public static string? CheckName(string name) =>
        name.Length is > 0 and <= NameMax && char.IsAsciiLetterOrDigit(name[0])
        && name.All(c => char.IsAsciiLetterOrDigit(c) || c is '.' or '_' or '-')
            ? null : $"the name of a pool has 1 to {NameMax} letters, digits, '.', '_' and '-', and begins with a letter or digit";

    /// <summary>Returns the invalid key and the reason; null if these pools can exist together.</summary>
    public static (string Field, string Message)? Check(IReadOnlyList<AddressPool> pools)
    {
        if (pools.Count > PoolsMax)
            return ("pools", $"at most {PoolsMax} pools are possible, not {pools.Count}");
        HashSet<string> names = new(StringComparer.Ordinal);
        foreach (AddressPool pool in pools)
        {
            if ((CheckName(pool.Name) ?? (names.Add(pool.Name) ? null : "another pool has this name")) is { } wrong)
                return ($"pools.{pool.Name}.name", wrong);
            if (pool.Ranges.Length is 0 or > RangesMax)
                return ($"pools.{pool.Name}.addresses", $"1 to {RangesMax} items expected, not {pool.Ranges.Length}");
            if (pool.Ranges.FirstOrDefault(range => range.Check() is not null) is { } unusable)
                return ($"pools.{pool.Name}.addresses", $"{unusable} {unusable.Check()}");
            if (pool.Namespaces.Length > NamespacesMax)
                return ($"pools.{pool.Name}.namespaces", $"at most {NamespacesMax} items expected, not {pool.Namespaces.Length}");
            if (!pool.Namespaces.All(IsNamespace))
                return ($"pools.{pool.Name}.namespaces", $"{NamespaceExpected} expected in each item");
        }

        return FindOverlap(pools) is { } overlap
            ? ($"pools.{pools[overlap.Pool].Name}.addresses", overlap.Message) : null;
    }

    /// <summary>Returns the position of an item that shares addresses with an earlier one; null if there is none.</summary>
    public static (int Pool, int Item, string Message)? FindOverlap(IReadOnlyList<AddressPool> pools)
    {
        (AddressRange Range, (int Pool, int Item) At)[] sorted =
            [.. pools.SelectMany((pool, p) => pool.Ranges.Select((range, i) => (range, (p, i)))).OrderBy(item => item.range.First)];
        foreach (var (one, next) in sorted.Zip(sorted.Skip(1)).Where(pair => pair.First.Range.Overlaps(pair.Second.Range)))
        {
            var (earlier, later) = one.At.CompareTo(next.At) < 0 ? (one, next) : (next, one);
            return (later.At.Pool, later.At.Item,
                $"{later.Range} overlaps {earlier.Range} of pool '{pools[earlier.At.Pool].Name}'; expected every address once");
        }

        return null;
    }

    public bool Contains(IpKey address)
    {
        foreach (AddressRange range in Ranges)
        {
            if (range.Contains(address))
                return true;
        }

        return false;
    }

    /// <summary>Returns the number of addresses of one family.</summary>
    public UInt128 Count(bool v6) => Ranges.Where(range => range.Low.V6 == v6).Aggregate(UInt128.Zero, (sum, range) => sum + range.Size);

    public bool Equals(AddressPool? other) => PoolKeys.All.AreSame(this, other);

    public override int GetHashCode() => HashCode.Combine(Name, Ranges.Length);
}
