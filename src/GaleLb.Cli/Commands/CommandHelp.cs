using System.CommandLine;
using System.CommandLine.Help;
using System.CommandLine.Invocation;

namespace GaleLb.Cli.Commands;

/// <summary>The commands for one task.</summary>
internal sealed record CommandGroup(string Task, params Command[] Commands);

/// <summary>Lists the commands of galectl by task, and adds examples to the library's help of each command.</summary>
internal sealed class CommandHelp(HelpAction standard, CommandGroup[] groups) : SynchronousCommandLineAction
{
    public override bool ClearsParseErrors => true;

    public override int Invoke(ParseResult parseResult)
    {
        Command command = parseResult.CommandResult.Command;
        TextWriter output = parseResult.InvocationConfiguration.Output;
        if (command is RootCommand)
        {
            WriteOverview(command, output);
            return ExitCode.Fine;
        }

        standard.Invoke(parseResult);
        output.WriteLine($"Examples:\n  {string.Join("\n  ", ExamplesOf(command))}");
        return ExitCode.Fine;
    }

    /// <summary>Returns the examples of a command and its subcommands.</summary>
    public static string[] ExamplesOf(Command command)
    {
        using StreamReader file = new(typeof(CommandHelp).Assembly.GetManifestResourceStream("examples.txt")!);
        return [.. file.ReadToEnd().Split('\n').Where(line => $"{line} ".StartsWith($"{PathOf(command)} ", StringComparison.Ordinal))];
    }

    public static string PathOf(Symbol command) =>
        command is RootCommand ? "galectl" : $"{PathOf(command.Parents.Single())} {command.Name}";

    private void WriteOverview(Command root, TextWriter output)
    {
        output.WriteLine($"{root.Description}\n\nUsage: galectl COMMAND [options]");
        foreach ((string task, Command[] commands) in groups)
        {
            output.WriteLine($"\n{task} (example: {ExamplesOf(commands[0])[0]}):");
            foreach (Command command in commands)
                output.WriteLine($"  {command.Name,-13}{command.Description}");
        }

        output.WriteLine("\nOptions:");
        foreach (Option option in root.Options.OrderBy(option => option.HelpName is null))
        {
            string names = string.Join(", ", option.Aliases.Where(alias => alias[0] == '-').Append(option.Name));
            output.WriteLine($"  {$"{names} {option.HelpName}",-30}{option.Description}");
        }

        output.WriteLine("""

            galectl COMMAND --help shows options and examples. Singular and plural both work, as in "node list" or "service show web".
            Messages name pages such as docs/operations/checks.md. The package has them in /usr/share/doc/galectl.
            """);
    }
}
