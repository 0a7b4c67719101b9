using System.CommandLine;
using System.Globalization;
using GaleLb.Api;
using GaleLb.Cli.Api;

namespace GaleLb.Cli.Commands;

/// <summary><c>galectl node add|drain|undrain|weight|remove ID</c>: changes one node.</summary>
internal static class NodeCommand
{
    private const int WeightMax = 1000;

    public static Command Create(GlobalOptions globals, Completions completions)
    {
        Command command = new("node", "Change one node");
        command.Subcommands.Add(Add(globals));
        command.Subcommands.Add(
            Simple(
                globals, completions, "drain", "Send no new connections to the node; existing ones continue", HttpMethod.Post, "/drain"));
        command.Subcommands.Add(
            Simple(
                globals, completions, "undrain", "Send new connections to the node again and reset its failures", HttpMethod.Post,
                "/undrain"));
        command.Subcommands.Add(Weight(globals, completions));
        command.Subcommands.Add(Simple(globals, completions, "remove", "Remove the node and end its connections", HttpMethod.Delete, ""));
        return command;
    }

    private static Command Add(GlobalOptions globals)
    {
        Argument<string> name = new("NAME") { Description = "The node's name" };
        Argument<string> address = new("ADDRESS") { Description = "The node's IP address" };
        Option<string[]> services = new("--service")
        {
            Description = "Service that the node serves; repeat for more (default: all)",
            HelpName = "NAME",
            DefaultValueFactory = _ => [],
        };
        Option<ushort?> port = new("--port")
        {
            Description = "Port on the node, for services without a target port (default: the port of each service)",
            HelpName = "PORT",
        };
        Option<int?> weight = new("--weight") { Description = $"0 to {WeightMax} (default: 100)", HelpName = "WEIGHT" };
        Option<int?> connections = new("--max-connections")
        {
            Description = "Connections that each replica opens to the node at most (default: no limit)",
            HelpName = "NUMBER",
        };
        return globals.HandleWrite(
            new Command("add", "Add a node that does not run gale-node, or change it; the replicas check its services")
            {
                name, address, services, port, weight, connections,
            },
            parsed => ApiRequest.Of(
                HttpMethod.Put, $"nodes/{Uri.EscapeDataString(parsed.GetRequiredValue(name))}",
                new NodeRequest(
                    null, parsed.GetRequiredValue(address), parsed.GetValue(port), parsed.GetValue(weight), parsed.GetValue(services),
                    parsed.GetValue(connections)),
                CliJson.Default.NodeRequest));
    }

    private static Command Simple(
        GlobalOptions globals, Completions completions, string name, string description, HttpMethod method, string suffix)
    {
        Argument<string> id = completions.Node();
        return globals.HandleWrite(
            new Command(name, description) { id },
            parsed => new ApiRequest(method, $"nodes/{Uri.EscapeDataString(parsed.GetRequiredValue(id))}{suffix}"));
    }

    private static Command Weight(GlobalOptions globals, Completions completions)
    {
        Argument<string> id = completions.Node();
        Argument<string> weight = new("WEIGHT")
        {
            HelpName = "WEIGHT",
            Description = $"0 to {WeightMax}, or default: the weight that the node reports",
        };
        weight.CompletionSources.Add("default");
        return globals.HandleWrite(
            new Command("weight", "Set the node's weight relative to other nodes; 0: no new connections") { id, weight },
            parsed => ApiRequest.Of(
                HttpMethod.Put, $"nodes/{Uri.EscapeDataString(parsed.GetRequiredValue(id))}/weight",
                new WeightRequest(ParseWeight(parsed.GetRequiredValue(weight))), CliJsonWithNulls.Default.WeightRequest));
    }

    private static int? ParseWeight(string text) =>
        text == "default" ? null
        : int.TryParse(text, NumberStyles.None, CultureInfo.InvariantCulture, out int weight) && weight <= WeightMax ? weight
        : throw new UsageException($"WEIGHT: \"{text}\" is not a weight; expected 0 to {WeightMax}, or default");
}
