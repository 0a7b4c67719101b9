using GaleLb.LoadBalancer.Problems;
using GaleLb.State.Events;

namespace GaleLb.LoadBalancer.Findings;

/// <summary>Logs when findings begin, change and end. Not thread-safe.</summary>
internal sealed class FindingLog(TimeProvider time, ILogger log)
{
    /// <summary>Messages can contain counts that change in each round.</summary>
    private static readonly TimeSpan RepeatAfter = TimeSpan.FromMinutes(1);

    private readonly Dictionary<FindingKey, (VisibleFinding[] Findings, long At)> _logged = [];

    /// <param name="shown">The worst come first.</param>
    /// <param name="lasting">Further findings that have not ended.</param>
    public void Write(IEnumerable<VisibleFinding> shown, IEnumerable<FindingKey> lasting)
    {
        IGrouping<FindingKey, VisibleFinding>[] present = [.. shown.GroupBy(finding => finding.Key)];
        foreach (FindingKey ended in _logged.Keys.Except(present.Select(same => same.Key).Concat(lasting)).ToArray())
        {
            _logged.Remove(ended);
            log.LogInformation("No longer found: {Finding}", ended);
        }
        foreach (VisibleFinding[] now in present.Select(same => same.ToArray()))
        {
            (VisibleFinding[] known, long at) = _logged.GetValueOrDefault(now[0].Key, ([], 0));
            foreach (VisibleFinding ended in now.Length < known.Length ? known.Except(now) : [])
            {
                _logged[ended.Key] = (now, at);
                log.LogInformation("No longer found: {Finding}: {Message}", ended.Key, ended.Message);
            }
            bool isWorse = now.Length > known.Length || now[0].Severity > known[0].Severity;
            foreach (VisibleFinding finding in isWorse || time.GetElapsedTime(at) >= RepeatAfter ? now.Except(known) : [])
            {
                _logged[finding.Key] = (now, time.GetTimestamp());
                LogLevel level = finding.Severity == Severity.Note ? LogLevel.Information : LogLevel.Warning;
                // Filters of 0.2.0 take the word "Finding" for a fault beyond the checks.
                string label = finding.IsBeyondChecks ? $"{finding.Severity}: Finding" : $"{finding.Severity}:";
                log.Log(level, "{Label} {Finding}: {Message}", label, finding.Key, finding.Message);
            }
        }
    }
}
