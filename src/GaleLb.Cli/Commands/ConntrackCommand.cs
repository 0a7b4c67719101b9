using System.CommandLine;
using System.Globalization;
using System.Text.Json;
using System.Text.Json.Nodes;
using GaleLb.Cli.Api;
using GaleLb.Cli.Output;

namespace GaleLb.Cli.Commands;

/// <summary><c>galectl conntrack</c>: shows the connections that one replica or all replicas track.</summary>
internal static class ConntrackCommand
{
    /// <summary>The response of one replica, or the reason why there is none.</summary>
    private sealed record Reply(Uri Address, byte[] Answer, string? Failure);

    public static Command Create(GlobalOptions globals, Completions completions)
    {
        Option<string?> client = new("--client") { Description = "Only connections of this client or network", HelpName = "IP|CIDR" };
        Option<string?> service = new("--service") { Description = "Only those of this service", HelpName = "NAME" };
        Option<string?> node = new("--node") { Description = "Only those to this node", HelpName = "NAME" };
        Option<string?> protocol = new("--protocol") { Description = "Only those of this protocol", HelpName = "tcp|udp" };
        protocol.AcceptOnlyFromAmong("tcp", "udp");
        Option<string?> state = new("--state")
        {
            Description = "Only connections in this state, for example established",
            HelpName = "STATE",
        };
        Option<int?> port = new("--source-port") { Description = "Only those that their node sees from this port", HelpName = "PORT" };
        Option<int?> limit = new("--limit") { Description = "Maximum number to show (default: 1000; with --top, 10)", HelpName = "N" };
        Option<bool> each = new("--each")
        {
            Description = "Ask every replica of --api, not only the first that responds; each connection is tracked by one replica",
        };
        Option<bool> top = new("--top")
        {
            Description = "Show who has most connections through all replicas: open ones, and recent ones that have ended",
        };
        service.CompletionSources.Add(completions.ServiceNames);
        node.CompletionSources.Add(completions.NodeNames);
        Command command = new("conntrack", "Show the connections that a replica tracks, in any state; for ended ones, see connections")
        {
            client, service, node, protocol, state, port, limit, each, top,
        };
        globals.Handle(command, (call, parsed, cancellation) =>
        {
            bool isDefault = parsed.GetValue(top) && parsed.GetValue(state) == "open";
            string query = QueryText.Of(
                ("client", parsed.GetValue(client)), ("service", parsed.GetValue(service)), ("node", parsed.GetValue(node)),
                ("protocol", parsed.GetValue(protocol)), ("state", isDefault ? null : parsed.GetValue(state)),
                ("source_port", parsed.GetValue(port)?.ToString(CultureInfo.InvariantCulture)),
                ("limit", parsed.GetValue(limit)?.ToString(CultureInfo.InvariantCulture)));
            return (parsed.GetValue(top), parsed.GetValue(each)) switch
            {
                (true, true) => throw new UsageException("--top counts the connections of all replicas; use it without --each"),
                (true, _) when parsed.GetValue(port) is not null =>
                    throw new UsageException("--source-port finds single connections; use it without --top"),
                (true, _) => call.ShowAsync(
                    $"connections/top{query}", CliJson.Default.TopConnectionsDocument,
                    document => ConnectionCommands.WriteTop(document, call.Output), cancellation),
                (_, true) => ShowEachAsync(call, $"connections{query}", cancellation),
                _ => call.ShowAsync($"connections{query}", cancellation),
            };
        });
        return command;
    }

    private static async Task ShowEachAsync(ApiCall call, string path, CancellationToken cancellation)
    {
        Reply[] replies = await Task.WhenAll(call.Api.Addresses.Select(a => AskAsync(call.Api, a, path, cancellation)));
        if (call.IsJson)
        {
            JsonArray replicas = new([.. replies.Select(ToJson)]);
            call.WriteJson(JsonSerializer.SerializeToUtf8Bytes(new JsonObject { ["replicas"] = replicas }, CliJson.Default.JsonObject));
        }
        else
        {
            foreach (Reply reply in replies.Where(r => r.Failure is null))
            {
                call.Output.WriteLine(ApiClient.Name(reply.Address), Tone.Good);
                DocumentView.Write(reply.Answer, call.Output);
            }
        }

        Reply[] failed = [.. replies.Where(r => r.Failure is not null)];
        if (failed.Length > 0)
        {
            throw new ApiException($"{failed.Length} of {replies.Length} replicas did not respond"
                + string.Concat(failed.Select(r => $"\n  {ApiClient.Name(r.Address)}: {r.Failure}")));
        }
    }

    private static async Task<Reply> AskAsync(ApiClient api, Uri address, string path, CancellationToken cancellation)
    {
        try
        {
            return new Reply(address, await api.SendAsync(new ApiRequest(HttpMethod.Get, path) { Address = address }, cancellation), null);
        }
        catch (ApiException e)
        {
            return new Reply(address, [], e.Message);
        }
    }

    private static JsonNode ToJson(Reply reply)
    {
        JsonObject replica = new() { ["api"] = ApiClient.Name(reply.Address) };
        if (reply.Failure is { } failure)
        {
            replica["error"] = failure;
            return replica;
        }

        foreach ((string name, JsonNode? value) in ApiClient.Parse(reply.Answer, CliJson.Default.JsonObject))
        {
            replica[name] = value?.DeepClone();
        }

        return replica;
    }
}
