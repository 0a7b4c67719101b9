using System.Collections.Immutable;
using GaleLb.Rpc.V1;
using GaleLb.State;
using GaleLb.State.Services;

namespace GaleLb.Rpc;

/// <summary>The results of database checks as a part of heartbeats.</summary>
public static class LoginMessages
{
    /// <summary>Older events count as this old.</summary>
    private const ulong AgeMsMax = uint.MaxValue;

    public static LoginReport Write(LoginResult login)
    {
        LoginReport report = new() { Service = login.Service, Outcome = (uint)login.Outcome, Detail = login.Detail };
        if (login.BlockedAt is { } blocked)
            report.BlockedMs = AgeOf(blocked);
        if (login.PassedAt is { } passed)
            report.PassedMs = AgeOf(passed);
        if (login.WrongRoleAt is { } wrongRole)
            report.WrongRoleMs = AgeOf(wrongRole);
        return report;
    }

    /// <summary>Reads one report for each service that the cluster has.</summary>
    public static ImmutableArray<LoginResult> Read(IReadOnlyCollection<LoginReport> reports, ClusterState state) => reports.Count == 0
        ? []
        : [.. reports.Where(report => state.Services.ContainsKey(report.Service)).DistinctBy(report => report.Service).Select(Read)];

    private static LoginResult Read(LoginReport report) =>
        new(report.Service, report.Outcome <= (uint)LoginOutcome.Refused ? (LoginOutcome)report.Outcome : LoginOutcome.Failed)
        {
            Detail = string.Concat(report.Detail.EnumerateRunes().Take(NameRules.TextMax / 2)),
            BlockedAt = report.HasBlockedMs ? TimeOf(report.BlockedMs) : null,
            PassedAt = report.HasPassedMs ? TimeOf(report.PassedMs) : null,
            WrongRoleAt = report.HasWrongRoleMs ? TimeOf(report.WrongRoleMs) : null,
        };

    private static ulong AgeOf(TimeSpan time) => (ulong)Math.Max(0, -time.TotalMilliseconds);

    private static TimeSpan TimeOf(ulong ageMs) => -TimeSpan.FromMilliseconds(Math.Min(ageMs, AgeMsMax));
}
