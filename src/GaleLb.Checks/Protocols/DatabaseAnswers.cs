using System.Text;
using GaleLb.State.Services;

namespace GaleLb.Checks.Protocols;

/// <summary>Recognizes the errors with which a working database turns a check away.</summary>
internal static class DatabaseAnswers
{
    /// <summary>The code of PgBouncer's own errors, and of those that it repeats for its server.</summary>
    private const string PgBouncerState = "08P01";

    private static readonly string[] PgBouncerFull =
    [
        "no more connections allowed", "client connections exceeded", "too many clients", "too many connections",
        "connection slots are reserved",
    ];

    private static readonly string[] PgBouncerRefusals =
        ["authentication failed", "no such user", "no such database", "login rejected", "no authentication method", "no pg_hba.conf entry"];

    private static readonly string[] RedisRefusals =
        ["-WRONGPASS ", "-NOAUTH ", "-NOPERM ", "-ERR invalid password", "-ERR AUTH ", "-ERR Client sent AUTH"];

    private static readonly string[] RedisRoles = ["master", "slave"];

    /// <param name="state">The SQLSTATE.</param>
    /// <param name="isLogin">Whether the error ends the login, and not a query.</param>
    public static LoginOutcome OfPostgreSql(string state, string message, bool isLogin) => state switch
    {
        "53300" => LoginOutcome.Full,
        ['2', '8', ..] => LoginOutcome.Refused,
        // The database is missing, or the user lacks the privilege CONNECT.
        "3D000" or "42501" when isLogin => LoginOutcome.Refused,
        PgBouncerState when PgBouncerFull.Any(text => message.Contains(text, StringComparison.Ordinal)) => LoginOutcome.Full,
        PgBouncerState when PgBouncerRefusals.Any(text => message.Contains(text, StringComparison.Ordinal)) => LoginOutcome.Refused,
        _ => LoginOutcome.Failed,
    };

    /// <param name="isGreeting">Whether the error is the server's first packet.</param>
    public static LoginOutcome OfMySql(int code, bool isGreeting) => code switch
    {
        // The limit of the server, of all users, and of this user.
        1040 or 1203 or 1226 => LoginOutcome.Full,
        // Access is denied (2), the host is blocked, the password has expired (2), and the account is locked or blocked (4).
        1045 or 1698 or 1129 or 1820 or 1862 or 3118 or 3955 or 4150 or 4151 => LoginOutcome.Refused,
        // No user may connect from this host. Later in the login, MariaDB rejects a PROXY header with this code.
        1130 when isGreeting => LoginOutcome.Refused,
        _ => LoginOutcome.Failed,
    };

    /// <summary>Whether an answer has an error of Redis, except the one with which a healthy standby refuses a write.</summary>
    public static bool HasRedisError(ReadOnlySpan<byte> answer)
    {
        string[] lines = Encoding.Latin1.GetString(answer).Split("\r\n");
        return Array.Exists(lines, line => line is ['-', >= 'A' and <= 'Z', ..] && !line.StartsWith("-READONLY", StringComparison.Ordinal));
    }

    /// <summary>Judges an answer in a dialogue that lacks the expected text. Only those of Redis and its forks are known.</summary>
    public static LoginOutcome OfDialogue(string expected, ReadOnlySpan<byte> answer)
    {
        string[] lines = Encoding.Latin1.GetString(answer).Split("\r\n");
        if (HasLine("-ERR max number of clients"))
            return LoginOutcome.Full;
        if (RedisRefusals.Any(HasLine))
            return LoginOutcome.Refused;
        // INFO puts "role:" before the role, and ROLE gives it alone.
        bool asksForRole = RedisRoles.Any(role => expected.Contains(role, StringComparison.Ordinal));
        return asksForRole && (HasLine("role:") || lines.Intersect(RedisRoles).Any()) ? LoginOutcome.WrongRole : LoginOutcome.Failed;

        bool HasLine(string start) => Array.Exists(lines, line => line.StartsWith(start, StringComparison.Ordinal));
    }
}
