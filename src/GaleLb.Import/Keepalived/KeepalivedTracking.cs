using System.Globalization;
using GaleLb.State.Addresses;
using GaleLb.State.Keys;
using GaleLb.State.Services;

namespace GaleLb.Import.Keepalived;

/// <summary>Turns tracked scripts and processes into the checks of one floating section.</summary>
internal sealed class KeepalivedTracking(FloatingDefinition section, KeepalivedPrograms programs, ImportedSetup setup)
{
    /// <summary>The kernel cuts off longer names, and the tools differ in what they compare then.</summary>
    private const int ProcessNameMax = 15;

    private readonly List<string[]> _exec = [];
    private readonly HashSet<Statement> _seen = [];
    private readonly List<(Statement Tracked, ServiceCheck Own)> _times = [];

    public FloatingDefinition Section { get; private set; } = section;

    public string[] Exec => KeepalivedPrograms.Join(_exec, " && ");

    /// <param name="entry">A line of track_script or track_process.</param>
    /// <param name="tracked">The block that it names.</param>
    public void Add(Statement entry, Statement tracked, bool allowsWeight)
    {
        Statement? usual = tracked.Find("weight");
        Statement? weight = entry.Words.Length > 1 ? new(entry.At, entry.Words[1..]) : usual;
        if (weight?.Parse<int>(text => int.TryParse(text, CultureInfo.InvariantCulture, out int n) ? n : null, setup) is not (null or 0))
        {
            if (!allowsWeight)
            {
                setup.Note(entry.At, $"{entry.Keyword}: this was left out, as keepalived ignores a weighted check of a group's member");
                return;
            }

            Section = Section with { StaysIfAllFail = true };
            setup.Note(weight.At, "weight: any failed check moves the address to a replica that passes all; without one, it stays");
        }

        bool isScript = tracked.Keyword == "vrrp_script";
        tracked.Account(isScript ? KeepalivedVocabulary.Script : KeepalivedVocabulary.Process, setup);
        Statement line = tracked.Find("script", "process") ?? new(tracked.At, [tracked.Keyword]);
        string[] words = isScript || line.Words.Length == 1 ? programs.Split(line) : Pgrep(line.Words[1..], tracked);
        if (words.Length == 0 || !_seen.Add(tracked))
            return;
        if (isScript && line.Words.Length > 2)
            setup.Note(line.At, "script: arguments outside of quotation marks were left out, as keepalived ignores them");
        AddTimes(tracked);
        bool isReversed = (entry.Words.ElementAtOrDefault(3) ?? usual?.Words.ElementAtOrDefault(2)) == "reverse";
        if (!isReversed && TrySetKey(words))
            return;
        if (isScript && Path.GetFileName(words[0]) == "pgrep" && words.Any(word => word is "-f" or "--full"))
            setup.ToDo(line.At, "pgrep -f: if exec begins with sh or runuser, the pattern finds that too; write it like [n]ginx");
        string[] program = isScript ? programs.Program(words, tracked.Find("user")?.Words[1..] ?? [], line.At) : words;
        _exec.Add(isReversed ? ["/bin/sh", "-c", $"! {KeepalivedPrograms.Quote(program)}"] : program);
    }

    /// <summary>Names each check whose times differ from the common ones. All checks must have been added.</summary>
    public void NoteMergedTimes()
    {
        if (Section.HealthCheck is not { } merged)
            return;
        foreach ((Statement tracked, ServiceCheck own) in _times.Where(one => one.Own != merged))
        {
            long beforeMs = own.IntervalMs * own.Fall, afterMs = merged.IntervalMs * merged.Fall;
            string text = $"{tracked.Name}: all checks get the shortest interval, and the highest timeout, rise and fall";
            if (afterMs != beforeMs)
                text += $", so this one fails after {KeepalivedTimes.Format(afterMs)} instead of {KeepalivedTimes.Format(beforeMs)}";
            setup.Note(tracked.At, text);
        }
    }

    private string[] Pgrep(string[] command, Statement tracked)
    {
        if (tracked.Find("quorum") is { Words: not [_, "1"] } quorum)
            setup.Block(quorum.At, $"quorum: {KeepalivedVocabulary.OneProcess}");
        string pattern = string.Concat(string.Join(' ', command).Select(c => ImportedChecks.Literal($"{c}") ?? $"\\{c}"));
        if (command.Length == 1 && tracked.Find("param_match") is null)
            return tracked.Find("full_command") is null ? ["/usr/bin/pgrep", "-x", pattern] : ["/usr/bin/pgrep", "-f", $"^{pattern}( |$)"];
        string end = tracked.Value("param_match") switch { "initial" => "", "partial" => "( |$)", _ => "$" };
        return ["/usr/bin/pgrep", "-f", $"^{pattern}{end}"];
    }

    /// <summary>Uses unit or process if that key is free and means the same as the command.</summary>
    private bool TrySetKey(string[] words)
    {
        string[] command = [Path.GetFileName(words[0]), .. words.Skip(1).Where(word => word is not ("-q" or "--quiet"))];
        string name = command[^1];
        if (name.StartsWith('-') || Path.GetDirectoryName(words[0]) is not ("" or "/bin" or "/sbin" or "/usr/bin" or "/usr/sbin"))
            return false;
        bool findsProcess = command is ["pidof", _] or ["pidof", "-s", _] or ["pgrep", "-x", _] or ["killall", "-0", _];
        bool isProcessName = name.Length <= ProcessNameMax && KeepalivedPrograms.IsPlain(name, "._-");
        if (command is ["systemctl", "is-active", _] && TextKind.IsUnitName(name) && Section.Unit.Length == 0)
            Section = Section with { Unit = name };
        else if (findsProcess && isProcessName && Section.Process.Length == 0)
            Section = Section with { Process = name };
        else
            return false;
        return true;
    }

    private void AddTimes(Statement tracked)
    {
        TimeSpan interval = Time("interval") ?? TimeSpan.FromSeconds(1), timeout = Time("timeout") ?? interval;
        ServiceCheck own = ServiceCheck.Default.Timed(interval, timeout, Count("rise"), Count("fall"), tracked.At, setup);
        ServiceCheck earlier = Section.HealthCheck ?? own;
        _times.Add((tracked, own));
        Section = Section with
        {
            HealthCheck = own with
            {
                IntervalMs = Math.Min(own.IntervalMs, earlier.IntervalMs),
                TimeoutMs = Math.Max(own.TimeoutMs, earlier.TimeoutMs),
                Rise = Math.Max(own.Rise, earlier.Rise),
                Fall = Math.Max(own.Fall, earlier.Fall),
            },
        };

        TimeSpan? Time(string key) => tracked.Find(key)?.Parse(ImportText.Seconds, setup) is { Ticks: > 0 } time ? time : null;

        int Count(string key) => tracked.Find(key)?.Parse(ImportText.Number, setup) ?? 1;
    }
}
