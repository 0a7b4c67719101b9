using GaleLb.Decisions.Health;
using GaleLb.State.Commands;
using GaleLb.State.Nodes;

namespace GaleLb.State.Tests.Health;

/// <summary>A node that is down says what keeps it out now.</summary>
public sealed class DownReasonTests
{
    [Theory]
    [InlineData(true, 2ul, DownReason.NotServing, 0)]
    [InlineData(false, 2ul, DownReason.NotServing, 1)]
    [InlineData(false, 1ul, DownReason.NotServing, 1)]
    public void Node_IsBackWithoutItsServer_FailsItsCheck(bool stopsInOrder, ulong instance, DownReason reason, int fails)
    {
        HealthSimulation simulation = new HealthSimulation().AddRoutable(3);
        SimulatedNode node = simulation["n1"];
        node.Status = stopsInOrder ? ServingStatus.Leaving : ServingStatus.Serving;
        simulation.Run(2);
        node.Silent = true;
        simulation.Run(10).Record("n1").DownReason.Should().Be(stopsInOrder ? DownReason.Leaving : DownReason.Timeout);

        (node.Instance, node.Status, node.Silent) = (instance, ServingStatus.NotServing, false);
        simulation.Run(60);

        simulation.Record("n1").Should().Match<NodeRecord>(n => n.DownReason == reason && n.Fails == fails);
        simulation.ProposedFor("n1").OfType<NodeFailureConfirmed>().Should().ContainSingle();
    }

    [Fact]
    public void Node_FallsSilentWhileItsCheckFails_KeepsTheReasonOfItsSilence()
    {
        HealthSimulation simulation = new HealthSimulation().AddRoutable(3);
        simulation["n1"].Silent = true;
        simulation.Run(10);
        simulation.Losing = command => command is NodeFailureConfirmed;
        (simulation["n1"].Status, simulation["n1"].Silent) = (ServingStatus.NotServing, false);
        simulation.Run(2)["n1"].Silent = true;
        simulation.Run(10).Losing = _ => false;

        simulation.Run(30).Record("n1").DownReason.Should().Be(DownReason.Timeout);
    }

    [Fact]
    public void Undrain_TheServerHasNotStarted_TheNodeFailsItsCheck()
    {
        HealthSimulation simulation = new HealthSimulation().AddRoutable(3);
        simulation.Apply(new DrainNode("n1", Force: false)).IsOk.Should().BeTrue();
        simulation["n1"].Status = ServingStatus.NotServing;
        simulation.Run(2)["n1"].Instance = 2;
        simulation.Run(60).Record("n1").DownReason.Should().Be(DownReason.Drained, "the operator's drain outlasts a restart");

        simulation.Apply(new UndrainNode("n1")).IsOk.Should().BeTrue();

        simulation.Run(5).Record("n1").Should().Match<NodeRecord>(n => n.DownReason == DownReason.NotServing && !n.FlowsRefused);
    }

    [Fact]
    public void SetWeight_EndsTheWeight0BeforeTheServerHasStarted_TheNodeFailsItsCheck()
    {
        HealthSimulation simulation = new HealthSimulation().AddRoutable(3);
        simulation.Apply(new SetNodeWeight("n1", 0, Force: false)).IsOk.Should().BeTrue();
        simulation["n1"].Status = ServingStatus.NotServing;
        simulation.Run(5).Record("n1").DownReason.Should().Be(DownReason.Drained);

        simulation.Apply(new SetNodeWeight("n1", Weight: null, Force: false)).IsOk.Should().BeTrue();

        simulation.Run(5).Record("n1").DownReason.Should().Be(DownReason.NotServing);
    }

    [Fact]
    public void DefinedNode_HasAskedForADrainAndIsSwitchedOff_HasStoppedUntilItsMachineAnswers()
    {
        CheckedNodes nodes = new(ClusterState.StateVersionMax, nodes: 3);
        nodes.Finds = (_, node, _) => node == "n1" ? Finding.AsksForDrain : Finding.Passes;
        nodes.Run(3);

        nodes.Finds = (_, node, _) => node == "n1" ? Finding.NoAnswer : Finding.Passes;
        nodes.Run(10);

        nodes.Simulation.Record("n1").DownReason.Should().Be(DownReason.Leaving);
        nodes.Finds = (_, node, _) => node == "n1" ? Finding.Refused : Finding.Passes;
        nodes.Run(3);
        nodes.Simulation.Record("n1").DownReason.Should().Be(DownReason.NotServing);
    }

    [Fact]
    public void Node_HasAskedForADrainAndRestartsWithoutItsServer_FailsItsCheck()
    {
        HealthSimulation simulation = new HealthSimulation().AddRoutable(3);
        SimulatedNode node = simulation["n1"];
        (node.NotServing, node.Draining) = (["web"], ["web"]);
        simulation.Run(2);
        (node.NotServing, node.Draining, node.Status) = ([], [], ServingStatus.NotServing);
        simulation.Run(2).Record("n1").DownReason.Should().Be(DownReason.Drained);

        node.Instance = 2;

        simulation.Run(5).Record("n1").DownReason.Should().Be(DownReason.NotServing);
    }
}
