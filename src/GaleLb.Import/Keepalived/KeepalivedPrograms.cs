namespace GaleLb.Import.Keepalived;

/// <summary>Turns the scripts of keepalived into programs with arguments.</summary>
internal sealed class KeepalivedPrograms(Statement root, ImportedSetup setup)
{
    private static readonly string[] Releases = ["notify_backup", "notify_fault", "notify_stop"];

    private readonly string[] _user = root.All("global_defs").SelectMany(all => all.All("script_user")).FirstOrDefault()?.Words[1..] ?? [];

    /// <summary>The line that has last named each program.</summary>
    private readonly Dictionary<string, SourceLine> _lines = new(StringComparer.Ordinal);

    /// <summary>Returns one program that runs all. Only the separator has a meaning for the shell.</summary>
    public static string[] Join(List<string[]> programs, string separator) =>
        programs.Count > 1 ? ["/bin/sh", "-c", string.Join(separator, programs.Select(Quote))] : programs.FirstOrDefault([]);

    public static string Quote(string[] program) => string.Join(' ', program.Select(
        word => IsPlain(word, "/._-:@") ? word : $"'{word.Replace("'", @"'\''", StringComparison.Ordinal)}'"));

    public static bool IsPlain(string word, string signs) =>
        word.Length > 0 && word.All(c => char.IsAsciiLetterOrDigit(c) || signs.Contains(c, StringComparison.Ordinal));

    /// <summary>Returns the words of the line's script; none if it is missing and reported.</summary>
    public string[] Split(Statement line)
    {
        string[] words = [.. KeepalivedReader.Split(line.Words.ElementAtOrDefault(1) ?? "", isCommand: true)];
        // keepalived leaves a redirection alone to the shell, and only bash knows /dev/tcp.
        if (words is [['<', .. string path]] && IsPlain(path, "/._-:"))
            return ["/bin/bash", "-c", words[0]];
        if (words.Length == 0 || words.Any(word => word.Any(FileBytes.IsRaw)))
            setup.Block(line.At, $"{line.Keyword}: expected a program, in UTF-8");
        else if (words.Any(word => word is "&&" or "||" or "|" or "&" or ";" or "[[" or "if" or ['>' or '<', ..] or [_, '>', ..]))
            setup.Block(line.At, $"{line.Keyword}: no shell reads this, so its operators are only arguments; put it into a script");
        if (words.SelectMany(word => word.Split(' ', ';')).Any(word => Path.GetFileName(word) is "keepalived" or "keepalived.service"))
            setup.Block(line.At, $"{line.Keyword}: this acts on keepalived, which no longer moves the address; remove that part");
        if (words.SelectMany(word => word.Split('/', ':', '@', '=')).FirstOrDefault(IsMachine) is { } machine)
            setup.ToDo(line.At, $"{machine}: each replica runs this program; if it means its own machine, adapt it in each file");
        return words;

        bool IsMachine(string text) => text.Length > 0 && setup.Machines.Contains(text);
    }

    /// <param name="user">The user and the group; empty for those of script_user.</param>
    public string[] Program(string[] words, string[] user, SourceLine at)
    {
        setup.ToDo(at, "each replica needs this program, writable only by root");
        KeepalivedScriptFiles.NoteStops(words, at, setup);
        _lines[words[0]] = at;
        string[] account = user.Length > 0 ? user : _user;
        if (account.Length == 0)
            setup.Note(at, "this program runs as root; keepalived ran it as keepalived_script if that user exists");
        if (account is [] or ["root"] or ["root", "root"])
            return words[0].StartsWith('/') ? words : ["/usr/bin/env", "--", .. words];
        string[] group = account.ElementAtOrDefault(1)?.TrimStart(':') is { Length: > 0 } name ? ["-g", name] : [];
        return ["/usr/sbin/runuser", "-u", account[0], .. group, "--", .. words];
    }

    /// <summary>Checks the first word of a finished command, unless it is a wrapper that the import has added.</summary>
    public void NoteFormat(string[] command)
    {
        if (command.Length > 0 && _lines.TryGetValue(command[0], out SourceLine at))
            KeepalivedScriptFiles.NoteFormat(command[0], at, setup);
    }

    /// <param name="blocks">Instances, and their group if they have one.</param>
    /// <param name="priority">The last argument for the notify of an instance.</param>
    public (string[] OnHold, string[] OnRelease) ReadNotify(Statement[] blocks, int priority)
    {
        List<string[]> onHold = [], onRelease = [];
        foreach (Statement block in blocks)
        {
            Statement[] releases = [.. Releases.Select(name => block.Find(name)).OfType<Statement>()];
            Statement? release = releases.FirstOrDefault(), any = block.Find("notify");
            bool HasFirstProgram(Statement other) => other.Words.Skip(1).SequenceEqual(releases[0].Words.Skip(1));
            foreach (Statement other in releases.Where(other => !HasFirstProgram(other)))
                setup.ToDo(other.At, $"{other.Keyword}: this was left out; on_release runs {releases[0].Keyword} for every cause");
            if ((release ?? any) is { } line)
                setup.Note(line.At, $"{line.Keyword}: on_release runs only on a replica that gives the address up, and not at a start");
            if (any is not null)
                setup.Note(any.At, "notify: the program gets MASTER or BACKUP, never FAULT or STOP, and always the same priority");
            (string kind, int number) = block.Keyword == "vrrp_instance" ? ("INSTANCE", priority) : ("GROUP", 0);
            Add(onHold, block.Find("notify_master"));
            Add(onHold, any, kind, block.Name, "MASTER", $"{number}");
            Add(onRelease, release);
            Add(onRelease, any, kind, block.Name, "BACKUP", $"{number}");
        }

        return (Join(onHold, "; "), Join(onRelease, "; "));
    }

    private void Add(List<string[]> programs, Statement? line, params string[] arguments)
    {
        if (line is not null && Split(line) is { Length: > 0 } words)
            programs.Add(Program([.. words, .. arguments], line.Words[2..], line.At));
    }
}
