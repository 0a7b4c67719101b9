using System.Text.RegularExpressions;
using GaleLb.Api;
using GaleLb.State.Commands;
using GaleLb.State.Log;

namespace GaleLb.LoadBalancer.Rest;

/// <summary>Lists the commands, replicas and parameters of messages, so that no client needs to know how this release words them.</summary>
/// <remarks>
/// Messages arrive here as plain texts, also from the log and from other replicas. They have their commands in backticks, and an id in
/// quotation marks if no address can stand for it.
/// </remarks>
internal static partial class Mentions
{
    /// <summary>The words that suggest a read without a leader.</summary>
    public const string LocalRead = "?consistency=local";

    private const int IdLength = 16;

    private static readonly ParameterMentionDocument[] Parameters =
    [
        new() { Name = "consistency", Text = LocalRead },
        .. OverrideNames.Parts.Append(Overrides.Force).Select(one => one.Parameter()).Append("prune")
            .Select(name => new ParameterMentionDocument { Name = name, Text = $"set {name}" }),
    ];

    public static MentionsDocument In(params IEnumerable<string?> messages)
    {
        string[] texts = [.. messages.OfType<string>()];
        string all = string.Join('\n', texts);
        return new MentionsDocument
        {
            Commands = OrNull(texts.SelectMany(text => Spans().Matches(text)).SelectMany(span => span.Groups["command"].Captures)
                .Select(command => command.Value)),
            ReplicaIds = OrNull(ReplicaIds(all)),
            Parameters = OrNull(Parameters.Where(parameter => all.Contains(parameter.Text, StringComparison.Ordinal))),
        };
    }

    /// <summary>Finds commands, and skips what stands in quotation marks, because that is the text of a server or a user.</summary>
    [GeneratedRegex(
        """
        "[^"]*"?|\B'[^'\n]*'|`(?<command>(sudo )?(gale-lb|(gale|system|journal|coredump|kube|sys)ctl|ethtool|ip) [^`\n]+)`
        """,
        RegexOptions.ExplicitCapture, Timeout.Infinite)]
    private static partial Regex Spans();

    /// <summary>An id must stay if it also occurs inside of a word, as in a path or in quotation marks.</summary>
    private static IEnumerable<string> ReplicaIds(string text)
    {
        string[] words = [.. text.Split(' ', '\n').Select(word => word.TrimStart('(').TrimEnd('.', ',', ';', ':', ')', '`'))];
        return words.Where(word => word.Length == IdLength && MemberId.TryParse(word, out _)).Distinct(StringComparer.Ordinal)
            .Where(id => !words.Any(word => word != id && word.Contains(id, StringComparison.Ordinal)));
    }

    private static T[]? OrNull<T>(IEnumerable<T> items) => items.Distinct().ToArray() is [_, ..] some ? some : null;
}
