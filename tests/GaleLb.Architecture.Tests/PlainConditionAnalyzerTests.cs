using GaleLb.Analyzers;
using Microsoft.CodeAnalysis.CSharp;
using Microsoft.CodeAnalysis.Diagnostics;

namespace GaleLb.Architecture.Tests;

public sealed class PlainConditionAnalyzerTests
{
    [Theory]
    [InlineData("a && b || c ? 1 : 2", "")]
    [InlineData("a ? F(x => b ? 1 : 2) : 3", "")]
    [InlineData("a && b && F(x => c || d || e)", "")]
    [InlineData("a ? F(b ? 1 : 2) : 3", "GALE001")]
    [InlineData("a ? 1 : b ? 2 : c ? 3 : 4", "GALE001")]
    [InlineData("a && !(b || c) && d", "GALE002")]
    [InlineData("a && F(x => b || c || d || e || f)", "GALE002")]
    [Trait("Category", "Extended")]
    public async Task Analyze_Expression_ReportsEachViolationOnce(string expression, string expected)
    {
        var compilation = CSharpCompilation.Create("Sample", [CSharpSyntaxTree.ParseText($"class C {{ object M() => {expression}; }}")]);

        var diagnostics = await compilation.WithAnalyzers([new PlainConditionAnalyzer()]).GetAnalyzerDiagnosticsAsync();

        string.Join(' ', diagnostics.Select(diagnostic => diagnostic.Id)).Should().Be(expected);
    }
}
