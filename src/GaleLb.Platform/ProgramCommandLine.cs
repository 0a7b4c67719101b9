using System.CommandLine;
using System.CommandLine.Invocation;

namespace GaleLb.Platform;

/// <summary>What the command lines of all programs have in common.</summary>
public static class ProgramCommandLine
{
    /// <summary>The exit code if the command line or a configuration file is wrong.</summary>
    public const int BadUsage = 2;

    /// <summary>
    /// Creates the root of a command line. Its option --version prints the name and version of the program, whatever else is given.
    /// </summary>
    public static RootCommand Root(ProgramInfo program, string description)
    {
        RootCommand root = new(description);
        VersionOption version = root.Options.OfType<VersionOption>().Single();
        version.Validators.Clear();
        version.Action = new PrintVersion(program);
        return root;
    }

    /// <summary>Reports errors in a command line. Returns false if there are none.</summary>
    /// <param name="command">The program and the subcommand, as the user called them.</param>
    public static bool ReportErrors(ParseResult parsed, string command, Action<string> report)
    {
        if (parsed.Errors.Count == 0 || parsed.Action is not (null or ParseErrorAction))
            return false;
        foreach (string message in parsed.Errors.Select(e => e.Message).Distinct(StringComparer.Ordinal))
            report($"{command.Split(' ')[0]}: {message.Replace("\n\t", " ", StringComparison.Ordinal)}");
        report($"Try: {command} --help");
        return true;
    }

    private sealed class PrintVersion(ProgramInfo program) : SynchronousCommandLineAction
    {
        public override bool ClearsParseErrors => true;

        public override int Invoke(ParseResult parseResult)
        {
            parseResult.InvocationConfiguration.Output.WriteLine($"{program.Name} {program.Version}");
            return 0;
        }
    }
}
