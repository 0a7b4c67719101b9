using GaleLb.LoadBalancer.Problems;

namespace GaleLb.LoadBalancer.Findings;

/// <summary>Warns before the log runs out of space.</summary>
internal static class DiskSpace
{
    /// <summary>The log needs room for three segments and two snapshots, and other programs fill the disk too.</summary>
    private const long EnoughBytes = 256 << 20;

    /// <summary>On a small volume: two segments of the log.</summary>
    private const long BytesMin = 32 << 20;

    public static IEnumerable<Finding> Find(string directory)
    {
        DriveInfo drive = new(directory);
        return Find(directory, drive.AvailableFreeSpace, drive.TotalSize);
    }

    /// <param name="total">Zero if the file system has no size, as ramfs.</param>
    internal static IEnumerable<Finding> Find(string directory, long free, long total) =>
        total > 0 && free < Math.Clamp(total / 4, BytesMin, EnoughBytes)
            ? [new(FindingCode.DiskLow, $"The disk of {directory} has only {free >> 20} MiB of free space")]
            : [];
}
