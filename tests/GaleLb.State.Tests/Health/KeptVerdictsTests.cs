using GaleLb.Decisions.Health;
using GaleLb.State.Commands;
using GaleLb.State.Services;

namespace GaleLb.State.Tests.Health;

/// <summary>Databases that turn the check away, as gale-node and several replicas report them.</summary>
public sealed class KeptVerdictsTests
{
    private static readonly TimeSpan Second = TimeSpan.FromSeconds(1);

    [Theory]
    [InlineData(ServingStatus.NotServing, "n1 n2")]
    [InlineData(ServingStatus.Leaving, "n2")]
    public void Observe_NodeHasNoVerdictOfItsOwn_KeepsThatOfTheClusterUnlessItLeaves(ServingStatus status, string ring)
    {
        HealthSimulation simulation = new HealthSimulation().AddRoutable(2);

        (simulation["n1"].Status, simulation["n1"].Logins) = (status, [Read("full")!]);

        string.Join(' ', simulation.Run(20).Ring("web")).Should().Be(ring);
    }

    [Fact]
    public void Observe_NodeWithAKeptVerdictRegisters_GetsNoConnections()
    {
        HealthSimulation simulation = new HealthSimulation().AddRoutable(1);

        simulation.Add("n2", "10.0.0.2").Logins = [Read("full")!];

        simulation.Run(20).Ring("web").Should().Equal("n1");
    }

    [Fact]
    public void Observe_OnlyASilentNodeHasPassed_ARefusedOneStays()
    {
        HealthSimulation simulation = new HealthSimulation(new() { MinRoutable = 2 }).AddRoutable(2);
        simulation["n2"].Logins = [Read("passed")!];
        simulation.Run(2)["n2"].Silent = true;

        simulation.Run(6)["n1"].Logins = [new("web", LoginOutcome.Refused) { BlockedAt = -60 * Second }];

        simulation.Run(3).Ring("web").Should().Contain("n1");
    }

    [Theory]
    [InlineData("full full full", LoginOutcome.Full, false)]
    [InlineData("full full passed", LoginOutcome.Passed, false)]
    [InlineData("full full failed", LoginOutcome.Full, false)]
    [InlineData("full failed", LoginOutcome.Full, false)]
    [InlineData("full failed failed", LoginOutcome.Failed, false)]
    [InlineData("full missed", LoginOutcome.Failed, false)]
    [InlineData("full full missed", LoginOutcome.Failed, false)]
    [InlineData("full old", LoginOutcome.Failed, false)]
    [InlineData("full old old", LoginOutcome.Failed, false)]
    [InlineData("full full standby", LoginOutcome.Full, true)]
    [InlineData("full full once-standby", LoginOutcome.Full, false)]
    public void Combine_ReplicasDiffer_OneThatGetsInKnowsMore(string votes, LoginOutcome outcome, bool hasWrongRole)
    {
        LoginResult combined = Combine(votes);

        (combined.Outcome, combined.HasWrongRole).Should().Be((outcome, hasWrongRole));
    }

    [Theory]
    [InlineData("promoted promoted passed", true)]
    [InlineData("promoted passed", true)]
    [InlineData("promoted passed passed", false)]
    [InlineData("standby passed", false)]
    public void Combine_Promotion_NeedsHalfOfTheReplicas(string votes, bool counts) =>
        Combine(votes).WrongRoleAt.HasValue.Should().Be(counts);

    [Fact]
    public void Observe_AllNodesRefuseTheLoginFromTheStart_AllStay()
    {
        HealthSimulation simulation = new HealthSimulation().AddRoutable(2);

        simulation["n1"].Logins = simulation["n2"].Logins = [new("web", LoginOutcome.Refused) { BlockedAt = -60 * Second }];

        simulation.Run(10).Ring("web").Should().Equal("n1", "n2");
    }

