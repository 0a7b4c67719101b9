using System.Net;
using GaleLb.State.Commands;
using GaleLb.State.Nodes;
using GaleLb.State.Services;
using GaleLb.State.Settings;

namespace GaleLb.State.Tests.Health;

/// <summary>The machines of n1 to n3 are gone. The guards keep n2 and n3 as suspects.</summary>
public sealed class ClosedPortTests
{
    [Theory]
    [InlineData(true, true)]
    [InlineData(false, false)]
    public void File_GivesAllNodesNewAddresses_IsAcceptedIfNoSuspectAcceptsConnections(bool areClosed, bool isAccepted)
    {
        HealthSimulation simulation = Fail();
        Moved(simulation).IsOk.Should().BeFalse("nothing says yet that the suspects serve nobody");

        simulation.ProbePorts(areClosed ? ["web"] : []).Should().Be("n2 n3");

        Moved(simulation).IsOk.Should().Be(isAccepted);
    }

    [Fact]
    public void Remove_OneSuspectAcceptsConnections_ProtectsOnlyThatOne()
    {
        HealthSimulation simulation = Fail(minRoutable: 1);

        simulation.ProbePorts(node => node == "n2" ? ["web"] : []);

        Moved(simulation).IsOk.Should().BeFalse();
        simulation.Apply(new RemoveNode("n3", Force: false)).IsOk.Should().BeFalse();
        simulation.Apply(new RemoveNode("n2", Force: false)).IsOk.Should().BeTrue();
    }

    [Fact]
    public void Remove_TheSuspectStillServesAnotherService_IsRefusedForThatOne()
    {
        HealthSimulation simulation = Fail(other: Cluster.Shared("db", 5432));
        simulation.ProbePorts("web");
        simulation.Apply(new RemoveNode("n2", Force: true)).IsOk.Should().BeTrue();

        simulation.Apply(new RemoveNode("n3", Force: false)).Message.Should().Contain("the last one of service 'db'");
        Moved(simulation).Message.Should().Contain("service 'db' would lose");
    }

    [Fact]
    public void Ports_AreTriedEveryTenSeconds_AndTheLogFollowsThem()
    {
        HealthSimulation simulation = Fail();
        simulation.ProbePorts("web", "unknown");
        simulation.ProbePorts("web");
        simulation.RestartAll(TimeSpan.Zero);
        simulation.Record("n3").Closed.Should().Equal("web");
        simulation.State.Events[^1].Cause.Should().Be("accepts no connections for web");
        simulation.ProbePorts("web");

        simulation.Run(9).ProbePorts().Should().BeEmpty();
        simulation.Run(1).ProbePorts().Should().Be("n2 n3");

        simulation.Record("n3").Closed.Should().BeEmpty();
        simulation.Proposed.OfType<NodeClosedPorts>().Should().HaveCount(4);
    }

    [Fact]
    public void Suspect_RecoversAndFailsAgain_IsProtectedAgain()
    {
        CheckedNodes nodes = Start(minRoutable: 0, other: null);
        nodes.Simulation.ProbePorts("web");
        nodes.Finds = (_, _, _) => Finding.Passes;
        nodes.Run(20);

        nodes.Finds = (_, _, _) => Finding.NoAnswer;
        nodes.Run(20);

        Moved(nodes.Simulation).IsOk.Should().BeFalse();
    }

    private static HealthSimulation Fail(int minRoutable = 0, ServiceDefinition? other = null) => Start(minRoutable, other).Simulation;

    private static CheckedNodes Start(int minRoutable, ServiceDefinition? other)
    {
        CheckedNodes nodes = new(ClusterState.StateVersionMax, nodes: 3);
        nodes.Simulation.ChangeSettings(new NodeHealthSettings { MinRoutable = minRoutable });
        if (other is not null)
            nodes.Simulation.Apply(new AddService(other)).IsOk.Should().BeTrue();
        nodes.Run(5);
        nodes.Finds = (_, _, _) => Finding.NoAnswer;
        nodes.Run(20);
        nodes.Simulation.Ring("web").Should().Equal("n2", "n3");
        return nodes;
    }

    private static CommandAnswer Moved(HealthSimulation simulation)
    {
        ClusterSettings file = simulation.State.Baseline with
        {
            Nodes = [.. Enumerable.Range(1, 3).Select(n => new NodeDefinition($"n{n}", IPAddress.Parse($"10.0.1.{n}"), 0, 100, []))],
        };
        return simulation.Apply(new ApplySettings(file, [], Prune: false, Overrides.None));
    }
}
