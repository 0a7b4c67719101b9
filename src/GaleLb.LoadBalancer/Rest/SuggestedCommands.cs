namespace GaleLb.LoadBalancer.Rest;

/// <summary>The commands that the messages of this release suggest.</summary>
internal static class SuggestedCommands
{
    /// <summary>A star stands for one word. Options without a value may follow each command, and need not be listed.</summary>
    private static readonly string[] Templates =
    [
        "galectl addresses", "galectl apply", "galectl apply *", "galectl backup *", "galectl backup * --directory *",
        "galectl backup * --directory * && galectl restore *", "galectl certs issue", "galectl cluster", "galectl cluster add",
        "galectl cluster add *", "galectl cluster drain", "galectl cluster hold", "galectl cluster recover", "galectl cluster release",
        "galectl cluster replace *", "galectl cluster replace * ADDRESS", "galectl cluster undrain *",
        "galectl config export", "galectl config stage *", "galectl config stage --ignore-guards *",
        "galectl config unstage", "galectl conntrack", "galectl disconnect", "galectl events", "galectl explain", "galectl groups bind * *",
        "galectl health", "galectl invite", "galectl key create",
        "galectl node remove", "galectl node weight", "galectl restore *",
        "galectl security finish", "galectl security reopen", "galectl services show *", "galectl status", "galectl tokens create",
        "galectl tokens create NAME *", "galectl unban", "sudo galectl tokens local",
        "gale-lb --config *", "gale-lb --config * --restore *",
        "systemctl reload *", "systemctl restart *", "systemctl status * *", "journalctl -u *", "journalctl -u * --since *",
        "journalctl --boot *", "coredumpctl info *",
        "kubectl -n * exec * -- gale-lb --config *", "kubectl -n * delete pod *", "kubectl -n * logs *", "kubectl -n * logs * --since *",
        "sysctl -w *", "sysctl -w * *", "ethtool -K * * off", "ip route add * dev *",
        "ip link set dev * gro_max_size * gro_ipv4_max_size *",
    ];

    private static readonly ILookup<string, string[]> ByProgram = Templates.Select(template => template.Split(' '))
        .OrderByDescending(words => words.Length).ToLookup(words => words[0], StringComparer.Ordinal);

    /// <summary>These end a command if they stand at the end of a word.</summary>
    private static readonly char[] Punctuation = ['.', ',', ';', ':', ')', '`'];

    /// <summary>Skips what stands in double quotes, because that is the text of a server or a user.</summary>
    public static IEnumerable<string> In(string message) =>
        message.Split('"').Where((_, at) => at % 2 == 0).SelectMany(part => part.Split('\n')).SelectMany(line => In(line.Split(' ')));

    private static IEnumerable<string> In(string[] words)
    {
        for (int at = 0; at < words.Length; at++)
        {
            words[at] = words[at].TrimStart('(', '`');
            if (ByProgram[words[at]].FirstOrDefault(template => Matches(template, words.AsSpan(at))) is not { } found)
                continue;
            int end = at + found.Length;
            while (end < words.Length && !IsLast(words[end - 1]) && words[end].StartsWith("--", StringComparison.Ordinal))
                end++;
            yield return string.Join(' ', words[at..end]).TrimEnd(Punctuation);
            at = end - 1;
        }
    }

    private static bool Matches(string[] template, ReadOnlySpan<string> words)
    {
        if (words.Length < template.Length)
            return false;
        for (int at = 0; at < template.Length; at++)
        {
            bool endsEarly = at < template.Length - 1 && IsLast(words[at]);
            if (endsEarly || (template[at] != "*" && template[at] != words[at].TrimEnd(Punctuation)))
                return false;
        }

        return true;
    }

    private static bool IsLast(string word) => word.Length == 0 || Punctuation.Contains(word[^1]);
}
