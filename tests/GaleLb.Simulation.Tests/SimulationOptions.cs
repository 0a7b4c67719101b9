using System.Globalization;
using GaleLb.Simulation.Tests.Leases;

namespace GaleLb.Simulation.Tests;

/// <summary>The command line of the simulator.</summary>
internal sealed record SimulationOptions
{
    public const string Usage =
        "usage: sim [--seeds N] [--seed S] [--steps N] [--without KIND]... [--plant BUG] [--list-plants] [--prove-plants] [--trace]\n"
        + "       sim --promise links|poor|seeds [--only WORDS] [--seeds N] [--seed S] [--trace]";

    private const string Campaign = "./build.sh fuzz consensus tests the consensus engine and its disk.";

    public static IReadOnlyList<LeaseBug> Bugs { get; } = [.. Enum.GetValues<LeaseBug>().Skip(1)];

    public ulong Seed { get; init; } = 1;

    /// <summary>The number of seeds to run, starting with <see cref="Seed"/>.</summary>
    public int Seeds { get; init; } = 100;

    /// <summary>The number of events in one run.</summary>
    public long Steps { get; init; } = 30_000;

    public FaultKinds Without { get; init; }

    public LeaseBug Plant { get; init; }

    public bool ListPlants { get; init; }

    public bool ProvePlants { get; init; }

    /// <summary>The scenarios in which to check that clients are served: "links", "poor" or "seeds"; null to check leases.</summary>
    public string? Promise { get; init; }

    /// <summary>The words that the name of each such scenario must have, with slashes between them.</summary>
    public string Only { get; init; } = "";

    public bool Trace { get; init; }

    public bool Help { get; init; }

    /// <exception cref="FormatException">An argument is unknown or has no valid value.</exception>
    public static SimulationOptions Parse(string[] args)
    {
        // A single seed is given to repeat it.
        SimulationOptions options = args.Contains("--seed") ? new() { Seeds = 1 } : new();
        for (int i = 0; i < args.Length; i++)
        {
            string name = args[i];
            string Value() => ++i < args.Length ? args[i] : throw new FormatException($"{name} needs a value.");
            options = name switch
            {
                "--seeds" => options with { Seeds = (int)Number(name, Value(), 1, int.MaxValue) },
                "--seed" => options with { Seed = Number(name, Value(), 0, ulong.MaxValue) },
                "--steps" => options with { Steps = (long)Number(name, Value(), 1, long.MaxValue) },
                "--without" => options with { Without = options.Without | OneOf(name, Value(), FaultKindNames.All, kind => kind.Name()) },
                "--plant" => options with { Plant = OneOf(name, Value(), Bugs, bug => $"{bug}") },
                "--replicas" => Value() is "address" or "all"
                    ? options
                    : throw new FormatException($"{name} {args[i]}: address or all is expected. {Campaign}"),
                "--promise" => options with { Promise = Value() is "links" or "poor" or "seeds" ? args[i] : throw NoPromise(args[i]) },
                "--only" => options with { Only = Value() },
                "--list-plants" => options with { ListPlants = true },
                "--prove-plants" => options with { ProvePlants = true },
                "--trace" => options with { Trace = true },
                "--help" or "-h" => options with { Help = true },
                _ => throw new FormatException($"{name} is unknown."),
            };
        }

        return options;
    }

    /// <summary>Returns the command that runs the first seed with these options, and prints what happens.</summary>
    public string ToCommand() =>
        $"./build.sh sim --seed {Seed} --steps {Steps}{string.Concat(Without.Each().Select(kind => $" --without {kind.Name()}"))}"
        + $"{(Plant == LeaseBug.None ? "" : $" --plant {Plant}")} --trace";

    private static FormatException NoPromise(string text) => new($"--promise {text}: links, poor or seeds is expected.");

    private static ulong Number(string name, string text, ulong min, ulong max) =>
        ulong.TryParse(text, NumberStyles.None, CultureInfo.InvariantCulture, out ulong value) && value >= min && value <= max
            ? value
            : throw new FormatException($"{name} {text}: a number from {min} to {max} is expected.");

    private static T OneOf<T>(string name, string text, IReadOnlyList<T> values, Func<T, string> nameOf) =>
        values.Where(value => nameOf(value) == text).ToArray() is [var found]
            ? found
            : throw new FormatException($"{name} {text}: one of {string.Join(", ", values.Select(nameOf))} is expected. {Campaign}");
}
