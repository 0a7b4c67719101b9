using GaleLb.Configuration.Options;
using GaleLb.Configuration.Schema;
using GaleLb.Configuration.Toml;
using GaleLb.State.Settings;

namespace GaleLb.Configuration.Loading;

/// <summary>Converts a parsed file of gale-kube to options, and checks rules between keys.</summary>
internal static class KubeReader
{
    /// <summary>Returns null if there are errors.</summary>
    /// <param name="path">The path of the file, which provides the default group and the start of relative paths.</param>
    public static KubeOptions? Read(TomlTable root, ConfigurationReport report, string path)
    {
        SectionValues values = SectionValues.Read(KubeSchema.Section, root, "", KubeSchema.Sections, report);
        KubeOptions options = KubeSchema.Section.Fill(new(), values);
        if (!values.IsWritten(KubeSchema.Group))
        {
            string name = Path.GetFileName(path);
            options = options with { Group = name.EndsWith(".toml", StringComparison.Ordinal) ? name[..^".toml".Length] : name };
            if (GroupRecord.CheckName(options.Group) is { } wrong)
                values.Error(KubeSchema.Group, $"is missing, and the file's name cannot take its place: {wrong}");
        }

        if (options.CaFile is not null && !values.IsWrong(KubeSchema.Api) && options.Api.Scheme != Uri.UriSchemeHttps)
            values.Warn(KubeSchema.CaFile, "is not used, because api does not begin with https");
        if (options.Pools is { IsDefault: false, Length: > 1 } && options.Pools.Contains(KubeOptions.AllPools))
            values.Error(KubeSchema.Pools, "has \"*\" beside other pools; expected only names, or only \"*\"");
        if (report.HasErrors)
            return null;

        string directory = Path.GetDirectoryName(Path.GetFullPath(path)) ?? "/";
        return options with
        {
            Kubeconfig = options.Kubeconfig is null ? null : Path.Combine(directory, options.Kubeconfig),
            TokenFile = options.TokenFile is null ? null : Path.Combine(directory, options.TokenFile),
            CaFile = options.CaFile is null ? null : Path.Combine(directory, options.CaFile),
        };
    }
}
