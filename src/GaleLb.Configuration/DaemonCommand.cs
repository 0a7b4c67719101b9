using System.CommandLine;
using GaleLb.Platform;

namespace GaleLb.Configuration;

/// <summary>
/// The command line of a service, such as gale-lb: <c>--config FILE [--check-config]</c>. Exit codes: 0 success, 1 failure, 2 wrong usage
/// or configuration.
/// </summary>
/// <param name="load">Reads and checks the configuration file.</param>
/// <param name="options">Additional options.</param>
public sealed class DaemonCommand<T>(
    ProgramInfo program, string description, Func<string, ConfigurationResult<T>> load, params Option[] options)
    where T : class
{
    private readonly Option<string[]> _config = new("--config")
    {
        Description = "The configuration (TOML)",
        HelpName = "FILE",
        Required = true,
        // If it is repeated, the last one counts.
        Arity = ArgumentArity.OneOrMore,
    };

    private readonly Option<bool> _check = new("--check-config") { Description = "Check the file and exit: 0 if it is valid, 2 if not" };

    /// <summary>Returns why a valid file does not fit this machine. It may be meant for another one.</summary>
    public Func<T, IEnumerable<string>> CompareWithMachine { get; init; } = static _ => [];

    /// <summary>An option for work that reads the file itself, and that work.</summary>
    public (Option<bool> Option, Func<string, Task<int>> RunAsync)? Unchecked { get; init; }

    /// <summary>Runs the service with its options, unless the command line asks for something else or contains an error.</summary>
    public async Task<int> RunAsync(
        IReadOnlyList<string> arguments, TextWriter output, TextWriter errors, Func<ParseResult, string, T, Task<int>> run)
    {
        RootCommand root = ProgramCommandLine.Root(program, description);
        foreach (Option option in (Option[])[_config, _check, .. options])
            root.Options.Add(option);
        // File names can begin with "@".
        ParseResult parsed = root.Parse(
            arguments, new ParserConfiguration { ResponseFileTokenReplacer = null, EnablePosixBundling = false });
        if (ProgramCommandLine.ReportErrors(parsed, program.Name, errors.WriteLine))
            return ProgramCommandLine.BadUsage;
        if (parsed.Action is not null)
            return await parsed.InvokeAsync(new InvocationConfiguration { Output = output, Error = errors });

        string file = parsed.GetRequiredValue(_config)[^1];
        if (!parsed.GetValue(_check) && Unchecked is { } other && parsed.GetValue(other.Option))
            return await other.RunAsync(file);
        ConfigurationResult<T> result = load(file);
        foreach (ConfigurationMessage warning in result.Warnings)
            await errors.WriteLineAsync(Journal.Mark(Journal.Warning, $"warning: {warning}"));
        foreach (ConfigurationMessage error in result.Errors)
            await errors.WriteLineAsync(Journal.Mark(Journal.Error, error.ToString()));
        if (result.Options is not { } configuration)
            return ProgramCommandLine.BadUsage;
        if (!parsed.GetValue(_check))
            return await run(parsed, file, configuration);
        foreach (string warning in CompareWithMachine(configuration))
            await errors.WriteLineAsync($"warning: {file}: {warning}");
        await output.WriteLineAsync($"{file}: ok");
        return 0;
    }
}
