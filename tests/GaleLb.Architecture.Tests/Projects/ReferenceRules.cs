namespace GaleLb.Architecture.Tests.Projects;

/// <summary>
/// Checks the references between projects: they must point towards the pure projects, and only executables may refer to all libraries.
/// </summary>
internal static class ReferenceRules
{
    private static readonly string[] Pure = ["GaleLb.State", "GaleLb.Decisions"];
    private static readonly string[] Basic = ["GaleLb.State", "GaleLb.Platform"];
    private static readonly string[] PurePackages = ["System.IO.Hashing"];
    private static readonly string[] Edges = ["GaleLb.Api", "GaleLb.Rpc", "GaleLb.DataPlane", "GaleLb.Configuration", "GaleLb.Checks"];
    private static readonly string[] Libraries = [.. Basic, .. Edges, "GaleLb.Storage"];

    /// <summary>The allowed references of each project. The test fails for a project under src that is not listed here.</summary>
    private static readonly Dictionary<string, string[]> Allowed = new(StringComparer.Ordinal)
    {
        ["GaleLb.Api"] = [],
        ["GaleLb.OpenApi"] = ["GaleLb.Api"],
        ["GaleLb.Platform"] = [],
        ["GaleLb.State"] = [],
        ["GaleLb.Decisions"] = ["GaleLb.State"],
        ["GaleLb.Storage"] = Basic,
        ["GaleLb.Consensus"] = [.. Basic, "GaleLb.Storage"],
        ["GaleLb.DataPlane"] = Basic,
        ["GaleLb.Rpc"] = Basic,
        ["GaleLb.Configuration"] = Basic,
        ["GaleLb.Checks"] = [.. Basic, "GaleLb.Rpc"],
        ["GaleLb.LoadBalancer"] = [.. Libraries, "GaleLb.Consensus", "GaleLb.Decisions", "GaleLb.OpenApi"],
        ["GaleLb.Node"] = Libraries,
        ["GaleLb.Kube"] = ["GaleLb.Api", "GaleLb.Configuration"],
        ["GaleLb.Import"] = ["GaleLb.Configuration"],
        ["GaleLb.Cli"] = [.. Libraries, "GaleLb.Import"],
    };

    /// <summary>Packages that only one project may use, so that each can be replaced in one place.</summary>
    private static readonly Dictionary<string, string> SoleUser = new(StringComparer.Ordinal)
    {
        ["DotNext.Net.Cluster"] = "GaleLb.Consensus",
        ["Google.Protobuf"] = "GaleLb.Rpc",
        ["Grpc.AspNetCore.Server"] = "GaleLb.Rpc",
        ["Grpc.HealthCheck"] = "GaleLb.Rpc",
        ["Grpc.Net.Client"] = "GaleLb.Rpc",
        ["Grpc.Tools"] = "GaleLb.Rpc",
        ["Tomlyn"] = "GaleLb.Configuration",
        ["Microsoft.AspNetCore.OpenApi"] = "GaleLb.OpenApi",
    };

    public static IEnumerable<string> Violations(ProjectFile project)
    {
        var underSrc = project.Path.StartsWith("src/", StringComparison.Ordinal);
        if (!underSrc)
        {
            yield break;
        }

        if (!Allowed.TryGetValue(project.Name, out var allowed))
        {
            yield return $"{project.Name} has no place in the reference rules";
            yield break;
        }

        foreach (var other in project.Projects.Except(allowed))
        {
            yield return $"{project.Name} may not refer to {other}";
        }

        foreach (var package in project.Packages)
        {
            if (Pure.Contains(project.Name) && !PurePackages.Contains(package))
            {
                yield return $"{project.Name} is pure and may not use the package {package}";
            }
            else if (SoleUser.TryGetValue(package, out var user) && user != project.Name)
            {
                yield return $"{project.Name} may not use the package {package}: only {user} does";
            }
        }
    }
}
