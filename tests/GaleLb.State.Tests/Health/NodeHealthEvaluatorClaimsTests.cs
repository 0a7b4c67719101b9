using GaleLb.Decisions.Health;
using GaleLb.State.Commands;
using GaleLb.State.Nodes;
using GaleLb.State.Settings;

namespace GaleLb.State.Tests.Health;

/// <summary>Tests which process may use a node name or an address.</summary>
public sealed class NodeHealthEvaluatorClaimsTests
{
    [Fact]
    public void Decide_AddressOfALivingNode_IsRefusedAndBothAreNotified()
    {
        HealthSimulation simulation = new HealthSimulation().AddRoutable(2);
        simulation.Add("thief", "10.0.0.1");

        simulation.Run(3);

        simulation.State.FindNode("thief").Should().BeNull();
        simulation.Answer("thief").State.Should().Be(AnsweredState.Refused);
        simulation.Answer("thief").Reason.Should().Contain("10.0.0.1").And.Contain("'n1'");
        simulation.Answer("n1").State.Should().Be(AnsweredState.Routable);
        simulation.Answer("n1").Reason.Should().Contain("'thief'");
    }

    [Fact]
    public void Decide_AddressOfASilentNode_GoesToTheNewcomerUnderAHigherGeneration()
    {
        HealthSimulation simulation = new HealthSimulation().AddRoutable(3);
        NodePlace before = simulation.Record("n1").Place!;
        simulation["n1"].Silent = true;
        simulation.Add("heir", "10.0.0.1");

        simulation.Until(() => simulation.State.FindNode("heir") is not null, atMost: 7);
        simulation.Run(4);

        simulation.Record("heir").Phase.Should().Be(NodePhase.Routable);
        simulation.Record("heir").Place!.Generation.Value.Should().BeGreaterThan(before.Generation.Value);
        simulation.Record("n1").Should().Match<NodeRecord>(n => n.Phase == NodePhase.Down && n.Place == null);
        simulation["n1"].Silent = false;
        simulation.Run(3);
        simulation.Answer("n1").State.Should().Be(AnsweredState.Refused);
        simulation.Answer("n1").Reason.Should().Contain("'heir'");
    }

    [Fact]
    public void Decide_RestartedProcess_KeepsItsPlaceInTheRing()
    {
        HealthSimulation simulation = new HealthSimulation().AddRoutable(2);
        NodePlace place = simulation.Record("n1").Place!;
        simulation["n1"].Silent = true;
        simulation.Run(1);
        simulation.Add("n1#again", "10.0.0.1", instance: 2);

        simulation.Run(10);

        simulation.Record("n1").Should().Match<NodeRecord>(n => n.Instance == 2 && n.Phase == NodePhase.Routable && n.Place == place);
        simulation.ProposedFor("n1").OfType<NodeDown>().Should().BeEmpty();
        simulation.Answer("n1#again").State.Should().Be(AnsweredState.Routable);
    }

    /// <summary>The first process was active very recently, but must not get the name back from the second one.</summary>
    [Fact]
    public void Decide_ProcessThatCrashesTwiceInAMoment_IsRegisteredOnceForTheThird()
    {
        HealthSimulation simulation = new HealthSimulation().AddRoutable(2);
        simulation["n1"].Silent = true;
        simulation.Run(0.5);
        simulation.Add("n1#second", "10.0.0.1", instance: 2);
        simulation.Until(() => simulation.Record("n1").Instance == 2, atMost: 3);
        simulation["n1#second"].Silent = true;
        simulation.Run(0.5);
        simulation.Proposed.Clear();
        simulation.Add("n1#third", "10.0.0.1", instance: 3);

        simulation.Run(10);

        simulation.ProposedFor("n1").OfType<NodeRegister>().Select(r => r.Description.Instance).Should().Equal(3);
    }

    [Fact]
    public void Decide_LeavesAndRestartsAtOnce_IsProbedAgain()
    {
        HealthSimulation simulation = new HealthSimulation().AddRoutable(2);
        simulation.Check.Observe(simulation["n1"].Heartbeat() with { Status = ServingStatus.Leaving }, simulation.Now);
        simulation["n1"].Silent = true;
        simulation.Add("n1#again", "10.0.0.1", instance: 2);

        simulation.Run(0.3);
        simulation.Record("n1").Should().Match<NodeRecord>(n => n.Phase == NodePhase.Probing && n.Instance == 2 && n.Fails == 0);
        simulation.Run(3);

        simulation.Record("n1").Phase.Should().Be(NodePhase.Routable);
    }

    [Fact]
    public void Answer_BlacklistedNodeRestarts_LearnsThatItIsBlacklisted()
    {
        HealthSimulation simulation = new HealthSimulation().AddRoutable(2);
        simulation.Apply(new BanNode("n1", 30_000, "noisy", Force: false));
        simulation["n1"].Silent = true;
        simulation.Run(2);
        simulation.Add("n1#again", "10.0.0.1", instance: 2);

        simulation.Run(2);
        simulation.Answer("n1#again").Should().Match<HeartbeatAnswer>(a => a.State == AnsweredState.Blacklisted && a.Reason == "noisy");
        simulation.Run(30);

        simulation.Record("n1").Should().Match<NodeRecord>(n => n.Phase == NodePhase.Routable && n.Instance == 2);
    }

