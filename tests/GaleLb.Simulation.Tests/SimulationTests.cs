using GaleLb.Simulation.Tests.Leases;

namespace GaleLb.Simulation.Tests;

/// <summary>A short part of the search. `./build.sh sim` runs as much of it as you want.</summary>
[Trait("Category", "Extended")]
public sealed class SimulationTests
{
    private const long Steps = 30_000;

    public static TheoryData<string> Bugs => [.. SimulationOptions.Bugs.Select(bug => $"{bug}")];

    [Fact]
    public void Run_TheFirstSeeds_NoAddressHasTwoHolders()
    {
        (int code, string output, _) = Sim("--seeds 40");

        code.Should().Be(0, output);
        output.Should().MatchRegex(@"40 runs, 0 failed, \d,\d{3} addresses taken, 1,200,000 steps");
    }

    /// <summary>Any change of the leases changes the runs, so the bug need not show with a certain one of these seeds.</summary>
    [Theory]
    [MemberData(nameof(Bugs))]
    public void Run_PlantedBug_IsFoundInTheFirstSeeds(string name)
    {
        LeaseBug bug = Enum.Parse<LeaseBug>(name);

        int seed = Enumerable.Range(1, 200).FirstOrDefault(seed => new World((ulong)seed, bug).Run(Steps).Oracle.Violation is not null);

        seed.Should().BePositive();
        new World((ulong)seed, LeaseBug.None).Run(Steps).Oracle.Violation.Should().BeNull();
    }

    [Fact]
    public void Run_OneSeedTwice_TracesTheSameEvents()
    {
        string trace = Sim("--seed 3 --trace").Errors;

        trace.Should().Contain("fault: ").And.Contain("uses 192.0.2.1");
        Sim("--seed 3 --trace --replicas address").Errors.Should().Be(trace);
        Sim("--seed 4 --trace").Errors.Should().NotBe(trace);
    }

    [Fact]
    public void Run_WithoutAnyKindOfFault_HasNone()
    {
        string without = string.Join(' ', FaultKindNames.All.Select(kind => $"--without {kind.Name()}"));

        Sim($"--seed 3 --trace {without}").Errors.Should().Contain("uses 192.0.2.1").And.NotContain("fault: ");
    }

    [Fact]
    public void Run_SeedFails_PrintsCommandsThatFailToo()
    {
        (int code, string output, _) = Sim("--seed 1 --plant UseAfterReturn");

        code.Should().Be(1);
        string[] commands = [.. output.Split("./build.sh sim ").Skip(1).Select(rest => rest.Split('\n')[0])];
        commands.Should().HaveCount(2).And.OnlyContain(command => Sim(command).Code == 1);
        commands[1].Should().Contain("--without");
    }

    [Fact]
    public void Run_ProvePlantsWithTooFewSteps_Fails()
    {
        (int code, string output, _) = Sim("--prove-plants --seeds 1 --steps 10");

        code.Should().Be(1);
        output.Should().Contain("NOT CAUGHT").And.Contain("0 of 9 planted bugs caught");
    }

    [Fact]
    public void Run_ListPlants_DescribesEach() =>
        Sim("--list-plants").Output.Should().StartWith("GrantWithoutBarrier   a leader grants").And.Contain("UseAfterReturn");

    [Theory]
    [InlineData("--seeds 0", "--seeds 0: a number from 1 to")]
    [InlineData("--seed", "--seed needs a value.")]
    [InlineData("--fast", "--fast is unknown.")]
    [InlineData("--replicas core", "--replicas core: address or all is expected. ./build.sh fuzz consensus")]
    [InlineData("--without damage", "--without damage: one of loss, long-delays, ")]
    [InlineData("--plant ForgetVote", "--plant ForgetVote: one of GrantWithoutBarrier, ")]
    public void Run_BadArgument_ReportsAnError(string arguments, string error)
    {
        (int code, string output, string errors) = Sim(arguments);

        (code, output).Should().Be((2, ""));
        errors.Should().StartWith(error);
    }

    private static (int Code, string Output, string Errors) Sim(string arguments)
    {
        using StringWriter output = new(), errors = new();
        return (SimulationRunner.Run(arguments.Split(' '), output, errors), output.ToString(), errors.ToString());
    }
}
