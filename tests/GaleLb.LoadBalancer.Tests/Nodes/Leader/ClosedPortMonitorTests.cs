using GaleLb.LoadBalancer.Nodes.Leader;
using GaleLb.LoadBalancer.Paths;
using GaleLb.LoadBalancer.Tests.Paths;
using GaleLb.LoadBalancer.Tests.Support;
using GaleLb.Rpc.V1;
using GaleLb.State.Log;
using Microsoft.Extensions.Logging.Abstractions;

namespace GaleLb.LoadBalancer.Tests.Nodes.Leader;

/// <summary>All three nodes fall silent, and stay as suspects. n1 is spared. The leader gets no connection to them.</summary>
public sealed class ClosedPortMonitorTests
{
    [Theory]
    [InlineData(false, null, true)]
    [InlineData(null, null, false)]
    [InlineData(false, true, false)]
    public async Task Round_ThePortIsClosedIfAMajorityAgreesAndNobodyObjects(bool? isOpenForOne, bool? isOpenForOther, bool isClosed)
    {
        await using PeerDouble one = await PeerDouble.StartAsync(new MemberId(0x22));
        await using PeerDouble other = await PeerDouble.StartAsync(new MemberId(0x33));
        await using NodeSide side = await NodeSide.LinkedToAsync(one, other);
        await side.RunAsync(4, [("n1", "10.0.0.1"), ("n2", "10.0.0.2"), ("n3", "10.0.0.3")]);
        await side.RunAsync(12, []);
        side.AddMember(one.Id, one.Address);
        side.AddMember(other.Id, other.Address);
        string service = side.State.Services.Keys.Single();
        (one.Called, other.Called) = (_ => Finds(service, isOpenForOne), _ => Finds(service, isOpenForOther));
        ScriptedPorts ports = new() { Finds = (_, _) => PortState.Absent };
        LifeDiagnosis inUse = LifeDiagnosisTests.ProbeOf(side.Tables.View.Table);
        ConnectSurvey survey = new(side.Network, inUse, ports.DiagnosisOf(side), null, side.Time, NullLogger<ConnectSurvey>.Instance);
        await using ClosedPortMonitor monitor = new(side.Replica, side.Health, survey, side.Time, NullLogger<ClosedPortMonitor>.Instance);

        await monitor.RunOnceAsync(CancellationToken.None);
        await side.RoundAsync();

        ports.Probed.Should().Equal("n1", "n2", "n3");
        side.Node("n2").Closed.Should().Equal(isClosed ? [service] : []);
        side.Node("n1").InRing.Should().Be(!isClosed);
    }

    private static ConnectResponse Finds(string service, bool? isOpen) => isOpen is { } known
        ? new ConnectResponse { Ports = { Port("n1", service, known), Port("n2", service, known) } }
        : new ConnectResponse();

    private static ProbedPort Port(string node, string service, bool isOpen) => new() { Node = node, Service = service, IsOpen = isOpen };
}
