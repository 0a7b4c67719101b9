using System.CommandLine;
using GaleLb.Api;
using GaleLb.Cli.Api;
using GaleLb.Cli.Output;

namespace GaleLb.Cli.Commands;

/// <summary>The connections through all replicas: <c>galectl disconnect</c> and <c>galectl conntrack --top</c>.</summary>
internal static class ConnectionCommands
{
    public static Command Disconnect(GlobalOptions globals, Completions completions)
    {
        Option<string?> client = new("--client") { Description = "Connections of this client or network", HelpName = "IP|CIDR" };
        Option<string?> service = new("--service") { Description = "Connections of this service", HelpName = "NAME" };
        Option<string?> node = new("--node") { Description = "Connections to this node", HelpName = "NAME" };
        Option<bool> dryRun = new("--dry-run") { Description = "Only count them" };
        service.CompletionSources.Add(completions.ServiceNames);
        node.CompletionSources.Add(completions.NodeNames);
        Command command = new("disconnect", "End the connections that match all given options, on all replicas")
        {
            client, service, node, dryRun,
        };
        return globals.Handle(command, async (call, parsed, cancellation) =>
        {
            if ((parsed.GetValue(client) ?? parsed.GetValue(service) ?? parsed.GetValue(node)) is null)
            {
                throw new UsageException("expected --client, --service or --node, to say whose connections end");
            }

            string query = QueryText.Of(
                ("client", parsed.GetValue(client)), ("service", parsed.GetValue(service)), ("node", parsed.GetValue(node)),
                ("dry_run", parsed.GetValue(dryRun) ? "true" : null));
            // The replica waits for the others twice: to count, and to end.
            ApiRequest request = new(HttpMethod.Delete, $"connections{query}") { ExtraTime = TimeSpan.FromSeconds(5) };
            WriteEnded(await call.Api.SendAsync(request, cancellation), call);
        });
    }

    /// <exception cref="ApiException">A replica is missing in the answer.</exception>
    private static void WriteEnded(byte[] answer, ApiCall call)
    {
        EndedConnectionsDocument ended = ApiClient.Parse(answer, CliJson.Default.EndedConnectionsDocument);
        if (call.IsJson)
        {
            call.WriteJson(answer);
        }
        else
        {
            call.Output.WriteLine(
                $"{(ended.DryRun ? "would end" : "ended")} {ended.Connections} {(ended.Connections == 1 ? "connection" : "connections")}");
            if (ended.Note is { } note)
            {
                call.Output.WriteLine(note, Tone.Attention);
            }
        }

        if (ended.Replicas.Where(r => r.Missing is not null).ToArray() is [_, ..] missing)
        {
            throw new ApiException($"{missing.Length} of {ended.Replicas.Count} replicas may have further connections"
                + string.Concat(missing.ByAddress(r => r.Address).Select(r => $"\n  {r.Address} {r.Missing}")));
        }
    }

    public static void WriteTop(TopConnectionsDocument top, TextOutput output)
    {
        if (top.Connections == 0)
        {
            output.WriteLine("no connections");
        }
        else
        {
            WriteCounts("CLIENT", top.Clients, top.Connections, output);
            WriteCounts("SERVICE", top.Services, top.Connections, output);
            WriteCounts("NODE", top.Nodes, top.Connections, output);
            WriteCounts(
                "REPLICA",
                top.Replicas.Where(r => r.Connections is not null).ByAddress(r => r.Address)
                    .Select(r => new ConnectionCountDocument { Name = r.Address, Connections = r.Connections!.Value }),
                top.Connections, output);
            output.WriteLine($"connections in all: {top.Connections}");
        }

        if (top.Note is { } note)
        {
            output.WriteLine(note, Tone.Faint);
        }

        WriteMissing(top.Replicas, output);
    }

    public static void WriteMissing(IEnumerable<ReplicaConnectionsDocument> replicas, TextOutput output)
    {
        foreach (ReplicaConnectionsDocument replica in replicas.Where(r => r.Missing is not null).ByAddress(r => r.Address))
        {
            output.WriteLine($"without replica {replica.Address}, which {replica.Missing}", Tone.Attention);
        }
    }

    private static void WriteCounts(string heading, IEnumerable<ConnectionCountDocument> counts, long all, TextOutput output)
    {
        TextTable table = new(heading, "#CONNECTIONS", "#SHARE");
        foreach (ConnectionCountDocument count in counts)
        {
            table.Add(count.Name, $"{count.Connections}", Quantity.Share((double)count.Connections / all));
        }

        table.Write(output);
        output.WriteLine();
    }
}
