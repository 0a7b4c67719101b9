using System.Threading.Channels;
using GaleLb.Consensus.Log;
using GaleLb.Consensus.Tests.Campaign;
using GaleLb.State.Log;
using GaleLb.Storage;

namespace GaleLb.Consensus.Tests;

/// <summary>A log on a disk in memory, whose operations a test can refuse.</summary>
internal sealed class MemoryLog : IDisposable
{
    public static readonly ReplicaOptions Options = new()
    {
        Address = "10.0.0.1:9090",
        Addresses = ["10.0.0.1:9090"],
        Store = new StoreOptions { SegmentBytes = 64 << 10 },
    };

    private readonly Channel<string> _messages = Channel.CreateUnbounded<string>();
    private readonly MemoryDisk _disk;

    public MemoryLog()
    {
        _disk = new MemoryDisk("memory", operation => Refuses(operation) ? throw new StorageException(Fault, "refused") : operation);
        Log = DurableLog.Open(_disk, Options, Time, () => new MemberId(1), Report, Report);
        Log.Start();
    }

    public DurableLog Log { get; }

    public ManualTime Time { get; } = new();

    public Func<DiskOperation, bool> Refuses { get; set; } = static _ => false;

    public StorageFault Fault { get; set; } = StorageFault.Full;

    public void Report(string message) => _messages.Writer.TryWrite(message);

    /// <summary>Waits for the next note or fatal error.</summary>
    public Task<string> NextMessageAsync() => _messages.Reader.ReadAsync().AsTask().WaitAsync(TestCluster.Patience);

    public Task UntilRetryIsPlannedAsync() => Time.UntilDueAsync(Options.DiskRetry).WaitAsync(TestCluster.Patience);

    public void Dispose()
    {
        Log.Dispose();
        _disk.Dispose();
    }
}
