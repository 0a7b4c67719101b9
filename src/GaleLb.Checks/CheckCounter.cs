namespace GaleLb.Checks;

/// <summary>
/// Counts equal results of one check in a row, turns them into a verdict, and says when to check again. Replicas and gale-node share these
/// rules.
/// </summary>
/// <param name="State">
/// Passed, failed or draining; never unreached. Null without a verdict: the server may never have worked, so one failure decides then.
/// </param>
public readonly record struct CheckCounter(CheckOutcome? State)
{
    /// <summary>The shortest time from the start of a check to that of an early one.</summary>
    private static readonly TimeSpan Soon = TimeSpan.FromMilliseconds(200);

    /// <summary>Early checks leave this time between the first failure and the deciding one, so a pause of a second is harmless.</summary>
    private static readonly TimeSpan ToleratedPause = TimeSpan.FromMilliseconds(1500);

    /// <summary>For so long after a single failure has decided, early checks look for the server's return.</summary>
    private static readonly TimeSpan RestartTime = TimeSpan.FromSeconds(3);

    /// <summary>A server that fails again within this time after its return is flapping.</summary>
    private static readonly TimeSpan SteadyTime = TimeSpan.FromSeconds(10);

    /// <summary>The last result, with silence as a failure; null before the first one.</summary>
    public CheckOutcome? Last { get; private init; }

    /// <summary>The number of results in a row like <see cref="Last"/>.</summary>
    public int InRow { get; private init; }

    /// <summary>Whether results have decided <see cref="State"/>. Until then, it is the one with which the counter began.</summary>
    public bool IsDecided { get; private init; }

    /// <summary>When the last check began, or other evidence decided.</summary>
    public TimeSpan BegunAt { get; private init; }

    /// <summary>Whether the last result contradicts the state, and further ones like it would change that.</summary>
    public bool IsContradicted => Missing > 0;

    /// <summary>The number of further results like the last one that change the state; 0 if there is no such number, or no state.</summary>
    private int Missing { get; init; }

    /// <summary>When the first check of the row began.</summary>
    private TimeSpan RowBegunAt { get; init; }

    /// <summary>When the server last began to pass while it was out of use.</summary>
    private TimeSpan? ReturnedAt { get; init; }

    /// <summary>When the last single failure decided about a server that was in use.</summary>
    private TimeSpan? DroppedAt { get; init; }

    private bool IsFlapping { get; init; }

    /// <summary>Returns the counter after a result. The state changes after enough equal ones in a row.</summary>
    /// <param name="begun">When the check began, by any monotonic clock. Only <see cref="FindWait"/> depends on it.</param>
    public CheckCounter After(CheckOutcome result, CountingRule rule, TimeSpan begun = default)
    {
        CheckOutcome outcome = result == CheckOutcome.Unreached ? CheckOutcome.Failed : result;
        CheckCounter next = Last == outcome && InRow > 0 ? this with { InRow = InRow + 1, BegunAt = begun } : BeginRow(outcome, begun);
        int? missing = Needed(outcome, rule) - next.InRow;
        if (missing <= 0)
            return next.Decide(outcome);
        return next with { Missing = State is null || State == outcome ? 0 : missing ?? 0 };
    }

    /// <summary>Returns the counter with a verdict that other evidence has decided. The count begins again.</summary>
    public CheckCounter DecidedAs(CheckOutcome state, TimeSpan now) => BeginRow(state, now).Decide(state) with { Last = Last, InRow = 0 };

    /// <summary>Returns the time from <see cref="BegunAt"/> to the next check, at most an interval; null for the regular turn.</summary>
    /// <remarks>
    /// Only the second check of a row is early, unless they time out. So a large rise or fall still stands for its time, less an interval.
    /// </remarks>
    /// <param name="now">When the last check ended.</param>
    public TimeSpan? FindWait(TimeSpan interval, TimeSpan timeout, TimeSpan now)
    {
        if (interval <= Soon)
            return null;
        if (!IsContradicted)
            return State == CheckOutcome.Failed && !IsFlapping && BegunAt - DroppedAt < RestartTime ? Soon : null;
        if (Last == CheckOutcome.Passed)
            return InRow == 1 && !IsFlapping ? Soon : interval;
        // A timer can end slightly early.
        bool hasTimedOut = now - BegunAt >= timeout * 0.9;
        if (InRow > 1 && !hasTimedOut)
            return interval;
        TimeSpan earliest = RowBegunAt + ToleratedPause - ((Missing - 1) * interval);
        // A short timeout must not use up a long tolerance, so a silent server keeps half of its intervals.
        long shortest = hasTimedOut ? Math.Max(Soon.Ticks, interval.Ticks / 2) : Soon.Ticks;
        return TimeSpan.FromTicks(Math.Clamp((earliest - BegunAt).Ticks, shortest, interval.Ticks));
    }

    private CheckCounter BeginRow(CheckOutcome outcome, TimeSpan begun)
    {
        CheckCounter next = this with { Last = outcome, InRow = 1, RowBegunAt = begun, BegunAt = begun };
        if (outcome == CheckOutcome.Passed)
            return State is null or CheckOutcome.Passed ? next : next with { ReturnedAt = begun };
        return Last == CheckOutcome.Passed && InRow > 0 ? next with { IsFlapping = begun - ReturnedAt < SteadyTime } : next;
    }

    private CheckCounter Decide(CheckOutcome state) => this with
    {
        State = state,
        IsDecided = true,
        Missing = 0,
        DroppedAt = (State, state, InRow) is (CheckOutcome.Passed, CheckOutcome.Failed, 1) ? BegunAt : DroppedAt,
    };

    /// <summary>Returns how many results in a row make an outcome the state; null if no number does.</summary>
    private int? Needed(CheckOutcome outcome, CountingRule rule) => (outcome, State) switch
    {
        (CheckOutcome.Passed, _) => rule.Rise,
        (CheckOutcome.Draining, CheckOutcome.Passed) when rule.IsUnaskedDrain => rule.Fall,
        // A server that has failed may ask for a drain while it starts.
        (CheckOutcome.Draining, CheckOutcome.Failed) when !rule.ForgivesFailure => null,
        (CheckOutcome.Draining, _) => 1,
        (_, null) => rule.AwaitsStart ? null : 1,
        _ => rule.Fall,
    };
}

/// <summary>Says how a <see cref="CheckCounter"/> counts one result.</summary>
/// <param name="Rise">The passes in a row that let a check pass.</param>
/// <param name="Fall">The failures in a row that let it fail.</param>
public readonly record struct CountingRule(int Rise, int Fall)
{
    /// <summary>Whether a drain follows from a refused connection, and not from an answer. It then takes as long as a failure.</summary>
    public bool IsUnaskedDrain { get; init; }

    /// <summary>Whether a drain replaces an earlier failure, because that says nothing about the server.</summary>
    public bool ForgivesFailure { get; init; }

    /// <summary>Whether a failure gives no first verdict, because the server may still be starting.</summary>
    public bool AwaitsStart { get; init; }
}
