using System.CommandLine;
using System.Globalization;
using GaleLb.Api;
using GaleLb.Cli.Api;
using GaleLb.Cli.Output;

namespace GaleLb.Cli.Commands;

/// <summary><c>galectl connections [-f]</c>: shows the recent records of the connection log, from all replicas.</summary>
internal static class ConnectionLogCommand
{
    private static readonly TimeSpan Pause = TimeSpan.FromMilliseconds(500);

    public static Command Create(GlobalOptions globals, Completions completions)
    {
        Option<string?> client = new("--client") { Description = "Only connections of this client or network", HelpName = "IP|CIDR" };
        Option<string?> service = new("--service") { Description = "Only those of this service", HelpName = "NAME" };
        Option<string?> node = new("--node")
        {
            Description = "Only those to this node. Without --open, it can be a host, and end with *",
            HelpName = "NAME",
        };
        Option<int?> port = new("--source-port") { Description = "Only those that their node saw from this port", HelpName = "PORT" };
        Option<int?> limit = new("--limit") { Description = "Number to show (default: 100; with --open, 1000)", HelpName = "N" };
        Option<bool> follow = new("--follow", "-f") { Description = "Keep showing new records" };
        Option<bool> open = new("--open") { Description = "Show the open connections of one replica instead; conntrack has more filters" };
        service.CompletionSources.Add(completions.ServiceNames);
        node.CompletionSources.Add(completions.NodeNames);
        Command command = new("connections", "Show the ended connections of services with log_connections, or open ones with --open")
        {
            client, service, node, port, limit, follow, open,
        };
        return globals.Handle(command, async (call, parsed, cancellation) =>
        {
            string PathOf(int? most, string? cursor) => "connections/log" + QueryOf(most, ("after", cursor));
            string QueryOf(int? most, (string, string?) further) => QueryText.Of(
                ("client", parsed.GetValue(client)), ("service", parsed.GetValue(service)), ("node", parsed.GetValue(node)),
                ("source_port", parsed.GetValue(port)?.ToString(CultureInfo.InvariantCulture)),
                ("limit", most?.ToString(CultureInfo.InvariantCulture)), further);

            if (parsed.GetValue(open))
            {
                if (parsed.GetValue(follow))
                    throw new UsageException("--follow shows connections as they end; use it without --open");
                string path = "connections" + QueryOf(parsed.GetValue(limit), ("state", "open"));
                await call.ShowAsync(path, CliJson.Default.ConnectionsDocument, list => WriteOpen(list, call), cancellation);
                return;
            }

            ConnectionLogView view = new(call);
            byte[] first = await call.Api.GetAsync(PathOf(parsed.GetValue(limit), null), cancellation);
            if (!parsed.GetValue(follow))
            {
                view.ShowOnce(first);
                return;
            }

            string after = view.ShowNext(first);
            try
            {
                while (true)
                {
                    await globals.Environment.Delay(Pause, cancellation);
                    after = await ContinueAsync(call.Api, PathOf(ConnectionLogDocument.RecordsMax, after), view, cancellation) ?? after;
                }
            }
            catch (OperationCanceledException)
            {
                // Ctrl-C is the normal way to stop.
            }
        });
    }

    private static void WriteOpen(ConnectionsDocument list, ApiCall call)
    {
        TextTable table = new("CLIENT", "SERVICE", "NODE", "SOURCE", "STATE", "#AGE", "#IDLE");
        foreach (ConnectionDocument one in list.Connections)
        {
            table.Add(
                one.Client, one.ServiceName ?? one.Service, one.NodeName ?? one.Node, one.Source, one.State,
                one.AgeMs is { } age ? Quantity.Milliseconds(age) : "-", Quantity.Milliseconds(one.IdleMs));
        }

        table.Write(call.Output);
        string count = list.Truncated ? $"at least {list.Count} (see --limit)" : $"{list.Count}";
        call.Error.WriteLine($"{count} on the answering replica; galectl conntrack --top counts those of all replicas");
        if (list.Note is { } note)
            call.Error.WriteLine(note);
    }

    /// <summary>Shows new records and returns their cursor; null if no replica answers now.</summary>
    private static async Task<string?> ContinueAsync(ApiClient api, string path, ConnectionLogView view, CancellationToken cancellation)
    {
        try
        {
            return view.ShowNext(await api.GetAsync(path, cancellation));
        }
        catch (ApiException error) when (error.Problem is null)
        {
            view.ShowNotes([$"retrying: {error.Message}"]);
            return null;
        }
    }
}
