using System.Collections.Immutable;
using GaleLb.E2E.Tests.Harness;

namespace GaleLb.E2E.Tests.Partitions;

/// <summary>A kind of cluster whose links fail. Replica 1 leads at first.</summary>
/// <param name="Holder">The replica that has the service addresses at first; 0 with BGP.</param>
/// <param name="HasWitness">Whether replica 3 is a witness.</param>
internal sealed record Variant(string Name, int Holder = 0, bool HasWitness = false, bool HasStaticNodes = false)
{
    public static readonly ImmutableArray<Variant> All =
    [
        new("bgp"),
        new("arp", Holder: 1),
        new("arp-holder2", Holder: 2),
        new("witness-bgp", HasWitness: true),
        new("witness-arp", Holder: 1, HasWitness: true),
        new("static", HasStaticNodes: true),
    ];

    public bool HasBgp => Holder == 0;

    /// <summary>The replicas that forward packets.</summary>
    public ImmutableArray<int> Balancers => HasWitness ? Cluster.AllReplicas.Remove(3) : Cluster.AllReplicas;

    /// <summary>Whether replicas 2 and 3 are alike at first, so that a set says nothing new when they change places.</summary>
    public bool IsSymmetric => !HasWitness && Holder != 2;
}
