using System.Threading.Channels;
using GaleLb.DataPlane;
using GaleLb.LoadBalancer.Facts;
using GaleLb.LoadBalancer.Runtime;
using GaleLb.State;
using GaleLb.State.Forwarding;
using GaleLb.State.Log;

namespace GaleLb.LoadBalancer.Forwarding;

/// <summary>
/// Derives the forwarding table after a change of the state and writes it to the data plane: at once after a pause, and at most
/// every 10 ms while changes follow each other. Nothing is written before <see cref="Release"/>: after a start the kernel still
/// has a newer table than this replica.
/// </summary>
/// <remarks>
/// <see cref="View"/> shows one of these states:
/// <list type="bullet">
/// <item>Held back: tables are derived, but none has been written. InKernel is false.</item>
/// <item>Written: the table of the view is in the kernel's maps. InKernel is true, and stays so.</item>
/// <item>Failing: Error is set, and the view keeps its former table. The newest state is tried again each second.</item>
/// </list>
/// One loop writes all tables. It always takes the newest state, so several entries of the log may share a table.
/// </remarks>
internal sealed class TableReconciler : ITableSource, IAsyncDisposable
{
    private static readonly TimeSpan RetryDelay = TimeSpan.FromSeconds(1);
    private static readonly TimeSpan ShortestRest = TimeSpan.FromMilliseconds(10);

    private readonly IStateSource _store;
    private readonly Action<ClusterState> _prepare;
    private readonly IForwardingControl _dataPlane;
    private readonly TimeProvider _time;
    private readonly ILogger<TableReconciler> _log;
    private readonly Channel<bool> _signal = Channel.CreateBounded<bool>(
        new BoundedChannelOptions(1) { FullMode = BoundedChannelFullMode.DropWrite, SingleReader = true });
    private readonly ForwardingTableBuilder _builder = new();
    private readonly CancellationTokenSource _stop = new();
    private volatile TableView _view;
    private volatile bool _released;
    private Task _running = Task.CompletedTask;

    /// <param name="prepare">Called with a state before its table is written to the kernel.</param>
    public TableReconciler(
        IStateSource store, IForwardingControl dataPlane, Action<ClusterState> prepare, TimeProvider time, ILogger<TableReconciler> log)
    {
        (_store, _dataPlane, _prepare, _time, _log) = (store, dataPlane, prepare, time, log);
        _view = new TableView(_builder.Next(ClusterState.Empty), InKernel: false, Error: null);
    }

    /// <summary>The newest table, and whether the kernel uses it.</summary>
    public TableView View => _view;

    /// <summary>Has the table of the newest state derived and written. It is called after each applied entry.</summary>
    public void Wake() => _signal.Writer.TryWrite(true);

    public void Start() => _running = Work.Tables.RunAsync(() => RunAsync(_stop.Token));

    /// <summary>Allows writing to the kernel. Called when the state has caught up with the cluster.</summary>
    public void Release()
    {
        _released = true;
        _signal.Writer.TryWrite(true);
    }

    public async Task StopAsync()
    {
        await _stop.CancelAsync();
        await _running.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
    }

    public async ValueTask DisposeAsync()
    {
        await StopAsync();
        _stop.Dispose();
    }

    private async Task RunAsync(CancellationToken stop)
    {
        _signal.Writer.TryWrite(true);
        while (await _signal.Reader.WaitToReadAsync(stop))
        {
            _signal.Reader.TryRead(out _);
            long started = _time.GetTimestamp();
            bool taken = Reconcile();
            TimeSpan took = _time.GetElapsedTime(started);
            if (!taken)
                _signal.Writer.TryWrite(true);
            await Task.Delay(RestAfter(taken, took), _time, stop);
        }
    }

    /// <summary>
    /// Returns the pause before the next table: as long as the last one took, and at least a time in which several writes of one client
    /// share a table. With thousands of nodes a table takes tens of milliseconds, and the other threads of the replica need the processor
    /// too.
    /// </summary>
    internal static TimeSpan RestAfter(bool taken, TimeSpan took)
    {
        if (!taken || took > RetryDelay)
            return RetryDelay;
        return took < ShortestRest ? ShortestRest : took;
    }

    /// <summary>Derives the newest table and, after <see cref="Release"/>, writes it to the kernel. Returns false if that failed.</summary>
    internal bool Reconcile()
    {
        try
        {
            DeriveAndWrite();
            return true;
        }
        catch (Exception error)
        {
            // The kernel continues with the former table, and the next attempt completes the change.
            if (_view.Error != error.Message)
            {
                _log.LogError(
                    error is DataPlaneException ? null : error, "The newest table could not be written to the kernel: {Reason}",
                    error.Message);
            }

            _view = _view with { Error = error.Message };
            return false;
        }
    }

    /// <summary>Derives the table of the newest state. Once released, it has the data plane write the table to the maps.</summary>
    private void DeriveAndWrite()
    {
        // Read this before the state: a release is valid only for states that are read after it.
        bool released = _released;
        ClusterState state = _store.State;
        ForwardingTable table = _builder.Next(state);
        if (!released)
        {
            _view = new TableView(table, InKernel: false, Error: null);
            return;
        }
        _prepare(state);
        ApplyResult result = _dataPlane.Apply(table);
        if (result.Operations > 0)
        {
            _log.LogDebug(
                "Table {Index} is in the kernel: {Operations} map operations in {Milliseconds:0.0} ms, digest {Digest}", table.Index,
                result.Operations, result.Duration.TotalMilliseconds, table.Digest[..16]);
        }

        _view = new TableView(table, InKernel: true, Error: null);
    }
}

/// <summary>A forwarding table, whether the kernel uses it, and the error if the newest one could not be written.</summary>
internal sealed record TableView(ForwardingTable Table, bool InKernel, string? Error)
{
    public LogIndex Index => Table.Index;
    public string Digest => Table.Digest;

    /// <summary>The index of the table that this process wrote to the kernel; zero before the first one.</summary>
    public LogIndex KernelIndex => InKernel ? Index : LogIndex.Zero;
}
