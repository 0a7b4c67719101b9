using System.Net;
using GaleLb.LoadBalancer.Hosting;
using GaleLb.LoadBalancer.Local;

namespace GaleLb.LoadBalancer.Tests.Hosting;

public sealed class ConsensusEngineTests
{
    [Fact]
    public void OptionsOf_AnyReplica_LetTheApplierEndTheProcess()
    {
        ReplicaIdentity identity = new(IPEndPoint.Parse("10.0.0.1:9090"), ["10.0.0.1:9090"], "10.0.0.1:5555", "1.0");

        ConsensusEngine.OptionsOf(identity).Abort.Should().Be(new Action<string, Exception>(Environment.FailFast));
    }
}
