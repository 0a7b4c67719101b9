using Grpc.Core;

namespace GaleLb.Rpc.Tests.Support;

public static class Failures
{
    /// <summary>The timeout after which a test fails instead of hanging.</summary>
    public static readonly TimeSpan Watchdog = TimeSpan.FromMinutes(2);

    public static async Task<RpcException> FailureOf(Task call) =>
        (await call.Invoking(c => c.WaitAsync(Watchdog)).Should().ThrowAsync<RpcException>()).Which;
}
