using GaleLb.LoadBalancer.FindingModel;
using GaleLb.LoadBalancer.Nodes;
using GaleLb.State.Events;

namespace GaleLb.LoadBalancer.Findings;

/// <summary>Logs when findings begin, change and end. Not thread-safe.</summary>
internal sealed class FindingLog(TimeProvider time, ILogger log)
{
    /// <summary>Anybody who reaches the node port can cause findings about refused nodes.</summary>
    public const int RefusalLinesPerDayMax = 200;

    private const string Ended = "No longer found:";

    /// <summary>Messages can contain counts that change in each round.</summary>
    private static readonly TimeSpan RepeatAfter = TimeSpan.FromMinutes(1);

    private readonly Dictionary<FindingKey, (VisibleFinding[] Findings, long At)> _logged = [];
    private (int Lines, long Since) _refusals;

    /// <param name="shown">The worst come first.</param>
    /// <param name="lasting">Further findings that have not ended.</param>
    public void Write(IEnumerable<VisibleFinding> shown, IEnumerable<FindingKey> lasting)
    {
        foreach (IGrouping<(string Label, string Code), Line> same in TakeChanges(shown, lasting).GroupBy(one => (one.Label, one.Key.Code)))
        {
            (string label, string code) = same.Key;
            if (code == FindingCode.NodeFailed && same.Count() > NodeChangeLog.SeparateMax)
            {
                log.Log(same.First().Level, "{Label} {Code}, nodes {Nodes}", label, code, Finding.Some(same.Select(one => one.Key.Node)));
                continue;
            }
            bool isOfRefusal = code == FindingCode.NodeRefused || code == FindingCode.NodeTokenRefused;
            foreach (Line line in same)
            {
                if (!isOfRefusal || TryCountRefusal())
                    log.Log(line.Level, "{Label} {Finding}{Message}", label, line.Key, line.Message?.Insert(0, ": ") ?? "");
            }
        }
    }

    private List<Line> TakeChanges(IEnumerable<VisibleFinding> shown, IEnumerable<FindingKey> lasting)
    {
        List<Line> lines = [];
        // Subjects are not logged, and would be compared by reference.
        IGrouping<FindingKey, VisibleFinding>[] present = [.. shown.GroupBy(one => one.Key, one => one with { Subjects = [] })];
        foreach (FindingKey ended in _logged.Keys.Except(present.Select(same => same.Key).Concat(lasting)).ToArray())
        {
            _logged.Remove(ended);
            lines.Add(new(LogLevel.Information, Ended, ended, Message: null));
        }
        foreach (VisibleFinding[] now in present.Select(same => same.ToArray()))
        {
            (VisibleFinding[] known, long at) = _logged.GetValueOrDefault(now[0].Key, ([], 0));
            foreach (VisibleFinding ended in now.Length < known.Length ? known.Except(now) : [])
            {
                _logged[ended.Key] = (now, at);
                lines.Add(new(LogLevel.Information, Ended, ended.Key, ended.Message));
            }
            bool isWorse = now.Length > known.Length || now[0].Severity > known[0].Severity;
            foreach (VisibleFinding finding in isWorse || time.GetElapsedTime(at) >= RepeatAfter ? now.Except(known) : [])
            {
                _logged[finding.Key] = (now, time.GetTimestamp());
                LogLevel level = finding.Severity == Severity.Note ? LogLevel.Information : LogLevel.Warning;
                // Filters of the log recognize a fault beyond the checks by the word "Finding".
                string label = finding.IsBeyondChecks ? $"{finding.Severity}: Finding" : $"{finding.Severity}:";
                lines.Add(new(level, label, finding.Key, finding.Message));
            }
        }
        return lines;
    }

    /// <summary>Returns false if the lines of this day are used up, and says so once.</summary>
    private bool TryCountRefusal()
    {
        if (_refusals.Lines == 0 || time.GetElapsedTime(_refusals.Since) >= TimeSpan.FromDays(1))
            _refusals = (0, time.GetTimestamp());
        if (_refusals.Lines == RefusalLinesPerDayMax)
            log.LogWarning("Further findings about refused nodes are not logged for up to a day; galectl health shows them");
        return ++_refusals.Lines <= RefusalLinesPerDayMax;
    }

    private sealed record Line(LogLevel Level, string Label, FindingKey Key, string? Message);
}
