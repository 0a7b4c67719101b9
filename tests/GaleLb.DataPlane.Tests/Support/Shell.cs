using System.Diagnostics;

namespace GaleLb.DataPlane.Tests.Support;

/// <summary>Runs commands and returns their output.</summary>
internal static class Shell
{
    /// <exception cref="InvalidOperationException">The command failed. The message contains its output.</exception>
    public static string Run(string file, params string[] arguments) => RunWithInput("", file, arguments);

    /// <inheritdoc cref="Run"/>
    public static string RunWithInput(string input, string file, params string[] arguments)
    {
        (int code, string output) = Execute(input, file, arguments);
        return code == 0 ? output
            : throw new InvalidOperationException($"{file} {string.Join(' ', arguments)}: exit {code}: {output}{input}");
    }

    public static (int Code, string Output) TryRun(string file, params string[] arguments) => Execute("", file, arguments);

    private static (int Code, string Output) Execute(string input, string file, string[] arguments)
    {
        ProcessStartInfo start = new(file, arguments)
        {
            RedirectStandardInput = input.Length > 0,
            RedirectStandardOutput = true,
            RedirectStandardError = true,
            UseShellExecute = false,
        };
        using Process process = Process.Start(start)!;
        if (start.RedirectStandardInput)
        {
            process.StandardInput.Write(input);
            process.StandardInput.Close();
        }

        Task<string> errors = process.StandardError.ReadToEndAsync();
        string output = process.StandardOutput.ReadToEnd();
        process.WaitForExit();
        return (process.ExitCode, output + errors.Result);
    }
}
