using System.CommandLine;
using GaleLb.Api;
using GaleLb.Cli.Api;
using GaleLb.Cli.Output;
using GaleLb.Configuration;

namespace GaleLb.Cli.Commands;

/// <summary>The connections through all replicas: <c>galectl disconnect</c> and <c>galectl conntrack --top</c>.</summary>
internal static class ConnectionCommands
{
    public static Command Disconnect(GlobalOptions globals, Completions completions)
    {
        Option<string?> client = new("--client") { Description = "Connections of this client or network", HelpName = "IP|CIDR" };
        Option<string?> service = new("--service") { Description = "Connections of this service", HelpName = "NAME" };
        Option<string?> node = new("--node") { Description = "Connections to this node", HelpName = "NAME" };
        Option<bool> surplus = new("--surplus") { Description = "Only those that each node of the service has above its share" };
        Option<string?> over = new("--over")
        {
            Description = $"With --surplus: the time over which they end. Default: {DurationText.Format(SurplusTimes.Default)}",
            HelpName = "DURATION",
        };
        Option<bool> dryRun = new("--dry-run") { Description = "Only count them" };
        service.CompletionSources.Add(completions.ServiceNames);
        node.CompletionSources.Add(completions.NodeNames);
        Command command = new("disconnect", "End the connections that match all given options, on all replicas")
        {
            client, service, node, surplus, over, dryRun,
        };
        return globals.Handle(command, async (call, parsed, cancellation) =>
        {
            if (parsed.GetValue(surplus))
            {
                if (parsed.GetValue(service) is not { } name || (parsed.GetValue(client) ?? parsed.GetValue(node)) is not null)
                {
                    throw new UsageException("--surplus: expected --service with it, and neither --client nor --node");
                }

                await EndSurplusAsync(
                    call, globals.Environment.Output, name, ReadOver(parsed.GetValue(over)), parsed.GetValue(dryRun), cancellation);
                return;
            }

            if (parsed.GetValue(over) is not null)
            {
                throw new UsageException("--over: expected --surplus with it; all other connections end at once");
            }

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

    private static TimeSpan ReadOver(string? text) => text switch
    {
        null => SurplusTimes.Default,
        _ when DurationText.TryParse(text, out TimeSpan over) && over <= SurplusTimes.Max => over,
        _ => throw new UsageException($"--over: expected a duration of at most {DurationText.Format(SurplusTimes.Max)}, not \"{text}\""),
    };

    private static async Task EndSurplusAsync(
        ApiCall call, TextWriter output, string service, TimeSpan over, bool isDryRun, CancellationToken cancellation)
    {
        string path = $"connections{QueryText.Of(("service", service), ("surplus", "true"), ("over", DurationText.Format(over)))}";
        ApiRequest trial = new(HttpMethod.Delete, $"{path}&dry_run=true") { ExtraTime = TimeSpan.FromSeconds(5) };
        byte[] answer = await call.Api.SendAsync(trial, cancellation);
        EndedConnectionsDocument plan = ApiClient.Parse(answer, CliJson.Default.EndedConnectionsDocument);
        if (!call.IsJson)
        {
            TextTable table = new("NODE", "#OPEN", "#SHARE", "#SURPLUS");
            foreach (NodeSurplusDocument node in plan.Nodes ?? [])
            {
                table.Add(node.Name, $"{node.Open}", $"{node.Share}", $"{node.Ended}");
            }

            table.Write(call.Output);
        }

        if (!isDryRun)
        {
            if (!call.IsJson && plan.Connections > 0)
            {
                call.Output.WriteLine($"ending the surplus over {DurationText.Format(over)}; Ctrl-C stops that");
                await output.FlushAsync(cancellation);
            }

            answer = await SendOnceAsync(call.Api, path, over, cancellation);
        }

        WriteEnded(answer, call);
    }

    /// <summary>Asks only the replica of the dry run. A repeated request would count anew, and end more than the table shows.</summary>
    private static async Task<byte[]> SendOnceAsync(ApiClient api, string path, TimeSpan over, CancellationToken cancellation)
    {
        ApiRequest request = new(HttpMethod.Delete, path)
        {
            Address = api.LastAnswered,
            // .NET repeats a request without a body if the server closes the connection.
            Body = ReadOnlyMemory<byte>.Empty,
            // Steps take longer than planned if replicas are slow.
            ExtraTime = (2 * over) + TimeSpan.FromSeconds(10),
        };
        try
        {
            return await api.SendAsync(request, cancellation);
        }
        catch (ApiException error) when (error.Problem is null)
        {
            throw new ApiException($"{ApiClient.Name(request.Address!)} has not finished the request: {error.Message}\n"
                + "Some connections may have ended. To see the remaining surplus, add --dry-run.");
        }
    }

    /// <exception cref="ApiException">A replica is missing in the answer, or the request has stopped early.</exception>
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

        if (ended.Stopped is { } reason)
        {
            throw new ApiException($"stopped early, because {reason}");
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
            output.WriteLine(top.Recent is { Connections: > 0 } ? "no open connections" : "no connections");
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

        if (top.Recent is { } recent)
        {
            WriteRecent(recent, output);
        }

        if (top.Note is { } note)
        {
            output.WriteLine(note, Tone.Faint);
        }

        WriteMissing(top.Replicas, output);
    }

    private static void WriteRecent(RecentConnectionsDocument recent, TextOutput output)
    {
        if (recent.Connections > 0)
        {
            output.WriteLine();
            WriteCounts("CLIENT", recent.Clients, recent.Connections, output, "#RECENT");
            WriteCounts("SERVICE", recent.Services, recent.Connections, output, "#RECENT");
            output.WriteLine($"recent connections, ended or half-open: {recent.Connections}");
        }
    }

    public static void WriteMissing(IEnumerable<ReplicaConnectionsDocument> replicas, TextOutput output)
    {
        foreach (ReplicaConnectionsDocument replica in replicas.Where(r => r.Missing is not null).ByAddress(r => r.Address))
        {
            output.WriteLine($"without replica {replica.Address}, which {replica.Missing}", Tone.Attention);
        }
    }

    private static void WriteCounts(
        string heading, IEnumerable<ConnectionCountDocument> counts, long all, TextOutput output, string counted = "#CONNECTIONS")
    {
        TextTable table = new(heading, counted, "#SHARE");
        foreach (ConnectionCountDocument count in counts)
        {
            table.Add(count.Name, $"{count.Connections}", Quantity.Share((double)count.Connections / all));
        }

        table.Write(output);
        output.WriteLine();
    }
}
