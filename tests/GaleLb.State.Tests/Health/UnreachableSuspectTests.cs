using GaleLb.Decisions.Health;
using GaleLb.State.Commands;
using GaleLb.State.Nodes;
using GaleLb.State.Scheduling;
using GaleLb.State.Services;
using GaleLb.State.Settings;
using GaleLb.State.Tests.Services;

namespace GaleLb.State.Tests.Health;

/// <summary>The nodes n1 to n4 fall silent together, and n5 stays healthy. The guards keep n3 and n4 as suspects.</summary>
public sealed class UnreachableSuspectTests
{
    [Fact]
    public void Probed_NoReplicaReachesTheSuspects_TheyLeaveAndReturnByHeartbeats()
    {
        HealthSimulation simulation = Silence(new HealthSimulation().AddRoutable(5)).Run(6);
        simulation.Probe(isReached: false).Should().BeEmpty("n5 may be about to fail too");

        simulation.Run(5).Probe(isReached: false).Should().Be("n3 n4");

        simulation.Ring("web").Should().Equal("n5");
        simulation.State.Events[^1].Cause.Should().StartWith("no heartbeat within checks_timeout, no replica can connect to it");
        simulation["n4"].Silent = false;
        simulation.Run(4).Record("n4").Should().Match<NodeRecord>(n => n.Phase == NodePhase.Routable && n.Fails == 1);
    }

    [Fact]
    public void Probed_AReplicaReachesTheSuspects_TheyStayWithoutALimit()
    {
        HealthSimulation simulation = Silence(new HealthSimulation(new() { ForgetAfterMs = 10_000 }).AddRoutable(5)).Run(60);

        simulation.Probe(isReached: true).Should().Be("n3 n4");

        simulation.Run(60).Ring("web").Should().Equal("n3", "n4", "n5");
    }

    [Theory]
    [InlineData(0, false, "n3 n4 n5")]
    [InlineData(3, true, "n3 n4 n5")]
    [InlineData(2, true, "n4 n5")]
    public void Probed_SettingsProtectTheSuspects_TheyStay(int minRoutable, bool probes, string ring)
    {
        HealthSimulation simulation = new(new NodeHealthSettings { MinRoutable = minRoutable });
        simulation.Apply(new ReplaceService(Cluster.Web with { Probes = probes })).IsOk.Should().BeTrue();

        Silence(simulation.AddRoutable(5)).Run(20).Probe(isReached: false);

        string.Join(' ', simulation.Run(20).Ring("web")).Should().Be(ring);
        simulation.Probe(isReached: false).Should().BeEmpty("no result would change anything");
    }

    [Fact]
    public void Probed_NoNodeIsHealthy_AllSuspectsStay()
    {
        HealthSimulation simulation = Silence(new HealthSimulation().AddRoutable(4)).Run(20);

        simulation.Probe(isReached: false).Should().BeEmpty();

        simulation.Apply(new NodeUnreachable("n4", simulation.Record("n4").LastChange, DownReason.Timeout)).IsOk.Should().BeFalse();
    }

    [Theory]
    [InlineData(Scheduler.First, true)]
    [InlineData(Scheduler.Maglev, false)]
    public void Probed_SuspectIsAWriterOrAllowsNoProbes_StaysAsIfTheOthersHadStayed(Scheduler scheduler, bool probes)
    {
        HealthSimulation simulation = new();
        ServiceDefinition db =
            Cluster.Service("db", 5432) with { Scheduler = scheduler, Probes = probes, Nodes = NodeListTests.List("n4") };
        simulation.Apply(new AddService(db)).IsOk.Should().BeTrue();

        Silence(simulation.AddRoutable(5).Run(10)).Run(20).Probe(isReached: false).Should().Be("n3");

        simulation.Run(30).Ring("web").Should().Equal("n4", "n5");
        simulation.Add("n6", "10.0.0.6");
        simulation.Run(10).Ring("web").Should().Equal(["n5", "n6"], "two suspects of four nodes are within max_eject_share");
    }

    [Fact]
    public void Probed_HeartbeatArrivesDuringTheProbe_TheNodeStays()
    {
        HealthSimulation simulation = Silence(new HealthSimulation().AddRoutable(5)).Run(20);

        simulation["n4"].Silent = false;
        simulation.Probe(isReached: false).Should().Be("n3 n4");

        simulation.Ring("web").Should().Equal("n4", "n5");
    }

    [Fact]
    public void Probed_DecisionIsLost_TheOldResultDoesNotCountAgain()
    {
        HealthSimulation simulation = Silence(new HealthSimulation().AddRoutable(5)).Run(20);
        simulation.Losing = _ => true;
        simulation.Probe(isReached: false);

        simulation.Losing = _ => false;

        simulation.Run(20).Ring("web").Should().Equal("n3", "n4", "n5");
    }

    [Fact]
    public void Probed_StaticNodesAnswerNoCheck_LeaveToo()
    {
        CheckedNodes nodes = new(ClusterState.StateVersionMax, nodes: 5);
        nodes.Finds = (_, node, _) => node == "n5" ? Finding.Passes : Finding.NoAnswer;
        nodes.Run(20);

        nodes.Simulation.Probe(isReached: false).Should().Be("n3 n4");

        nodes.Simulation.Ring("web").Should().Equal("n5");
    }

    [Theory]
    [InlineData(true, "n2")]
    [InlineData(false, "")]
    public void Probe_SuspectThatCouldLeave_IsTriedOnlyIfItIsSilent(bool isSilent, string probed)
    {
        HealthSimulation simulation = new HealthSimulation().AddRoutable(3);
        simulation.Losing = _ => true;
        (simulation["n2"].Status, simulation["n2"].Silent) = (ServingStatus.NotServing, isSilent);
        foreach (string node in new[] { "n1", "n2" })
            simulation.Apply(new NodeDown(node, simulation.Record(node).LastChange, DownReason.Timeout));

        simulation.Run(6).Probe(isReached: false).Should().Be(probed);
    }

    private static HealthSimulation Silence(HealthSimulation simulation)
    {
        for (int i = 1; i <= 4; i++)
            simulation[$"n{i}"].Silent = true;
        return simulation;
    }
}
