using System.Diagnostics;

namespace GaleLb.Harness;

/// <summary>The result of a command that has ended.</summary>
public sealed record CommandResult(int ExitCode, string Output, string Errors)
{
    public override string ToString() => $"exit code {ExitCode}\n{Output}{Errors}";
}

/// <summary>Runs commands and waits for their end.</summary>
public static class Command
{
    /// <exception cref="TimeoutException">The command did not end within 5 minutes and was killed.</exception>
    public static Task<CommandResult> RunAsync(string file, params IEnumerable<string> arguments) =>
        RunAsync(TimeSpan.FromMinutes(5), file, arguments);

    /// <exception cref="TimeoutException">The command did not end within <paramref name="limit"/> and was killed.</exception>
    public static Task<CommandResult> RunAsync(TimeSpan limit, string file, params IEnumerable<string> arguments) =>
        RunWithInputAsync(limit, "", file, arguments);

    /// <summary>
    /// Like <see cref="RunAsync(TimeSpan, string, IEnumerable{string})"/>, but passes <paramref name="input"/> to the command.
    /// </summary>
    public static async Task<CommandResult> RunWithInputAsync(
        TimeSpan limit, string input, string file, params IEnumerable<string> arguments)
    {
        using var process = Process.Start(new ProcessStartInfo(file, arguments)
        {
            UseShellExecute = false,
            RedirectStandardOutput = true,
            RedirectStandardError = true,
            RedirectStandardInput = true,
        })!;
        try
        {
            await process.StandardInput.WriteAsync(input);
            process.StandardInput.Close();
        }
        catch (IOException)
        {
            // The command ended without reading its input. Its output contains the reason.
        }

        var output = process.StandardOutput.ReadToEndAsync();
        var errors = process.StandardError.ReadToEndAsync();
        using var deadline = new CancellationTokenSource(limit);
        try
        {
            await process.WaitForExitAsync(deadline.Token);
        }
        catch (OperationCanceledException late)
        {
            process.Kill(entireProcessTree: true);
            throw new TimeoutException(
                $"{file} {string.Join(' ', arguments)} did not end within {limit.TotalSeconds} s:\n{await output}{await errors}", late);
        }

        return new(process.ExitCode, await output, await errors);
    }

    /// <summary>Runs a command in a network namespace.</summary>
    public static Task<CommandResult> InAsync(NetworkNamespace space, string file, params IEnumerable<string> arguments) =>
        RunAsync("nsenter", [$"--net={space.Path}", file, .. arguments]);

    /// <summary>Runs a command. Throws an exception with its output unless it exits with 0.</summary>
    public static async Task<string> SucceedAsync(string file, params IEnumerable<string> arguments)
    {
        var result = await RunAsync(file, arguments);
        return result.ExitCode == 0
            ? result.Output
            : throw new InvalidOperationException($"{file} {string.Join(' ', arguments)}: {result}");
    }

    /// <summary>
    /// Like <see cref="SucceedAsync"/>, but blocks the caller and has no time limit. It does not wait for the thread pool, which the load
    /// of a benchmark keeps busy. The command writes its errors to those of this process.
    /// </summary>
    public static string Succeed(string file, params IEnumerable<string> arguments)
    {
        using var process = Process.Start(
            new ProcessStartInfo(file, arguments) { UseShellExecute = false, RedirectStandardOutput = true })!;
        var output = process.StandardOutput.ReadToEnd();
        process.WaitForExit();
        return process.ExitCode == 0
            ? output
            : throw new InvalidOperationException($"{file} {string.Join(' ', arguments)}: exit code {process.ExitCode}");
    }
}
