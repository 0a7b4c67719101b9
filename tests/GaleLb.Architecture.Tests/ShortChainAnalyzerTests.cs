using System.Reflection;
using GaleLb.Analyzers;
using Microsoft.CodeAnalysis;
using Microsoft.CodeAnalysis.CSharp;
using Microsoft.CodeAnalysis.Diagnostics;

namespace GaleLb.Architecture.Tests;

public sealed class ShortChainAnalyzerTests
{
    private static readonly string[] Libraries = ["System.Private.CoreLib", "System.Runtime", "System.Linq"];

    [Theory]
    [InlineData("a.Skip(1).Distinct().Max()", "")]
    [InlineData("Enumerable.Range(0, 9).Skip(1).Distinct().Take(2).ToArray()", "")]
    [InlineData("a.Skip(1).Order().ThenBy(x => x).ThenByDescending(x => x).Take(2)", "")]
    [InlineData("a.Skip(1).Concat(a.Skip(2).Take(1))", "")]
    [InlineData("new System.Text.StringBuilder().Append(1).Append(2).Append(3).Append(4)", "")]
    [InlineData("a.Skip(1).Distinct().Take(2).Max()", "GALE003")]
    [InlineData("a?.Skip(1).Distinct().ToArray().Take(2).Max()", "GALE003")]
    [InlineData("a.Append(1).Append(2).Append(3).Append(4).Append(5).ToArray().Length", "GALE003")]
    [InlineData("a.Select(x => a.Skip(x).Distinct().Take(2).Max())", "GALE003")]
    [Trait("Category", "Extended")]
    public async Task Analyze_Expression_ReportsEachLongChainOnce(string expression, string expected)
    {
        var compilation = CSharpCompilation.Create(
            "Sample", [CSharpSyntaxTree.ParseText($"using System.Linq; class C {{ object M(int[] a) => {expression}; }}")],
            Libraries.Select(name => MetadataReference.CreateFromFile(Assembly.Load(name).Location)),
            new(OutputKind.DynamicallyLinkedLibrary));

        var diagnostics = await compilation.WithAnalyzers([new ShortChainAnalyzer()]).GetAllDiagnosticsAsync();

        string.Join(' ', diagnostics.Where(one => one.Severity != DiagnosticSeverity.Hidden).Select(one => one.Id)).Should().Be(expected);
    }
}
