namespace GaleLb.E2E.Tests.Harness;

/// <summary>
/// The place of a test class among those that run at the same time. It determines the names of network namespaces and directories.
/// </summary>
public static class Lane
{
    /// <summary>Each cluster has about 90 IPv6 neighbours. By default, Linux allows 1,024 for all namespaces together.</summary>
    private const int CountMax = 8;

    private static readonly AsyncLocal<int> Entered = new();

    /// <summary>How many classes run at the same time. Most of their time they wait.</summary>
    public static int Count { get; } = (int)Campaign.Setting("GALE_E2E_LANES", Math.Min(Environment.ProcessorCount + 3, CountMax));

    /// <summary>The number of the lane, from 1 on.</summary>
    /// <exception cref="InvalidOperationException">The caller does not belong to a test.</exception>
    public static int Number => Entered.Value > 0 ? Entered.Value : throw new InvalidOperationException("Only tests have a lane.");

    /// <summary>The directory for files of the class. build.sh mounts a file system in memory there.</summary>
    public static string Directory => Path.Combine(Repository.Root, ".build", "e2e", "lanes", $"{Number}");

    /// <summary>Puts the caller, and everything that it starts from now on, into a lane.</summary>
    public static void Enter(int number) => Entered.Value = number;

    /// <summary>Deletes the files of finished tests, since those of each cluster take about 100 MB of memory.</summary>
    public static async Task ClearAsync()
    {
        var result = await Command.RunAsync("find", Directory, "-xdev", "-mindepth", "1", "-delete");
        if (result.ExitCode != 0 && Path.Exists(Directory))
        {
            await Console.Error.WriteLineAsync($"Files of finished tests stay in {Directory}: {result}");
        }
    }
}
