using System.Diagnostics;
using System.Globalization;

namespace GaleLb.E2E.Tests.Harness;

/// <summary>The resources that a process uses.</summary>
/// <param name="MemoryBytes">Private memory, without files and the kernel's maps, which are mapped into the process.</param>
public sealed record ProcessUse(string Name, TimeSpan Age, long MemoryBytes, int Descriptors)
{
    private const long MemoryMax = 250 << 20;
    private const int DescriptorsMax = 1000;
    private const long GrowthMax = 8 << 20;

    public bool IsWithinLimits => MemoryBytes < MemoryMax && Descriptors < DescriptorsMax;

    /// <summary>
    /// Whether the lowest sample rises from each third to the next. The heap settles in the first one, and garbage causes single peaks.
    /// </summary>
    public static bool KeepsGrowing(IReadOnlyList<long> bytes)
    {
        var lows = bytes.Chunk(bytes.Count / 3).Select(third => third.Min()).ToList();
        return lows[1] - lows[0] > GrowthMax && lows[2] - lows[1] > GrowthMax;
    }

    public static ProcessUse Of(string name, Daemon daemon)
    {
        using var process = Process.GetProcessById(daemon.Id);
        var anonymous = File.ReadLines($"/proc/{daemon.Id}/status")
            .Single(line => line.StartsWith("RssAnon:", StringComparison.Ordinal))
            .Split(' ')[^2];
        return new(
            name, DateTime.Now - process.StartTime, long.Parse(anonymous, CultureInfo.InvariantCulture) << 10,
            Directory.GetFiles($"/proc/{daemon.Id}/fd").Length);
    }

    public override string ToString() => $"{Name} {Age.TotalMinutes:0} min old {MemoryBytes >> 20} MB {Descriptors} files";
}
