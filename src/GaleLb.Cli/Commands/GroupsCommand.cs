using System.CommandLine;
using GaleLb.Api;
using GaleLb.Cli.Api;
using GaleLb.Cli.Output;

namespace GaleLb.Cli.Commands;

/// <summary><c>galectl groups</c>: lists, binds and removes the owners of services and nodes.</summary>
internal static class GroupsCommand
{
    public static Command Create(GlobalOptions globals)
    {
        Command command = globals.Show(
            "groups", "Show, bind or remove groups of services and nodes", CliJson.Default.GroupsDocument, Write);
        Argument<string> name = new("NAME") { Description = "The name of the group" };
        Option<bool> local = LocalRead.Option();
        command.Subcommands.Add(globals.Handle(
            new Command("show", "Show the services and nodes of a group") { name, local },
            (call, parsed, cancellation) =>
                call.ShowAsync(PathOf(parsed.GetRequiredValue(name)) + LocalRead.Query(parsed.GetValue(local)), cancellation)));
        command.Subcommands.Add(globals.HandleWrite(
            new Command("remove", "Remove a group with its services and nodes, and release its addresses") { name },
            parsed => new ApiRequest(HttpMethod.Delete, PathOf(parsed.GetRequiredValue(name)))));
        Argument<string> controller = new("CONTROLLER") { Description = "The cluster and class, as gale-kube logs them" };
        command.Subcommands.Add(globals.HandleWrite(
            new Command("bind", "Hand a group over to another cluster or class, which then replaces its services") { name, controller },
            parsed => ApiRequest.Of(
                HttpMethod.Put, $"{PathOf(parsed.GetRequiredValue(name))}/binding", new BindingRequest(parsed.GetRequiredValue(controller)),
                CliJson.Default.BindingRequest)));
        return command;
    }

    /// <summary>A name such as ".." would address another resource.</summary>
    public static string PathOf(string group) =>
        State.Settings.GroupRecord.CheckName(group) is { } wrong ? throw new UsageException(wrong) : $"groups/{group}";

    private static void Write(GroupsDocument document, ApiCall call)
    {
        TextTable table = new("GROUP", "INDEX", "NODES", "SERVICES");
        foreach (GroupDocument group in document.Groups)
        {
            table.Add(group.Name, $"{group.Index}", $"{group.Nodes.Count}", string.Join(", ", group.Services));
        }

        table.Write(call.Output);
        foreach (GroupDocument group in document.Groups.Where(group => group.Controller is not null))
            call.Output.WriteLine($"{group.Name} is bound to {group.Controller}");
    }
}
