using System.Globalization;
using Grpc.AspNetCore.Server;
using Grpc.Core;
using Microsoft.AspNetCore.Http;

namespace GaleLb.Rpc.Server;

/// <summary>Checks each call before gRPC reads its first message: the number of open calls, and whether the caller is allowed.</summary>
/// <param name="stopping">Cancels streams when the server stops, because they would delay it. Unary calls are short and can finish.</param>
internal sealed class CallGate(RpcServerOptions options, CancellationToken stopping)
{
    private int _calls;

    public async Task PassAsync(HttpContext http, RequestDelegate next)
    {
        // gRPC itself answers calls of unknown services. A node that calls the wrong port gets that answer instead of an access error.
        if (http.GetEndpoint()?.Metadata.GetMetadata<GrpcMethodMetadata>() is not { Method: var method })
        {
            await next(http);
            return;
        }
        int calls = Interlocked.Increment(ref _calls);
        using CancellationTokenSource? ended = method.Type == MethodType.Unary
            ? null
            : CancellationTokenSource.CreateLinkedTokenSource(http.RequestAborted, stopping);
        try
        {
            Status status = calls > options.CallsMax
                ? new Status(StatusCode.ResourceExhausted, $"{options.CallsMax} calls are open on this port: no more are taken.")
                : options.Authorize?.Invoke(http) ?? Status.DefaultSuccess;
            if (status.StatusCode != StatusCode.OK)
            {
                Refuse(http.Response, status);
                return;
            }
            if (ended is not null)
                http.RequestAborted = ended.Token;
            await options.Dispatch(method.Name, () => next(http));
            // A call that its client cancelled can end with any exception. It can end with these two before the token is cancelled.
            if (http.Features.Get<IServerCallContextFeature>()?.ServerCallContext.Status
                is { StatusCode: StatusCode.Unknown, DebugException: { } error }
                && error is not (IOException or OperationCanceledException) && !http.RequestAborted.IsCancellationRequested)
            {
                options.Failed?.Invoke(http.Request.Path, error);
            }
        }
        finally
        {
            Interlocked.Decrement(ref _calls);
        }
    }

    /// <summary>Responds with a status in the headers and without a body, which gRPC calls "Trailers-Only".</summary>
    private static void Refuse(HttpResponse response, Status status)
    {
        response.ContentType = "application/grpc";
        response.Headers["grpc-status"] = ((int)status.StatusCode).ToString(CultureInfo.InvariantCulture);
        response.Headers["grpc-message"] = Uri.EscapeDataString(status.Detail);
    }
}
