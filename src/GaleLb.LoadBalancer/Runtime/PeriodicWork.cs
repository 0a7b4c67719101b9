namespace GaleLb.LoadBalancer.Runtime;

/// <summary>
/// Runs a task periodically until disposed. An unexpected error is logged, and the next round runs as usual. A round that takes
/// longer than the interval delays the next one.
/// </summary>
/// <param name="interval">At least <see cref="IntervalMsMin"/> is used.</param>
/// <param name="thread">Runs the rounds; by default <see cref="Work.Background"/>.</param>
internal abstract class PeriodicWork(TimeSpan interval, TimeProvider time, ILogger log, WorkThread? thread = null) : IAsyncDisposable
{
    private const long IntervalMsMin = 20;

    /// <summary>Marks the debug messages about parts that start and stop. They show where a start or a stop hangs.</summary>
    public static readonly EventId Lifetime = new(1, nameof(Lifetime));

    private readonly CancellationTokenSource _stop = new();

    /// <summary>Held while a round begins.</summary>
    private readonly Lock _beginning = new();
    private readonly WorkThread? _thread = WorkThread.Follows(time) ? thread ?? Work.Background : null;
    private ITimer? _timer;
    private volatile Task _round = Task.CompletedTask;
    private volatile bool _isWoken;

    /// <summary>When <see cref="WorkThread"/> begins the next round, in milliseconds.</summary>
    internal long Due { get; set; }

    internal long IntervalMs { get; } = (long)Math.Max(interval.TotalMilliseconds, IntervalMsMin);

    protected TimeProvider Time { get; } = time;

    protected ILogger Log { get; } = log;

    /// <summary>Begins the first round at once, on another thread.</summary>
    public void Start()
    {
        Log.LogDebug(Lifetime, "{Part} starts", GetType().Name);
        if (_thread is not null)
        {
            _thread.Add(this);
            return;
        }
        TimeSpan period = TimeSpan.FromMilliseconds(IntervalMs);
        _timer = Time.CreateTimer(static work => ((PeriodicWork)work!).Wake(), this, period, period);
        Wake();
    }

    public virtual async ValueTask DisposeAsync()
    {
        if (_stop.IsCancellationRequested)
            return;
        Log.LogDebug(Lifetime, "{Part} stops", GetType().Name);
        _thread?.Remove(this);
        if (_timer is not null)
            await _timer.DisposeAsync();
        Task last;
        await _stop.CancelAsync();
        lock (_beginning)
            last = _round;
        await last.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        _stop.Dispose();
        GC.SuppressFinalize(this);
    }

    /// <summary>
    /// Begins a round now instead of waiting for the next interval. Returns at once. No effect while an asynchronous round runs.
    /// </summary>
    public void Wake()
    {
        _isWoken = true;
        if (_thread is not null)
            _thread.Post(static work => ((PeriodicWork)work!).Begin(), this);
        else
            ThreadPool.UnsafeQueueUserWorkItem(static work => work.Begin(), this, preferLocal: false);
    }

    /// <summary>
    /// Like <see cref="Wake"/>, but the other frequent rounds of its thread move along. For events that recur with
    /// <see cref="WorkThread.Interval"/>.
    /// </summary>
    public void RunNow()
    {
        _isWoken = true;
        if (_thread is null)
            Wake();
        else
            _thread.RunNow();
    }

    /// <summary>Runs one round now, also if it has not been started.</summary>
    internal ValueTask RunOnceAsync(CancellationToken stop) => RoundAsync(stop);

    protected abstract ValueTask RoundAsync(CancellationToken stop);

    internal void Begin()
    {
        if (!_beginning.TryEnter())
            return;
        try
        {
            _isWoken = false;
            if (_round.IsCompleted && !_stop.IsCancellationRequested)
                _round = RunAsync();
        }
        finally
        {
            _beginning.Exit();
        }
        // Somebody woke it meanwhile: this round may have missed the reason.
        if (_isWoken && _round.IsCompleted)
            Begin();
    }

    private async Task RunAsync()
    {
        try
        {
            await RoundAsync(_stop.Token);
        }
        catch (Exception error) when (!_stop.IsCancellationRequested)
        {
            Log.LogError(error, "{Work} failed; retrying", GetType().Name);
        }
    }
}
