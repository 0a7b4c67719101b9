using System.ComponentModel;
using System.Diagnostics;
using System.Reflection;
using GaleLb.Simulation.Tests.Leases;
using GaleLb.Simulation.Tests.Serving;

namespace GaleLb.Simulation.Tests;

/// <summary>Runs one seed after the other, and prints how to repeat each one that fails.</summary>
internal sealed class SimulationRunner(SimulationOptions options, TextWriter output, TextWriter trace)
{
    private int _runs;
    private long _steps;
    private long _taken;

    /// <summary>Returns the exit code: 1 for a failed run or a planted bug that was not found, 2 for bad arguments, else 0.</summary>
    public static int Run(string[] args, TextWriter output, TextWriter errors)
    {
        SimulationOptions options;
        try
        {
            options = SimulationOptions.Parse(args);
        }
        catch (FormatException e)
        {
            errors.WriteLine(e.Message);
            errors.WriteLine(SimulationOptions.Usage);
            return 2;
        }

        if (options is { Help: false, Promise: not null })
            return PromiseRunner.Run(options, output, errors);
        if (!options.Help && !options.ListPlants)
            return new SimulationRunner(options, output, errors).Run() ? 0 : 1;
        foreach (string line in options.Help ? [SimulationOptions.Usage] : SimulationOptions.Bugs.Select(Describe))
            output.WriteLine(line);
        return 0;
    }

    private static string Describe(LeaseBug bug) =>
        $"{bug,-22}{typeof(LeaseBug).GetField($"{bug}")!.GetCustomAttribute<DescriptionAttribute>()!.Description}";

    private static World Simulate(SimulationOptions run, Action<string>? trace = null) =>
        new World(run.Seed, run.Plant, run.Without, trace).Run(run.Steps);

    private static string Describe(World failed) => $"at {failed.Now.TotalMilliseconds:F1} ms: {failed.Oracle.Violation}";

    private bool Run()
    {
        string commit = Environment.GetEnvironmentVariable("GALE_COMMIT") is { Length: > 0 } known ? known : "unknown";
        output.WriteLine(
            $"simulation: commit {commit}, seed {options.Seed}, seeds {options.Seeds}, steps {options.Steps}, "
            + $"without {options.Without.Names()}, plant {options.Plant}");
        long start = Stopwatch.GetTimestamp();
        int failed = options.ProvePlants ? SimulationOptions.Bugs.Count(bug => !Find(bug)) : ReportFailures();
        string result = options.ProvePlants
            ? $"{SimulationOptions.Bugs.Count - failed} of {SimulationOptions.Bugs.Count} planted bugs caught"
            : $"{failed} failed";
        output.WriteLine(
            $"simulation: {_runs} runs, {result}, {_taken:N0} addresses taken, {_steps:N0} steps in "
            + $"{Stopwatch.GetElapsedTime(start).TotalSeconds:F1} s");
        return failed == 0;
    }

    /// <summary>Runs the seeds as far as the caller reads.</summary>
    private IEnumerable<(SimulationOptions Run, World World)> Failures(LeaseBug bug)
    {
        for (int i = 0; i < options.Seeds; i++)
        {
            SimulationOptions run = options with { Seed = options.Seed + (ulong)i, Plant = bug };
            World world = Simulate(run, options.Trace ? trace.WriteLine : null);
            (_runs, _steps, _taken) = (_runs + 1, _steps + world.Steps, _taken + world.Oracle.Taken);
            if (world.Oracle.Violation is not null)
                yield return (run, world);
        }
    }

    private int ReportFailures()
    {
        int failed = 0;
        foreach ((SimulationOptions run, World world) in Failures(options.Plant))
        {
            failed++;
            Report(run, world);
        }

        return failed;
    }

    private bool Find(LeaseBug bug)
    {
        string? first = Failures(bug).Select(failure => $"seed {failure.Run.Seed}, {Describe(failure.World)}").FirstOrDefault();
        output.WriteLine($"{bug,-22}{first ?? "NOT CAUGHT"}");
        return first is not null;
    }

    /// <summary>Prints a failure, and a run of the same seed without the kinds of faults that it does not need to fail.</summary>
    private void Report(SimulationOptions run, World world)
    {
        output.WriteLine($"FAILED seed {run.Seed}, {Describe(world)}");
        output.WriteLine($"  repeat: {run.ToCommand()}");
        foreach (FaultKinds kind in world.Faults.Kinds.Each())
        {
            SimulationOptions fewer = run with { Without = run.Without | kind };
            if (Simulate(fewer) is { Oracle.Violation: not null } failed)
                (run, world) = (fewer, failed);
        }

        output.WriteLine($"  least:  {(run with { Steps = world.Steps }).ToCommand()}");
        output.WriteLine($"          faults: {world.Faults.Kinds.Names()}; {Describe(world)}");
    }
}
