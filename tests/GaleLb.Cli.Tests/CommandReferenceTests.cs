using System.CommandLine;
using System.Text;
using GaleLb.Architecture.Tests;
using GaleLb.Cli.Commands;

namespace GaleLb.Cli.Tests;

/// <summary>Generates docs/reference/galectl.md from the commands, their help and their examples.</summary>
public sealed class CommandReferenceTests
{
    private readonly RootCommand _root =
        CommandTree.Create(new(_ => null, TextWriter.Null, TextWriter.Null, IsTerminal: false, new ManualTime()));

    [Fact]
    public void Reference_AsCommitted_IsWhatTheHelpSays()
    {
        string path = Path.Combine(Repository.Root, "docs", "reference", "galectl.md");
        if (Environment.GetEnvironmentVariable("GALELB_WRITE_DOCS") is { Length: > 0 })
            File.WriteAllText(path, Write());

        File.ReadAllText(path).Should().Be(Write(), "GALELB_WRITE_DOCS=1 ./build.sh test Cli --filter CommandReference writes it");
    }

    private string Write()
    {
        Command[] all = [.. _root.Subcommands.SelectMany(WithDescendants)];
        Option[] ofWrites = [.. OptionsOf(all.Single(command => CommandHelp.PathOf(command) == "galectl unban"))];
        StringBuilder text = new("""
            # Commands of galectl

            <!-- Generated from the help of galectl; a test compares. To write it again:
                 GALELB_WRITE_DOCS=1 ./build.sh test Cli --filter CommandReference -->

            `galectl COMMAND --help` prints the same texts. `man galectl` has the exit codes and the environment variables.

            ## Common options

            All commands take these options:

            """);
        AppendTable(text, OptionsOf(_root).Select(Row));
        text.Append("\nMost commands that change something also take the *write options*:\n");
        AppendTable(text, ofWrites.Select(Row));
        foreach (Command command in all.Where(command => command.Action is not null))
            AppendCommand(text, command, ofWrites);
        return text.ToString();
    }

    private static void AppendCommand(StringBuilder text, Command command, Option[] ofWrites)
    {
        string[] rows = [.. OptionsOf(command).Select(Row)], common = [.. ofWrites.Select(Row)];
        bool isWrite = common.All(rows.Contains);
        text.Append($"\n## {CommandHelp.PathOf(command)}\n\n{command.Description}.");
        text.Append(isWrite ? "\nIt takes the [write options](#common-options).\n\n" : "\n\n");
        foreach (string example in CommandHelp.ExamplesOf(command).Except(command.Subcommands.SelectMany(CommandHelp.ExamplesOf)))
            text.Append($"    {example}\n");
        AppendTable(text, [.. command.Arguments.Select(Row), .. isWrite ? rows.Except(common) : rows]);
    }

    private static void AppendTable(StringBuilder text, IEnumerable<string> rows)
    {
        if (string.Concat(rows) is { Length: > 0 } body)
            text.Append($"\n| argument | meaning |\n|---|---|\n{body}");
    }

    private static IEnumerable<Command> WithDescendants(Command command) =>
        command.Subcommands.SelectMany(WithDescendants).Prepend(command);

    private static IEnumerable<Option> OptionsOf(Command command) => command.Options.Where(option => !option.Hidden);

    private static string Row(Argument argument) => Row(argument.HelpName ?? argument.Name, argument.Description);

    private static string Row(Option option) => Row(
        $"{string.Join(", ", option.Aliases.Where(alias => alias[0] == '-').Append(option.Name))} {option.HelpName}".TrimEnd(),
        option.Description);

    private static string Row(string name, string? meaning) => $"| `{Cell(name)}` | {Cell(meaning ?? "")} |\n";

    private static string Cell(string text) => text.Replace("|", "\\|", StringComparison.Ordinal);
}
