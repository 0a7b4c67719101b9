using System.Globalization;

namespace GaleLb.Consensus.Tests.Campaign;

/// <param name="Times">How often each seed runs. The faults are the same each time, but not the order of threads.</param>
/// <param name="Parallel">How many clusters run at the same time at most. They mostly wait.</param>
/// <param name="ProvePlants">Plants each bug, or only <paramref name="Plant"/>, and runs until it is found.</param>
/// <param name="Trace">Prints each fault, leader and message of a replica.</param>
internal sealed record CampaignOptions(
    int Seed = 1, int Seeds = 100, int Times = 1, int Parallel = 32, PlantedBug Plant = PlantedBug.None, bool ProvePlants = false,
    bool Trace = false)
{
    public static string Usage =>
        "usage: fuzz consensus [--seeds N] [--seed S] [--times N] [--parallel N] [--plant BUG] [--prove-plants] [--trace]\n  BUG: "
        + $"{string.Join(", ", Enum.GetNames<PlantedBug>().Skip(1))}";

    /// <exception cref="FormatException">An argument is unknown or has no valid value.</exception>
    public static CampaignOptions Parse(string[] args)
    {
        CampaignOptions options = new();
        bool hasSeeds = false, hasSeed = false;
        for (int i = 0; i < args.Length; i++)
        {
            string name = args[i];
            if (name is "--prove-plants" or "--trace")
            {
                options = options with
                {
                    ProvePlants = options.ProvePlants || name == "--prove-plants",
                    Trace = options.Trace || name == "--trace",
                };
                continue;
            }

            string value = i + 1 < args.Length ? args[++i] : throw new FormatException($"{name} needs a value, or is unknown.");
            int Number() => int.TryParse(value, NumberStyles.None, CultureInfo.InvariantCulture, out int number) && number > 0
                ? number
                : throw new FormatException($"{name} {value}: a positive number is expected.");
            options = name switch
            {
                "--seed" => options with { Seed = Number() },
                "--seeds" => options with { Seeds = Number() },
                "--times" => options with { Times = Number() },
                "--parallel" => options with { Parallel = Number() },
                "--plant" => options with
                {
                    Plant = Enum.TryParse(value, out PlantedBug bug) && Enum.IsDefined(bug)
                        ? bug
                        : throw new FormatException($"--plant {value}: unknown bug."),
                },
                _ => throw new FormatException($"{name} is unknown."),
            };
            hasSeeds |= name == "--seeds";
            hasSeed |= name == "--seed";
        }

        // A single seed is given to repeat it. The search for a planted bug ends when it is found.
        return hasSeeds ? options : hasSeed ? options with { Seeds = 1 } : options.ProvePlants ? options with { Seeds = 2000 } : options;
    }
}
