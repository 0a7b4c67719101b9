using System.CommandLine;
using GaleLb.Api;
using GaleLb.Cli.Api;
using GaleLb.Cli.Output;
using GaleLb.Platform;

namespace GaleLb.Cli.Commands;

/// <summary><c>galectl nodes [ID]</c>: shows all nodes, or the details of one.</summary>
internal static class NodesCommand
{
    public static Command Create(GlobalOptions globals, Completions completions)
    {
        Argument<string?> id = new("ID") { Description = "Name of one node", HelpName = "ID", Arity = ArgumentArity.ZeroOrOne };
        id.CompletionSources.Add(completions.NodeNames);
        Option<string?> state = new("--state")
        {
            Description = "Only nodes in these states, for example routable,draining",
            HelpName = "STATE",
        };
        Option<string?> service = new("--service") { Description = "Only those of this service", HelpName = "NAME" };
        service.CompletionSources.Add(completions.ServiceNames);
        Option<bool> local = LocalRead.Option();
        Command command = new("nodes", "Show nodes: state, heartbeats, traffic") { id, state, service, local };
        globals.Handle(command, (call, parsed, cancellation) =>
        {
            string query = QueryText.Of(
                LocalRead.Part(parsed.GetValue(local)), ("state", parsed.GetValue(state)),
                ("service", parsed.GetValue(service)), ("open", "true"));
            bool isFiltered = (parsed.GetValue(state) ?? parsed.GetValue(service)) is not null;
            if (isFiltered && parsed.GetValue(id) is { } name && !Spellings.IsReadVerb(name))
            {
                throw new UsageException("--state and --service filter the list of all nodes; use either them or ID");
            }

            return Spellings.ShowAsync(
                isFiltered ? null : parsed.GetValue(id),
                node => call.ShowAsync(
                    $"nodes/{Uri.EscapeDataString(node)}{query}", CliJson.Default.NodeDocument, n => WriteOne(n, call.Output),
                    cancellation),
                () => call.ShowAsync($"nodes{query}", CliJson.Default.NodesDocument, n => Write(n, call), cancellation));
        });
        return command;
    }

    private static void Write(NodesDocument list, ApiCall call)
    {
        WriteTable(list.Nodes, call);
        ConnectionCommands.WriteMissing(list.CountedBy ?? [], call.Output);
        if (list.Forgotten is [_, ..] forgotten)
            WriteForgotten(forgotten, call.Output);
    }

    private static void WriteForgotten(IReadOnlyList<ForgottenNodeDocument> nodes, TextOutput output)
    {
        TextTable table = new(["FORGOTTEN NODE", "RETURNS"]);
        foreach (ForgottenNodeDocument node in nodes)
        {
            string drained = node.WeightZero ? "drained, with the weight 0" : "drained";
            table.Add(node.Id, node.Drained ? drained : "with the weight 0");
        }

        output.WriteLine();
        table.Write(output);
    }

    private static void WriteTable(IReadOnlyList<NodeDocument> nodes, ApiCall call)
    {
        if (nodes.Count == 0)
        {
            call.Output.WriteLine("no nodes");
            return;
        }

        bool hasLimits = nodes.Any(n => n.MaxConnections is not null);
        if (!call.IsWide)
        {
            TextTable table = new(
                ["NODE", "ADDRESS", "STATE", "#WEIGHT", "#FAILS", "#HEARTBEAT", .. hasLimits ? ["#LIMIT"]
                    : Array.Empty<string>(), "#CONNECTIONS", "REASON"]);
            foreach (NodeDocument n in nodes)
            {
                table.Add(
                    [n.Id, Address(n), State(n), Weight(n), Fails(n), Heartbeat(n), .. hasLimits ? [Limit(n)]
                        : Array.Empty<Cell>(), Open(n), Reason(n)]);
            }

            table.WriteWithRemarks(call.Output, "FAILS", "HEARTBEAT", "WEIGHT", "LIMIT", "ADDRESS");
            return;
        }

        TextTable wide = new(
        [
            "NODE", "ADDRESS", "STATE", "#WEIGHT", "#SHARE", "#PASSES", "#FAILS", "#HEARTBEAT", "REPLICA", "NEXT HOP", "SERVICES",
            .. hasLimits ? ["#LIMIT"] : Array.Empty<string>(), "#CONNECTIONS", "#TOTAL", "#PACKETS", "#BYTES", "#CHANGED AT", "REASON",
        ]);
        foreach (NodeDocument n in nodes)
        {
            wide.Add(
            [
                n.Id, Address(n), State(n), Weight(n), $"{n.LoadShare} %", $"{n.Passes}", Fails(n), Heartbeat(n),
                Quantity.OrDash(n.Replica), NextHop(n), Services(n), .. hasLimits ? [Limit(n)] : Array.Empty<Cell>(), Open(n),
                $"{n.Connections}", $"{n.Packets}", Quantity.Bytes(n.Bytes), $"{n.Index}", Reason(n),
            ]);
        }

        wide.Write(call.Output);
    }

