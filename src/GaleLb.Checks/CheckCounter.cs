namespace GaleLb.Checks;

/// <summary>Counts equal results of one check in a row, and turns them into a verdict. Replicas and gale-node share these rules.</summary>
/// <param name="State">
/// Passed, failed or draining; never unreached. Null without a verdict: the server may never have worked, so one failure decides then.
/// </param>
public readonly record struct CheckCounter(CheckOutcome? State)
{
    /// <summary>The last result, with silence as a failure; null before the first one.</summary>
    public CheckOutcome? Last { get; private init; }

    /// <summary>The number of results in a row like <see cref="Last"/>.</summary>
    public int InRow { get; private init; }

    /// <summary>Whether results have decided <see cref="State"/>. Until then, it is the one with which the counter began.</summary>
    public bool IsDecided { get; private init; }

    /// <summary>Returns the counter after a result. The state changes after enough equal ones in a row.</summary>
    public CheckCounter After(CheckOutcome result, CountingRule rule)
    {
        CheckOutcome outcome = result == CheckOutcome.Unreached ? CheckOutcome.Failed : result;
        CheckCounter next = this with { Last = outcome, InRow = Last == outcome ? InRow + 1 : 1 };
        return next.InRow >= Needed(outcome, rule) ? next with { State = outcome, IsDecided = true } : next;
    }

    /// <summary>Returns the counter with a verdict that other evidence has decided. The count begins again.</summary>
    public CheckCounter DecidedAs(CheckOutcome state) => this with { State = state, InRow = 0, IsDecided = true };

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
