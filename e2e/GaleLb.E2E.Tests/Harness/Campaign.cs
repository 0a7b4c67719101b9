using System.Globalization;

namespace GaleLb.E2E.Tests.Harness;

/// <summary>Common parts of tests that can run for any time.</summary>
public static class Campaign
{
    /// <summary>The seed of the searches on real processes. It differs from run to run unless GALE_E2E_FAULT_SEED gives one.</summary>
    public static int Seed { get; } = (int)Setting("GALE_E2E_FAULT_SEED", Random.Shared.Next(1_000_000));

    /// <summary>Reads a number from the environment, or returns the default.</summary>
    /// <exception cref="FormatException">The value is not a number.</exception>
    public static double Setting(string name, double usual) =>
        Environment.GetEnvironmentVariable(name) is { Length: > 0 } text ? double.Parse(text, CultureInfo.InvariantCulture) : usual;

    /// <summary>Runs a step of a fault that needs no waiting.</summary>
    public static Task Done(Action action)
    {
        action();
        return Task.CompletedTask;
    }
}
