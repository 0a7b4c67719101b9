using System.Text.Json;

namespace GaleLb.State.Commands;

/// <summary>
/// The precautions that the change of a file or group leaves out. Before state version <see cref="StateVersions.SingleOverrides"/>, it can
/// leave out only none or all.
/// </summary>
[Flags]
public enum Overrides
{
    None = 0,

    /// <summary>A service may lose its last node, and fewer than min_routable may remain.</summary>
    IgnoreGuards = 1,

    /// <summary>A changed check or port takes effect even if no node passes it.</summary>
    SkipChecks = 2,

    /// <summary>The connections of removed and moved nodes end at once.</summary>
    EndConnections = 4,

    /// <summary>Other staged settings are withdrawn.</summary>
    Unstage = 8,

    Force = IgnoreGuards | SkipChecks | EndConnections | Unstage,
}

/// <summary>What REST and galectl call the overrides.</summary>
public static class OverrideNames
{
    /// <summary>The overrides that <see cref="Overrides.Force"/> combines.</summary>
    public static IEnumerable<Overrides> Parts => Enum.GetValues<Overrides>().Where(one => int.IsPow2((int)one));

    public static string Parameter(this Overrides one) => JsonNamingPolicy.SnakeCaseLower.ConvertName(one.ToString());

    public static string Option(this Overrides one) => $"--{one.Parameter().Replace('_', '-')}";

    /// <summary>Returns the override that a refusal has as its field; none if it has another field.</summary>
    public static Overrides Find(string field) => Enum.GetValues<Overrides>().FirstOrDefault(one => one.Parameter() == field);
}
