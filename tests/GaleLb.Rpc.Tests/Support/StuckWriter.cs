using GaleLb.Rpc.V1;
using Grpc.Core;

namespace GaleLb.Rpc.Tests.Support;

/// <summary>A stream that waits for flow control forever.</summary>
internal sealed class StuckWriter : IClientStreamWriter<RaftFrame>
{
    public WriteOptions? WriteOptions { get; set; }

    public Task WriteAsync(RaftFrame message) => new TaskCompletionSource().Task;

    public Task CompleteAsync() => Task.CompletedTask;
}
