using GaleLb.Decisions.Health;
using GaleLb.State.Commands;
using GaleLb.State.Forwarding;
using GaleLb.State.Nodes;
using GaleLb.State.Services;

namespace GaleLb.State.Tests.Health;

/// <summary>The nodes serve "web", and two ranges of UDP without a check. Only "vpn" can be independent.</summary>
public sealed class IndependentServiceTests
{
    private static readonly ServiceDefinition Dns = Cluster.Shared("dns", 53) with { Protocol = Protocol.Udp, LastPort = 54 };
    private static readonly ServiceDefinition Vpn =
        Cluster.Shared("vpn", 51820) with { Protocol = Protocol.Udp, LastPort = 51821, IsIndependent = true };

    [Theory]
    [InlineData(true, false, "n1 n2 n3")]
    [InlineData(true, true, "n2 n3")]
    [InlineData(false, false, "n2 n3")]
    public void DefinedNode_FailsItsOnlyCheck_StaysInAnIndependentServiceWhileItAnswers(bool isIndependent, bool isSilent, string ring)
    {
        CheckedNodes nodes = new(ClusterState.StateVersionMax, nodes: 3);
        HealthSimulation simulation = AddServices(nodes.Simulation, Vpn with { IsIndependent = isIndependent });
        Finding failure = isSilent ? Finding.NoAnswer : Finding.Refused;

        nodes.Finds = (_, node, service) => (node, service) is ("n1", "web") ? failure : Finding.Passes;
        nodes.Run(40);

        Rings(simulation).Should().Equal("n2 n3", "n2 n3", ring);
        EndsFlows(simulation, "vpn").Should().Be(ring == "n2 n3");
        EndsFlows(simulation, "dns").Should().BeTrue();
        nodes.Finds = (_, _, _) => Finding.Passes;
        nodes.Run(6);
        Rings(simulation).Should().AllBe("n1 n2 n3");
    }

    [Theory]
    [InlineData(false, "web", "n1 n2 n3")]
    [InlineData(false, "vpn", "n2 n3")]
    [InlineData(false, "web vpn", "n2 n3")]
    [InlineData(true, "web", "n1 n2 n3")]
    [InlineData(true, "web vpn", "n2 n3")]
    public void DefinedNode_ServiceHasOneUdpPort_OnlyItsDefaultCheckDecides(bool isIndependent, string stopped, string ring)
    {
        CheckedNodes nodes = new(ClusterState.StateVersionMax, nodes: 3);
        HealthSimulation simulation = AddServices(nodes.Simulation, Vpn with { LastPort = Vpn.Port, IsIndependent = isIndependent });
        nodes.Run(6);

        nodes.Finds = (_, node, service) => node == "n1" && stopped.Split(' ').Contains(service) ? Finding.Refused : Finding.Passes;
        nodes.Run(10);

        Rings(simulation)[2].Should().Be(ring);
    }

    [Fact]
    public void GaleNode_FailsItsCheck_StaysInAnIndependentServiceUntilItIsSilent()
    {
        HealthSimulation simulation = AddServices(new HealthSimulation(), Vpn).AddRoutable(3);

        simulation["n1"].Status = ServingStatus.NotServing;

        Rings(simulation.Run(40)).Should().Equal("n2 n3", "n2 n3", "n1 n2 n3");
        simulation["n1"].Silent = true;
        Rings(simulation.Run(10)).Should().AllBe("n2 n3");
    }

    [Fact]
    public void GaleNode_StartsWithoutItsWebServer_JoinsOnlyTheIndependentService()
    {
        HealthSimulation simulation = AddServices(new HealthSimulation(), Vpn);
        simulation.Add("n1", "10.0.0.1").Status = ServingStatus.NotServing;

        simulation.Run(0.2).Until(() => simulation.Record("n1").Phase == NodePhase.Routable, atMost: 10);

        Rings(simulation).Should().Equal("", "", "n1");
    }

    [Fact]
    public void Key_IsSetAndRemovedWhileANodeFails_TakesEffect()
    {
        HealthSimulation simulation = AddServices(new HealthSimulation(), Vpn with { IsIndependent = false }).AddRoutable(3);
        simulation["n1"].Status = ServingStatus.NotServing;
        simulation.Run(40).Apply(new ReplaceService(Vpn)).IsOk.Should().BeTrue();
        Rings(simulation.Run(6)).Should().Equal("n2 n3", "n2 n3", "n1 n2 n3");

        simulation.Apply(new ReplaceService(Vpn with { IsIndependent = false })).IsOk.Should().BeTrue();

        simulation.Run(3).Record("n1").Phase.Should().Be(NodePhase.Down);
    }

    [Fact]
    public void Check_TheServiceHasTheDefaultCheck_IsRefusedWithThatCause() =>
        (Cluster.Web with { IsIndependent = true }).Check()!.Value.Should().Be(
            ("independent", "the service has the default check of its TCP port, which alone decides about its nodes; expected nothing"));

    private static HealthSimulation AddServices(HealthSimulation simulation, ServiceDefinition vpn)
    {
        simulation.Apply(new AddService(Dns)).IsOk.Should().BeTrue();
        simulation.Apply(new AddService(vpn)).IsOk.Should().BeTrue();
        return simulation;
    }

    private static string[] Rings(HealthSimulation simulation) =>
        [.. ((string[])["web", "dns", "vpn"]).Select(service => string.Join(' ', simulation.Ring(service)))];

    private static bool EndsFlows(HealthSimulation simulation, string service)
    {
        NodeRow row = ForwardingTableBuilder.Derive(simulation.State).Nodes.Single(node => node.Name == "n1");
        return row.Flows == NodeFlows.Refuse || row.DepartedServices.Contains(simulation.State.Services[service].Endpoints[0].Id);
    }
}
