using GaleLb.Node.Heartbeats;
using GaleLb.Rpc.V1;

namespace GaleLb.Node.Tests.Heartbeats;

public sealed class AdmissionTests
{
    [Fact]
    public void Take_ServerHasAskedForTheDrain_WaitsUntilTheNodeIsRoutable()
    {
        Admission admission = new();
        admission.Take(new ServiceReport(ServingStatus.Serving, ["web"], "") { Draining = ["web"] });
        admission.Take(ServiceReport.Serving);

        admission.Take(new HeartbeatResponse { State = NodeState.Draining, Passes = 3 });
        admission.Admitted.IsCompleted.Should().BeFalse();

        admission.Take(new HeartbeatResponse { State = NodeState.Routable, Passes = 3 });
        admission.Admitted.IsCompleted.Should().BeTrue();
    }
}
