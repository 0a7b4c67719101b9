using System.Buffers;
using System.Net;
using System.Net.Security;
using System.Net.Sockets;

namespace GaleLb.Checks;

/// <summary>The connection of one check, by TCP or UDP, with what it has received and not used yet.</summary>
/// <param name="timeout">Ends the check.</param>
internal sealed class CheckConnection(Socket socket, CancellationToken timeout) : IDisposable
{
    /// <summary>An answer that is not complete after this many bytes is wrong. Any datagram fits.</summary>
    public const int AnswerBytesMax = 64 * 1024;

    /// <summary>How much more is read after the result, so that the server can finish its answer.</summary>
    private const int RestBytesMax = 1024 * 1024;

    /// <summary>How long the server can take for that.</summary>
    private static readonly TimeSpan CloseTimeout = TimeSpan.FromSeconds(1);

    /// <summary>Null for UDP.</summary>
    private Stream? _stream = socket.SocketType == SocketType.Stream ? new NetworkStream(socket) : null;
    private byte[] _buffer = new byte[512];
    private int _start, _end;

    public CancellationToken Timeout => timeout;

    public bool IsUdp => _stream is null;

    /// <summary>The server, if the UDP socket is not connected and so receives from any address.</summary>
    public IPEndPoint? Destination { get; init; }

    /// <summary>With a <see cref="Destination"/>: the source of the last datagram; null before the first one.</summary>
    public IPAddress? Sender { get; private set; }

    /// <summary>With UDP, this is what is left of the last datagram.</summary>
    public ReadOnlySpan<byte> Received => _buffer.AsSpan(_start.._end);

    public AnswerText Text { get; } = new();

    /// <summary>Whether the protocol has told the server to close the connection when its answer is complete.</summary>
    public bool ServerCloses { get; set; }

    /// <summary>Whether the check's time ran out while it waited for more.</summary>
    public bool HasTimedOut { get; private set; }

    public async Task EncryptAsync(SslClientAuthenticationOptions options)
    {
        SslStream secure = new(new CallerThreadStream(socket));
        _stream = secure;
        await secure.AuthenticateAsClientAsync(options, timeout);
    }

    /// <summary>Gives the stream to a library that speaks the protocol. The caller disposes of it, which leaves the socket open.</summary>
    public Stream HandOver()
    {
        Stream used = _stream!;
        _stream = new NetworkStream(socket);
        return used;
    }

    public async Task SendAsync(ReadOnlyMemory<byte> bytes)
    {
        if (Destination is not null)
            await socket.SendToAsync(bytes, Destination, timeout);
        else if (_stream is null)
            await socket.SendAsync(bytes, timeout);
        else
            await _stream.WriteAsync(bytes, timeout);
    }

    public void Consume(int count) => _start += count;

    /// <summary>
    /// Waits for more. Returns false if the server has closed the connection, the answer is too long, or the time is over. So the caller
    /// can still report what has arrived.
    /// </summary>
    public async Task<bool> ReceiveAsync()
    {
        try
        {
            return await (_stream is null ? ReceiveDatagramAsync() : ReceiveMoreAsync(_stream));
        }
        catch (OperationCanceledException)
        {
            HasTimedOut = true;
            return false;
        }
        catch (IOException error) when (error.InnerException is SocketException && !Received.IsEmpty)
        {
            // What the server said before its reset is the better reason.
            return false;
        }
    }

    /// <summary>Waits until this many bytes have been received. Returns false as <see cref="ReceiveAsync()"/> does.</summary>
    public async Task<bool> ReceiveAsync(int count)
    {
        while (Received.Length < count)
        {
            if (!await ReceiveAsync())
                return false;
        }

        return true;
    }

    /// <summary>Tells a TLS server that nothing more follows, and waits for its next word.</summary>
    /// <exception cref="IOException">That is an alert.</exception>
    public async Task AwaitAlertAsync()
    {
        try
        {
            await ((SslStream)_stream!).ShutdownAsync();
        }
        catch (IOException)
        {
            // A server that has sent an alert may have closed the connection too.
        }

        try
        {
            await ReceiveAsync();
        }
        catch (IOException error) when (error.InnerException is null or SocketException)
        {
            // The server has closed the connection without a complaint.
        }
    }

    /// <summary>
    /// Ends the connection as a client should: a reset, which closing with unread data causes too, makes servers log an error. The result
    /// of the check does not wait for this.
    /// </summary>
    public async Task CloseAsync(TimeProvider time)
    {
        try
        {
            if (_stream is null)
                return;
            using CancellationTokenSource limit = new(CloseTimeout, time);
            // A web server takes an earlier end for a client that has given up.
            if (ServerCloses && !HasTimedOut)
                await SkipRestAsync(_stream, limit.Token);
            if (_stream is SslStream { IsAuthenticated: true, CanWrite: true } secure)
                await secure.ShutdownAsync().WaitAsync(limit.Token);
            socket.Shutdown(SocketShutdown.Send);
            await using NetworkStream plain = new(socket);
            await SkipRestAsync(plain, limit.Token);
        }
        catch (Exception error) when (error is IOException or SocketException or OperationCanceledException or InvalidOperationException)
        {
            // The result is known, and how the server ends the connection does not change it.
        }
        finally
        {
            Dispose();
        }
    }

    public void Dispose()
    {
        _stream?.Dispose();
        socket.Dispose();
    }

    private async Task<bool> ReceiveMoreAsync(Stream stream)
    {
        if (_end == _buffer.Length)
        {
            if (Received.Length >= AnswerBytesMax)
                return false;
            byte[] next = 2 * Received.Length > _buffer.Length ? new byte[2 * _buffer.Length] : _buffer;
            Received.CopyTo(next);
            (_buffer, _start, _end) = (next, 0, _end - _start);
        }

        // A read that can end at once does not look at the token.
        timeout.ThrowIfCancellationRequested();
        int read = await stream.ReadAsync(_buffer.AsMemory(_end), timeout);
        _end += read;
        return read > 0;
    }

    private async Task<bool> ReceiveDatagramAsync()
    {
        byte[] datagram = ArrayPool<byte>.Shared.Rent(AnswerBytesMax);
        try
        {
            int length = await ReceiveDatagramAsync(datagram);
            (_buffer, _start, _end) = (datagram[..length], 0, length);
            return true;
        }
        finally
        {
            ArrayPool<byte>.Shared.Return(datagram);
        }
    }

    private async ValueTask<int> ReceiveDatagramAsync(Memory<byte> datagram)
    {
        if (Destination is null)
            return await socket.ReceiveAsync(datagram, timeout);
        SocketReceiveFromResult received = await socket.ReceiveFromAsync(datagram, Destination, timeout);
        Sender = ((IPEndPoint)received.RemoteEndPoint).Address;
        return received.ReceivedBytes;
    }

    private async Task SkipRestAsync(Stream stream, CancellationToken limit)
    {
        int total = 0;
        while (total < RestBytesMax && await stream.ReadAsync(_buffer, limit) is > 0 and int read)
        {
            total += read;
            if (read == _buffer.Length && read < AnswerBytesMax)
                _buffer = new byte[4 * read];
        }
    }
}
