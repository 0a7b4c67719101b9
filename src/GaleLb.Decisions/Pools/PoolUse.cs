using GaleLb.State.Nodes;
using GaleLb.State.Pools;

namespace GaleLb.Decisions.Pools;

/// <summary>The use of the addresses of one family in a pool.</summary>
/// <param name="Assigned">Includes those that were assigned from it and are in no pool now.</param>
/// <param name="Free">The addresses that no group, service or machine has.</param>
public sealed record FamilyUse(bool V6, UInt128 Size, int Assigned, UInt128 Free)
{
    /// <summary>The assigned addresses that are in no pool now.</summary>
    public int Outside { get; init; }
}

/// <summary>A pool with its assignments. One that was removed has no ranges.</summary>
public sealed record PoolUse(AddressPool Pool, IReadOnlyList<PoolAssignment> Assignments, IReadOnlyList<FamilyUse> Families)
{
    /// <summary>Returns the pools in the order of their names, also removed ones of which addresses are still assigned.</summary>
    public static IEnumerable<PoolUse> All(PoolState pools, AddressUsers users)
    {
        ILookup<string, PoolAssignment> assigned = pools.Assigned.Values.ToLookup(pools.PoolOf, StringComparer.Ordinal);
        foreach (string name in pools.Defined.Select(pool => pool.Name).Union(assigned.Select(of => of.Key)).Order(StringComparer.Ordinal))
        {
            AddressPool pool = pools.Find(name) ?? new AddressPool(name, []);
            HashSet<IpKey> used =
            [
                .. assigned[name].Select(a => a.Address).Concat(users.Services.Select(at => at.Key)).Where(pool.Contains),
                .. users.MachinesIn(pool),
            ];
            FamilyUse[] families = [Of(v6: false), Of(v6: true)];
            yield return new PoolUse(pool, [.. assigned[name]], [.. families.Where(family => family.Size > 0 || family.Assigned > 0)]);

            FamilyUse Of(bool v6) => new(
                v6, pool.Count(v6), assigned[name].Count(a => a.Address.V6 == v6), pool.Count(v6) - (uint)used.Count(a => a.V6 == v6))
            {
                Outside = assigned[name].Count(a => a.Address.V6 == v6 && !pool.Contains(a.Address)),
            };
        }
    }
}
