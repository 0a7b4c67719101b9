using System.CommandLine;
using System.CommandLine.Help;
using GaleLb.Cli.Output;
using GaleLb.Cli.Setup;
using GaleLb.Platform;

namespace GaleLb.Cli.Commands;

internal static class CommandTree
{
    public static RootCommand Create(GalectlEnvironment environment)
    {
        GlobalOptions globals = new(environment);
        RootCommand root = ProgramCommandLine.Root(
            ProgramInfo.Of(typeof(CommandTree)),
            "Shows and controls a cluster of gale-lb load balancers. Exit codes: 0 success, 1 failure, 2 wrong usage.");
        foreach (Option option in globals.All)
        {
            root.Options.Add(option);
        }

        Completions completions = new(globals);
        Command cluster = ClusterCommand.Create(globals), services = ServicesCommand.Create(globals);
        AddAll(cluster, [.. MemberCommands.Create(globals), .. StateVersionCommands.Create(globals), RecoverCommand.Create(globals)]);
        AddAll(services, [ServiceShowCommand.Create(globals, completions), .. ServiceWriteCommands.Create(globals, completions)]);
        Command version = new("version", "Show the version of galectl; cluster shows those of the replicas");
        version.SetAction(parsed => environment.Output.WriteLine(globals.DisplayOf(parsed).Format == OutputFormat.Json
            ? $$"""{"version":"{{ProgramInfo.Of(typeof(CommandTree)).Version}}"}"""
            : $"galectl {ProgramInfo.Of(typeof(CommandTree)).Version}"));
        CommandGroup[] groups =
        [
            new("Set up a cluster", new InitCommand(environment).Create(globals), new JoinCommand(environment).Create(globals),
                InviteCommand.Create(globals)),
            new("Watch the cluster", HealthCommand.Create(globals), StatusCommand.Create(globals), TopCommand.Create(globals),
                EventsCommand.Create(globals, completions)),
            new("Configure services", ApplyCommand.Create(globals), services, ConfigCommand.Create(globals), GroupsCommand.Create(globals),
                PoolsCommand.Create(globals, completions), ImportCommand.Create(globals)),
            new("Manage nodes", [NodesCommand.Create(globals, completions), NodeWriteCommands.Create(globals, completions),
                BlacklistCommand.Create(globals), .. BanCommands.Create(globals, completions)]),
            new("Manage clients", [ConnectionLogCommand.Create(globals, completions), ConntrackCommand.Create(globals, completions),
                ConnectionCommands.Disconnect(globals, completions), .. BlockCommands.Create(globals)]),
            new("Manage replicas", [cluster, AddressesCommand.Create(globals), .. BackupCommands.Create(globals)]),
            new("Control access", [KeyCommand.Create(environment), .. AccessCommands.Create(globals), CertsCommand.Create(environment)]),
            new("Find a fault", [TraceCommand.Create(globals, completions), .. DocumentCommands.Create(globals),
                RingCommand.Create(globals, completions), DiffCommand.Create(globals), ReplayCommand.Create(globals),
                Report.ReportCommand.Create(globals)]),
            new("Set up galectl", CompletionCommand.Create(environment), version),
        ];
        AddAll(root, groups.SelectMany(group => group.Commands));
        HelpOption help = root.Options.OfType<HelpOption>().Single();
        help.Action = new CommandHelp((HelpAction)help.Action!, groups);
        ValueErrors.AddTo(root);
        return root;
    }

    private static void AddAll(Command parent, IEnumerable<Command> children)
    {
        foreach (Command child in children)
        {
            parent.Subcommands.Add(child);
        }
    }
}
