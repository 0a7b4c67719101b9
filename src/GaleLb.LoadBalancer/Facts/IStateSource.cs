using GaleLb.State;

namespace GaleLb.LoadBalancer.Facts;

/// <summary>Supplies the replicated state to parts that only read it. The replica's StateStore is the source.</summary>
internal interface IStateSource
{
    /// <summary>The state after the last applied entry. It is immutable, and safe on any thread.</summary>
    ClusterState State { get; }
}
