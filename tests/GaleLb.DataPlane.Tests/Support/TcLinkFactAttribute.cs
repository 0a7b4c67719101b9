using GaleLb.DataPlane.Programs;
using Xunit.Sdk;

namespace GaleLb.DataPlane.Tests.Support;

/// <summary>A <see cref="TcLinkFactAttribute"/> for theories.</summary>
[AttributeUsage(AttributeTargets.Method)]
[TraitDiscoverer(ExtendedCategory.TypeName, ExtendedCategory.AssemblyName)]
public sealed class TcLinkTheoryAttribute : TheoryAttribute, ITraitAttribute
{
    public TcLinkTheoryAttribute() => Skip = new TcLinkFactAttribute().Skip;
}

/// <summary>A <see cref="RootFactAttribute"/> for tests that need the TC program of a node. They are skipped on older kernels.</summary>
[AttributeUsage(AttributeTargets.Method)]
[TraitDiscoverer(ExtendedCategory.TypeName, ExtendedCategory.AssemblyName)]
public sealed class TcLinkFactAttribute : FactAttribute, ITraitAttribute
{
    public TcLinkFactAttribute()
    {
        if (new RootFactAttribute().Skip is { } reason)
            Skip = reason;
        else if (!IsKnown)
            Skip = $"links in TC are known since Linux {HostRequirements.TcLinkFloor}";
    }

    /// <summary>Whether this kernel supports TC links.</summary>
    public static bool IsKnown => Environment.OSVersion.Version >= HostRequirements.TcLinkFloor;
}
