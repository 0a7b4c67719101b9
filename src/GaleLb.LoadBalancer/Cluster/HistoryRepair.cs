using System.Globalization;
using GaleLb.Consensus;
using GaleLb.LoadBalancer.FindingModel;
using GaleLb.LoadBalancer.Runtime;
using GaleLb.Storage;

namespace GaleLb.LoadBalancer.Cluster;

/// <summary>Sets the log aside when the leader orders that, because it has another history. Reports the logs that are kept.</summary>
internal sealed class HistoryRepair(string directory, IStatusSource replica, TimeProvider time, ILogger<HistoryRepair> log)
    : PeriodicWork(TimeSpan.FromMilliseconds(250), time, log, Work.Files)
{
    private const string Prefix = "lost-changes-";

    private static readonly TimeSpan RetryAfter = TimeSpan.FromSeconds(10);

    private readonly TaskCompletionSource<string> _copied = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private volatile string? _failure;
    private long _failedAt;

    /// <summary>Only this class adds one, and then the replica starts again. So a healthy replica need not read the directory.</summary>
    private readonly string[] _kept = [.. Directory.GetDirectories(directory, $"{Prefix}*").Order(StringComparer.Ordinal)];

    /// <summary>Completes with the path of a durable copy. The caller then stops the replica, and calls <see cref="DiscardLog"/>.</summary>
    public Task<string> Copied => _copied.Task;

    public IEnumerable<Finding> Read() =>
        _kept.Where(Directory.Exists).Select(Describe).Concat(Finding.Each(FindingCode.DiskFailed, _failure));

    /// <exception cref="StorageException">The directory cannot be written.</exception>
    public void DiscardLog()
    {
        using FileDisk disk = FileDisk.Open(directory);
        ReplicaStore.DiscardLog(disk, new StoreOptions());
    }

    protected override ValueTask RoundAsync(CancellationToken stop)
    {
        bool mayTry = _failure is null || Time.GetElapsedTime(_failedAt) >= RetryAfter;
        if (replica.Status.History != LogHistory.MustBeSetAside)
            _failure = null;
        else if (mayTry && !Copied.IsCompleted)
            Copy();
        return ValueTask.CompletedTask;
    }

    private static Finding Describe(string kept)
    {
        string path = kept.All(c => char.IsAsciiLetterOrDigit(c) || "/._-".Contains(c, StringComparison.Ordinal))
            ? kept
            : $"'{kept.Replace("'", @"'\''", StringComparison.Ordinal)}'";
        return new(
            FindingCode.ChangesLost,
            "The cluster has lost changes that this replica had, as after other replicas were restored from images. To show them, run as "
            + $"root on this replica: `galectl backup lost.backup --directory {path} && galectl restore lost.backup --force --dry-run`. To "
            + "bring them back, which undoes all later changes: `galectl restore lost.backup --force --wait`. To end this finding, delete "
            + "that directory.")
        {
            Subject = Path.GetFileName(kept),
        };
    }

    /// <summary>The log does not change meanwhile, because it takes no entries of another history.</summary>
    private void Copy()
    {
        string partial = Path.Combine(directory, "lost-changes.partial");
        string path = Path.Combine(directory, Prefix + Time.GetUtcNow().ToString("yyyyMMdd'T'HHmmss.fff", CultureInfo.InvariantCulture));
        try
        {
            RemovePartial();
            using (ReadOnlyDisk from = ReadOnlyDisk.Open(directory))
            using (FileDisk to = FileDisk.Open(partial))
                ReplicaStore.Export(from, to);
            if (replica.Status.History != LogHistory.MustBeSetAside)
                return;
            // DiscardLog syncs this name before it deletes anything.
            Directory.Move(partial, path);
            _copied.SetResult(path);
        }
        catch (Exception error) when (error is StorageException or IOException or UnauthorizedAccessException)
        {
            (_failure, _failedAt) = ($"The log has another history, and cannot be set aside: {error.Message}", Time.GetTimestamp());
        }
        finally
        {
            RemovePartial();
        }

        void RemovePartial()
        {
            if (Directory.Exists(partial))
                Directory.Delete(partial, recursive: true);
        }
    }
}
