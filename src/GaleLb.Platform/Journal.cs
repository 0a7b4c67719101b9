namespace GaleLb.Platform;

/// <summary>journald takes the priority of a line from a prefix (sd-daemon(3)). Lines without one are informational.</summary>
public static class Journal
{
    public const int Output = 1, Errors = 2;
    public const string Warning = "<4>", Error = "<3>", Critical = "<2>";

    /// <summary>Whether a descriptor leads to the journal. A process with another output can have inherited the variable.</summary>
    public static bool Reads(int descriptor) =>
        Environment.GetEnvironmentVariable("JOURNAL_STREAM")?.Split(':') is [_, var inode]
        && new FileInfo($"/proc/self/fd/{descriptor}").LinkTarget == $"socket:[{inode}]";

    /// <summary>Gives a line for standard error its priority, if that leads to the journal.</summary>
    public static string Mark(string priority, string line) => Reads(Errors) ? priority + line : line;
}
