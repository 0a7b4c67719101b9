using System.Diagnostics.CodeAnalysis;
using GaleLb.DataPlane.Native;

namespace GaleLb.LoadBalancer.Records;

/// <summary>Repeats work that may block or take long, on a thread of its own. The thread does not keep the process from ending.</summary>
[SuppressMessage("Design", "CA1001", Justification = "The thread disposes of its signal when it ends.")]
internal sealed class RecordThread(string name, TimeSpan interval, Action work, ILogger log)
{
    private readonly TaskCompletionSource _ended = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private readonly Lock _gate = new();
    private ThreadSignal? _signal;
    private volatile bool _isStopping;

    public bool IsStarted { get; private set; }

    public void Start()
    {
        ThreadSignal signal = _signal = new ThreadSignal();
        new Thread(() => Run(signal)) { IsBackground = true, Name = name }.Start();
        IsStarted = true;
    }

    /// <summary>Lets the work run again without waiting for the interval.</summary>
    public void Wake()
    {
        lock (_gate)
            _signal?.Set();
    }

    /// <summary>Lets the work run a last time, if the thread was started.</summary>
    public Task StopAsync()
    {
        _isStopping = true;
        Wake();
        return IsStarted ? _ended.Task : Task.CompletedTask;
    }

    private void Run(ThreadSignal signal)
    {
        while (!_isStopping)
        {
            RunOnce();
            signal.Wait((long)interval.TotalMilliseconds);
        }
        RunOnce();
        lock (_gate)
            _signal = null;
        signal.Dispose();
        _ended.SetResult();
    }

    private void RunOnce()
    {
        try
        {
            work();
        }
        catch (Exception error) when (error is not OutOfMemoryException)
        {
            log.LogError(error, "The {Thread} failed; retrying", name);
        }
    }
}
