using System.Net;
using System.Net.Sockets;

namespace GaleLb.Checks.Protocols;

/// <summary>How far a login has come. The check writes it while others read it.</summary>
internal sealed class MySqlProgress
{
    public bool IsLoggedIn { get; set; }

    /// <summary>Whether the server counts an error towards max_connect_errors if the connection ends now.</summary>
    public bool IsCounted { get; set; }

    /// <summary>Why the login will fail, if that is known before the server says so.</summary>
    public string? Obstacle { get; set; }
}

/// <summary>
/// Keeps checks from reaching max_connect_errors of MySQL and MariaDB, at which the server blocks this machine's address, and with it all
/// clients of L4. Thread-safe.
/// </summary>
internal sealed class MySqlLogins(TimeProvider time)
{
    /// <summary>A stopped server counts each connection that was closed in its queue. So a few wait, and no more are opened.</summary>
    private const int OverdueMax = 4;

    /// <summary>The pauses begin with a second and grow by half, so a year has 45 errors. The default limit is 100.</summary>
    private const int ErrorsBeforePause = 3;
    private const double PauseGrowth = 1.5;

    private const string Advice = "; the server counts that towards max_connect_errors, so the check logs in less and less often";

    private static readonly TimeSpan QueryGrace = TimeSpan.FromSeconds(5), LoginGrace = TimeSpan.FromHours(1);

    /// <summary>More than the longest interval of a check.</summary>
    private static readonly TimeSpan ForgetAfter = TimeSpan.FromHours(2);

    private readonly Lock _lock = new();
    private readonly Dictionary<CheckTarget, (int Count, CheckResult Result)> _overdue = [];

    /// <summary>By server, because it counts the errors of all checks together.</summary>
    private readonly Dictionary<IPEndPoint, Streak> _streaks = [];

    /// <summary>Returns the result of a check that must not log in now; null if it may.</summary>
    public CheckResult? FindWithheld(CheckTarget target, Credentials credentials)
    {
        lock (_lock)
        {
            if (_overdue.GetValueOrDefault(target) is ( >= OverdueMax, var late))
                return late;
            if (_streaks.GetValueOrDefault(target.EndPoint) is not { IsPausing: true } streak
                || !streak.Results.TryGetValue((target, credentials.Password), out CheckResult failure))
            {
                return null;
            }

            streak.AskedAt = time.GetTimestamp();
            if (time.GetElapsedTime(streak.LastAt).TotalSeconds < Math.Pow(PauseGrowth, streak.Errors - ErrorsBeforePause))
                return WithAdvice(failure);
            // This check tries for all others.
            streak.LastAt = streak.AskedAt;
            return null;
        }
    }

    /// <summary>Fails at the timeout, but lets the login go on.</summary>
    /// <param name="talk">Logs in, and closes the socket.</param>
    public async Task<CheckResult> RunAsync(
        CheckTarget target, Credentials credentials, Socket socket, Func<MySqlProgress, CancellationToken, Task<CheckResult>> talk,
        CancellationToken timeout)
    {
        CheckSocket.KeepAlive(socket);
        MySqlProgress progress = new();
        CancellationTokenSource end = new();
        Task<CheckResult> running = TalkAsync();
        await ((Task)running).WaitAsync(timeout).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        if (running.IsCompleted)
        {
            end.Dispose();
            return await running;
        }

        CheckResult result = progress.Obstacle is { } obstacle
            ? CheckResult.Failed($"{target.EndPoint} {obstacle}")
            : CheckResult.Late(target.EndPoint, isUdp: false);
        _ = FinishAsync();
        return result;

        async Task<CheckResult> TalkAsync() => Record((target, credentials.Password), await talk(progress, end.Token), progress);

        async Task FinishAsync()
        {
            using (end)
            {
                CountOverdue(target, 1, result);
                for (TimeSpan waited = TimeSpan.Zero; waited < LoginGrace; waited += QueryGrace)
                {
                    if (await Task.WhenAny(running, Task.Delay(QueryGrace, time, end.Token)) == running || progress.IsLoggedIn)
                        break;
                }

                CountOverdue(target, -1, result);
                await end.CancelAsync();
            }
        }
    }

    private void CountOverdue(CheckTarget target, int change, CheckResult result)
    {
        lock (_lock)
        {
            int count = _overdue.GetValueOrDefault(target).Count + change;
            if (count == 0)
                _overdue.Remove(target);
            else
                _overdue[target] = (count, result);
        }
    }

    private CheckResult Record((CheckTarget Target, string Password) check, CheckResult result, MySqlProgress progress)
    {
        lock (_lock)
        {
            IPEndPoint server = check.Target.EndPoint;
            Streak streak = _streaks.GetValueOrDefault(server) ?? new Streak();
            if (!progress.IsCounted)
            {
                streak.Results.Remove(check);
                // A login resets the server's count.
                if (progress.IsLoggedIn || streak.Results.Count == 0)
                    _streaks.Remove(server);
                return result;
            }

            // One event can break the handshakes of many checks. Only a repeated error makes the pause longer.
            if (!streak.IsPausing || streak.Results.ContainsKey(check))
                streak.Errors++;
            streak.Results[check] = result;
            streak.LastAt = streak.AskedAt = time.GetTimestamp();
            _streaks[server] = streak;
            foreach (IPEndPoint unused in _streaks.Where(s => time.GetElapsedTime(s.Value.AskedAt) > ForgetAfter).Select(s => s.Key))
                _streaks.Remove(unused);
            return streak.IsPausing ? WithAdvice(result) : result;
        }
    }

    private static CheckResult WithAdvice(CheckResult result) => result with { Detail = result.Detail + Advice };

    /// <summary>The counted errors of one server since its last login.</summary>
    private sealed class Streak
    {
        /// <summary>The checks whose last login was counted.</summary>
        public Dictionary<(CheckTarget Target, string Password), CheckResult> Results { get; } = [];

        public int Errors { get; set; }

        public long LastAt { get; set; }

        public long AskedAt { get; set; }

        public bool IsPausing => Errors >= ErrorsBeforePause;
    }
}
