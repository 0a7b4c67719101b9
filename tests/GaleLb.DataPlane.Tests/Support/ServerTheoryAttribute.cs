using Xunit.Sdk;

namespace GaleLb.DataPlane.Tests.Support;

/// <summary>A <see cref="RootTheoryAttribute"/> that runs a server of the distribution. It is skipped if that is not unpacked.</summary>
[AttributeUsage(AttributeTargets.Method)]
[TraitDiscoverer(ExtendedCategory.TypeName, ExtendedCategory.AssemblyName)]
public sealed class ServerTheoryAttribute : TheoryAttribute, ITraitAttribute
{
    /// <param name="program">The name of the program, which is also that of the package.</param>
    public ServerTheoryAttribute(string program)
    {
        if (new RootFactAttribute().Skip is { } reason)
            Skip = reason;
        else if (!File.Exists($"{Unpacked}/usr/sbin/{program}"))
            Skip = $"{program} is missing: sudo ./build.sh deps";
    }

    /// <summary>The files of the packages. They are not installed, because that would start their services.</summary>
    public static string Unpacked { get; } = Path.GetFullPath("../../../../../.build/bench/servers", AppContext.BaseDirectory);

    /// <summary>The directories of their libraries, for LD_LIBRARY_PATH.</summary>
    public static string Libraries => string.Join(
        ':', Directory.EnumerateFiles(Unpacked, "lib*.so*", new EnumerationOptions
        {
            RecurseSubdirectories = true,
            AttributesToSkip = FileAttributes.ReparsePoint,
        }).Select(Path.GetDirectoryName).Distinct());
}
