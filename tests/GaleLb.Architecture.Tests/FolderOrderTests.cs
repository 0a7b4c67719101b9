using System.Text.RegularExpressions;

namespace GaleLb.Architecture.Tests;

/// <summary>Each folder of gale-lb, gale-kube and the packet programs uses only those above it, in the table that describes them.</summary>
public sealed partial class FolderOrderTests
{
    [Theory]
    [InlineData("src/GaleLb.LoadBalancer", "*.cs", "docs/ARCHITECTURE.md", "| Folder | Content |")]
    [InlineData("src/GaleLb.Kube", "*.cs", "docs/ARCHITECTURE.md", "| Folder of gale-kube | Content |")]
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
        files.SelectMany(file => Later(order, file.Folder, Repository.Read(file.Path)).Select(used => $"{file.Path} uses {used}"))
            .Should().BeEmpty();
    }

    [Theory]
    [InlineData("using GaleLb.LoadBalancer.Hosting;", true)]
    [InlineData("using GaleLb.Kube.Hosting;", true)]
    [InlineData("using static GaleLb.LoadBalancer.Hosting.Logging;", true)]
    [InlineData("    private readonly Hosting.ClusterModule _cluster;", true)]
    [InlineData("#include \"Hosting/modules.h\"", true)]
    [InlineData("using GaleLb.LoadBalancer.Runtime;", false)]
    [InlineData("using Microsoft.Extensions.Hosting.Internal;", false)]
    public void Later_PlantedUse_IsFoundIfItsFolderComesLater(string source, bool isFound) =>
        Later(["Runtime", "Rest", "Hosting"], "Rest", source).Any().Should().Be(isFound);

    private static IEnumerable<string> Later(List<string> order, string folder, string source) =>
        Use().Matches(source).Select(match => match.Groups["folder"].Value).Where(used => order.IndexOf(used) > order.IndexOf(folder));

    /// <summary>A namespace of a program, an include, or a declaration whose type is qualified with a folder.</summary>
    [GeneratedRegex(
        """GaleLb\.(LoadBalancer|Kube)\.(?<folder>\w+)|#include "(?<folder>\w+)/|[ (](?<folder>[A-Z]\w+)\.[A-Z]\w+\?? [_a-z]\w*[;,)]""",
        RegexOptions.ExplicitCapture, Timeout.Infinite)]
    private static partial Regex Use();
}
