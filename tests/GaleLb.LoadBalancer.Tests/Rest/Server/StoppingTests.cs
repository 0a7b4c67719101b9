using GaleLb.LoadBalancer.Tests.Support;

namespace GaleLb.LoadBalancer.Tests.Rest.Server;

public sealed class StoppingTests
{
    [Theory]
    [InlineData(true, 503)]
    [InlineData(false, 500)]
    public async Task Request_AfterTheMapsAreClosed_IsAnErrorOnlyIfTheReplicaIsNotStopping(bool isStopping, int status)
    {
        await using ApiHarness api = (await ApiHarness.StartAsync()).WithRoutable(1);
        api.DataPlane.IsClosed = true;
        if (isStopping)
            api.Facts.Stop.Publish();

        using HttpResponseMessage response = await api.SendRawAsync("GET", "/api/v1/nodes/node-1");

        ((int)response.StatusCode).Should().Be(status);
    }
}
