using System.CommandLine;
using System.Net;
using System.Net.Sockets;
using GaleLb.Api;
using GaleLb.Cli.Api;
using GaleLb.Configuration;

namespace GaleLb.Cli.Commands;

/// <summary><c>galectl blocks</c>, <c>block CIDR</c> and <c>unblock CIDR</c>: show and change blocked clients.</summary>
internal static class BlockCommands
{
    public static IEnumerable<Command> Create(GlobalOptions globals)
    {
        yield return globals.Show(
            "blocks", "Show blocked clients and their dropped packets", CliJson.Default.BlocksDocument, BlocksView.Write);
        yield return Block(globals);
        yield return Unblock(globals);
    }

    private static Command Block(GlobalOptions globals)
    {
        Argument<string> network = Network();
        Option<string?> duration = new("--for") { Description = "Duration (default: until unblocked)", HelpName = "DURATION" };
        Option<string?> reason = new("--reason") { Description = "Reason, shown in lists and events", HelpName = "TEXT" };
        return globals.HandleWrite(
            new Command("block", "Drop the packets of a client or a network of clients") { network, duration, reason },
            parsed =>
            {
                string? time = DurationArgument.Check("--for", parsed.GetValue(duration));
                BlockRequest request = new(Cidr(parsed.GetRequiredValue(network)), time, parsed.GetValue(reason));
                return ApiRequest.Of(HttpMethod.Post, "blocks", request, CliJson.Default.BlockRequest);
            });
    }

    private static Command Unblock(GlobalOptions globals)
    {
        Argument<string> network = Network();
        return globals.HandleWrite(
            new Command("unblock", "Unblock a client or a network of clients") { network },
            parsed => new ApiRequest(HttpMethod.Delete, $"blocks/{Uri.EscapeDataString(Cidr(parsed.GetRequiredValue(network)))}"));
    }

    private static Argument<string> Network() => new("CIDR") { Description = "A network, for example 203.0.113.0/24, or one address" };

    private static string Cidr(string text)
    {
        string[] parts = text.Split('/');
        if (AddressText.TryParse(parts[0], out IPAddress? address))
        {
            if (parts.Length == 1)
            {
                return $"{address}/{(address.AddressFamily == AddressFamily.InterNetwork ? 32 : 128)}";
            }

            // Reject addresses with bits after the prefix: the user may mean one client, not its whole network.
            if (IPNetwork.TryParse(text, out IPNetwork network) && network.BaseAddress.Equals(address))
            {
                return network.ToString();
            }
        }

        throw new UsageException($"CIDR: \"{text}\" is not a network; expected a value like 203.0.113.0/24");
    }
}
