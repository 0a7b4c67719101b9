using System.Net;
using GaleLb.Rpc.Security;
using Microsoft.AspNetCore.Connections;
using Microsoft.AspNetCore.Server.Kestrel.Transport.Sockets;
using Microsoft.Extensions.DependencyInjection.Extensions;

namespace GaleLb.LoadBalancer.Runtime;

/// <summary>
/// Accepts the new connections of a port at a bounded rate, and more slowly while earlier work waits. Kestrel opens and closes them in the
/// thread pool, where thousands at once would delay Raft. The others wait in the kernel, which costs nothing.
/// </summary>
/// <param name="thread">Serves the connections.</param>
/// <param name="handshakes">Makes the key exchanges of TLS, each of which can take milliseconds.</param>
internal sealed class ConnectionAdmission(WorkThread thread, WorkThread handshakes, TimeProvider time) : IHandshakeQueue
{
    /// <summary>So many are accepted before the next one waits behind their work.</summary>
    public const int Group = 16;

    /// <summary>The kernel keeps so many. Even at the slowest pace, each gets its turn within the 20 s that gale-node waits.</summary>
    private const int QueuedMax = 256;

    /// <summary>The pause after a group is so many times longer than the wait behind earlier work.</summary>
    private const int PauseFactor = 4;

    private static readonly TimeSpan PauseMin = TimeSpan.FromMilliseconds(25), PauseMax = TimeSpan.FromSeconds(1);

    /// <summary>All nodes are admitted within this time. A longer backlog comes from clients that fail again and again.</summary>
    private static readonly TimeSpan LagMax = TimeSpan.FromMinutes(1);

    private readonly Lock _gate = new();
    private long _backlogAt;
    private int _busyListeners;

    /// <summary>For how long connections have been waiting without a break; zero after <see cref="LagMax"/>.</summary>
    public TimeSpan Lag => Backlog is var backlog && backlog < LagMax ? backlog : TimeSpan.Zero;

    private TimeSpan Backlog
    {
        get
        {
            lock (_gate)
                return _busyListeners > 0 ? time.GetElapsedTime(_backlogAt) : TimeSpan.Zero;
        }
    }

    /// <summary>Paces each address of a server by itself. Called after Kestrel was added.</summary>
    public void AddTo(IServiceCollection services) => services
        .Configure<SocketTransportOptions>(sockets => sockets.Backlog = QueuedMax)
        .AddSingleton<SocketTransportFactory>()
        .RemoveAll<IConnectionListenerFactory>()
        .AddSingleton<IConnectionListenerFactory>(provider => new Factory(provider.GetRequiredService<SocketTransportFactory>(), this));

    public Task RunAsync(Func<Task> begin) => BeginAsync(begin).Unwrap();

    internal IConnectionListener Pace(IConnectionListener sockets) => new Listener(sockets, this);

    private async Task<Task> BeginAsync(Func<Task> begin)
    {
        await handshakes.Enter();
        // Otherwise, Kestrel would serve the connection on this thread for good.
        SynchronizationContext.SetSynchronizationContext(null);
        try
        {
            return begin();
        }
        finally
        {
            SynchronizationContext.SetSynchronizationContext(handshakes);
        }
    }

    private void CountBusy(int change)
    {
        lock (_gate)
        {
            if (_busyListeners == 0)
                _backlogAt = time.GetTimestamp();
            _busyListeners += change;
        }
    }

    /// <param name="groupAt">When the last group began; null for the first one.</param>
    /// <returns>When the next group begins.</returns>
    private async Task<long> PauseAsync(long? groupAt)
    {
        long begun = time.GetTimestamp();
        if (thread != handshakes)
            await thread.Enter();
        await Work.EnterPool();
        thread.Delay.Note(Backlog);
        TimeSpan pause = TimeSpan.FromTicks(Math.Clamp(PauseFactor * time.GetElapsedTime(begun).Ticks, PauseMin.Ticks, PauseMax.Ticks));
        // Handshakes delay no other work, so they may follow each other without a pause.
        await handshakes.Enter();
        await Work.EnterPool();
        if (groupAt is { } last && pause - time.GetElapsedTime(last) is { Ticks: > 0 } left)
            await Task.Delay(left, time);
        return time.GetTimestamp();
    }

    private sealed class Factory(IConnectionListenerFactory sockets, ConnectionAdmission admission) : IConnectionListenerFactory
    {
        public async ValueTask<IConnectionListener> BindAsync(EndPoint endpoint, CancellationToken cancellationToken = default) =>
            admission.Pace(await sockets.BindAsync(endpoint, cancellationToken));
    }

    private sealed class Listener(IConnectionListener sockets, ConnectionAdmission admission) : IConnectionListener
    {
        private long? _groupAt;
        private int _accepted;
        private bool _isBusy;

        public EndPoint EndPoint => sockets.EndPoint;

        public async ValueTask<ConnectionContext?> AcceptAsync(CancellationToken cancellationToken = default)
        {
            if (_accepted == Group)
                (_groupAt, _accepted) = (await admission.PauseAsync(_groupAt), 0);
            _accepted++;
            ValueTask<ConnectionContext?> next = sockets.AcceptAsync(cancellationToken);
            bool hasWaited = next.IsCompleted;
            if (hasWaited != _isBusy)
                admission.CountBusy(hasWaited ? 1 : -1);
            _isBusy = hasWaited;
            ConnectionContext? connection = await next;
            connection?.Features.Set<IHandshakeQueue>(admission);
            return connection;
        }

        public ValueTask UnbindAsync(CancellationToken cancellationToken = default) => sockets.UnbindAsync(cancellationToken);

        public ValueTask DisposeAsync() => sockets.DisposeAsync();
    }
}
