using System.Collections.Immutable;
using Microsoft.CodeAnalysis;
using Microsoft.CodeAnalysis.CSharp;
using Microsoft.CodeAnalysis.CSharp.Syntax;
using Microsoft.CodeAnalysis.Diagnostics;

namespace GaleLb.Analyzers;

/// <summary>Reports conditions that have more cases than a reader can check at a glance.</summary>
[DiagnosticAnalyzer(LanguageNames.CSharp)]
public sealed class PlainConditionAnalyzer : DiagnosticAnalyzer
{
    private const int OperatorsMax = 2;

    private static readonly DiagnosticDescriptor NestedChoice = new(
        "GALE001", "Do not nest ?:", "This ?: contains another; use if or switch, or give the inner one a name", "Readability",
        DiagnosticSeverity.Warning, isEnabledByDefault: true);

    private static readonly DiagnosticDescriptor LongCondition = new(
        "GALE002", "Name the parts of a long condition", "This condition has {0} of the operators && and ||; give its parts names",
        "Readability", DiagnosticSeverity.Warning, isEnabledByDefault: true);

    public override ImmutableArray<DiagnosticDescriptor> SupportedDiagnostics => [NestedChoice, LongCondition];

    public override void Initialize(AnalysisContext context)
    {
        context.EnableConcurrentExecution();
        context.ConfigureGeneratedCodeAnalysis(GeneratedCodeAnalysisFlags.None);
        context.RegisterSyntaxTreeAction(file => Check(file.Tree.GetRoot(file.CancellationToken), file.ReportDiagnostic));
    }

    private static void Check(SyntaxNode root, Action<Diagnostic> report)
    {
        // Each expression is reported once, at its outermost operator.
        HashSet<SyntaxNode> counted = [];
        foreach (SyntaxNode node in root.DescendantNodes().Where(node => !counted.Contains(node)))
        {
            if (node is ConditionalExpressionSyntax)
            {
                SyntaxNode[] inner = [.. PartsOf(node).OfType<ConditionalExpressionSyntax>()];
                counted.UnionWith(inner);
                if (inner.Length > 0)
                    report(Diagnostic.Create(NestedChoice, node.GetLocation()));
            }
            else if (IsLogical(node))
            {
                SyntaxNode[] operators = [node, .. PartsOf(node).Where(IsLogical)];
                counted.UnionWith(operators);
                if (operators.Length > OperatorsMax)
                    report(Diagnostic.Create(LongCondition, node.GetLocation(), operators.Length));
            }
        }
    }

    /// <summary>The body of a lambda is an expression of its own.</summary>
    private static IEnumerable<SyntaxNode> PartsOf(SyntaxNode expression) =>
        expression.DescendantNodes(part => part is not AnonymousFunctionExpressionSyntax);

    private static bool IsLogical(SyntaxNode node) => node.Kind() is SyntaxKind.LogicalAndExpression or SyntaxKind.LogicalOrExpression;
}
