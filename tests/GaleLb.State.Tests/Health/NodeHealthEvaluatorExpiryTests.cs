using System.Collections.Immutable;
using System.Net;
using GaleLb.Decisions.Health;
using GaleLb.State.Commands;
using GaleLb.State.Nodes;
using GaleLb.State.Settings;
using GaleLb.State.Snapshots;

namespace GaleLb.State.Tests.Health;

/// <summary>What ends after some time: blacklisting, failures, flows, records of nodes and blocks.</summary>
public sealed class NodeHealthEvaluatorExpiryTests
{
    private static readonly NodeHealthSettings Quick = new() { BlackListAfterFails = 2, BlackListExpiryMs = 20_000 };

    [Fact]
    public void Decide_FailsReachTheLimit_BlacklistsReportsAndStartsOver()
    {
        HealthSimulation simulation = new HealthSimulation(Quick).AddRoutable(3);
        for (int fail = 1; fail <= 2; fail++)
        {
            simulation["n2"].Silent = true;
            simulation.Until(() => simulation.Record("n2").Phase != NodePhase.Routable, atMost: 6);
            simulation["n2"].Silent = false;
            simulation.Run(4);
        }

        simulation.Record("n2").Phase.Should().Be(NodePhase.Blacklisted);
        HeartbeatAnswer told = simulation.Answer("n2");
        told.State.Should().Be(AnsweredState.Blacklisted);
        told.BlacklistedMsLeft.Should().BeInRange(15_000, 17_000);
        told.Reason.Should().Contain("failure 2 of 2");

        simulation.Until(() => simulation.Record("n2").Phase == NodePhase.Probing, atMost: 17);
        simulation.State.Blacklist.Should().BeEmpty();
        simulation.Record("n2").Fails.Should().Be(0);
        simulation.Until(() => simulation.Record("n2").Phase == NodePhase.Routable, atMost: 4)
            .Should().BeGreaterThan(TimeSpan.FromSeconds(1.8), "passes made while blacklisted do not count");
    }

    [Fact]
    public void Decide_BlacklistedNodeStaysSilent_IsDownWithoutAFailAfterItsExpiry()
    {
        HealthSimulation simulation = new HealthSimulation(Quick).AddRoutable(3);
        simulation.Apply(new BanNode("n2", 8_000, "test", Force: false));
        simulation["n2"].Silent = true;

        simulation.Run(15);

        simulation.Record("n2").Should().Match<NodeRecord>(
            n => n.Phase == NodePhase.Down && n.DownReason == DownReason.Silent && n.Fails == 0);
    }

    [Fact]
    public void Decide_RoutableForBlackListExpiry_ForgivesFails()
    {
        HealthSimulation simulation = new HealthSimulation(Quick).AddRoutable(3);
        simulation["n2"].Silent = true;
        simulation.Until(() => simulation.Record("n2").Phase == NodePhase.Down, atMost: 6);
        simulation["n2"].Silent = false;
        simulation.Until(() => simulation.Record("n2").Phase == NodePhase.Routable, atMost: 5);
        simulation.Record("n2").Fails.Should().Be(1);

        simulation.Until(() => simulation.Record("n2").Fails == 0, atMost: 21).Should().BeGreaterThan(TimeSpan.FromSeconds(19));
    }

    [Fact]
    public void Decide_FlowGraceOver_RefusesFlowsAndRecoveryTakesItBack()
    {
        HealthSimulation simulation = new HealthSimulation().AddRoutable(3);
        simulation["n2"].Silent = true;
        simulation.Until(() => simulation.Record("n2").Phase == NodePhase.Down, atMost: 6);
        simulation.Record("n2").FlowsRefused.Should().BeFalse();

        simulation.Until(() => simulation.Record("n2").FlowsRefused, atMost: 31).Should().BeGreaterThan(TimeSpan.FromSeconds(29));
        simulation["n2"].Silent = false;
        simulation.Run(1.1);

        simulation.Record("n2").FlowsRefused.Should().BeFalse();
    }

