using System.Text.RegularExpressions;

namespace GaleLb.Architecture.Tests;

/// <summary>The comment of each global function in bpf names the per-CPU variables that it uses. See "Arguments" in its README.</summary>
public sealed partial class PerCpuCommentTests
{
    private const string ParsedPacket = "the parsed packet";

    [Fact]
    public void Comments_OfAllGlobalFunctions_NameWhatTheyUse()
    {
        string source = string.Concat(Repository.Files("bpf", "*.h").Concat(Repository.Files("bpf", "*.c")).Select(Repository.Read));

        Function().Matches(source).Count(IsGlobal).Should().Be(GlobalHead().Count(source), "the test must find each global function");
        Unnamed(source).Should().BeEmpty();
    }

    [Theory]
    [InlineData("Reads args->key and slot, opening->flow and the parsed packet.")]
    [InlineData("Reads the parsed packet and opening->flow.\n * Writes args->key.protocol and slot.")]
    [InlineData("Reads args->key, opening->flow and the parsed packet.", "args->slot")]
    [InlineData("Reads args->key, slot and flow, and the parsed packet.", "opening->flow")]
    [InlineData("Overwrites args->key and slot, and opening->flow.", ParsedPacket)]
    [InlineData("Has args->key and slot, opening->flow, the parsed packet.", "args->key", "args->slot", "opening->flow", ParsedPacket)]
    public void Unnamed_PlantedComment_IsWhatItLeavesOut(string comment, params string[] unnamed)
    {
        string source = $$"""
            static __always_inline int helper(struct flow_args *args)
            {
                return args->slot; /* not args->version */
            }

            /*
             * Does something.
             * {{comment}}
             */
            __attribute__((noinline)) int planted(void)
            {
                return args->key.protocol + helper(args) + opening->flow.state + parsed_packet(0)->mtu;
            }

            """;

        Unnamed(source).Should().BeEquivalentTo(unnamed.Select(use => $"planted uses {use}"));
    }

    private static IEnumerable<string> Unnamed(string source)
    {
        MatchCollection functions = Function().Matches(source);
        ILookup<string, string> helpers = functions.Where(function => !IsGlobal(function))
            .ToLookup(function => function.Groups["name"].Value, function => function.Groups["body"].Value);
        return
            from function in functions.Where(IsGlobal)
            from use in Used(function.Groups["body"].Value, helpers).Except(Named(function.Groups["comment"].Value))
            select $"{function.Groups["name"].Value} uses {use}";
    }

    private static bool IsGlobal(Match function) => GlobalHead().IsMatch(function.Groups["head"].Value);

    /// <summary>Returns what a body uses, itself or through static functions.</summary>
    private static HashSet<string> Used(string body, ILookup<string, string> helpers)
    {
        HashSet<string> used = [], called = [];
        Queue<string> bodies = new([body]);
        while (bodies.TryDequeue(out string? next))
        {
            string code = Comment().Replace(next, "");
            used.UnionWith(Field().Matches(code).Select(match => match.Value));
            foreach (Match call in Call().Matches(code).Where(call => called.Add(call.Value)))
            {
                foreach (string helper in helpers[call.Value])
                    bodies.Enqueue(helper);
            }
        }

        if (called.Contains("parsed_packet"))
            used.Add(ParsedPacket);
        return used;
    }

    /// <summary>Returns what the last lines of a comment name. A word counts as a field of the variable that was named last.</summary>
    private static IEnumerable<string> Named(string comment)
    {
        string lines = LastLines().Match(comment).Value.Replace("\n *", "", StringComparison.Ordinal), variable = "";
        if (lines.Contains(ParsedPacket, StringComparison.Ordinal))
            yield return ParsedPacket;
        foreach (Match word in Word().Matches(lines.Replace(ParsedPacket, "", StringComparison.Ordinal)))
        {
            if (word.Groups["variable"].Success)
                variable = word.Groups["variable"].Value;
            yield return $"{variable}->{word.Groups["field"].Value}";
        }
    }

    [GeneratedRegex(
        @"^(?<comment>/\*(?>.*?\*/)\n)?(?<head>(maybe_unused )?(static|__attribute__\(\(noinline\)\))[ \w*]*?)"
        + @"(?<name>\w+)\([^;{}]*\n\{\n(?<body>.*?)^\}",
        RegexOptions.Multiline | RegexOptions.Singleline | RegexOptions.ExplicitCapture, Timeout.Infinite)]
    private static partial Regex Function();

    [GeneratedRegex(@"__attribute__\(\(noinline\)\) ", RegexOptions.None, Timeout.Infinite)]
    private static partial Regex GlobalHead();

    [GeneratedRegex(@"/\*.*?\*/", RegexOptions.Singleline, Timeout.Infinite)]
    private static partial Regex Comment();

    [GeneratedRegex(@"\b(args|opening)->\w+", RegexOptions.ExplicitCapture, Timeout.Infinite)]
    private static partial Regex Field();

    [GeneratedRegex(@"\b\w+(?=\()", RegexOptions.None, Timeout.Infinite)]
    private static partial Regex Call();

    [GeneratedRegex(@"\n \* (Reads|Writes|Overwrites) .*", RegexOptions.Singleline | RegexOptions.ExplicitCapture, Timeout.Infinite)]
    private static partial Regex LastLines();

    [GeneratedRegex(@"((?<variable>args|opening)->)?(?<field>\w+)(\.\w+)*", RegexOptions.ExplicitCapture, Timeout.Infinite)]
    private static partial Regex Word();
}
