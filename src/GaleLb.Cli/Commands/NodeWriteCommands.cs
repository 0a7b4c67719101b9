using System.CommandLine;
using System.Globalization;
using GaleLb.Api;
using GaleLb.Cli.Api;
using GaleLb.State.Keys;
using GaleLb.State.Nodes;

namespace GaleLb.Cli.Commands;

/// <summary><c>galectl node add|drain|undrain|weight|remove ID</c>: changes one node.</summary>
internal static class NodeWriteCommands
{
    private const int WeightMax = NodeDescription.WeightMax;
    private const string ForcesAdd = $"{WriteOptions.ForcesChecks} or take away the last node of a service";

    public static Command Create(GlobalOptions globals, Completions completions)
    {
        Command command = new("node", "Change one node");
        command.Subcommands.Add(WriteOptions.DescribeForce(Add(globals), ForcesAdd));
        command.Subcommands.Add(NodeDrainCommand.Create(globals, completions));
        command.Subcommands.Add(NodeUndrainCommand.Create(globals, completions));
        command.Subcommands.Add(Weight(globals, completions));
        command.Subcommands.Add(Remove(globals, completions));
        return command;
    }

    private static Command Add(GlobalOptions globals)
    {
        Argument<string> name = new("NAME") { Description = "The node's name" };
        Argument<string> address = new("ADDRESS") { Description = "The node's IP address; a new one ends its connections, unlike apply" };
        Option<string?> second = new("--second-ip") { Description = "The node's address in the other IP version", HelpName = "IP" };
        KeyOptions<NodeParameters> keys = new(NodeKeys.Parameters.Keys);
        const string description = "Add or change a static node, which runs no gale-node; the replicas check its services";
        return globals.HandleWrite(
            keys.AddTo(new Command("add", description) { name, address, second }),
            parsed => ApiRequest.Of(
                HttpMethod.Put, $"nodes/{Uri.EscapeDataString(parsed.GetRequiredValue(name))}",
                keys.Fill(
                    new NodeRequest(null, parsed.GetRequiredValue(address)) { Services = [], SecondAddress = parsed.GetValue(second) },
                    parsed),
                CliJson.Default.NodeRequest));
    }

    private static Command Remove(GlobalOptions globals, Completions completions)
    {
        Argument<string> id = completions.Node();
        return globals.HandleWrite(
            new Command("remove", "Remove the node and end its connections") { id },
            parsed => new ApiRequest(HttpMethod.Delete, $"nodes/{Uri.EscapeDataString(parsed.GetRequiredValue(id))}"));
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

    private static int? ParseWeight(string text)
    {
        if (text == "default")
            return null;
        return int.TryParse(text, NumberStyles.None, CultureInfo.InvariantCulture, out int weight) && weight <= WeightMax
            ? weight
            : throw new UsageException($"WEIGHT: \"{text}\" is not a weight; expected 0 to {WeightMax}, or default");
    }
}
