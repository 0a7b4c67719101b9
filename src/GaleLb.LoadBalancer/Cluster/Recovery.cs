using System.Buffers.Binary;
using System.Globalization;
using System.Security.Cryptography;
using GaleLb.Consensus;
using GaleLb.LoadBalancer.FindingModel;
using GaleLb.LoadBalancer.Local;
using GaleLb.State;
using GaleLb.State.Backups;
using GaleLb.State.Settings;
using GaleLb.Storage;

namespace GaleLb.LoadBalancer.Cluster;

/// <summary>Creates a new cluster in a data directory, from the log there or from a backup. This replica is its only voter.</summary>
internal sealed class Recovery(string directory, ReplicaIdentity identity, TimeProvider time)
{
    /// <summary>The beginning of the name of the subdirectory that keeps the former files.</summary>
    public const string CopyPrefix = "before-recovery-";

    private readonly TaskCompletionSource<LogTime> _requested = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private readonly SystemRandomness _randomness = new();

    /// <summary>Completes with the replicated time when an operator has asked the running replica to recover.</summary>
    public Task<LogTime> Requested => _requested.Task;

    public string Directory => directory;

    public void Request(LogTime now) => _requested.TrySetResult(now);

    /// <summary>Returns the state after the whole log, also after the entries that no leader has confirmed since the start.</summary>
    /// <exception cref="StorageException">The log cannot be read, or contains no cluster.</exception>
    public ClusterState ReadLog()
    {
        using ReadOnlyDisk disk = ReadOnlyDisk.Open(directory);
        return StoredLog.Read(disk).ReplayCluster();
    }

    /// <summary>Continues the log as a new cluster. The replica must not run. Returns the path of a copy of the former files.</summary>
    /// <exception cref="StorageException">The directory cannot be read or written.</exception>
    public string FromLog(LogTime now)
    {
        using FileDisk disk = FileDisk.Open(directory);
        ClusterState last = StoredLog.Read(disk).ReplayCluster();
        string copy = Path.Combine(
            directory, CopyPrefix + time.GetUtcNow().ToString("yyyyMMdd'T'HHmmss.fff", CultureInfo.InvariantCulture));
        using (FileDisk kept = FileDisk.Open(copy))
            ReplicaStore.Export(disk, kept);
        Write(disk, Continue(last, now, $"from the log of cluster {last.ClusterId}"));
        return copy;
    }

    /// <summary>Fills an empty directory. The cluster has the state version of the backup, and the settings of the file.</summary>
    /// <exception cref="StorageException">The directory is not empty, or cannot be written.</exception>
    /// <exception cref="InvalidDataException">The settings or their addresses do not fit the backup.</exception>
    public ClusterState FromBackup(Backup backup, ClusterSettings file, bool keepsAddresses)
    {
        ClusterState saved = backup.State;
        if (file.StateVersionMin > saved.StateVersion)
        {
            throw new InvalidDataException(
                $"the backup has state version {saved.StateVersion}, and the configuration needs {file.StateVersionMin}; use the file "
                + "from the time of the backup");
        }

        file = file.SpelledFor(saved.StateVersion);
        if (keepsAddresses)
            saved = FileAddresses.Keep(saved, file);
        using FileDisk disk = FileDisk.Open(directory);
        if (disk.List().Count > 0)
            throw new StorageException(StorageFault.Mismatch, $"{disk.Location} is not empty; move its files away first");
        ClusterState state = RecoveredCluster.ForFile(Continue(saved, saved.LogTime, $"from a backup of cluster {saved.ClusterId}"), file);
        Write(disk, state);
        return state;
    }

    /// <summary>Names the tokens of a backup that a restore leaves out.</summary>
    public static string[] WarnOfTokens(IEnumerable<string> leftOut) => Finding.Some(leftOut) is [_, ..] names
        ? [$"these tokens may have been revoked since the backup, and are left out unless you use --all-tokens: {names}"]
        : [];

    /// <summary>Says how the new cluster gets its other members.</summary>
    public static string AdviseOnOthers(ReplicaIdentity identity) => identity.IsMachineOnly
        ? "To add the other machines afterwards, run on this one: `galectl invite`"
        : "Afterwards, start the other replicas with empty data directories; they join by themselves.";

    private ClusterState Continue(ClusterState last, LogTime now, string cause)
    {
        ClusterId id = new(BinaryPrimitives.ReadUInt64LittleEndian(RandomNumberGenerator.GetBytes(sizeof(ulong))) | 1);
        return RecoveredCluster.Continue(last, id, now, time.GetUtcNow().ToUnixTimeMilliseconds(), cause);
    }

    private void Write(FileDisk disk, ClusterState state) => Refounder.Write(
        disk, state, self => RecoveredCluster.Members(self, identity.Address, identity.Peers, _randomness.NewMemberId),
            _randomness.NewMemberId);
}
