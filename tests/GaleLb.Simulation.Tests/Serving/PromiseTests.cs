namespace GaleLb.Simulation.Tests.Serving;

/// <summary>A short part of the search. `./build.sh sim --promise links` and `--promise seeds` run all of it.</summary>
public sealed class PromiseTests
{
    [Fact]
    public void Run_LeaderMissesTheOnlyUsefulBalancer_ServesClientsAgain()
    {
        PromiseResult result = PromiseRun.Of(Find("arp/sources/3/gale-node/holder1/12+1N+3N"));

        result.Should().Match<PromiseResult>(one => one.CanBeServed && one.Outage > TimeSpan.Zero && one.Violation == null);
    }

    /// <summary>These are the sets in which real clusters of 0.4.0 stay down, or whose health is wrong.</summary>
    [Theory]
    [Trait("Category", "Extended")]
    [InlineData("bgp/sources/3/gale-node/12+1N+3N", nameof(ServingBug.NoRelay), "clients fail")]
    [InlineData("arp/sources/3/gale-node/holder1/12+1N+3N", nameof(ServingBug.NoRelay), "clients fail")]
    [InlineData("arp/sources/3/gale-node/holder2/12+1N+3N", nameof(ServingBug.NoRelay), "clients fail")]
    [InlineData("arp/sources/3/gale-node/holder2/13+1N+2N", nameof(ServingBug.NoRelay), "clients fail")]
    [InlineData("bgp/sources/2+witness/gale-node/leader1/12+1N", nameof(ServingBug.NoRelay), "clients fail")]
    [InlineData("arp/sources/2+witness/gale-node/leader1/holder1/12+1N", nameof(ServingBug.NoRelay), "clients fail")]
    [InlineData("bgp/sources/3/static/12+1N+3N", nameof(ServingBug.NoRelay), "clients fail")]
    [InlineData("bgp/sources/3/static/1N+2N", nameof(ServingBug.CountSilence), "clients fail")]
    [InlineData("bgp/sources/3/static/2N+3N", nameof(ServingBug.CountSilence), "clients fail")]
    [InlineData("bgp/sources/3/static/1N+23+2N", nameof(ServingBug.CountSilence), "clients fail")]
    [InlineData("bgp/sources/3/static/23+2N+3N", nameof(ServingBug.CountSilence), "clients fail")]
    [InlineData("bgp/sources/3/gale-node/1B+2B+3B", nameof(ServingBug.IgnoreSessions), "but replica 1 says: clients are served")]
    [InlineData("bgp/racks/3/gale-node/2B", nameof(ServingBug.IgnoreSessions), "open connections hang")]
    public void Run_PlantedBug_IsFound(string name, string bug, string violation)
    {
        Scenario scenario = Find(name);

        PromiseRun.Of(scenario, Enum.Parse<ServingBug>(bug)).Violation.Should().Contain(violation);
        PromiseRun.Of(scenario).Violation.Should().BeNull();
    }

    /// <summary>These are the faults with which real clusters of 0.5.0 stay down.</summary>
    [Theory]
    [Trait("Category", "Extended")]
    [InlineData("arp/sources/routed/1L", nameof(ServingBug.MeasureNoLink))]
    [InlineData("arp/no-sources/near/1F", nameof(ServingBug.MeasureNoLink))]
    [InlineData("bgp/sources/routed/1M", nameof(ServingBug.MeasureNoLink))]
    [InlineData("arp/sources/routed/1S", nameof(ServingBug.MeasureNoLink))]
    [InlineData("bgp/sources/routed/1K", nameof(ServingBug.MeasureNoLink))]
    [InlineData("arp/sources/both/1G", nameof(ServingBug.NameNoClient))]
    public void Run_LinkHalfWorksUnnoticed_IsFound(string name, string bug)
    {
        Scenario scenario = Find(name, "poor");

        PromiseRun.Of(scenario, Enum.Parse<ServingBug>(bug)).Violation.Should().Contain("clients fail");
        PromiseRun.Of(scenario).Violation.Should().BeNull();
    }

    [Fact]
    [Trait("Category", "Extended")]
    public void Run_HalfWorkingLinksOfALayout_KeepThePromise()
    {
        (int code, string output, _) = Sim("--promise", "poor", "--only", "arp/sources/both");

        code.Should().Be(0, output);
    }

    /// <summary>Clients have confirmed the holder's paths until the fault, so these get no probes for 15 s.</summary>
    [Fact]
    [Trait("Category", "Extended")]
    public void Run_HolderLosesItsNodesAfterTheLastClient_ServesTheNextOne()
    {
        Scenario scenario = Find("arp/sources/3/gale-node/holder1/1N") with { IsQuiet = true };

        Enumerable.Range(1, 10).Select(seed => PromiseRun.Of(scenario with { Seed = (ulong)seed }).Violation)
            .Should().OnlyContain(violation => violation == null);
    }

    /// <summary>Clients succeed between two failed probes, as they do behind a firewall that drops only probes.</summary>
    [Theory]
    [Trait("Category", "Extended")]
    [InlineData("bgp/no-sources/3/static/12+23+2N", 30)]
    [InlineData("bgp/no-sources/3/gale-node/2N", 7)]
    [InlineData("arp/sources/3/gale-node/holder1/1N", 7)]
    public void Run_LinksWorkForAMomentAndFailAgain_ServesClients(string name, int failedSeconds)
    {
        Scenario once = Find(name).AfterFlap(failedSeconds, workingSeconds: 2) with { IsQuiet = true };
        Scenario[] scenarios = [once, once.AfterFlap(failedSeconds, workingSeconds: 2)];

        scenarios.SelectMany(_ => Enumerable.Range(1, 10), (one, seed) => PromiseRun.Of(one with { Seed = (ulong)seed }).Violation)
            .Should().OnlyContain(violation => violation == null);
    }