    [Fact]
    public void Decide_TwoProcessesOfOneName_TheFirstKeepsItAndNothingIsLogged()
    {
        HealthSimulation simulation = new HealthSimulation().AddRoutable(2);
        simulation.Proposed.Clear();
        simulation.Add("n1#twin", "10.0.0.1", instance: 2);
        simulation.Add("n2#twin", "10.0.0.99", instance: 7);

        simulation.Run(60);

        simulation.Proposed.Should().BeEmpty();
        simulation.Record("n1").Instance.Should().Be(1);
        simulation.Answer("n1#twin").State.Should().Be(AnsweredState.Refused);
        simulation.Answer("n2#twin").Reason.Should().Contain("'n2'").And.Contain("10.0.0.2");
        simulation.Answer("n1").Reason.Should().Contain("another process");
    }

    /// <summary>Nodes log every change of the answer, so the text must not vary.</summary>
    [Theory]
    [InlineData("n1#twin", "10.0.0.99")]
    [InlineData("thief", "10.0.0.1")]
    public void Answer_RefusedForLong_IsInTheSameWordsEachTime(string key, string address)
    {
        HealthSimulation simulation = new HealthSimulation().AddRoutable(2).Run(0.3);
        simulation.Add(key, address, instance: 7);
        simulation.Run(1);
        HashSet<string> told = new(StringComparer.Ordinal);

        for (int i = 0; i < 20; i++)
        {
            simulation["n1"].NextAt += TimeSpan.FromMilliseconds(100);
            told.Add(simulation.Run(0.6).Answer(key).Reason);
        }

        told.Should().ContainSingle().Which.Should().Contain("held by");
    }

    [Fact]
    public void Decide_NameOfASilentNode_GoesToItsRival()
    {
        HealthSimulation simulation = new HealthSimulation().AddRoutable(3);
        simulation.Add("n2#new", "10.0.0.99", instance: 7);
        simulation.Run(2);
        simulation["n2"].Silent = true;

        simulation.Until(() => simulation.Record("n2").Instance == 7, atMost: 7);
        simulation.Run(4);

        simulation.Record("n2").Should().Match<NodeRecord>(
            n => n.Phase == NodePhase.Routable && n.Place!.Address.ToString() == "10.0.0.99");
    }

    [Fact]
    public void Decide_AddressChange_RetiresThePlaceAndProbesTheNewOne()
    {
        HealthSimulation simulation = new HealthSimulation().AddRoutable(3);
        NodePlace before = simulation.Record("n2").Place!;
        simulation["n2"].Address = System.Net.IPAddress.Parse("10.0.0.77");

        simulation.Run(1.1);
        simulation.Record("n2").Phase.Should().Be(NodePhase.Probing);
        simulation.State.Retired.Values.Should().ContainSingle().Which.Place.Should().Be(before);
        simulation.Run(3);

        simulation.Record("n2").Phase.Should().Be(NodePhase.Routable);
        simulation.Record("n2").Place!.Index.Should().NotBe(before.Index);
    }

    [Fact]
    public void Decide_RemovedNodeThatStillSpeaks_RegistersAgain()
    {
        HealthSimulation simulation = new HealthSimulation().AddRoutable(2);
        uint before = simulation.Record("n1").Place!.Generation.Value;
        simulation.Apply(new RemoveNode("n1", Force: false)).IsOk.Should().BeTrue();

        simulation.Run(1.1);

        simulation.Record("n1").Phase.Should().Be(NodePhase.Probing);
        simulation.Record("n1").Place!.Generation.Value.Should().BeGreaterThan(before);
    }

    [Theory]
    [InlineData("", "10.0.0.1", "1 to 253")]
    [InlineData("bad name", "10.0.0.1", "another character at 3")]
    [InlineData("n1", "0.0.0.0", "not the address of one host")]
    [InlineData("n1", "224.0.0.1", "not the address of one host")]
    [InlineData("n1", "::ffff:10.0.0.1", "give it as IPv4")]
    public void Answer_UnacceptableHeartbeat_ReportsAnError(string name, string address, string reason)
    {
        HealthSimulation simulation = new();
        simulation.Add(name, address);

        simulation.Run(1);

        simulation.State.Nodes.Should().BeEmpty();
        simulation.Answer(name).State.Should().Be(AnsweredState.Refused);
        simulation.Answer(name).Reason.Should().Contain(reason);
    }

