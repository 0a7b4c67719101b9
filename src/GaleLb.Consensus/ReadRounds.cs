namespace GaleLb.Consensus;

/// <summary>
/// Lets reads share the heartbeats that confirm a leader (thesis §6.4). At most one round is under way. A read that arrives meanwhile
/// waits for the next one. Thread-safe.
/// </summary>
/// <param name="send">Sends a heartbeat to each member.</param>
internal sealed class ReadRounds(Action send)
{
    private readonly Lock _gate = new();
    private TaskCompletionSource? _running;
    private long _begun;
    private long _confirmed;

    /// <summary>The number of the newest round. Each request that leaves after this was read belongs to that round.</summary>
    public long Current => Volatile.Read(ref _begun);

    public bool IsRunning => Volatile.Read(ref _running) is not null;

    /// <summary>Completes when a quorum has accepted requests that left after this call.</summary>
    public async Task ConfirmAsync(CancellationToken token)
    {
        for (long wanted = Current + 1; ;)
        {
            Task ended;
            bool begins;
            lock (_gate)
            {
                if (_confirmed >= wanted)
                    return;
                begins = _running is null;
                if (begins)
                    Interlocked.Increment(ref _begun);
                ended = (_running ??= new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously)).Task;
            }

            if (begins)
                send();
            await ended.WaitAsync(token).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            if (token.IsCancellationRequested)
            {
                // DotNext cancels while it ends a leadership, and cannot follow another leader before this thread returns.
                await Task.Yield();
                token.ThrowIfCancellationRequested();
            }
        }
    }

    /// <summary>Records that a quorum has accepted requests of this round or a later one.</summary>
    public void Confirmed(long round)
    {
        lock (_gate)
        {
            if (_running is null || round < _begun)
                return;
            _confirmed = _begun;
            _running.SetResult();
            _running = null;
        }
    }
}
