using Microsoft.CodeAnalysis.CSharp;
using Microsoft.CodeAnalysis.CSharp.Syntax;

namespace GaleLb.Architecture.Tests;

/// <summary><c>a?.B.Should()</c> asserts nothing if a is null. Write <c>(a?.B).Should()</c>.</summary>
public sealed class SkippedAssertionTests
{
    [Theory]
    [InlineData("tests")]
    [InlineData("e2e")]
    public void Assertions_OfAllTests_FollowNoConditionalAccess(string directory) =>
        Repository.Files(directory, "*.cs").Should().NotBeEmpty().And.Subject
            .SelectMany(path => FindLines(Repository.Read(path)).Select(line => $"{path}:{line}"))
            .Should().BeEmpty("?. skips the assertion for null; put the value in parentheses");

    [Theory]
    [InlineData("a?.Should().Be(1);", true)]
    [InlineData("a.B?.C(d).E\n    .Should().Be(1).And.Be(2);", true)]
    [InlineData("a?[0].Should().Be(1);", true)]
    [InlineData("(a?.B).Should().Be(1);", false)]
    [InlineData("a.Select(b => b?.C).Should().Equal(d?.E);", false)]
    public void FindLines_PlantedAssertion_IsFoundIfNullSkipsIt(string source, bool isFound) =>
        FindLines(source).Any().Should().Be(isFound);

    private static IEnumerable<int> FindLines(string source) => CSharpSyntaxTree.ParseText(source).GetRoot().DescendantNodes()
        .OfType<ConditionalAccessExpressionSyntax>()
        .SelectMany(access => access.WhenNotNull.DescendantTokens()).Where(token => token.Text == "Should")
        .Select(token => token.GetLocation().GetLineSpan().StartLinePosition.Line + 1);
}
