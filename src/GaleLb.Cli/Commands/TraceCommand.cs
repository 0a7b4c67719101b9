using System.CommandLine;
using System.Globalization;
using System.Text;
using GaleLb.Api;
using GaleLb.Cli.Api;
using GaleLb.Cli.Output;

namespace GaleLb.Cli.Commands;

/// <summary><c>galectl trace</c>: shows packets live, and what one replica does with them.</summary>
internal static class TraceCommand
{
    public static Command Create(GlobalOptions globals, Completions completions)
    {
        Option<string?> address = new("--address") { Description = "Source or destination address, or a range", HelpName = "IP|CIDR" };
        Option<int?> port = new("--port") { Description = "Source or destination port", HelpName = "PORT" };
        Option<string?> protocol = new("--protocol") { Description = "Protocol", HelpName = "tcp|udp" };
        protocol.AcceptOnlyFromAmong("tcp", "udp");
        Option<string?> service = new("--service") { Description = "Only packets for this service", HelpName = "NAME" };
        Option<string?> node = new("--node") { Description = "Only packets to or from this node", HelpName = "NAME" };
        Option<string?> reason = new("--reason")
        {
            Description = "Reasons, for example drop_no_nodes,reset_sent; all: include packets that match no service",
            HelpName = "REASON,…",
        };
        Option<int?> oneIn = new("--one-in") { Description = "Show about one in N matching packets", HelpName = "N" };
        Option<int?> limit = new("--limit") { Description = "Maximum number to show (default: 1000)", HelpName = "N" };
        Option<string?> time = new("--time") { Description = "Duration, for example 2m (default: 10s)", HelpName = "DURATION" };
        service.CompletionSources.Add(completions.ServiceNames);
        node.CompletionSources.Add(completions.NodeNames);
        Command command = new("trace", "Show live packets and what the first responding replica of --api does with them")
        {
            address, port, protocol, service, node, reason, oneIn, limit, time,
        };
        globals.Handle(command, async (call, parsed, cancellation) =>
        {
            string path = "trace" + QueryText.Of(
                ("address", parsed.GetValue(address)), ("port", Text(parsed.GetValue(port))), ("protocol", parsed.GetValue(protocol)),
                ("service", parsed.GetValue(service)), ("node", parsed.GetValue(node)), ("reason", parsed.GetValue(reason)),
                ("one_in", Text(parsed.GetValue(oneIn))), ("limit", Text(parsed.GetValue(limit))), ("time", parsed.GetValue(time)));
            await RunAsync(call, path, cancellation);
        });
        return command;
    }

    /// <summary>A trace belongs to one replica. After it has begun, no other replica can continue it.</summary>
    private static async Task RunAsync(ApiCall call, string path, CancellationToken cancellation)
    {
        StringBuilder failures = new();
        foreach (Uri replica in call.Api.Addresses)
        {
            bool begun = false, ended = false;
            string broken;
            try
            {
                broken = await call.Api.StreamAsync(
                    replica, path,
                    received =>
                    {
                        begun = true;
                        ended = received.Name == "end";
                        Show(call, received);
                    },
                    cancellation);
            }
            catch (OperationCanceledException)
            {
                // Ctrl-C ends the trace early.
                return;
            }

            if (ended)
            {
                return;
            }

            failures.Append("\n  ").Append(replica.GetLeftPart(UriPartial.Authority)).Append(": ").Append(broken);
            if (begun)
            {
                throw new ApiException($"the trace was interrupted{failures}");
            }
        }

        throw new ApiException($"no replica responds{failures}");
    }

    private static void Show(ApiCall call, ServerEvent received)
    {
        if (received.Name == "end")
        {
            TraceEndDocument end = ApiClient.Parse(Encoding.UTF8.GetBytes(received.Data), CliJson.Default.TraceEndDocument);
            call.Error.WriteLine(
                $"{end.Packets} packets"
                    + (end.Lost > 0 ? $"; {end.Lost} more came too fast to be shown; use --one-in or a narrower filter" : ""), Tone.Faint);
            return;
        }

        if (call.IsJson)
        {
            call.Output.WriteJson(received.Data);
        }
        else
        {
            Write(call, ApiClient.Parse(Encoding.UTF8.GetBytes(received.Data), CliJson.Default.PacketDocument));
        }

        call.Output.Flush();
    }

    private static void Write(ApiCall call, PacketDocument packet)
    {
        TextOutput output = call.Output;
        output.Write($"{packet.Time.UtcDateTime:HH:mm:ss.ffffff}Z  ", Tone.Faint);
        output.Write($"{packet.Protocol,-4} {packet.TcpFlags ?? "",-3} {packet.Source} > {packet.Destination}");
        if (packet.SentDestination is not null)
        {
            output.Write($"  sent {packet.SentSource} > {packet.SentDestination}");
        }

        Tone tone = packet.Reason.StartsWith("drop_", StringComparison.Ordinal) ? Tone.Bad : Tone.Good;
        output.Write($"  {packet.Reason}{(packet.Answer is null ? "" : $" {packet.Answer}")}", tone);
        output.Write(packet.Node is null ? "" : $"  {packet.Node}");
        string arrival = packet.Interface is { } name ? $" on {name}" : "";
        output.WriteLine(
            call.IsWide ? $"  {packet.Service} {packet.Side} {packet.Verdict} {packet.Length} bytes{arrival}" : "", Tone.Faint);
    }

    private static string? Text(int? number) => number?.ToString(CultureInfo.InvariantCulture);
}
