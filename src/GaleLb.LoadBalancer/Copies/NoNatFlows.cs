using System.Collections.Immutable;
using GaleLb.DataPlane.Copies;
using GaleLb.DataPlane.Layout;

namespace GaleLb.LoadBalancer.Copies;

/// <summary>An L4 table without room, for streams that have only L2 and L3 flows because one side's source addresses do not move.</summary>
internal sealed class NoNatFlows : IFlowCopier
{
    public static readonly NoNatFlows Instance = new();

    public ImmutableHashSet<GaleAddress> Sources => [];

    public ImmutableHashSet<GaleAddress> AllSources => [];

    public int Sets => 0;

    public uint NowMs => 0;

    public void ReadChanged(ICollection<FlowRecord> found, int ageMs)
    {
    }

    public void ReadSets(int first, int count, ImmutableHashSet<GaleAddress> from, ICollection<FlowRecord> found)
    {
    }

    public ushort NextNumber() => 1;

    public int Insert(ReadOnlySpan<FlowRecord> flows, ushort copied) => flows.Length;

    public void Forget(IReadOnlySet<GaleAddress> from, ushort current, uint sinceMs, Predicate<GaleAddress> isSpared)
    {
    }
}
