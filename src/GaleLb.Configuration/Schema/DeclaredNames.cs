using System.Collections.Frozen;

namespace GaleLb.Configuration.Schema;

/// <summary>The names of all sections and keys of all programs.</summary>
internal static class DeclaredNames
{
    private static readonly FrozenSet<string> Names = LoadBalancerSchema.Sections.Concat(NodeSchema.Sections).Concat(KubeSchema.Sections)
        .SelectMany(section => section.Keys.SelectMany(key => key.Shape.InnerKeys.Append(key.Name)).Concat(section.Name.Split('.')))
        .ToFrozenSet(StringComparer.Ordinal);

    /// <summary>Cuts a dotted key before its first unknown part. In a line that is no TOML, that part can be a pasted secret.</summary>
    public static string Within(string key) => string.Join('.', key.Split('.').TakeWhile(part => Names.Contains(part.Split('[')[0])));
}
