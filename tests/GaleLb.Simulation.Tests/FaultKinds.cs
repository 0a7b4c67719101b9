using System.Text.Json;

namespace GaleLb.Simulation.Tests;

/// <summary>What can go wrong in a run. docs/internals/simulator.md describes each kind.</summary>
[Flags]
internal enum FaultKinds
{
    None = 0,
    Loss = 1 << 0,
    LongDelays = 1 << 1,
    Partitions = 1 << 2,
    Crashes = 1 << 3,
    Pauses = 1 << 4,
    Clocks = 1 << 5,
    Transfers = 1 << 6,
    Successions = 1 << 7,
    Membership = 1 << 8,
    LateProposals = 1 << 9,
    Fitness = 1 << 10,
    Links = 1 << 11,
    FailoverTimes = 1 << 12,
}

internal static class FaultKindNames
{
    public static IReadOnlyList<FaultKinds> All { get; } = [.. Enum.GetValues<FaultKinds>().Skip(1)];

    public static IEnumerable<FaultKinds> Each(this FaultKinds kinds) => All.Where(kind => kinds.HasFlag(kind));

    /// <summary>The name of one kind on the command line.</summary>
    public static string Name(this FaultKinds kind) => JsonNamingPolicy.KebabCaseLower.ConvertName(kind.ToString());

    public static string Names(this FaultKinds kinds) => kinds == FaultKinds.None ? "none" : string.Join(", ", kinds.Each().Select(Name));
}
