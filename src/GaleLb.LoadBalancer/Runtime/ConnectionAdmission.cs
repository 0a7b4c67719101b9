using System.Diagnostics.CodeAnalysis;
using Microsoft.AspNetCore.Connections;

namespace GaleLb.LoadBalancer.Runtime;

/// <summary>
/// Admits the new connections of a port in the order of their arrival and at a bounded rate, and more slowly while earlier work waits.
/// Kestrel makes their handshakes in the thread pool, where thousands at once would delay Raft.
/// </summary>
/// <param name="thread">Serves the connections.</param>
[SuppressMessage("Design", "CA1001", Justification = "Of a semaphore only the wait handle needs disposal, and nobody asks for it.")]
internal sealed class ConnectionAdmission(WorkThread thread, TimeProvider time)
{
    /// <summary>For each <see cref="WorkThread.Interval"/>.</summary>
    public const int ConnectionsMax = 32;

    /// <summary>So many are admitted before the next one waits behind their work.</summary>
    private const int Group = 8;

    /// <summary>gale-node gives up after a second. Its handshake would be wasted, so an older connection stands back as long.</summary>
    private static readonly TimeSpan WaitMax = TimeSpan.FromMilliseconds(500);

    /// <summary>All nodes are admitted within this time. A longer backlog comes from clients that fail again and again.</summary>
    private static readonly TimeSpan LagMax = TimeSpan.FromMinutes(1);

    private readonly SemaphoreSlim _turn = new(1);
    private readonly Lock _gate = new();
    private long _intervalAt = time.GetTimestamp(), _backlogAt;
    private int _admitted, _waiting;

    /// <summary>For how long connections have been waiting without a break; zero after <see cref="LagMax"/>.</summary>
    public TimeSpan Lag => Backlog is var backlog && backlog < LagMax ? backlog : TimeSpan.Zero;

    private TimeSpan Backlog
    {
        get
        {
            lock (_gate)
                return _waiting > 0 ? time.GetElapsedTime(_backlogAt) : TimeSpan.Zero;
        }
    }

    public ConnectionDelegate Guard(ConnectionDelegate next) => async connection =>
    {
        if (await WaitAsync(connection.ConnectionClosed))
            await next(connection);
    };

    /// <summary>Returns false if the client has given up meanwhile.</summary>
    internal async Task<bool> WaitAsync(CancellationToken closed)
    {
        lock (_gate)
        {
            if (_waiting++ == 0)
                _backlogAt = time.GetTimestamp();
        }
        bool isAdmitted;
        while (!(isAdmitted = await TryAdmitAsync(closed)) && !closed.IsCancellationRequested)
            await Task.Delay(WaitMax, time, CancellationToken.None);
        thread.Delay.Note(Backlog);
        lock (_gate)
            _waiting--;
        return isAdmitted;
    }

    private async Task<bool> TryAdmitAsync(CancellationToken closed)
    {
        long arrivedAt = time.GetTimestamp();
        await _turn.WaitAsync(CancellationToken.None);
        try
        {
            if (closed.IsCancellationRequested || time.GetElapsedTime(arrivedAt) > WaitMax)
                return false;
            if (++_admitted % Group == 0)
                await PauseAsync();
            return true;
        }
        finally
        {
            _turn.Release();
        }
    }

    private async Task PauseAsync()
    {
        await thread.Enter();
        await Work.EnterPool();
        if (_admitted < ConnectionsMax)
            return;
        TimeSpan left = WorkThread.Interval - time.GetElapsedTime(_intervalAt);
        if (left > TimeSpan.Zero)
            await Task.Delay(left, time);
        (_admitted, _intervalAt) = (0, time.GetTimestamp());
    }
}
