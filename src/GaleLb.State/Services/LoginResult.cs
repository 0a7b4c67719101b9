namespace GaleLb.State.Services;

/// <summary>How a database has answered a check. The values are part of the protocol.</summary>
public enum LoginOutcome : byte
{
    /// <summary>In none of the other ways, or not at all.</summary>
    Failed = 0,
    Passed = 1,

    /// <summary>The server works, but has another role than the check expects, such as that of a standby.</summary>
    WrongRole = 2,

    /// <summary>The server has too many connections.</summary>
    Full = 3,

    /// <summary>The server does not accept the user or the password of the check.</summary>
    Refused = 4,
}

/// <summary>What the recent checks of one service have found on a database. In a heartbeat, the times count from its creation.</summary>
public sealed record LoginResult(string Service, LoginOutcome Outcome)
{
    /// <summary>Whether the server answers, but does not let the check find out more.</summary>
    public bool IsBlocked => Outcome is LoginOutcome.Full or LoginOutcome.Refused;

    /// <summary>If it is blocked: the server's answer, for display.</summary>
    public string Detail { get; init; } = "";

    /// <summary>If it is blocked: when the first of these answers came.</summary>
    public TimeSpan? BlockedAt { get; init; }

    /// <summary>The last check that passed began no earlier than this; null if none has passed.</summary>
    public TimeSpan? PassedAt { get; init; }

    /// <summary>When the server last had the wrong role; null if it never had, or if it was down and has passed since.</summary>
    public TimeSpan? WrongRoleAt { get; init; }

    /// <summary>Whether the last check that could log in found the wrong role.</summary>
    public bool HasWrongRole => WrongRoleAt is { } wrong && !(PassedAt >= wrong);

    /// <summary>Returns the same by a clock that is ahead by <paramref name="offset"/>.</summary>
    public LoginResult Shift(TimeSpan offset) =>
        this with { BlockedAt = BlockedAt + offset, PassedAt = PassedAt + offset, WrongRoleAt = WrongRoleAt + offset };
}
