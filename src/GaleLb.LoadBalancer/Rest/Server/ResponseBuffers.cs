using System.Buffers;
using System.IO.Pipelines;
using Microsoft.AspNetCore.Http.Features;

namespace GaleLb.LoadBalancer.Rest.Server;

/// <summary>
/// Buffers responses in memory and sends them as fast as each client reads. So a slow client blocks no thread and no turn of
/// <see cref="SlowReads"/>. The total size is limited: a new response that needs space cuts off the oldest unfinished ones.
/// </summary>
internal sealed class ResponseBuffers(TimeProvider time, ILogger log, long bytesMax = ResponseBuffers.BytesMax)
{
    public const long BytesMax = 64 << 20;

    /// <summary>The maximum time for a client to read one response.</summary>
    public static readonly TimeSpan Deadline = TimeSpan.FromMinutes(1);

    private readonly Lock _gate = new();

    /// <summary>The responses that are being sent, oldest first.</summary>
    private readonly LinkedList<Sending> _open = [];
    private long _unread;

    /// <summary>Bytes that clients have not read yet. One response counts as at most half of the limit.</summary>
    public long Unread
    {
        get
        {
            lock (_gate)
                return _unread;
        }
    }

    /// <summary>
    /// Runs a handler and then sends its response. Event streams call <see cref="IHttpResponseBodyFeature.DisableBuffering"/> and are
    /// sent directly.
    /// </summary>
    public async Task RunAsync(HttpContext context, RequestDelegate handler)
    {
        IHttpResponseBodyFeature connection = context.Features.GetRequiredFeature<IHttpResponseBodyFeature>();
        ResponseBuffer buffer = new(connection);
        context.Features.Set<IHttpResponseBodyFeature>(buffer);
        try
        {
            await handler(context);
        }
        finally
        {
            context.Features.Set(connection);
        }

        long length = buffer.End();
        if (length > 0 && CheckTextFilter.Of(context)?.Apply(context.Response.ContentType, buffer.Peek()) is { } shown)
        {
            buffer.Discard();
            buffer = new(connection);
            buffer.Writer.Write(shown);
            length = buffer.End();
        }

        if (length > 0)
            await SendAsync(context, buffer, length);
    }

    private async Task SendAsync(HttpContext context, ResponseBuffer buffer, long length)
    {
        context.Response.ContentLength = length;
        Sending sending = new(context, length);
        Enter(sending);
        using CancellationTokenSource deadline = new(Deadline, time);
        using CancellationTokenRegistration end = deadline.Token.Register(() => CutOff(sending, "it took too long"));
        try
        {
            foreach (ReadOnlyMemory<byte> part in buffer.Parts())
            {
                await context.Response.Body.WriteAsync(part, context.RequestAborted);
                Read(sending, part.Length);
            }
        }
        catch (OperationCanceledException) when (context.RequestAborted.IsCancellationRequested)
        {
            // The client disconnected or was cut off.
        }
        finally
        {
            Leave(sending);
        }
    }

    private void Enter(Sending sending)
    {
        List<Sending> slowest = [];
        lock (_gate)
        {
            _unread += Counted(sending);
            while (_unread > bytesMax && _open.First is { } oldest)
            {
                slowest.Add(oldest.Value);
                Remove(oldest.Value);
            }

            sending.Entry = _open.AddLast(sending);
        }

        foreach (Sending one in slowest)
            CutOff(one, "other responses needed its memory");
    }

    private void Read(Sending sending, int bytes)
    {
        lock (_gate)
        {
            if (sending.Entry is null)
                return;
            _unread -= Counted(sending);
            sending.Unread -= bytes;
            _unread += Counted(sending);
        }
    }

    /// <summary>Otherwise, any small response would cut off a backup that is larger than the limit.</summary>
    private long Counted(Sending sending) => Math.Min(sending.Unread, bytesMax / 2);

    private void Leave(Sending sending)
    {
        lock (_gate)
            Remove(sending);
    }

    private void Remove(Sending sending)
    {
        if (sending.Entry is not { } entry)
            return;
        _open.Remove(entry);
        _unread -= Counted(sending);
        sending.Entry = null;
    }

    private void CutOff(Sending sending, string why)
    {
        HttpContext context = sending.Context;
        log.LogInformation(
            "Cut off a slow reader of {Path} at {Caller}: {Reason}", context.Request.Path, context.Connection.RemoteIpAddress, why);
        context.Abort();
    }

    private sealed class Sending(HttpContext context, long unread)
    {
        public HttpContext Context => context;

        public long Unread { get; set; } = unread;

        /// <summary>Null while the buffer is not counted.</summary>
        public LinkedListNode<Sending>? Entry { get; set; }
    }
}

/// <summary>Buffers the output of a handler. The memory of each part is released after it has been read.</summary>
internal sealed class ResponseBuffer(IHttpResponseBodyFeature connection) : IHttpResponseBodyFeature
{
    private const int PieceBytes = 64 << 10;
    private static readonly PipeOptions Unlimited = new(
        pauseWriterThreshold: 0, minimumSegmentSize: PieceBytes, useSynchronizationContext: false);

    private Pipe? _pipe;
    private Stream? _stream;
    private bool _isDirect;

    public PipeWriter Writer => _isDirect ? connection.Writer : (_pipe ??= new Pipe(Unlimited)).Writer;

    public Stream Stream => _isDirect ? connection.Stream : _stream ??= Writer.AsStream(leaveOpen: true);

    /// <summary>Completes the response and returns its length.</summary>
    public long End()
    {
        if (_pipe is null)
            return 0;
        _pipe.Writer.Complete();
        _pipe.Reader.TryRead(out ReadResult all);
        long length = all.Buffer.Length;
        _pipe.Reader.AdvanceTo(all.Buffer.Start);
        return length;
    }

    /// <summary>Returns a copy of a completed response.</summary>
    public byte[] Peek()
    {
        _pipe!.Reader.TryRead(out ReadResult all);
        byte[] copy = all.Buffer.ToArray();
        _pipe.Reader.AdvanceTo(all.Buffer.Start);
        return copy;
    }

    /// <summary>Returns the memory of a completed response.</summary>
    public void Discard() => _pipe!.Reader.Complete();

    /// <summary>The written data, readable once. Each part's memory is returned when the next part is read.</summary>
    public IEnumerable<ReadOnlyMemory<byte>> Parts()
    {
        PipeReader reader = _pipe!.Reader;
        try
        {
            while (reader.TryRead(out ReadResult left) && !left.Buffer.IsEmpty)
            {
                ReadOnlyMemory<byte> part = left.Buffer.First;
                yield return part;
                reader.AdvanceTo(left.Buffer.GetPosition(part.Length));
            }
        }
        finally
        {
            reader.Complete();
        }
    }

    public void DisableBuffering()
    {
        if (_pipe is not null)
            throw new InvalidOperationException("Something was written already.");
        _isDirect = true;
        connection.DisableBuffering();
    }

    public Task StartAsync(CancellationToken cancellationToken = default) =>
        _isDirect ? connection.StartAsync(cancellationToken) : Task.CompletedTask;

    public Task CompleteAsync() => _isDirect ? connection.CompleteAsync() : Task.CompletedTask;

    public Task SendFileAsync(string path, long offset, long? count, CancellationToken cancellationToken = default) =>
        SendFileFallback.SendFileAsync(Stream, path, offset, count, cancellationToken);
}
