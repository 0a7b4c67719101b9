using System.Reflection;

namespace GaleLb.Platform;

/// <summary>The name and the version of a program.</summary>
/// <param name="Version">The version of its build with the revision, for example "0.2.0+587cd7c".</param>
public sealed record ProgramInfo(string Name, string Version)
{
    /// <summary>The version without the revision.</summary>
    public string Release => Version.Split('+')[0];

    /// <summary>Describes the program that declares a type. Libraries do not know the revision.</summary>
    public static ProgramInfo Of(Type type) => new(
        type.Assembly.GetName().Name!,
        type.Assembly.GetCustomAttribute<AssemblyInformationalVersionAttribute>()?.InformationalVersion ?? "unknown");
}
