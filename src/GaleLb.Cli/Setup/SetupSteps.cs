using System.CommandLine;
using GaleLb.Cli.Api;
using GaleLb.Cli.Commands;
using GaleLb.Cli.Output;
using GaleLb.Platform.Credentials;

namespace GaleLb.Cli.Setup;

/// <summary>What galectl init and galectl join both do: report failures, take them back, and wait for the new replica.</summary>
internal static class SetupSteps
{
    private const int Attempts = 240;

    private static readonly TimeSpan Pause = TimeSpan.FromMilliseconds(250), Timeout = TimeSpan.FromSeconds(5);

    /// <summary>The time that these commands get after Ctrl-C, in order to take their changes back.</summary>
    public static readonly TimeSpan UndoTime = TimeSpan.FromSeconds(30);

    public static Command Handle(GlobalOptions globals, Command command, Func<TextOutput, ParseResult, CancellationToken, Task> run)
    {
        command.SetAction(async (parsed, cancellation) =>
        {
            Display display = globals.DisplayOf(parsed);
            if (display.Format == OutputFormat.Json)
                throw new UsageException($"-o json: {command.Name} prints only text; galectl cluster has JSON");
            try
            {
                await run(display.Output, parsed, cancellation);
                return ExitCode.Fine;
            }
            catch (Exception error) when (IsOfMachine(error))
            {
                throw new ApiException(MessageOf(error));
            }
        });
        return command;
    }

    /// <summary>Runs the steps that change the machine, and takes them back after a failure or an interruption.</summary>
    /// <param name="advice">Ends the message of a failure.</param>
    public static async Task<T> AttemptAsync<T>(Installation installation, string advice, Func<Task<T>> steps)
    {
        try
        {
            return await steps();
        }
        catch (Exception error) when (IsOfMachine(error) || error is ApiException or OperationCanceledException)
        {
            throw new ApiException($"{MessageOf(error)}\n{await installation.UndoAsync()}{advice}");
        }
    }

    /// <summary>Returns a client of the replica on this machine, whatever --api and the variables say.</summary>
    public static ApiClient LocalClient(GalectlEnvironment environment, Installation installation) => new(
        [environment.Machine.ApiAt(installation.Options.PrivateInterface.ApiPort)], Timeout, token: null, new(), environment.Time)
    {
        LocalTokens = LocalToken.DirectoryOf(environment.Variable),
    };

    /// <summary>Repeats a step for a minute. Returns null once it names no obstacle, otherwise the last one.</summary>
    public static async Task<string?> WaitAsync(GalectlEnvironment environment, Func<Task<string?>> step, CancellationToken cancellation)
    {
        string? obstacle = null;
        for (int attempt = 0; attempt < Attempts; attempt++)
        {
            try
            {
                obstacle = await step();
            }
            catch (ApiException error)
            {
                obstacle = error.Message;
            }

            if (obstacle is null)
                break;
            await environment.Delay(Pause, cancellation);
        }

        return obstacle;
    }

    private static bool IsOfMachine(Exception error) =>
        error is SetupException or IOException or UnauthorizedAccessException or InvalidDataException;

    private static string MessageOf(Exception error) => error is OperationCanceledException ? "interrupted" : error.Message;
}
