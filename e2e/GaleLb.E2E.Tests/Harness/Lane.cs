namespace GaleLb.E2E.Tests.Harness;

/// <summary>
/// The place of a test class among those that run at the same time. It determines the names of network namespaces and directories.
/// </summary>
public static class Lane
{
    private static readonly AsyncLocal<int> Entered = new();

    /// <summary>How many classes run at the same time. Most of their time they wait.</summary>
    public static int Count { get; } = (int)Campaign.Setting("GALE_E2E_LANES", Environment.ProcessorCount + 3);

    /// <summary>The number of the lane, from 1 on.</summary>
    /// <exception cref="InvalidOperationException">The caller does not belong to a test.</exception>
    public static int Number => Entered.Value > 0 ? Entered.Value : throw new InvalidOperationException("Only tests have a lane.");

    /// <summary>The directory for files of the class. build.sh mounts a file system in memory there.</summary>
    public static string Directory => Path.Combine(Repository.Root, ".build", "e2e", "lanes", $"{Number}");

    /// <summary>Puts the caller, and everything that it starts from now on, into a lane.</summary>
    public static void Enter(int number) => Entered.Value = number;
}
