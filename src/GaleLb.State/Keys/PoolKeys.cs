using System.Collections.Immutable;
using GaleLb.State.Formats;
using GaleLb.State.Pools;

namespace GaleLb.State.Keys;

/// <summary>The keys of <c>[[pools]]</c>.</summary>
public static class PoolKeys
{
    private static readonly ListKind<AddressRange> RangeList = new(
        new(PoolFormat.Range), AddressPool.RangesMax, "a list of addresses, ranges and prefixes such as [\"203.0.113.10-203.0.113.50\"]");

    private static readonly ListKind<string> NamespaceList =
        new(new TextKind(TextForm.Namespace), AddressPool.NamespacesMax, "a list of namespaces such as [\"ingress\"]");

    public static readonly KeyTable<AddressPool> All = new(new("", []));

    public static readonly Key<AddressPool> Name = All.Add<string>(new(
        tag: 1, "name", new TextKind(TextForm.PoolName), p => p.Name, (p, v) => p with { Name = v })
    {
        Help = "Name of the pool, unique in the cluster.",
        IsRequired = true,
        InDigest = InDigest.Never,
    });

    public static readonly Key<AddressPool> Addresses = All.Add<ImmutableArray<AddressRange>>(new(
        tag: 2, "addresses", RangeList, p => p.Ranges, (p, v) => p with { Ranges = v })
    {
        Help = "Addresses of the pool, which are assigned in this order. No two items of any pools may overlap. A prefix with more than "
            + "two addresses leaves out its first one, and with IPv4 also its last one.",
        IsRequired = true,
        InDigest = InDigest.Always,
    });

    public static readonly Key<AddressPool> AutoAssign = All.Add<bool>(new(
        tag: 3, "auto_assign", KeyKinds.Flag, p => p.AutoAssign, (p, v) => p with { AutoAssign = v })
    {
        Help = "With false, only Services that name the pool or one of its addresses get an address of it. Assigned addresses stay.",
        Since = StateVersions.ReservedPools,
    });

    public static readonly Key<AddressPool> Namespaces = All.Add<ImmutableArray<string>>(new(
        tag: 4, "namespaces", NamespaceList, p => p.Namespaces, (p, v) => p with { Namespaces = v })
    {
        Help = "Only Services of these Kubernetes namespaces get an address of the pool; empty for all. Assigned addresses stay.",
        Since = StateVersions.ReservedPools,
    });
}
