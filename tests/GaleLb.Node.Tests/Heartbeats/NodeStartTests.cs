using GaleLb.Node.Heartbeats;
using GaleLb.Rpc.V1;

namespace GaleLb.Node.Tests.Heartbeats;

public sealed class NodeStartTests
{
    [Fact]
    public void Take_ServerHasAskedForTheDrain_WaitsUntilTheNodeIsRoutable()
    {
        NodeStart start = new();
        start.Take(new ServiceReport(ServingStatus.Serving, ["web"], "") { Draining = ["web"] });
        start.Take(ServiceReport.Serving);

        start.Take(new HeartbeatResponse { State = NodeState.Draining, Passes = 3 });
        start.Admitted.IsCompleted.Should().BeFalse();

        start.Take(new HeartbeatResponse { State = NodeState.Routable, Passes = 3 });
        start.Admitted.IsCompleted.Should().BeTrue();
    }
}
