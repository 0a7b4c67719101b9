using System.Net.Sockets;
using System.Security.Authentication;
using Grpc.Core;

namespace GaleLb.Rpc.Client;

/// <summary>Extensions of the gRPC client for calls between replicas and nodes.</summary>
public static class Calls
{
    extension(RpcException failure)
    {
        /// <summary>
        /// Whether the call failed because no connection to the server could be made. The server cannot have received it.
        /// </summary>
        public bool NeverLeft => failure.InnerException is HttpRequestException
        {
            HttpRequestError: HttpRequestError.ConnectionError or HttpRequestError.NameResolutionError
                or HttpRequestError.SecureConnectionError,
        };
    }

    /// <summary>Returns the cause of a local failure; null if the status has none.</summary>
    public static Exception? Cause(this Status status)
    {
        Exception? cause = status.DebugException;
        while (cause is not (SocketException or AuthenticationException or HttpProtocolException) && cause?.InnerException is { } inner)
            cause = inner;
        return cause;
    }

    /// <summary>Describes a status in log messages: the server's code and message, or the cause of a local failure.</summary>
    public static string Describe(this Status status)
    {
        if (status.Cause() is { } cause)
            return cause is AuthenticationException ? $"TLS failed: {cause.Message}" : cause.Message;
        return status.Detail.Length == 0 ? $"{status.StatusCode}" : $"{status.StatusCode}: {status.Detail}";
    }

    /// <summary>Makes a unary call that ends with DEADLINE_EXCEEDED after <paramref name="timeout"/>.</summary>
    /// <remarks>gRPC's own deadlines depend on the wall clock. Setting it back would prolong them.</remarks>
    /// <exception cref="RpcException">The call did not end with OK.</exception>
    public static async Task<T> CallAsync<T>(
        this TimeProvider time, TimeSpan timeout, Func<CancellationToken, AsyncUnaryCall<T>> call,
        CancellationToken cancellationToken = default)
    {
        using CancellationTokenSource late = new(timeout, time);
        using CancellationTokenSource ended = CancellationTokenSource.CreateLinkedTokenSource(late.Token, cancellationToken);
        try
        {
            return await call(ended.Token);
        }
        catch (RpcException e) when (e.StatusCode == StatusCode.Cancelled && late.IsCancellationRequested)
        {
            throw new RpcException(new Status(StatusCode.DeadlineExceeded, "no answer in time"));
        }
        catch (ObjectDisposedException e)
        {
            throw new RpcException(new Status(StatusCode.Cancelled, "the channel is closed", e));
        }
    }

    /// <summary>Sends a message, and waits no longer than the call lasts.</summary>
    /// <exception cref="RpcException">The call has ended or is ending.</exception>
    public static async Task SendAsync<T, TAnswer>(this AsyncClientStreamingCall<T, TAnswer> call, T message)
    {
        Task write = call.RequestStream.SendAsync(message);
        if (await Task.WhenAny(write, call.ResponseAsync) != write)
            throw new RpcException(new Status(StatusCode.Unavailable, "the call has ended during a write"));
        await write;
    }

    /// <remarks>
    /// The caller must limit its wait. If the server ends the call between two frames of a message, .NET's Http2Stream can wait
    /// for flow control forever, and no cancellation reaches it.
    /// </remarks>
    /// <exception cref="RpcException">The call has ended or is ending, for example because the connection broke during this
    /// write.</exception>
    public static async Task SendAsync<T>(this IClientStreamWriter<T> requests, T message)
    {
        try
        {
            await requests.WriteAsync(message);
        }
        catch (Exception e) when (e is IOException or HttpRequestException or ObjectDisposedException)
        {
            throw new RpcException(new Status(StatusCode.Unavailable, e.Message, e));
        }
        catch (NullReferenceException e)
        {
            // .NET's Http2Stream.SendDataAsync reads its waiter for flow control outside the lock, and the end of a stream clears it.
            throw new RpcException(new Status(StatusCode.Unavailable, "the call has ended during a write", e));
        }
    }
}