    /// <summary>One of them knows of its fault a probe earlier than the other.</summary>
    [Fact]
    [Trait("Category", "Extended")]
    public void Run_TwoStandbysLoseTheirNodes_PassNoSourceAddressBackAndForth()
    {
        Scenario scenario = Find("arp/sources/3/static/holder2/1N+3N");

        Enumerable.Range(0, 4).Select(more => PromiseRun.Of(scenario with { Seed = scenario.Seed + (ulong)more }).Violation)
            .Should().OnlyContain(violation => violation == null);
    }

    /// <summary>The cut-off replica has a table without nodes, and cannot learn that they have returned.</summary>
    [Theory]
    [Trait("Category", "Extended")]
    [InlineData("bgp/no-sources/3/gale-node/12+13")]
    [InlineData("bgp/no-sources/3/static/12+23")]
    public void Run_ReplicaIsCutOffWhileAllNodesAreDown_LeavesItsClientsToTheOthers(string name)
    {
        Scenario scenario = Find(name) with { Before = [(FailedLinks.Parse("1N+2N+3N"), 12)] };

        PromiseRun.Of(scenario).Violation.Should().BeNull();
    }

    /// <summary>Clients succeed at the repaired replica before any probe from its source address, and then confirm its paths.</summary>
    [Fact]
    [Trait("Category", "Extended")]
    public void Run_ReplicaIsRepairedBesideOneThatFails_ShowsThatItServesBetter()
    {
        Scenario scenario = Find("bgp/racks/2+witness/static/leader1/2N") with
        {
            Leader = 2,
            Before = [(FailedLinks.Parse("1N+1P+2N"), 25), (FailedLinks.Parse("23+2B+3N"), 2)],
            Seed = 1095,
        };

        PromiseRun.Of(scenario).Violation.Should().BeNull();
    }

    /// <summary>A leader that hears no node suspects them all, and the next one takes that back. The holder reaches none.</summary>
    [Fact]
    [Trait("Category", "Extended")]
    public void Run_SparedNodesReturn_HealthStillKnowsThatClientsFail() =>
        Enumerable.Range(1, 6).Select(seed => PromiseRun.Of(Scenario.Draw(222) with { Seed = (ulong)seed }).Violation)
            .Should().OnlyContain(violation => violation == null);

    /// <summary>The standbys retry their paths only every 32 s by then, but the holder's fault lets them do so at once.</summary>
    [Fact]
    [Trait("Category", "Extended")]
    public void Run_StandbysAreRepairedAsTheHolderFails_ServesClientsInTheUsualTime()
    {
        Scenario scenario = Find("arp/no-sources/3/gale-node/holder1/1N") with { Before = [(FailedLinks.Parse("2N+3N"), 80)] };

        Enumerable.Range(1, 5).Select(seed => PromiseRun.Of(scenario with { Seed = (ulong)seed }))
            .Should().OnlyContain(result => result.Violation == null && result.Outage < TimeSpan.FromSeconds(30));
    }

    [Theory]
    [Trait("Category", "Extended")]
    [InlineData(1291)] // followers hear of a replica that serves, and the leader does not
    [InlineData(2167)]
    [InlineData(2940)]
    [InlineData(2836)] // the best successor calls a quorum, but no quorum can call it
    [InlineData(3117)]
    [InlineData(222)] // the nodes return after a blind leader
    [InlineData(1417)]
    [InlineData(2735)] // a replica without a leader serves with nodes that the leader has removed
    public void Run_RareSeed_KeepsThePromise(ulong seed) => PromiseRun.Of(Scenario.Draw(seed)).Violation.Should().BeNull();

    [Theory]
    [Trait("Category", "Extended")]
    [InlineData("arp/sources/2+witness/gale-node/leader1/holder2", 67)]
    [InlineData("bgp/no-sources/3/gale-node", 90)]
    public void Run_EveryCombinationOfALayout_KeepsThePromise(string words, int runs)
    {
        (int code, string output, _) = Sim("--promise", "links", "--only", words);

        code.Should().Be(0, output);
        output.Should().StartWith($"promise: {runs} runs, 0 failed");
    }

    [Fact]
    [Trait("Category", "Extended")]
    public void Run_TheFirstSeeds_KeepThePromise()
    {
        (int code, string output, _) = Sim("--promise", "seeds", "--seeds", "80");

        code.Should().Be(0, output);
    }

    [Fact]
    [Trait("Category", "Extended")]
    public void Run_OneSeedTwice_TracesTheSameEvents()
    {
        string trace = Sim("--promise", "seeds", "--seed", "3", "--trace").Errors;

        trace.Should().Contain("fault: ").And.Contain(" logs: ");
        Sim("--promise", "seeds", "--seed", "3", "--trace").Errors.Should().Be(trace);
    }

    [Theory]
    [InlineData("--promise all", "--promise all: links, poor or seeds is expected.")]
    [InlineData("--promise links --only arp/racks", "--only arp/racks: words of one scenario are expected")]
    public void Run_BadArgument_ReportsAnError(string arguments, string error)
    {
        (int code, string output, string errors) = Sim(arguments.Split(' '));

        (code, output).Should().Be((2, ""));
        errors.Should().StartWith(error);
    }

    private static Scenario Find(string words, string search = "links") =>
        PromiseRunner.Choose(new SimulationOptions { Promise = search, Only = words }).Single();

    private static (int Code, string Output, string Errors) Sim(params string[] arguments)
    {
        using StringWriter output = new(), errors = new();
        return (SimulationRunner.Run(arguments, output, errors), output.ToString(), errors.ToString());
    }
}
