using System.Text.RegularExpressions;

namespace GaleLb.Architecture.Tests;

/// <summary>In these projects and in the packet programs, each folder uses only those above it in the table that describes them.</summary>
public sealed partial class FolderOrderTests
{
    [Theory]
    [InlineData("src/GaleLb.LoadBalancer", "*.cs", "docs/ARCHITECTURE.md", "| Folder | Content |")]
    [InlineData("src/GaleLb.Kube", "*.cs", "docs/ARCHITECTURE.md", "| Folder of gale-kube | Content |")]
    [InlineData("src/GaleLb.DataPlane", "*.cs", "src/GaleLb.DataPlane/README.md", "| Folder | Content |")]
    [InlineData("bpf", "*.h", "bpf/README.md", "| folder | content |")]
    public void Folders_InTheOrderOfTheirTable_UseOnlyThoseAbove(string top, string pattern, string page, string heading)
    {
        List<string> order =
        [
            .. Repository.Read(page).Split('\n').SkipWhile(line => line != heading).Skip(2).TakeWhile(line => line.StartsWith('|'))
                .Select(line => line.Split('`')[1]),
        ];
        (string Path, string Folder)[] files =
        [
            .. Repository.Files(top, pattern).Select(path => (Path: path, Parts: Path.GetRelativePath(top, path).Split('/')))
                .Where(file => file.Parts.Length > 1).Select(file => (file.Path, file.Parts[0])),
        ];

        files.Select(file => file.Folder).Distinct().Should().BeEquivalentTo(order, $"{page} lists the folders");
        files.SelectMany(file => Later(top, order, file.Folder, Repository.Read(file.Path)).Select(used => $"{file.Path} uses {used}"))
            .Should().BeEmpty();
    }

    [Theory]
    [InlineData("using GaleLb.LoadBalancer.Hosting;", true)]
    [InlineData("using GaleLb.DataPlane.Hosting;", false)]
    [InlineData("using static GaleLb.LoadBalancer.Hosting.Logging;", true)]
    [InlineData("    private readonly Hosting.ClusterModule _cluster;", true)]
    [InlineData("#include \"Hosting/modules.h\"", true)]
    [InlineData("using GaleLb.LoadBalancer.Runtime;", false)]
    [InlineData("using Microsoft.Extensions.Hosting.Internal;", false)]
    public void Later_PlantedUse_IsFoundIfItsFolderComesLater(string source, bool isFound) =>
        Later("src/GaleLb.LoadBalancer", ["Runtime", "Rest", "Hosting"], "Rest", source).Any().Should().Be(isFound);

    private static IEnumerable<string> Later(string top, List<string> order, string folder, string source) => Use().Matches(source)
        .Where(match => !match.Groups["project"].Success || match.Groups["project"].Value == Path.GetFileName(top))
        .Select(match => match.Groups["folder"].Value)
        .Where(used => order.IndexOf(used) > order.IndexOf(folder));

    /// <summary>A namespace of a project, an include, or a declaration whose type is qualified with a folder.</summary>
    [GeneratedRegex(
        """(?<project>GaleLb\.\w+)\.(?<folder>\w+)|#include "(?<folder>\w+)/|[ (](?<folder>[A-Z]\w+)\.[A-Z]\w+\?? [_a-z]\w*[;,)]""",
        RegexOptions.ExplicitCapture, Timeout.Infinite)]
    private static partial Regex Use();
}
