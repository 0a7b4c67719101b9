using System.Collections.Immutable;
using Microsoft.CodeAnalysis;
using Microsoft.CodeAnalysis.CSharp;
using Microsoft.CodeAnalysis.CSharp.Syntax;
using Microsoft.CodeAnalysis.Diagnostics;

namespace GaleLb.Analyzers;

/// <summary>Reports chains of LINQ that have more steps than a reader can follow without names.</summary>
[DiagnosticAnalyzer(LanguageNames.CSharp)]
public sealed class ShortChainAnalyzer : DiagnosticAnalyzer
{
    private const int OperatorsMax = 3;

    private static readonly DiagnosticDescriptor LongChain = new(
        "GALE003", "Name the steps of a long chain", "This chain has {0} LINQ operators; give its steps names", "Readability",
        DiagnosticSeverity.Warning, isEnabledByDefault: true);

    public override ImmutableArray<DiagnosticDescriptor> SupportedDiagnostics => [LongChain];

    public override void Initialize(AnalysisContext context)
    {
        context.EnableConcurrentExecution();
        context.ConfigureGeneratedCodeAnalysis(GeneratedCodeAnalysisFlags.None);
        context.RegisterSyntaxNodeAction(Check, SyntaxKind.InvocationExpression);
    }

    private static void Check(SyntaxNodeAnalysisContext context)
    {
        // Each chain is reported once, at its last call.
        if (context.Node.Parent is MemberAccessExpressionSyntax { Parent: InvocationExpressionSyntax })
            return;
        SyntaxNode[] calls = [.. CallsOf(context.Node)];
        if (calls.Length <= OperatorsMax)
            return;
        int operators = calls.Count(call => IsOperator(context.SemanticModel.GetSymbolInfo(call, context.CancellationToken).Symbol));
        if (operators > OperatorsMax)
            context.ReportDiagnostic(Diagnostic.Create(LongChain, context.Node.GetLocation(), operators));
    }

    /// <summary>An argument is a chain of its own.</summary>
    private static IEnumerable<SyntaxNode> CallsOf(SyntaxNode? chain)
    {
        while (chain is InvocationExpressionSyntax call)
        {
            yield return call;
            chain = (call.Expression as MemberAccessExpressionSyntax)?.Expression;
        }
    }

    /// <summary>ThenBy is a part of its OrderBy, and methods such as ToArray only store the result.</summary>
    private static bool IsOperator(ISymbol? symbol) =>
        symbol is IMethodSymbol { IsExtensionMethod: true, Name: not ("ThenBy" or "ThenByDescending") }
        && !symbol.Name.StartsWith("To", StringComparison.Ordinal) && symbol.ContainingNamespace.ToDisplayString() == "System.Linq";
}
