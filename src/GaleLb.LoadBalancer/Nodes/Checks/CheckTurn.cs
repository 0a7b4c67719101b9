namespace GaleLb.LoadBalancer.Nodes.Checks;

/// <summary>When a check runs next, and for how long.</summary>
internal sealed class CheckTurn
{
    /// <summary>When the next check begins.</summary>
    public TimeSpan NextAt { get; private set; }

    /// <summary>Whether the check is queued or running.</summary>
    public bool IsRunning { get; private set; }

    /// <summary>Whether its timeout is longer, because the last check timed out while this process was late.</summary>
    public bool HasExtraTime { get; private set; }

    public void MoveTo(TimeSpan time) => NextAt = time;

    public void Postpone(TimeSpan delay) => NextAt += delay;

    public void Queue() => IsRunning = true;

    /// <summary>Lets the next check begin when it is due.</summary>
    public void Release() => IsRunning = false;

    /// <param name="isDoubtful">Whether the check may have timed out only because this process was late.</param>
    public void NoteResult(bool isDoubtful) => HasExtraTime = isDoubtful;
}
