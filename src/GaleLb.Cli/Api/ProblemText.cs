using GaleLb.Api;

namespace GaleLb.Cli.Api;

/// <summary>Converts problem documents to error messages.</summary>
/// <param name="options">The options of the running command. They take the place of the REST parameters that a problem suggests.</param>
internal sealed class ProblemText(IReadOnlyCollection<string> options)
{
    /// <summary>Further lines are indented, because they may quote text of users.</summary>
    /// <param name="title">Stands for a missing one.</param>
    public string Of(ProblemDocument problem, string title)
    {
        // The field of a refusal that can be overridden only repeats its detail.
        string field = problem is { Field.Length: > 0 } and not { Title: "Refused", Field: "force" } ? $" ({problem.Field})" : "";
        string detail = problem.Detail is { Length: > 0 } ? $": {WithOptions(problem).ReplaceLineEndings("\n  ")}" : "";
        return $"{(problem.Title is { Length: > 0 } given ? given : title)}{field}{detail}";
    }

    private string WithOptions(ProblemDocument problem)
    {
        string detail = problem.Detail;
        foreach (ParameterMentionDocument parameter in problem.Mentions?.Parameters ?? [])
        {
            bool isLocal = parameter.Name == "consistency";
            string option = isLocal ? "--local" : $"--{parameter.Name.Replace('_', '-')}";
            if (options.Contains(option) && parameter.Text.Length > 0)
                detail = detail.Replace(parameter.Text, isLocal ? option : $"use {option}", StringComparison.Ordinal);
        }

        return detail;
    }
}
