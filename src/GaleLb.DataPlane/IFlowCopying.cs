using GaleLb.DataPlane.Copies;

namespace GaleLb.DataPlane;

/// <summary>Supplies the parts that copy flows between replicas. Thread-safe.</summary>
public interface IFlowCopying
{
    /// <summary>Copies flows from and to other replicas; null unless <see cref="DataPlaneOptions.CopyFlows"/> is set.</summary>
    IFlowCopier? Copier { get; }

    /// <summary>Copies L2 and L3 flows from and to other replicas; null if this replica forwards nothing.</summary>
    IDirectCopier? DirectCopier { get; }
}
