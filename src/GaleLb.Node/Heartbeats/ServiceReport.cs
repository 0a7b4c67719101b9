using System.Collections.Immutable;
using GaleLb.Checks;
using GaleLb.Rpc.V1;
using LoginResult = GaleLb.State.Services.LoginResult;

namespace GaleLb.Node.Heartbeats;

/// <summary>The state of this node's service, as reported to the cluster.</summary>
/// <param name="NotServing">Names of services that fail while others pass; empty if all have the same state.</param>
/// <param name="Detail">The reason, for people; empty if everything works.</param>
internal sealed record ServiceReport(ServingStatus Status, ImmutableArray<string> NotServing, string Detail)
{
    public static ServiceReport Serving { get; } = new(ServingStatus.Serving, [], "");

    /// <summary>Those of <see cref="NotServing"/> that work, and only ask for a drain.</summary>
    public ImmutableArray<string> Draining { get; init; } = [];

    /// <summary>Whether <see cref="CheckResult.MayBeOtherRole"/> holds for a failing check.</summary>
    public bool MayBeOtherRole { get; init; }

    /// <summary>Whether <see cref="CheckResult.HasWrongAnswer"/> holds for a failing check.</summary>
    public bool HasWrongAnswer { get; init; }

    /// <summary>The services whose check still runs. The report repeats their last result.</summary>
    public ImmutableArray<string> Unfinished { get; init; } = [];

    /// <summary>The services whose first check in this configuration still runs.</summary>
    public ImmutableArray<string> Awaited { get; init; } = [];

    /// <summary>Before the results are counted: those of the checks that ask a database.</summary>
    public ImmutableArray<(string Service, CheckResult Result)> Answers { get; init; } = [];

    /// <summary>What these checks have found so far. The times are those of <see cref="Checks.NodeChecks.Now"/>.</summary>
    public ImmutableArray<LoginResult> Logins { get; init; } = [];

    /// <summary>Names the services and checks that the report is for, as the cluster's configuration does.</summary>
    public ulong ChecksIndex { get; init; }

    /// <summary>What the operator should know although it is no failure; empty for nothing.</summary>
    public string Warning { get; init; } = "";

    /// <summary>The reason and the warning, as heartbeats and the log show them.</summary>
    public string Text
    {
        get
        {
            if (Warning.Length == 0)
                return Detail;
            return Detail.Length == 0 ? $"warning: {Warning}" : $"warning: {Warning}; {Detail}";
        }
    }

    /// <summary>Whether two reports have the same state. The text of the reason is ignored.</summary>
    public bool IsAlike(ServiceReport other) =>
        HasSameHealth(other) && (ChecksIndex, Warning, Awaited.IsEmpty) == (other.ChecksIndex, other.Warning, other.Awaited.IsEmpty);

    /// <summary>Whether a service passes again, and all that have passed still do.</summary>
    public bool IsBetterThan(ServiceReport former) => Status == ServingStatus.Serving
        && (former.Status != ServingStatus.Serving || NotServing.ToHashSet().IsProperSubsetOf(former.NotServing));

    private IEnumerable<(string, bool)> Blocked => Logins.Where(login => login.IsBlocked).Select(l => (l.Service, l.HasWrongRole));

    private bool HasSameHealth(ServiceReport other) =>
        (Status, MayBeOtherRole, HasWrongAnswer) == (other.Status, other.MayBeOtherRole, other.HasWrongAnswer)
        && HaveSameServices(other) && Blocked.SequenceEqual(other.Blocked);

    private bool HaveSameServices(ServiceReport other) =>
        NotServing.SequenceEqual(other.NotServing) && Draining.SequenceEqual(other.Draining);
}
