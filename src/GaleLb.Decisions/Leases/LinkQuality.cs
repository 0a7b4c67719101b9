namespace GaleLb.Decisions.Leases;

/// <summary>What replicas compare of a <see cref="LinkMeasure"/>. Both are empty for a link that is not measured.</summary>
/// <param name="Loses">The sizes of which the link has lastingly lost too many.</param>
/// <param name="Carries">The sizes of which it has lately lost none.</param>
public readonly record struct LinkQuality(FrameSizes Loses, FrameSizes Carries)
{
    /// <summary>Whether it carries a size that the other one loses, and each further one.</summary>
    public bool Beats(LinkQuality other) => (Carries & other.Loses) != FrameSizes.None && (Carries | other.Loses) == FrameSizes.All;

    public bool Matches(LinkQuality other) => LosesNoMore(other) && Carries.HasFlag(other.Carries);

    public bool LosesNoMore(LinkQuality other) => other.Loses.HasFlag(Loses);
}
