using System.CommandLine;

namespace GaleLb.Cli.Commands;

/// <summary>The option for reads without a leader.</summary>
internal static class LocalRead
{
    private const string Name = "--local", Parameter = "?consistency=local";

    public static Option<bool> Option() => new(Name)
    {
        Description = "Read the replica's own state, which may be out of date, without asking the leader",
    };

    public static string Query(bool isLocal) => isLocal ? Parameter : "";

    /// <summary>Returns the parameter for <see cref="QueryText.Of"/>.</summary>
    public static (string, string?) Part(bool isLocal) => ("consistency", isLocal ? "local" : null);

    /// <summary>A replica without a leader suggests its REST parameter. Names the option instead, if the command has it.</summary>
    public static string Reword(string error, Command command) => command.Options.Any(option => option.Name == Name)
        ? error.Replace($"With {Parameter}", $"With {Name}", StringComparison.Ordinal)
        : error;
}
