namespace GaleLb.Import.Ipvs;

/// <summary>Finds the commands of ipvsadm in saved rules or in a shell script.</summary>
internal static class IpvsadmScript
{
    public static bool Recognizes(string[] line) => WithoutSudo(line) switch
    {
        ["-A" or "--add-service", ..] => true,
        [var program, _, ..] => Path.GetFileName(program) == "ipvsadm",
        _ => false,
    };

    /// <summary>Returns the arguments of each command, and reports all other commands.</summary>
    public static IEnumerable<(SourceLine At, string[] Words)> Read(string file, string[] lines, ImportedSetup setup)
    {
        for (int i = 0; i < lines.Length; i++)
        {
            SourceLine at = new(file, i + 1);
            List<string> parts = [lines[i].Split('#')[0]];
            while (parts[^1].EndsWith('\\') && i + 1 < lines.Length)
                parts.Add(lines[++i].Split('#')[0]);
            foreach (string command in string.Concat(parts.Select(part => part.TrimEnd('\\'))).Split([";", "&&"], StringSplitOptions.None))
            {
                string[] words = WithoutSudo([.. command.Split((char[]?)null, StringSplitOptions.RemoveEmptyEntries)
                    .TakeWhile(word => word is not (['>', ..] or [_, '>', ..])).Select(word => word.Trim('"', '\'')).Where(w => w != "")]);
                words = words is [var program, ..] && Path.GetFileName(program) == "ipvsadm" ? words[1..] : words;
                if (words is [['-', ..], ..])
                    yield return (at, words);
                else if (words.Length > 0 && MayChangeRules(words))
                    setup.Block(at, $"{words[0]}: scripts are not run, so rules may be missing; import the output of ipvsadm -S -n");
                else if (words.Length > 0)
                    setup.Note(at, $"{words[0]}: expected a line of ipvsadm -S -n, which begins with -A or -a; it was left out");
            }
        }
    }

    private static string[] WithoutSudo(string[] words) => words is [var first, ..] && Path.GetFileName(first) is "sudo" or "doas"
        ? [.. words.Skip(1).SkipWhile(word => word[0] == '-')] : words;

    private static bool MayChangeRules(string[] words) => words[0] switch
    {
        "if" or "case" or "for" or "while" or "until" or "source" or "." or "sh" or "bash" or "eval" or ['$' or '.', ..] => true,
        "apt" or "apt-get" or "dnf" or "yum" or "systemctl" or "service" or "ipvsadm-save" => false,
        _ => words.Any(word => word.Contains("ipvsadm", StringComparison.OrdinalIgnoreCase) || word is "--add-server" or "--add-service")
            || (words.Contains("-a") && words.Contains("-r")),
    };
}
