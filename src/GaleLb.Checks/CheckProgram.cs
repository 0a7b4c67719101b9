using System.Collections.Immutable;
using System.ComponentModel;
using System.Diagnostics;

namespace GaleLb.Checks;

/// <summary>Runs a program without a shell. A cancelled run kills the program and all processes that it has started.</summary>
public static class CheckProgram
{
    /// <summary>Returns the exit code of a program and discards its output.</summary>
    /// <exception cref="Win32Exception">The program cannot be started.</exception>
    public static async Task<int> RunAsync(ImmutableArray<string> command, CancellationToken cancellationToken) =>
        (await RunAsync(command, readLine: false, cancellationToken)).ExitCode;

    /// <summary>Returns the exit code of a program and its first line of output; null if it prints none.</summary>
    /// <exception cref="Win32Exception">The program cannot be started.</exception>
    public static Task<(int ExitCode, string? Line)> ReadLineAsync(ImmutableArray<string> command, CancellationToken cancellationToken) =>
        RunAsync(command, readLine: true, cancellationToken);

    /// <summary>Replaces the message about a missing program whose name looks like a command line, which can have a password.</summary>
    public static string HideArguments(string message, string program)
    {
        int end = program.AsSpan().IndexOfAny(" \t\n=");
        return end < 0 || File.Exists(program)
            ? message
            : $"{program[..end]}… does not exist; expected only the program in the first item, and each argument in another";
    }

    private static async Task<(int ExitCode, string? Line)> RunAsync(
        ImmutableArray<string> command, bool readLine, CancellationToken cancellationToken)
    {
        ProcessStartInfo start = new(command[0], command.Skip(1))
        {
            UseShellExecute = false,
            RedirectStandardInput = true,
            RedirectStandardOutput = true,
            RedirectStandardError = true,
        };
        TaskCompletionSource exited = new(TaskCreationOptions.RunContinuationsAsynchronously);
        TaskCompletionSource<string?> line = new(TaskCreationOptions.RunContinuationsAsynchronously);
        using Process process = new() { StartInfo = start, EnableRaisingEvents = true };
        process.Exited += (_, _) => exited.TrySetResult();
        // All output is read, since a full pipe would block the program. The end of the output is not awaited, unlike in WaitForExitAsync:
        // a process that the program leaves behind may keep the pipe open.
        process.OutputDataReceived += (_, output) => line.TrySetResult(output.Data);
        process.ErrorDataReceived += static (_, _) => { };
        process.Start();
        process.StandardInput.Close();
        process.BeginOutputReadLine();
        process.BeginErrorReadLine();
        try
        {
            await exited.Task.WaitAsync(cancellationToken);
            return (process.ExitCode, readLine ? await line.Task.WaitAsync(cancellationToken) : null);
        }
        catch (OperationCanceledException)
        {
            process.Kill(entireProcessTree: true);
            throw;
        }
    }
}
