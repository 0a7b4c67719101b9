using GaleLb.Api;
using GaleLb.State.Commands;
using GaleLb.State.Log;

namespace GaleLb.LoadBalancer.Rest;

/// <summary>Lists the commands, replicas and parameters of messages, so that no client needs to know how this release words them.</summary>
/// <remarks>Messages arrive here as plain texts, also from the log and from other replicas.</remarks>
internal static class Mentions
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
            Commands = OrNull(texts.SelectMany(SuggestedCommands.In)),
            ReplicaIds = OrNull(ReplicaIds(all)),
            Parameters = OrNull(Parameters.Where(parameter => all.Contains(parameter.Text, StringComparison.Ordinal))),
        };
    }

    /// <summary>An id must stay if it is part of a path, or if "id" or "member" precedes it to tell two replicas apart.</summary>
    private static IEnumerable<string> ReplicaIds(string text)
    {
        string[] words = [.. text.Split(' ', '\n').Select(word => word.TrimStart('(').TrimEnd('.', ',', ';', ':', ')'))];
        return words.Where(word => word.Length == IdLength && MemberId.TryParse(word, out _)).Distinct(StringComparer.Ordinal)
            .Where(id => !words.Where((word, at) => MustStay(id, word, words.ElementAtOrDefault(at - 1))).Any());

        static bool MustStay(string id, string word, string? before) =>
            word == id ? before is "id" or "member" : word.Contains(id, StringComparison.Ordinal);
    }

    private static T[]? OrNull<T>(IEnumerable<T> items) => items.Distinct().ToArray() is [_, ..] some ? some : null;
}
