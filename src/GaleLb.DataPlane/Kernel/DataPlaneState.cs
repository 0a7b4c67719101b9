using GaleLb.State.Forwarding;

namespace GaleLb.DataPlane.Kernel;

/// <summary>Holds what the parts of <see cref="KernelDataPlane"/> share while it runs: its main lock, its phase and its table.</summary>
/// <remarks>
/// The phase changes under <see cref="Gate"/>, and only in this order:
/// <list type="number">
/// <item>Running: the parts repair attachments, and adapt the maps to the network.</item>
/// <item>Stopping: those repairs have ended, so they cannot undo the stop. No trace begins. All handles are still open.</item>
/// <item>Disposed: the handles are closed, or about to be. <see cref="IsStopping"/> stays true.</item>
/// </list>
/// </remarks>
internal sealed class DataPlaneState
{
    private readonly TaskCompletionSource<string> _fatal = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private volatile ForwardingTable? _table;
    private volatile bool _isDisposed;

    /// <summary>Serializes tables, changes of attachments and changes of the phase.</summary>
    public Lock Gate { get; } = new();

    /// <summary>Whether the stop has begun. Readers hold <see cref="Gate"/>.</summary>
    public bool IsStopping { get; private set; }

    public bool IsDisposed => _isDisposed;

    /// <summary>The last table that was written completely; null before the first. Reading it never waits.</summary>
    public ForwardingTable? Table => _table;

    /// <inheritdoc cref="IForwardingStatus.Fatal"/>
    public Task<string> Fatal => _fatal.Task;

    /// <summary>Sets <see cref="Table"/>. Only <see cref="TableWriter"/> calls this, under <see cref="Gate"/>.</summary>
    public void Publish(ForwardingTable table) => _table = table;

    /// <summary>Completes <see cref="Fatal"/>. The first reason stays.</summary>
    public void RequireRestart(string reason) => _fatal.TrySetResult(reason);

    public void BeginStopping()
    {
        lock (Gate)
            IsStopping = true;
    }

    /// <summary>Enters the last phase. Returns true for the one caller that must close the handles.</summary>
    public bool TryBeginDisposal()
    {
        lock (Gate)
        {
            if (_isDisposed)
                return false;
            _isDisposed = true;
            return true;
        }
    }

    public void ThrowIfDisposed() => ObjectDisposedException.ThrowIf(_isDisposed, typeof(KernelDataPlane));

    public void ThrowIfStopping() => ObjectDisposedException.ThrowIf(_isDisposed || IsStopping, typeof(KernelDataPlane));
}
