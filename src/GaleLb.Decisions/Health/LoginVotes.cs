using GaleLb.State.Services;

namespace GaleLb.Decisions.Health;

/// <summary>Combines the results of the database checks of several replicas.</summary>
public static class LoginVotes
{
    /// <summary>Returns what the replicas together have found for a service; null if none has a result.</summary>
    /// <param name="voters">The reports of the replicas that decide about the service.</param>
    public static LoginResult? Combine(string service, Heartbeat[] voters)
    {
        LoginResult[] results = [.. voters.SelectMany(voter => voter.Logins).Where(login => login.Service == service)];
        if (results.Length == 0)
            return null;
        LoginResult[] blocked = Array.FindAll(results, login => login.IsBlocked);
        TimeSpan? passedAt = results.Max(login => login.PassedAt), wrongRoleAt = results.Max(login => login.WrongRoleAt);
        bool passes = Array.Exists(results, login => login.Outcome == LoginOutcome.Passed);
        // One replica that gets in and finds the wrong role knows more than those that do not.
        if (!passes && 2 * blocked.Length >= voters.Length)
        {
            LoginResult latest = blocked.MaxBy(login => login.BlockedAt)! with { PassedAt = passedAt, WrongRoleAt = wrongRoleAt };
            if (latest.HasWrongRole || Array.TrueForAll(voters, HasGivenUp))
                return latest;
        }

        // A single replica may have missed a restart between two checks.
        bool wasStandby = 2 * results.Count(login => login is { Outcome: LoginOutcome.Passed, WrongRoleAt: not null }) >= voters.Length;
        return new LoginResult(service, passes ? LoginOutcome.Passed : LoginOutcome.Failed)
        {
            PassedAt = passedAt,
            WrongRoleAt = wasStandby ? wrongRoleAt : null,
        };

        // A replica that usually gets in may have missed fewer checks than fall.
        bool HasGivenUp(Heartbeat voter) =>
            voter.NotServing.Contains(service) || voter.Logins.Any(login => login.Service == service && login.IsBlocked);
    }
}
