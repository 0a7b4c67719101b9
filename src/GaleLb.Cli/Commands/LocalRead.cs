using System.CommandLine;

namespace GaleLb.Cli.Commands;

/// <summary>The option for reads without a leader.</summary>
internal static class LocalRead
{
    public static Option<bool> Option() => new("--local")
    {
        Description = "Read the replica's own state, which may be out of date, without asking the leader",
    };

    public static string Query(bool isLocal) => QueryText.Of(Part(isLocal));

    /// <summary>Returns the parameter for <see cref="QueryText.Of"/>.</summary>
    public static (string, string?) Part(bool isLocal) => ("consistency", isLocal ? "local" : null);
}
