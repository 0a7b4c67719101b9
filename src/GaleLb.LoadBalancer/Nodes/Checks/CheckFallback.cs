using GaleLb.Checks;
using GaleLb.State.Services;

namespace GaleLb.LoadBalancer.Nodes.Checks;

/// <summary>Decides what a refusal of the health port means for one service of one node, if its check has a fallback.</summary>
internal sealed class CheckFallback(ServiceCheck check)
{
    /// <summary>What the health port last said; null if it has not answered this process.</summary>
    private CheckOutcome? _lastAnswer;
    private TimeSpan? _refusedSince;

    /// <summary>Notes a result that is no refusal.</summary>
    /// <param name="state">The state of the service with this result.</param>
    public void Note(CheckResult result, CheckOutcome? state)
    {
        // A server that ends during a check leaves one broken answer.
        if (result.Outcome is CheckOutcome.Passed or CheckOutcome.Draining || result.Outcome == state)
            (_lastAnswer, _refusedSince) = (result.Outcome, null);
    }

    /// <summary>Returns the result that counts in place of a refusal.</summary>
    /// <param name="handshake">The result at the fallback port; null if the check has none.</param>
    /// <param name="agreed">The state in the log, which stands for the last answer after a restart; null if the node does not work.</param>
    /// <param name="passesElsewhere">Whether the health port has recently passed on a node of the service.</param>
    public CheckResult Judge(CheckResult refusal, CheckResult? handshake, CheckOutcome? agreed, bool passesElsewhere, TimeSpan now)
    {
        bool isUnused = check.PortOptional && !passesElsewhere;
        CheckOutcome outcome = handshake is { } tried
            ? JudgeByHandshake(tried.Outcome == CheckOutcome.Passed, agreed, isUnused)
            : JudgeByTime(agreed, isUnused, now);
        string detail = handshake is { Outcome: not CheckOutcome.Passed } failed ? $"{refusal.Detail}; {failed.Detail}" : refusal.Detail;
        return refusal with { Outcome = outcome, Detail = outcome == CheckOutcome.Passed ? "" : detail };
    }

    private CheckOutcome JudgeByHandshake(bool isComplete, CheckOutcome? agreed, bool isUnused)
    {
        // The server behind the fallback port may be the same for all nodes. Its crashes must not put these on the blacklist.
        if (isUnused)
            return isComplete ? _lastAnswer ?? CheckOutcome.Passed : CheckOutcome.Draining;
        if (!isComplete)
            return CheckOutcome.Failed;
        return _lastAnswer ?? agreed ?? (check.PortOptional ? CheckOutcome.Passed : CheckOutcome.Failed);
    }

    private CheckOutcome JudgeByTime(CheckOutcome? agreed, bool isUnused, TimeSpan now)
    {
        TimeSpan grace = TimeSpan.FromMilliseconds(check.RefusalGraceMs);
        // A node that is new or has failed gets no grace: its machine may just have started.
        _refusedSince = agreed is null ? now - grace : _refusedSince ?? now;
        if (isUnused)
            return _lastAnswer ?? CheckOutcome.Passed;
        return agreed is { } state && now - _refusedSince < grace ? _lastAnswer ?? state : CheckOutcome.Failed;
    }
}
