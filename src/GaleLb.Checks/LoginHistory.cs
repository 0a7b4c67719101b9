using GaleLb.State.Services;

namespace GaleLb.Checks;

/// <summary>Follows the answers of one database to one check. A server that is full or refuses the login has not failed.</summary>
/// <param name="Fall">After so many checks in a row, the server counts as blocked, or as failed.</param>
/// <param name="Longest">The longest time from the beginning of a check to its result.</param>
public sealed record LoginHistory(int Fall, TimeSpan Longest)
{
    private LoginResult _result = new("", LoginOutcome.Failed);

    /// <summary>The checks that were turned away since the last other answer, and those that have failed in a row.</summary>
    private int _blocked, _failed;

    /// <summary>Whether the server has failed in another way since it had the wrong role. A pass is then no promotion.</summary>
    private bool _wasDown;

    /// <inheritdoc cref="LoginResult.HasWrongRole"/>
    public bool HasWrongRole => _result.HasWrongRole;

    /// <summary>Returns the summary for the leader, with times that count from <paramref name="now"/>.</summary>
    public LoginResult Report(string service, TimeSpan now) => _result.Shift(-now) with { Service = service };

    /// <summary>Notes a result. Returns true if it leaves the service passing, although the check has not passed.</summary>
    /// <param name="isPassing">Whether the service passes so far.</param>
    public bool Take(CheckResult result, bool isPassing, TimeSpan now)
    {
        LoginOutcome outcome = result.Outcome == CheckOutcome.Passed ? LoginOutcome.Passed : result.Login;
        if (outcome is LoginOutcome.Full or LoginOutcome.Refused)
        {
            bool keeps = isPassing && !_result.HasWrongRole;
            (_blocked, _failed) = (isPassing ? Math.Min(_blocked + 1, Fall) : Fall, keeps ? 0 : _failed);
            _result = _result with
            {
                Outcome = _blocked == Fall ? outcome : LoginOutcome.Failed,
                Detail = result.Detail,
                BlockedAt = _result.BlockedAt ?? now,
            };
            return keeps;
        }

        _failed = outcome == LoginOutcome.Passed ? 0 : Math.Min(_failed + 1, Fall);
        _wasDown = outcome == LoginOutcome.Failed || (_wasDown && outcome == LoginOutcome.Passed);
        _result = outcome switch
        {
            // The check may be quicker than that, and still follows the last answer of a standby.
            LoginOutcome.Passed => _result with { PassedAt = new[] { now - Longest, _result.WrongRoleAt }.Max() },
            LoginOutcome.WrongRole => _result with { WrongRoleAt = now },
            _ => _result,
        };
        if (_wasDown && !_result.HasWrongRole)
            _result = _result with { WrongRoleAt = null };
        // The kept verdict must not look like a pass while failures are still being counted.
        if (!_result.IsBlocked || _failed == 0 || _failed == Fall)
            (_result, _blocked) = (_result with { Outcome = outcome, Detail = "", BlockedAt = null }, 0);
        return false;
    }
}
