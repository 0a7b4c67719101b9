using GaleLb.Rpc.Client;
using GaleLb.Rpc.Tests.Support;
using Grpc.Core;

namespace GaleLb.Rpc.Tests.Client;

public sealed class CallsTests
{
    [Fact]
    public void Describe_StatusWithoutADetail_IsItsCode() => new Status(StatusCode.Unavailable, "").Describe().Should().Be("Unavailable");

    [Fact]
    public async Task CallAsync_RefusedAsTheTimeEnds_KeepsTheRefusal()
    {
        ManualTime time = new();

        Task<int> call = time.CallAsync<int>(TimeSpan.FromSeconds(1), _ =>
        {
            time.Advance(TimeSpan.FromSeconds(1));
            throw new RpcException(new Status(StatusCode.PermissionDenied, "not listed"));
        });

        (await Failures.FailureOf(call)).StatusCode.Should().Be(StatusCode.PermissionDenied);
    }

    [Theory]
    [InlineData(typeof(IOException))]
    [InlineData(typeof(NullReferenceException))]
    public async Task SendAsync_StreamEndsDuringTheWrite_IsUnavailableWithThatCause(Type failure)
    {
        Exception cause = (Exception)Activator.CreateInstance(failure)!;

        Status status = (await Failures.FailureOf(new FailingStream(cause).SendAsync("message"))).Status;

        (status.StatusCode, status.Cause()).Should().Be((StatusCode.Unavailable, cause));
    }

    private sealed class FailingStream(Exception failure) : IClientStreamWriter<string>
    {
        public WriteOptions? WriteOptions { get; set; }

        public Task WriteAsync(string message) => Task.FromException(failure);

        public Task CompleteAsync() => Task.CompletedTask;
    }
}
