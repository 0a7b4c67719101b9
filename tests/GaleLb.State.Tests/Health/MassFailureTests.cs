using GaleLb.Decisions.Health;
using GaleLb.State.Commands;
using GaleLb.State.Scheduling;
using GaleLb.State.Services;
using GaleLb.State.Settings;
using GaleLb.State.Tests.Services;

namespace GaleLb.State.Tests.Health;

/// <summary>The nodes n1 to n4 fail together, and n5 stays healthy.</summary>
public sealed class MassFailureTests
{
    private static readonly ServiceDefinition WithBackup = Cluster.Web with { BackupNodes = ["n5"] };

    [Theory]
    [InlineData(2, 1)]
    [InlineData(3, 0)]
    [InlineData(5, 0)]
    public void Decide_AllHeartbeatsPause_KeepsTheWriter(int count, int minRoutable)
    {
        HealthSimulation simulation = WithWriter(count, minRoutable);
        SimulatedNode[] nodes = [.. Enumerable.Range(1, count).Select(n => simulation[$"n{n}"])];

        // The writer is the first to fall silent, and the last to return.
        foreach (SimulatedNode node in nodes)
            (node.Silent, _) = (true, simulation.Run(1.0 / count));
        simulation.Run(30);
        simulation.Record("n1").IsSuspect.Should().BeTrue();
        foreach (SimulatedNode node in nodes.Reverse())
            (node.Silent, _) = (false, simulation.Run(2.0 / count));
        simulation.Run(10);

        simulation.State.Events.Select(e => e.Cause).Where(cause => cause.EndsWith("gets the connections", StringComparison.Ordinal))
            .Should().Equal("n1 gets the connections");
        Ring(simulation).Should().Be("n1");
    }

    [Fact]
    public void Decide_TwoWritersAreEachOthersStandby_BecomeSuspectsTogether()
    {
        HealthSimulation simulation = WithWriter(3);
        ServiceDefinition db = Cluster.Service("db", 5432) with { Scheduler = Scheduler.First, Nodes = NodeListTests.List("n2", "n1") };
        simulation.Apply(new AddService(db)).IsOk.Should().BeTrue();
        simulation.Run(2);
        simulation["n1"].Silent = simulation["n3"].Silent = true;
        simulation.Run(1);
        simulation["n2"].Silent = true;

        simulation.Until(() => simulation.Record("n1").IsSuspect, atMost: 6);

        simulation.Record("n2").IsSuspect.Should().BeTrue();
    }

    [Theory]
    [InlineData(0)]
    [InlineData(20)]
    public void Decide_OnlyTheWriterStaysSilent_ReplacesItAfterChecksTimeout(int commonSeconds)
    {
        HealthSimulation simulation = WithWriter(3);
        simulation["n1"].Silent = simulation["n2"].Silent = simulation["n3"].Silent = true;
        simulation.Run(commonSeconds);

        simulation["n2"].Silent = simulation["n3"].Silent = false;
        simulation.Run(5);

        Ring(simulation).Should().BeOneOf("n2", "n3");
    }

    [Fact]
    public void Decide_DefinedNodesAnswerThatTheyFail_TheBackupTakesOverAtOnce()
    {
        CheckedNodes nodes = new(ClusterState.StateVersionMax, nodes: 5, WithBackup);
        nodes.Finds = (_, node, _) => node == "n5" ? Finding.Passes : Finding.Refused;

        nodes.Run(0.2);
        Ring(nodes.Simulation).Should().Be("n5");

        nodes.Run(30);
        Ring(nodes.Simulation).Should().Be("n5");
    }

    [Fact]
    public void Decide_NodesReportThatTheyFail_TheBackupTakesOverAtOnce()
    {
        HealthSimulation simulation = Start(WithBackup);

        Fail(simulation, nodes: 4).Run(1.1);

        Ring(simulation).Should().Be("n5");
    }

    [Fact]
    public void Decide_NodesReportThatTheyFail_AHealthyOneTakesOverAfterATimeout()
    {
        HealthSimulation simulation = Start(Cluster.Web);

        Fail(simulation, nodes: 4).Run(6.5);

        Ring(simulation).Should().Be("n5");
    }

