using GaleLb.DataPlane;
using GaleLb.DataPlane.Flows;
using GaleLb.LoadBalancer.Tests.Support;
using GaleLb.LoadBalancer.Traffic;
using GaleLb.Rpc.V1;
using GaleLb.State;
using GaleLb.State.Forwarding;

namespace GaleLb.LoadBalancer.Tests.Traffic;

public sealed class LocalConnectionsTests
{
    [Fact]
    public async Task Count_FlowsOfARemovedNodeAndService_AreOnlyInTheTotal()
    {
        DataPlaneOptions options = new() { MemberId = "m", PublicInterface = "pub", PrivateInterface = "priv" };
        using ScriptedDataPlane kernel = new(new MemoryDataPlane(options, new ManualTime()));
        kernel.Census = FlowCensus.Empty with { Targets = new Dictionary<FlowTarget, FlowCount> { [default] = new(3, 3) } };
        LocalConnections local = new(
            kernel, Given.Table(() => ForwardingTableBuilder.Derive(ClusterState.Empty)), new ToldLogger<LocalConnections>());

        ConnectionCounts counts = await local.CountAsync(new() { Protocol = 6, State = "fin" }, CancellationToken.None);

        counts.Should().Be(new ConnectionCounts { Total = 3 });
        kernel.AskedFor.Should().BeEquivalentTo(new { Protocol = Protocol.Tcp, State = "fin" });
    }
}
