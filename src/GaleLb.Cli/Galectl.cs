using System.CommandLine;
using System.CommandLine.Parsing;
using GaleLb.Cli.Api;
using GaleLb.Cli.Commands;
using GaleLb.Cli.Output;
using GaleLb.Import;
using GaleLb.Platform;

namespace GaleLb.Cli;

/// <summary>Runs galectl: parses the command line, runs the command and reports errors.</summary>
internal static class Galectl
{
    public static async Task<int> RunAsync(string[] args, GalectlEnvironment environment, CancellationToken cancellation = default)
    {
        ParseResult parsed = Spellings.Parse(CommandTree.Create(environment), args);
        InvocationConfiguration configuration = new()
        {
            Output = environment.Output,
            Error = environment.Error,
            EnableDefaultExceptionHandler = false,
        };
        if (Invocation(parsed) is "galectl init" or "galectl join")
        {
            configuration.ProcessTerminationTimeout = Setup.SetupSteps.UndoTime;
        }

        // For a monitor, the usual codes would mean a risk and an outage.
        bool isPlugin = Invocation(parsed) == $"galectl {HealthCommand.Name}";
        (int failed, int badUsage) = isPlugin ? (HealthCommand.Unknown, HealthCommand.Unknown) : (ExitCode.Failed, ExitCode.BadUsage);
        if (ProgramCommandLine.ReportErrors(parsed, Invocation(parsed), message => Write(environment, message)))
        {
            return badUsage;
        }

        try
        {
            return await FlushAsync(environment, await parsed.InvokeAsync(configuration, cancellation));
        }
        catch (OutputException e)
        {
            return Report(environment, e, isPlugin ? failed : ExitCode.Fine);
        }
        catch (Exception e) when (e is UsageException or ImportException)
        {
            WriteError(environment, e.Message);
            return badUsage;
        }
        catch (ApiException e)
        {
            // Print received data before the error message.
            int code = await FlushAsync(environment, failed);
            WriteError(environment, e.Message);
            return code;
        }
        catch (OperationCanceledException)
        {
            WriteError(environment, "interrupted");
            return failed;
        }
    }

    /// <summary>Flushes the output and returns the resulting exit code.</summary>
    private static async Task<int> FlushAsync(GalectlEnvironment environment, int code)
    {
        try
        {
            await environment.Output.FlushAsync(CancellationToken.None);
            return code;
        }
        catch (OutputException e)
        {
            return Report(environment, e, code);
        }
    }

    private static int Report(GalectlEnvironment environment, OutputException failure, int code)
    {
        if (failure.IsUnread)
        {
            return code;
        }

        WriteError(environment, $"cannot write the output: {failure.Message}");
        return ExitCode.Failed;
    }

    private static void WriteError(GalectlEnvironment environment, string message) => Write(environment, $"galectl: {message}");

    private static void Write(GalectlEnvironment environment, string message) =>
        new TextOutput(environment.Error, hasColours: false).WriteLines(message, indent: 0);

    private static string Invocation(ParseResult parsed)
    {
        IEnumerable<string> names = parsed.CommandResult.Command is RootCommand
            ? []
            : Ancestors(parsed.CommandResult).Reverse().Skip(1).Select(c => c.Command.Name);
        return string.Join(' ', names.Prepend("galectl"));
    }

    private static IEnumerable<CommandResult> Ancestors(CommandResult result)
    {
        for (SymbolResult? at = result; at is not null; at = at.Parent)
        {
            if (at is CommandResult command)
            {
                yield return command;
            }
        }
    }
}