    [Fact]
    public void Decide_AllNodesFailOneAfterTheOther_SeveralStay()
    {
        HealthSimulation simulation = Start(Cluster.Web);

        for (int nodes = 1; nodes <= 5; nodes++)
            Fail(simulation, nodes).Run(1);
        simulation.Run(30);

        Ring(simulation).Should().Be("n3 n4 n5", "the check may be wrong, and nobody can take over");
    }

    [Fact]
    public void Decide_BackupRecoversLater_TakesOverFromTheSuspects()
    {
        HealthSimulation simulation = Start(WithBackup);
        simulation["n5"].Status = ServingStatus.NotServing;
        simulation.Run(10);
        Fail(simulation, nodes: 4).Run(30);
        Ring(simulation).Should().Be("n3 n4");

        simulation["n5"].Status = ServingStatus.Serving;
        simulation.Run(5);

        Ring(simulation).Should().Be("n5");
    }

    [Fact]
    public void Decide_NodesHaveAnotherServiceWithoutABackup_TheBackupTakesOver()
    {
        HealthSimulation simulation = new(health: null, Cluster.Web, Cluster.Service("admin", 22));
        simulation.Apply(new ReplaceService(WithBackup)).IsOk.Should().BeTrue();
        simulation.Add("n5", "10.0.0.5").Services = ["web"];
        simulation.AddRoutable(4);

        Fail(simulation, nodes: 4).Run(1.1);

        Ring(simulation).Should().Be("n5");
    }

    [Fact]
    public void Decide_BelowMinRoutable_TheBackupTakesOver()
    {
        HealthSimulation simulation = Start(WithBackup, new NodeHealthSettings { MinRoutable = 4 });

        Fail(simulation, nodes: 4).Run(1.1);

        Ring(simulation).Should().Be("n5");
    }

    [Fact]
    public void Decide_NodesFallSilent_AreGuarded()
    {
        HealthSimulation simulation = Start(WithBackup);

        for (int i = 1; i <= 4; i++)
            simulation[$"n{i}"].Silent = true;
        simulation.Run(30);

        Ring(simulation).Should().Be("n3 n4");
    }

    [Theory]
    [InlineData(0, "n3 n4")]
    [InlineData(1, "n3 n4")]
    [InlineData(2, "n5")]
    public void Decide_SomeReplicasGetNoAnswer_NodesAreGuardedUnlessAMajorityGetsOne(int refused, string ring)
    {
        CheckedNodes nodes = new(ClusterState.StateVersionMax, nodes: 5, WithBackup);
        string[] answered = nodes.Replicas[..refused];
        nodes.Finds = (replica, node, _) => node == "n5" ? Finding.Passes : answered.Contains(replica) ? Finding.Refused : Finding.NoAnswer;

        nodes.Run(30);

        Ring(nodes.Simulation).Should().Be(ring);
    }

    [Fact]
    public void FailureConfirmed_AtVersion6_IsUnknown()
    {
        Cluster cluster = Cluster.BootstrappedAt(6).WithRoutable(2);

        cluster.Apply(new NodeFailureConfirmed("node-1", cluster.Seen("node-1"))).Message.Should().Contain("no command is of kind 25");
    }

    private static HealthSimulation WithWriter(int nodes, int minRoutable = 0)
    {
        HealthSimulation simulation = new(new NodeHealthSettings { MinRoutable = minRoutable });
        simulation.Apply(new ReplaceService(Cluster.Web with { Scheduler = Scheduler.First, Failback = false })).IsOk.Should().BeTrue();
        return simulation.AddRoutable(nodes);
    }

    private static HealthSimulation Start(ServiceDefinition web, NodeHealthSettings? health = null)
    {
        HealthSimulation simulation = new(health);
        simulation.Apply(new ReplaceService(web)).IsOk.Should().BeTrue();
        return simulation.AddRoutable(5);
    }

    private static HealthSimulation Fail(HealthSimulation simulation, int nodes)
    {
        for (int i = 1; i <= nodes; i++)
            simulation[$"n{i}"].Status = ServingStatus.NotServing;
        return simulation;
    }

    private static string Ring(HealthSimulation simulation) => string.Join(' ', simulation.Ring("web"));
}