    [Theory]
    [InlineData(false, "n2")]
    [InlineData(true, "n1")]
    public void Observe_AnotherNodePassesAfterARefusal_ReplacesItUnlessItIsDrained(bool isDrained, string ring)
    {
        HealthSimulation simulation = new HealthSimulation().AddRoutable(2);
        simulation["n2"].Logins = [Read("passed")!];
        simulation.Run(2);
        if (isDrained)
            simulation.Apply(new DrainNode("n2", Force: false));

        simulation.Run(1)["n1"].Logins = [new("web", LoginOutcome.Refused) { BlockedAt = -60 * Second }];

        simulation.Run(5).Ring("web").Should().Equal(ring);
    }

    [Fact]
    public void Observe_AllReplicasWereRestartedBesideAFullServer_ItStays()
    {
        CheckedNodes nodes = new(ClusterState.StateVersionMax, 2, Cluster.Web)
        {
            Finds = (_, node, _) => node == "n1" ? Finding.Refused : Finding.Passes,
            Logins = node => node == "n1" ? [Read("full")!] : [],
        };

        nodes.Run(12);

        nodes.Simulation.Ring("web").Should().Equal("n1", "n2");
    }

    [Theory]
    [InlineData(0, "n1 n2")]
    [InlineData(1, "n2")]
    public void Observe_ResultIsForAChangeThatTheLeaderLacks_KeepsNoVerdict(ulong ahead, string ring)
    {
        HealthSimulation simulation = new HealthSimulation().AddRoutable(2);

        (simulation["n1"].Status, simulation["n1"].Logins) = (ServingStatus.NotServing, [Read("full")!]);
        simulation["n1"].ChecksIndex = simulation.State.AppliedIndex.Value + ahead;

        string.Join(' ', simulation.Run(0.5).Ring("web")).Should().Be(ring);
    }

    [Theory]
    [InlineData("gone")]
    [InlineData("db")]
    public void Observe_LoginOfAServiceThatDoesNotHaveTheNode_ExcusesNoFailure(string service)
    {
        HealthSimulation simulation = new HealthSimulation().AddRoutable(2);
        simulation.Apply(new AddService(Cluster.Service("db", 5432) with { Nodes = new([new("n2")]) })).IsOk.Should().BeTrue();

        simulation.Run(3)["n1"].Status = ServingStatus.NotServing;
        simulation["n1"].Logins = [Read("full")! with { Service = service }];

        simulation.Run(2).Record("n1").InRing.Should().BeFalse();
    }

    [Fact]
    public void Combine_NoReplicaHasALogin_HasNoResult() => Combine("old old").Should().BeNull();

    [Theory]
    [InlineData("standby", true)]
    [InlineData("promoted", false)]
    [InlineData("passed", false)]
    public void HasWrongRole_HoldsUntilALaterPass(string login, bool hasWrongRole) => Read(login)!.HasWrongRole.Should().Be(hasWrongRole);

    private static LoginResult Combine(string votes) => LoginVotes.Combine(
        "web",
        [
            .. votes.Split(' ').Select(vote => new SimulatedNode("n1", 1, System.Net.IPAddress.Loopback)
            {
                NotServing = vote == "failed" ? ["web"] : [],
                Logins = Read(vote) is { } login ? [login] : [],
            }.Heartbeat()),
        ])!;

    /// <summary>Returns null for a replica of an earlier release.</summary>
    private static LoginResult? Read(string word) => word switch
    {
        "full" => new("web", LoginOutcome.Full) { BlockedAt = -5 * Second, PassedAt = -6 * Second },
        "passed" => new("web", LoginOutcome.Passed) { PassedAt = -Second },
        "promoted" => new("web", LoginOutcome.Passed) { PassedAt = -Second, WrongRoleAt = -2 * Second },
        "standby" => new("web", LoginOutcome.WrongRole) { WrongRoleAt = -Second },
        "once-standby" => new("web", LoginOutcome.Refused) { BlockedAt = -50 * Second, WrongRoleAt = -51 * Second },
        "failed" or "missed" => new("web", LoginOutcome.Failed),
        _ => null,
    };
}
