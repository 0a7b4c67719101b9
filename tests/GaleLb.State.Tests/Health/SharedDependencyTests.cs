using GaleLb.Decisions.Health;
using GaleLb.State.Commands;
using GaleLb.State.Nodes;
using GaleLb.State.Settings;

namespace GaleLb.State.Tests.Health;

/// <summary>
/// The checks of all nodes use the same database, which sometimes hangs. No node is worse than the others, so none may be excluded for
/// long.
/// </summary>
public sealed class SharedDependencyTests
{
    private static readonly NodeHealthSettings TwoFails = new() { BlackListAfterFails = 2, ChecksTimeoutMs = 2_000 };

    [Theory]
    [InlineData(1, 1)]
    [InlineData(2, 2)]
    [InlineData(4, 3)]
    [InlineData(4, 4)]
    [InlineData(10, 5)]
    public void Decide_AllNodesMissNowAndThen_TheServiceIsBackAtOnce(int nodes, int seed)
    {
        HealthSimulation simulation = new HealthSimulation(TwoFails).AddRoutable(nodes);
        Random random = new(seed);
        for (int hiccup = 1; hiccup <= 60; hiccup++)
        {
            // Each node detects the failure within a second and reports it for the same duration.
            for (int i = 1; i <= nodes; i++)
                simulation[$"n{i}"].NextAt = simulation.Now + TimeSpan.FromMilliseconds(random.Next(400));
            SetAll(ServingStatus.NotServing);
            simulation.Run(random.Next(1, 13) * 0.1);
            SetAll(ServingStatus.Serving);

            simulation.Run(1.8);

            simulation.State.Services["web"].Input.Nodes.Should().BeGreaterThan(0, "hiccup {0} is over", hiccup);
            simulation.Run(random.Next(40) * 0.1);
        }

        void SetAll(ServingStatus status)
        {
            for (int i = 1; i <= nodes; i++)
                simulation[$"n{i}"].Status = status;
        }
    }

    [Fact]
    public void Decide_LastNodeLeavesWhileABlacklistedOnePasses_ItServesAtOnce()
    {
        HealthSimulation simulation = Blacklisted("n1");
        simulation.Run(5);

        simulation.Apply(new DrainNode("n2", Force: true)).IsOk.Should().BeTrue();

        simulation.Until(() => simulation.Record("n1").Phase == NodePhase.Routable, atMost: 0.3);
    }

    [Fact]
    public void Decide_BlacklistingEndsEarlyWhileTheCheckStillFails_IsNoOtherFail()
    {
        HealthSimulation simulation = new HealthSimulation(TwoFails with { BlackListAfterFails = 1 }).AddRoutable(2);
        simulation["n1"].Status = ServingStatus.NotServing;
        simulation.Run(1);
        simulation.Record("n1").Phase.Should().Be(NodePhase.Blacklisted);

        simulation["n2"].Status = ServingStatus.Leaving;
        simulation.Run(5);

        simulation.Record("n1").Should().Match<NodeRecord>(
            n => n.Phase == NodePhase.Down && n.DownReason == DownReason.NotServing && n.Fails == 1);
    }

    [Fact]
    public void Decide_BlacklistedProcessRestartsAtAnotherPort_IsKnownWhenItIsNeeded()
    {
        HealthSimulation simulation = Blacklisted("n1");
        simulation["n1"].Instance = 2;
        simulation["n1"].Port = 81;
        simulation.Run(5);
        simulation.Record("n1").Should().Match<NodeRecord>(n => n.Phase == NodePhase.Blacklisted && n.Instance == 2 && n.Port == 81);

        simulation["n2"].Status = ServingStatus.Leaving;

        simulation.Until(() => simulation.Record("n1").Phase == NodePhase.Routable, atMost: 1);
    }

    /// <summary>
    /// The node is excluded as long as the other one is available. Clients are affected only by the first failures and by one after each
    /// release.
    /// </summary>
    [Fact]
    public void Decide_BrokenNodeFlapsBesideAGoodOne_IsKeptOutMostOfTheTime()
    {
        HealthSimulation simulation = new HealthSimulation(
            new NodeHealthSettings { BlackListAfterFails = 2, ChecksTimeoutMs = 2_000, BlackListExpiryMs = 60_000 }).AddRoutable(2);
        int routable = 0;
        for (int second = 0; second < 600; second++)
        {
            simulation["n1"].Status = second % 5 == 0 ? ServingStatus.NotServing : ServingStatus.Serving;
            simulation.Run(1);
            routable += simulation.Record("n1").Phase == NodePhase.Routable ? 1 : 0;
        }

        routable.Should().BeLessThan(100);
        simulation.Record("n2").Phase.Should().Be(NodePhase.Routable);
    }

    private static HealthSimulation Blacklisted(string node)
    {
        HealthSimulation simulation = new HealthSimulation(TwoFails).AddRoutable(2);
        for (int fail = 1; fail <= 2; fail++)
        {
            simulation[node].Status = ServingStatus.NotServing;
            simulation.Run(0.5);
            simulation[node].Status = ServingStatus.Serving;
            simulation.Run(2);
        }

        simulation.Record(node).Phase.Should().Be(NodePhase.Blacklisted);
        return simulation;
    }
}
