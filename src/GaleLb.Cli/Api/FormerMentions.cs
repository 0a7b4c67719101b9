using System.Text.RegularExpressions;
using GaleLb.Api;
using GaleLb.State.Commands;

namespace GaleLb.Cli.Api;

/// <summary>Finds the mentions in the messages of replicas before 0.5.0, which send none. Their wording no longer changes.</summary>
internal static partial class FormerMentions
{
    private static readonly ParameterMentionDocument[] Parameters =
    [
        new() { Name = "consistency", Text = "?consistency=local" },
        .. OverrideNames.Parts.Append(Overrides.Force).Select(one => one.Parameter())
            .Select(name => new ParameterMentionDocument { Name = name, Text = $"set {name}" }),
    ];

    public static MentionsDocument In(string message) => new()
    {
        Commands = [.. Commands().Matches(message).Select(command => command.Value.TrimEnd('.', ',', ';', ':', ')'))],
        ReplicaIds = [.. Ids().Matches(message).Select(id => id.Value)],
        Parameters = [.. Parameters.Where(parameter => message.Contains(parameter.Text, StringComparison.Ordinal))],
    };

    public static string ReplaceIds(string message, Func<string, string> labelOf) => Ids().Replace(message, id => labelOf(id.Value));

    /// <summary>Matches a program and its arguments, up to a punctuation mark or a word that continues the sentence.</summary>
    [GeneratedRegex(
        @"\b(?:sudo|galectl|kubectl|systemctl|journalctl|coredumpctl|sysctl|ethtool|ip|gale-lb(?= --))"
        + @"(?:(?<![.,;:)]) (?!\(|(?:and|or|if|on|to|has|says|shows|names|makes|does|applies) )\S+)+",
        RegexOptions.None, Timeout.Infinite)]
    private static partial Regex Commands();

    /// <summary>Skips ids within paths or names, and those that tell two replicas at one address apart.</summary>
    [GeneratedRegex(@"(?<![^\s(]|\bid |belongs to member )[0-9a-f]{16}(?=[.,;:)]*(?:\s|$))", RegexOptions.None, Timeout.Infinite)]
    private static partial Regex Ids();
}