    [Fact]
    public void Answer_FiveProcessesOfOneName_RefusesTheLastAsOneTooMany()
    {
        HealthSimulation simulation = new HealthSimulation().AddRoutable(1);
        simulation.Check.Verdict("n1", 5, simulation.Now).Refusal.Should().BeNull();
        for (ulong instance = 2; instance <= 5; instance++)
            simulation.Add($"n1#{instance}", "10.0.0.9", instance);

        simulation.Run(1);

        simulation.Answer("n1").State.Should().Be(AnsweredState.Routable);
        simulation.Answer("n1#4").Reason.Should().Contain("held by another process");
        simulation.Answer("n1#5").Reason.Should().Be("too many processes claim this name");
    }

    [Fact]
    public void Answer_RestartAfterACrash_NamesNoRival()
    {
        HealthSimulation simulation = new();
        SimulatedNode crashed = simulation.Add("n1", "10.0.0.1", instance: 1);
        simulation.Run(10);
        crashed.Silent = true;
        simulation.Add("n1#restarted", "10.0.0.1", instance: 2);

        for (int step = 0; step < 100; step++)
            simulation.Run(0.1).Answer("n1#restarted").Reason.Should().NotContain("claims the name");

        simulation.Record("n1").Instance.Should().Be(2);
    }

    [Fact]
    public void Answer_RivalHasGoneForATimeout_DropsTheNotice()
    {
        HealthSimulation simulation = new HealthSimulation().AddRoutable(1);
        SimulatedNode rival = simulation.Add("n1#twin", "10.0.0.9", instance: 2);
        simulation.Run(1).Answer("n1").Reason.Should().Contain("another process");

        rival.Silent = true;

        simulation.Run(11).Answer("n1").Reason.Should().BeEmpty();
    }

    [Fact]
    public void Decide_RivalAtAnotherAddressAfterAnElection_WaitsForTheWholeTimeout()
    {
        HealthSimulation simulation = new HealthSimulation().AddRoutable(1);
        simulation["n1"].Silent = true;
        simulation.ChangeLeader();
        simulation.Add("n1#new", "10.0.0.9", instance: 2);

        simulation.Run(4.5).Answer("n1#new").Reason.Should().EndWith("at an address not heard yet");
        simulation.Run(1).Record("n1").Instance.Should().Be(2);
    }

    [Theory]
    [InlineData("n1#new")]
    [InlineData("n2")]
    public void Decide_UnknownProcessThatLeaves_IsNotRegistered(string key)
    {
        HealthSimulation simulation = new HealthSimulation().AddRoutable(1);
        simulation["n1"].Silent = true;
        simulation.Proposed.Clear();
        simulation.Add(key, "10.0.0.9", instance: 2).Status = ServingStatus.Leaving;

        simulation.Run(7).Proposed.OfType<NodeRegister>().Should().BeEmpty();
    }

    [Fact]
    public void Decide_AddressOfANodeThatIsDown_IsTakenWithOneEntry()
    {
        HealthSimulation simulation = new HealthSimulation().AddRoutable(2);
        simulation["n1"].Silent = true;
        simulation.Run(6).Proposed.Clear();
        simulation.Add("next", "10.0.0.1");

        simulation.Run(0.1).Proposed.Should().ContainSingle().Which.Should().BeOfType<NodeRegister>();
    }

    [Fact]
    public void Decide_LossOfAnAddressIsNotApplied_RepeatsItLessAndLessOften()
    {
        HealthSimulation simulation = new HealthSimulation(new NodeHealthSettings { MinRoutable = 1 }).AddRoutable(1);
        simulation["n1"].Silent = true;
        simulation.Run(6).Proposed.Clear();
        simulation.Losing = _ => true;
        simulation.Add("next", "10.0.0.1");

        simulation.Run(6.5).Proposed.OfType<NodeDown>().Select(down => down.Reason)
            .Should().Equal(Enumerable.Repeat(DownReason.AddressLost, 3), "it is proposed after 0, 1 and 3 seconds");
    }

    [Theory]
    [InlineData(1)]
    [InlineData(2)]
    public void Decide_NodeThatLostItsAddressReturnsAtAnother_IsRoutedThere(ulong instance)
    {
        HealthSimulation simulation = new HealthSimulation().AddRoutable(2);
        simulation["n1"].Silent = true;
        simulation.Add("next", "10.0.0.1");
        simulation.Run(8).Record("n1").Place.Should().BeNull();

        simulation.Add("n1#moved", "10.0.0.9", instance);

        simulation.Run(4).Ring("web").Should().Contain("n1");
    }

    [Fact]
    public void HeardVia_TwoProcessesOfOneName_NamesTheReplicaOfTheLatestHeartbeat()
    {
        HealthSimulation simulation = new HealthSimulation().AddRoutable(1);
        simulation.ChangeLeader();
        simulation.Check.SinceHeard("n1", simulation.Now).Should().BeNull();

        simulation.Check.Observe(simulation["n1"].Heartbeat(), simulation.Now, via: "lb-1");
        simulation.Check.Observe(simulation.Add("n1#2", "10.0.0.9", 2).Heartbeat(), simulation.Now + TimeSpan.FromSeconds(1), via: "lb-2");

        simulation.Check.HeardVia("n1").Should().Be("lb-2");
    }
}
