using System.Diagnostics;

namespace GaleLb.Simulation.Tests.Serving;

/// <summary>Runs the scenarios of sim --promise, and prints how to repeat each one that fails.</summary>
internal static class PromiseRunner
{
    /// <summary>Returns the exit code: 1 if a scenario has failed, 2 if none was chosen, else 0.</summary>
    public static int Run(SimulationOptions options, TextWriter output, TextWriter errors)
    {
        long start = Stopwatch.GetTimestamp();
        List<PromiseResult> results = [];
        foreach (Scenario scenario in Choose(options))
        {
            results.Add(PromiseRun.Of(scenario, trace: options.Trace ? errors.WriteLine : null));
            if (results[^1].Violation is not { } violation)
                continue;
            string choice = options.Promise == "seeds" ? $"--seed {scenario.Seed}" : $"--only '{scenario}' --seed {options.Seed}";
            output.WriteLine($"FAILED {scenario}: {violation}");
            output.WriteLine($"  repeat: ./build.sh sim --promise {options.Promise} {choice} --trace");
        }

        if (results.Count == 0)
        {
            errors.WriteLine($"--only {options.Only}: words of one scenario are expected, such as arp/sources/3/static/holder2/12+1N.");
            return 2;
        }

        int failed = results.Count(result => result.Violation is not null);
        TimeSpan longest = results.Where(result => result.CanBeServed).Select(result => result.Outage).DefaultIfEmpty().Max();
        output.WriteLine(
            $"promise: {results.Count} runs, {failed} failed; a balancer can serve in {results.Count(result => result.CanBeServed)}, and "
            + $"clients fail there for at most {longest.TotalSeconds:F1} s; {Stopwatch.GetElapsedTime(start).TotalSeconds:F1} s");
        return failed == 0 ? 0 : 1;
    }

    public static IEnumerable<Scenario> Choose(SimulationOptions options)
    {
        IEnumerable<Scenario> all = options.Promise switch
        {
            "seeds" => Enumerable.Range(0, options.Seeds).Select(index => Scenario.Draw(options.Seed + (ulong)index)),
            "poor" => Scenario.HalfWorking.Select(scenario => scenario with { Seed = scenario.Seed + (1000 * (options.Seed - 1)) }),
            _ => Scenario.EveryCombination,
        };
        string[] words = options.Only.Split('/', StringSplitOptions.RemoveEmptyEntries);
        return all.Where(scenario => !words.Except($"{scenario}".Split('/')).Any());
    }
}