    private static void WriteOne(NodeDocument n, TextOutput output)
    {
        (string Name, Cell Value)[] lines =
        [
            ("node", n.Id), ("address", Address(n)), ("state", State(n)), ("reason", Reason(n)), ("weight", Weight(n)),
            ("load share", n.LoadShare < 100 ? $"{n.LoadShare} %" : ""),
            ("passes", $"{n.Passes}"), ("fails", Fails(n)),
            ("heartbeat", LastHeard(n, output)),
            ("replica", Quantity.OrDash(n.Replica)), ("next hop", NextHop(n)), ("services", Services(n)), ("limit", Limit(n)),
            ("connections", Open(n)), ("total", $"{n.Connections}"), ("packets", $"{n.Packets}"), ("bytes", Quantity.Bytes(n.Bytes)),
            ("changed at", $"{n.Index}"),
        ];
        foreach ((string name, Cell value) in lines.Where(l => l.Value.Text.Length > 0 && l.Value.Text != "-"))
        {
            const int valueAt = 14;
            output.Write(name.PadRight(valueAt), Tone.Faint);
            output.WriteLines(output.Wrap(PrintableText.Of(value.Text), valueAt), valueAt, value.Tone);
        }

        ConnectionCommands.WriteMissing(n.CountedBy ?? [], output);
    }

    private static string Address(NodeDocument n) =>
        n.SecondAddress is { } second ? $"{Address(n.Address, n.Port)},{Address(second, n.Port)}" : Address(n.Address, n.Port);

    private static string Address(string address, int port)
    {
        if (address.Length == 0)
            return "-";
        if (port == 0)
            return address;
        bool isIPv6 = address.Contains(':', StringComparison.Ordinal);
        return isIPv6 ? $"[{address}]:{port}" : $"{address}:{port}";
    }

    internal static Cell State(NodeDocument n)
    {
        string marks = (n.Suspect ? ", suspect" : "") + (n is { State: "routable", NotServing.Count: > 0 } ? ", failing" : "");
        return new Cell(
            n.State + marks,
            n.State switch
            {
                "routable" => marks.Length > 0 ? Tone.Attention : Tone.Good,
                "probing" or "draining" => Tone.Attention,
                _ => Tone.Bad,
            });
    }

    private static Cell Weight(NodeDocument n) =>
        n.OwnWeight is { } own && own != n.Weight ? new Cell($"{n.Weight} (own {own})", Tone.Attention) : new Cell($"{n.Weight}");

    private static Cell Fails(NodeDocument n) => new($"{n.Fails}", n.Fails > 0 ? Tone.Attention : Tone.Plain);

    /// <summary>A static node sends no heartbeats. Its field has the age of the last check.</summary>
    internal static Cell Heartbeat(NodeDocument n) =>
        n is { Defined: false, LastHeartbeatMsAgo: { } ms } ? Quantity.Milliseconds(ms) : new Cell("-", Tone.Faint);

    private static string LastHeard(NodeDocument n, TextOutput output) => n switch
    {
        { Defined: true } when output.IsTerminal => "-",
        { Defined: false, LastHeartbeatMsAgo: { } ms } => $"{Quantity.Milliseconds(ms)} ago",
        _ => "none heard",
    };

    private static Cell NextHop(NodeDocument n) => n.Resolved ? new Cell("known") : new Cell("unresolved", Tone.Bad);

    /// <summary>The open connections of the whole cluster.</summary>
    private static string Open(NodeDocument n) => n.ClusterOpenConnections is { } open ? $"{open}" : "-";

    /// <summary>The open connections of the replica that answers and their limit, for nodes that have one.</summary>
    private static string Limit(NodeDocument n) => n.MaxConnections is { } limit ? $"{n.OpenConnections ?? 0}/{limit}" : "-";

    private static string Services(NodeDocument n) => n.Services.Count == 0 ? "all" : string.Join(",", n.Services);

    private static string Reason(NodeDocument n)
    {
        string left = n.BlacklistedMsLeft is { } ms ? $"for another {Quantity.Milliseconds(ms)}" : "";
        string failing = n.NotServing.Count > 0 ? $"does not serve {string.Join(" and ", n.NotServing)}" : "";
        string second = n.SecondNotServing is [_, ..] names ? $"does not serve {string.Join(" and ", names)} at {n.SecondAddress}" : "";
        string draining = n.DrainRequests.Count > 0 ? $"asks to drain {string.Join(" and ", n.DrainRequests)}" : "";
        string drained = n is { Drained: true, State: not "draining", Reason: not "drained" } ? "drained" : "";
        string[] parts = [n.Reason ?? "", left, drained, failing, second, draining, n.CheckFailure ?? "", n.Warning ?? ""];
        return string.Join(", ", parts.Where(t => t.Length > 0));
    }
}
