using GaleLb.Configuration.Options;
using GaleLb.DataPlane.Connections;
using GaleLb.LoadBalancer.Runtime;

namespace GaleLb.LoadBalancer.Records;

/// <summary>
/// The connection log of this replica. One thread moves records from the kernel to <see cref="Recent"/>, and another one writes them from
/// there, so a blocked output holds up nothing else. Both threads start only when they are needed.
/// </summary>
internal sealed class ConnectionLog : PeriodicWork
{
    public static readonly TimeSpan StopTimeout = TimeSpan.FromSeconds(1);

    private static readonly TimeSpan ReadInterval = TimeSpan.FromMilliseconds(100), RetryInterval = TimeSpan.FromSeconds(1);

    private readonly Func<IConnectionRecords?> _source;
    private readonly Func<bool> _isWanted;
    private readonly RecordWriter? _writer;
    private readonly LossAnnouncer _announcer;
    private readonly RecordThread _reading, _writing;
    private readonly ConnectionRecord[] _batch = new ConnectionRecord[256];
    private bool _isDisposed;

    /// <param name="isWanted">Returns whether a service logs its connections.</param>
    /// <param name="sink">Null to keep records only in memory.</param>
    public ConnectionLog(
        Func<IConnectionRecords?> source, Func<bool> isWanted, ConnectionLogOptions options, IRecordSink? sink, TimeProvider time,
        ILogger<ConnectionLog> log)
        : base(TimeSpan.FromSeconds(1), time, log)
    {
        (_source, _isWanted) = (source, isWanted);
        Recent = new RecentRecords(options.RecentRecords, time);
        Search = new RecordSearch(Recent, () => Lost);
        _writer = sink is null ? null : new RecordWriter(Recent, sink, options.Format);
        _announcer = new LossAnnouncer(_writer, time, log);
        _reading = new RecordThread("record reader", ReadInterval, ReadAll, log);
        _writing = new RecordThread("record writer", RetryInterval, () => _writer?.Flush(), log);
    }

    public RecentRecords Recent { get; }

    public RecordSearch Search { get; }

    public LostRecords Lost => _source()?.Lost ?? default;

    public OutputCounts Output => _writer?.Counts ?? default;

    public IReadOnlyList<string> Warnings => _announcer.Warnings;

    /// <summary>Takes the last records, and waits for the output for at most <see cref="StopTimeout"/>.</summary>
    public override async ValueTask DisposeAsync()
    {
        if (_isDisposed)
            return;
        _isDisposed = true;
        await base.DisposeAsync();
        await _reading.StopAsync();
        Task written = _writing.StopAsync();
        await written.WaitAsync(StopTimeout, Time).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        _announcer.Finish(Lost);
        if (written.IsCompleted)
            _writer?.Dispose();
    }

    protected override ValueTask RoundAsync(CancellationToken stop)
    {
        if (_source() is not { } source)
            return ValueTask.CompletedTask;
        _announcer.Update(source.Lost);
        // The kernel can have records of a service that no longer logs.
        if (!_reading.IsStarted && (_isWanted() || ReadBatch() > 0))
        {
            _writing.Start();
            _reading.Start();
        }
        return ValueTask.CompletedTask;
    }

    /// <summary>
    /// Leaves the rest of a burst in the kernel for the next round if the output falls behind. A flood cannot make a round endless.
    /// </summary>
    private void ReadAll()
    {
        const int burstRecords = 10_000, roundRecordsMax = 1_000_000;
        for (int read = 0; read < roundRecordsMax; read += _batch.Length)
        {
            if (ReadBatch() < _batch.Length || Math.Min(read, Output.Waiting) >= burstRecords)
                return;
        }
    }

    private int ReadBatch()
    {
        int count = _source()?.Read(_batch) ?? 0;
        if (count > 0)
        {
            Recent.Add(_batch.AsSpan(0, count));
            _writing.Wake();
        }
        return count;
    }
}
