namespace GaleLb.Cli;

/// <summary>The exit codes of galectl.</summary>
internal static class ExitCode
{
    public const int Fine = 0;

    /// <summary>The request was rejected, no replica answered, or the condition of --wait was not met in time.</summary>
    public const int Failed = 1;

    /// <summary>The command line is wrong. No request was sent.</summary>
    public const int BadUsage = 2;

    /// <summary>With apply --dry-run --exit-code: the cluster differs from the file.</summary>
    public const int Differs = 3;
}
