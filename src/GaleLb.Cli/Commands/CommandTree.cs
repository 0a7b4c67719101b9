using System.CommandLine;
using GaleLb.Executable;

namespace GaleLb.Cli.Commands;

internal static class CommandTree
{
    public static RootCommand Create(GalectlEnvironment environment)
    {
        GlobalOptions globals = new(environment);
        RootCommand root = ProgramCommandLine.Root(
            "galectl", "Shows and controls a cluster of gale-lb load balancers. Exit codes: 0 success, 1 failure, 2 wrong usage.");
        foreach (Option option in globals.All)
        {
            root.Options.Add(option);
        }

        Completions completions = new(globals);
        Command cluster = ClusterCommand.Create(globals), services = ServicesCommand.Create(globals);
        AddAll(cluster, [.. MemberCommands.Create(globals), .. StateVersionCommands.Create(globals), RecoverCommand.Create(globals)]);
        AddAll(services, [ServiceShowCommand.Create(globals, completions), .. ServiceWriteCommands.Create(globals, completions)]);
        AddAll(
            root,
            [
                HealthCommand.Create(globals),
                StatusCommand.Create(globals), NodesCommand.Create(globals, completions), cluster, BlacklistCommand.Create(globals),
                services, ApplyCommand.Create(globals), GroupsCommand.Create(globals), PoolsCommand.Create(globals, completions),
                ConfigCommand.Create(globals), RingCommand.Create(globals, completions),
                EventsCommand.Create(globals, completions), TopCommand.Create(globals), NodeCommand.Create(globals, completions),
                .. BanCommands.Create(globals, completions), .. BlockCommands.Create(globals), AddressesCommand.Create(globals),
                .. DocumentCommands.Create(globals), ConntrackCommand.Create(globals, completions),
                ConnectionLogCommand.Create(globals, completions),
                ConnectionCommands.Disconnect(globals, completions), Report.ReportCommand.Create(globals),
                TraceCommand.Create(globals, completions), DiffCommand.Create(globals), ReplayCommand.Create(globals),
                ExportCommand.Create(globals), Import.ImportCommand.Create(globals), CertsCommand.Create(environment),
                KeyCommand.Create(environment), .. AccessCommands.Create(globals),
                .. BackupCommands.Create(globals), CompletionCommand.Create(environment),
            ]);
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
