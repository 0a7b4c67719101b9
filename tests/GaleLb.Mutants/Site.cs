using Microsoft.CodeAnalysis;
using Microsoft.CodeAnalysis.CSharp;
using Microsoft.CodeAnalysis.CSharp.Syntax;
using Microsoft.CodeAnalysis.Text;

namespace GaleLb.Mutants;

/// <summary>A condition that a mutant makes constant. That drops an operand of &amp;&amp; or ||, or never takes a branch.</summary>
/// <param name="Value">The value that the condition always has in the mutant.</param>
internal sealed record Site(ExpressionSyntax Condition, bool Value)
{
    public string File => Condition.SyntaxTree.FilePath;

    public int Line => Condition.GetLocation().GetLineSpan().StartLinePosition.Line + 1;

    public static IEnumerable<Site> Find(SyntaxTree file) =>
        file.GetRoot().DescendantNodes().SelectMany(Of).Where(site => !IsCompound(site.Condition) && !AssignsSometimes(site.Condition));

    /// <summary>The mutant asks its switch only if it would change the value.</summary>
    public TextChange[] Plant(int number) =>
    [
        new(new TextSpan(Condition.SpanStart, 0), "(("),
        new(new TextSpan(Condition.Span.End, 0), Value ? $") || Mutant.IsOn({number}))" : $") && !Mutant.IsOn({number}))"),
    ];

    private static Site[] Of(SyntaxNode node) => node switch
    {
        BinaryExpressionSyntax both when both.IsKind(SyntaxKind.LogicalAndExpression) => [new(both.Left, true), new(both.Right, true)],
        BinaryExpressionSyntax any when any.IsKind(SyntaxKind.LogicalOrExpression) => [new(any.Left, false), new(any.Right, false)],
        IfStatementSyntax branch => [new(branch.Condition, false)],
        ConditionalExpressionSyntax choice => [new(choice.Condition, false)],
        _ => [],
    };

    /// <summary>The operands of such a condition are sites of their own.</summary>
    private static bool IsCompound(ExpressionSyntax condition) => condition is ParenthesizedExpressionSyntax inner
        ? IsCompound(inner.Expression)
        : condition.Kind() is SyntaxKind.LogicalAndExpression or SyntaxKind.LogicalOrExpression;

    /// <summary>A mutant would not compile if a variable is assigned for only one value of the condition.</summary>
    private static bool AssignsSometimes(ExpressionSyntax condition)
    {
        SyntaxNode[] parts = [.. condition.DescendantNodesAndSelf(node => node is not LambdaExpressionSyntax)];
        bool hasPatternVariable = parts.Any(part => part is VariableDesignationSyntax { Parent: PatternSyntax });
        bool hasOutArgument = parts.OfType<ArgumentSyntax>().Any(argument => argument.RefKindKeyword.IsKind(SyntaxKind.OutKeyword));
        bool isCall = condition is InvocationExpressionSyntax or PrefixUnaryExpressionSyntax { Operand: InvocationExpressionSyntax };
        return hasPatternVariable || (hasOutArgument && !isCall);
    }
}
