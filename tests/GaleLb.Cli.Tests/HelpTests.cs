using System.CommandLine;
using GaleLb.Cli.Commands;

namespace GaleLb.Cli.Tests;

public sealed class HelpTests
{
    private readonly RootCommand _root =
        CommandTree.Create(new(_ => null, TextWriter.Null, TextWriter.Null, IsTerminal: false, new ManualTime()));

    [Fact]
    public async Task Help_OfEachCommand_HasValidExamplesOfIt()
    {
        foreach ((string[] path, Command command) in Descendants(_root, []))
        {
            GalectlRun run = await GalectlRun.OfAsync([.. path, "--help"]);

            run.Lines.Should().Contain("Usage:").And.Contain("Options:");
            ParseResult[] examples =
                [.. run.Lines.SkipWhile(line => line != "Examples:").Skip(1).Select(line => _root.Parse(line["galectl ".Length..]))];
            examples.SelectMany(example => example.Errors).Should().BeEmpty();
            examples.Select(example => example.CommandResult.Command).ToHashSet()
                .SetEquals(command.Subcommands.Append(command).Where(one => one.Action is not null)).Should().BeTrue(run.Output);
        }
    }

    [Fact]
    public async Task Help_OfGalectl_ListsTheCommandsByTask()
    {
        GalectlRun run = await GalectlRun.OfAsync("--help");

        run.Output.Should().Contain("\nManage nodes (example: galectl nodes --state down):\n  nodes ");
        run.Lines.Should().Contain("-o, --output json|table|wide Output format");
        _root.Subcommands.Select(command => command.Name).Except(run.Lines.Select(line => line.Split(' ')[0])).Should().BeEmpty();
    }

    private static IEnumerable<(string[] Path, Command Command)> Descendants(Command parent, string[] path) =>
        parent.Subcommands.SelectMany(child => Descendants(child, [.. path, child.Name]).Prepend(([.. path, child.Name], child)));
}
