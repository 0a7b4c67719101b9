using GaleLb.LoadBalancer.FindingModel;
using GaleLb.Storage;

namespace GaleLb.LoadBalancer.Findings;

/// <summary>Warns before the log runs out of space, and when its files are gone.</summary>
internal static class DiskSpace
{
    /// <summary>The log needs room for three segments and two snapshots, and other programs fill the disk too.</summary>
    private const long EnoughBytes = 256 << 20;

    /// <summary>On a small volume: two segments of the log.</summary>
    private const long BytesMin = 32 << 20;

    private const string Rescue = "This replica loses its state when it stops, so save that first: `galectl backup FILE`. Then move the "
        + "directory back, or restart gale-lb and replace this member, or restore the backup if it is the only one";

    public static IEnumerable<Finding> Find(string directory)
    {
        if (!FileDisk.HasReplica(directory))
            return [new(FindingCode.DiskFailed, $"The data directory {directory} was deleted or moved. {Rescue}")];
        DriveInfo drive = new(directory);
        return Find(directory, drive.AvailableFreeSpace, drive.TotalSize);
    }

    /// <param name="total">Zero if the file system has no size, as ramfs.</param>
    internal static IEnumerable<Finding> Find(string directory, long free, long total) =>
        total > 0 && free < Math.Clamp(total / 4, BytesMin, EnoughBytes)
            ? [new(FindingCode.DiskLow, $"The disk of {directory} has only {free >> 20} MiB of free space")]
            : [];
}
