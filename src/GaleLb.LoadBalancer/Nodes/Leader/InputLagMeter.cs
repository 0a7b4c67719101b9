using System.Net.Sockets;
using GaleLb.LoadBalancer.Runtime;

namespace GaleLb.LoadBalancer.Nodes.Leader;

/// <summary>
/// Sends a byte through a local socket to measure the delay with which this process handles its input. The byte takes the same path as a
/// heartbeat: the kernel, the event loop of the runtime, the thread pool and the thread of nodes. Everything that arrived before it was
/// sent has been handled as well.
/// </summary>
internal sealed class InputLagMeter : PeriodicWork, IInputLag
{
    /// <summary>How often a heartbeat waits in the thread pool's queue between the event loop and <c>NodeService</c>.</summary>
    private const int Hops = 3;

    /// <summary>After a longer delay, the next byte follows at once.</summary>
    private static readonly TimeSpan PromptMax = TimeSpan.FromMilliseconds(100);

    private readonly Func<TimeSpan> _interval;
    private readonly Socket _near = new(AddressFamily.Unix, SocketType.Stream, ProtocolType.Unspecified);
    private readonly Socket _far;
    private readonly byte[] _byte = new byte[1];
    private Measurement _last;

    /// <param name="interval">The time between two bytes while the input is handled promptly.</param>
    public InputLagMeter(Func<TimeSpan> interval, TimeProvider time, ILogger<InputLagMeter> log)
        : base(WorkThread.Interval, time, log, Work.Nodes)
    {
        _interval = interval;
        // An abstract address: no file, and gone with the socket.
        UnixDomainSocketEndPoint address = new($"\0gale-lb-input-{Guid.NewGuid():N}");
        using Socket listener = new(AddressFamily.Unix, SocketType.Stream, ProtocolType.Unspecified);
        listener.Bind(address);
        listener.Listen(1);
        _near.Connect(address);
        _far = listener.Accept();
        _last = new Measurement(time.GetTimestamp(), TimeSpan.Zero);
    }

    /// <summary>
    /// How far this process is behind with its input. A delay that has begun since the last byte shows when the next one is due.
    /// </summary>
    public TimeSpan Lag
    {
        get
        {
            Measurement last = Volatile.Read(ref _last);
            TimeSpan late = Time.GetElapsedTime(last.SentAt) - last.Rest;
            return late > TimeSpan.Zero ? late : TimeSpan.Zero;
        }
    }

    public override async ValueTask DisposeAsync()
    {
        await base.DisposeAsync();
        _near.Dispose();
        _far.Dispose();
    }

    protected override async ValueTask RoundAsync(CancellationToken stop)
    {
        long sentAt = Time.GetTimestamp();
        if (Time.GetElapsedTime(_last.SentAt, sentAt) < _last.Rest)
            return;
        ValueTask<int> receiving = _far.ReceiveAsync(_byte.AsMemory(), stop);
        await _near.SendAsync(new byte[1], stop);
        await receiving.ConfigureAwait(false);
        // In an empty queue, nothing waits.
        for (int hop = 0; hop < Hops && ThreadPool.PendingWorkItemCount > 0; hop++)
            await Work.EnterPool();
        await Work.Nodes.Enter();
        Work.Nodes.Delay.Note(Time.GetElapsedTime(sentAt));
        Volatile.Write(ref _last, new Measurement(sentAt, Time.GetElapsedTime(sentAt) <= PromptMax ? _interval() : TimeSpan.Zero));
    }

    /// <param name="SentAt">When the last byte was sent that has been handled.</param>
    /// <param name="Rest">The time from then until the next one.</param>
    private sealed record Measurement(long SentAt, TimeSpan Rest);
}
