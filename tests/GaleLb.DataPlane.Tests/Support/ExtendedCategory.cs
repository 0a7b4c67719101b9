using Xunit.Abstractions;
using Xunit.Sdk;

namespace GaleLb;

/// <summary>
/// Gives the category Extended to each test of this project that needs root, because its namespaces take long to set up. The category
/// Short keeps such a test in <c>./build.sh test</c>.
/// </summary>
public sealed class ExtendedCategory : ITraitDiscoverer
{
    public const string TypeName = "GaleLb.ExtendedCategory";
    public const string AssemblyName = "GaleLb.DataPlane.Tests";

    public IEnumerable<KeyValuePair<string, string>> GetTraits(IAttributeInfo traitAttribute) => [new("Category", "Extended")];
}

[TraitDiscoverer(ExtendedCategory.TypeName, ExtendedCategory.AssemblyName)]
public sealed partial class RootFactAttribute : ITraitAttribute;

[TraitDiscoverer(ExtendedCategory.TypeName, ExtendedCategory.AssemblyName)]
public sealed partial class RootTheoryAttribute : ITraitAttribute;
