using GaleLb.DataPlane.Probes;

namespace GaleLb.LoadBalancer.Nodes.Checks;

/// <summary>The signs of life of a machine, for a check that passes on silence.</summary>
internal sealed class LifeRecord
{
    /// <summary>The signs that the machine gave when it last gave any.</summary>
    public LifeSigns Signs { get; private set; }

    /// <summary>Whether it gave none of them in the last check.</summary>
    public bool LacksSigns { get; private set; }

    /// <summary>Whether the machine itself has answered in the last check. A router or a cloud may answer ARP for it.</summary>
    public bool HasAnswered => !LacksSigns && (Signs & (LifeSigns.Echo | LifeSigns.Answer)) != LifeSigns.None;

    public void Note(LifeSigns signs, bool lacksAll) => (Signs, LacksSigns) = (signs, lacksAll);
}