    [Fact]
    public void Decide_SilentForForgetAfter_ForgetsAndReleasesThePlaceLater()
    {
        HealthSimulation simulation = new HealthSimulation(new NodeHealthSettings { ForgetAfterMs = 60_000 }).AddRoutable(3);
        simulation["n2"].Silent = true;

        simulation.Until(() => simulation.State.FindNode("n2") is null, atMost: 67).Should().BeGreaterThan(TimeSpan.FromSeconds(63));
        simulation.State.Retired.Should().ContainSingle();
        simulation.Run(31);

        simulation.State.Retired.Should().BeEmpty();
    }

    [Fact]
    public void Decide_NotServingButHeard_IsNeverForgotten()
    {
        HealthSimulation simulation = new HealthSimulation(new NodeHealthSettings { ForgetAfterMs = 10_000 }).AddRoutable(3);
        simulation["n2"].Status = ServingStatus.NotServing;

        simulation.Run(60);

        simulation.State.FindNode("n2").Should().NotBeNull();
    }

    /// <summary>If a drained node is out of service for a day and then restarts, it must still be drained.</summary>
    [Fact]
    public void Decide_NotServingForLongThenSilent_IsForgottenOnlyAfterThatSilence()
    {
        HealthSimulation simulation = new HealthSimulation(new NodeHealthSettings { ForgetAfterMs = 60_000 }).AddRoutable(3);
        simulation.Apply(new DrainNode("n2", Force: true));
        simulation["n2"].Status = ServingStatus.NotServing;
        simulation.Run(100);
        simulation["n2"].Silent = true;

        simulation.Run(50);
        simulation.Record("n2").Draining.Should().BeTrue();

        simulation.Until(() => simulation.State.FindNode("n2") is null, atMost: 20);
    }

    /// <summary>The machines are recreated every night and get new names but keep their addresses.</summary>
    [Fact]
    [Trait("Category", "Extended")]
    public void Decide_MoreNodesThanPlacesHaveLostTheirs_TheyMakeRoomAndTheSnapshotCanBeRead()
    {
        const int machines = 3_000, nights = 6;
        Cluster cluster = Cluster.Bootstrapped();
        for (int night = 1; night <= nights; night++)
        {
            cluster.Wait(60_000);
            for (int machine = 0; machine < machines; machine++)
            {
                string name = $"m{machine}-{night}", before = $"m{machine}-{night - 1}";
                if (night > 1)
                    cluster.Apply(new NodeDown(before, cluster.Seen(before), DownReason.Timeout));
                cluster.Register(name, $"10.0.{machine / 250}.{(machine % 250) + 1}").IsOk.Should().BeTrue();
            }
        }

        cluster.State.Nodes.Should().HaveCount(machines * nights);
        StateSnapshotCodec.Decode(StateSnapshotCodec.Encode(cluster.State)).Nodes.Should().HaveCount(machines * nights);

        NodeHealthEvaluator checker = new();
        checker.BecomeLeader(cluster.State, TimeSpan.FromHours(1));
        ImmutableArray<Command> commands = checker.Decide(cluster.State, cluster.Time, TimeSpan.FromHours(1));

        commands.OfType<RemoveNode>().Should().HaveCount(machines * (nights - 1));
    }

    [Fact]
    public void Decide_BlockOver_EndsIt()
    {
        HealthSimulation simulation = new();
        simulation.Apply(new BlockClients(new(System.Net.IPAddress.Parse("192.0.2.0"), 24), 3_000, "noise")).IsOk.Should().BeTrue();

        simulation.Run(2.8);
        simulation.State.Blocks.Should().HaveCount(1);
        simulation.Run(0.6);

        simulation.State.Blocks.Should().BeEmpty();
    }

    [Fact]
    public void Decide_ExpiryIsNotApplied_RepeatsItLessAndLessOften()
    {
        HealthSimulation simulation = new() { Losing = _ => true };
        simulation.Apply(new BlockClients(new(IPAddress.Loopback, 32), 100, ""));
        simulation.Run(0.5).Apply(new BlockClients(new(IPAddress.IPv6Loopback, 128), null, ""));

        simulation.Run(0.4).Proposed.Should().ContainSingle();
        simulation.Run(5).Proposed.Should().HaveCount(3, "it is repeated after 1 and 3 seconds");
    }
}
