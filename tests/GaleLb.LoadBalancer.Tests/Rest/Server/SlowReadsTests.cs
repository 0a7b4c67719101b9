using GaleLb.LoadBalancer.Rest.Server;
using Microsoft.AspNetCore.Http;

namespace GaleLb.LoadBalancer.Tests.Rest.Server;

public sealed class SlowReadsTests
{
    private readonly SlowReads _reads = new();

    [Fact]
    public async Task Run_WhileAnotherRuns_WaitsForItsTurnUnlessTheCallerHangsUp()
    {
        using ManualResetEventSlim over = new();
        using CancellationTokenSource hangsUp = new();
        Task<IResult> first = _reads.RunAsync(Request(), _ =>
        {
            over.Wait();
            return new Written("");
        });
        Task<IResult> left = _reads.RunAsync(Request(hangsUp.Token), _ => new Written(""));
        bool inTurn = false;
        Task<IResult> next = _reads.RunAsync(Request(), _ =>
        {
            inTurn = over.IsSet;
            return new Written("");
        });

        await hangsUp.CancelAsync();
        await left.Invoking(task => task).Should().ThrowAsync<OperationCanceledException>();
        over.Set();
        await Task.WhenAll(first, next);

        inTurn.Should().BeTrue();
    }

    [Fact]
    public async Task Run_AfterOneThatFailed_HasItsTurn()
    {
        await _reads.Invoking(r => r.RunAsync(Request(), _ => throw new InvalidDataException()))
            .Should().ThrowAsync<InvalidDataException>();

        (await _reads.RunAsync(Request(), _ => new Written(""))).Should().NotBeNull();
    }

    [Fact]
    public async Task Run_OfAnAnswer_WritesItWithinTheTurn()
    {
        TaskCompletionSource writes = new(), written = new();
        Task<IResult> first = _reads.RunAsync(Request(), _ => new Slow(writes, written.Task));
        bool isWritten = false;
        Task<IResult> next = _reads.RunAsync(Request(), _ =>
        {
            isWritten = written.Task.IsCompleted;
            return new Written("");
        });

        await writes.Task;
        written.SetResult();
        await Task.WhenAll(first, next);

        isWritten.Should().BeTrue();
    }

    private sealed class Slow(TaskCompletionSource writes, Task written) : IResult
    {
        public Task ExecuteAsync(HttpContext httpContext)
        {
            writes.SetResult();
            return written;
        }
    }

    private sealed class Written(string text) : IResult
    {
        public Task ExecuteAsync(HttpContext httpContext) => httpContext.Response.WriteAsync(text);
    }

    private static HttpRequest Request(CancellationToken aborted = default) => new DefaultHttpContext { RequestAborted = aborted }.Request;
}
