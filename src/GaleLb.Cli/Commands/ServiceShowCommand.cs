using System.CommandLine;
using GaleLb.Api;
using GaleLb.Cli.Api;
using GaleLb.Cli.Output;

namespace GaleLb.Cli.Commands;

/// <summary><c>galectl services show SERVICE</c>: the nodes of one service.</summary>
internal static class ServiceShowCommand
{
    public static Command Create(GlobalOptions globals, Completions completions)
    {
        Argument<string> service = completions.Service();
        Option<string?> state = new("--state") { Description = "Only nodes in these states, for example failing,down", HelpName = "STATE" };
        Option<bool> local = LocalRead.Option();
        return globals.Handle(
            new Command("show", "Show the nodes of a service: their state in it, open connections, checks") { service, state, local },
            (call, parsed, cancellation) => call.ShowAsync(
                $"services/{Uri.EscapeDataString(parsed.GetRequiredValue(service))}/nodes"
                + QueryText.Of(LocalRead.Part(parsed.GetValue(local)), ("state", parsed.GetValue(state))),
                CliJson.Default.ServiceNodesDocument, document => Write(document, call), cancellation));
    }

    private static void Write(ServiceNodesDocument service, ApiCall call)
    {
        TextOutput output = call.Output;
        IEnumerable<string> counts = service.States.Select(s => $"{s.Nodes} {ServiceNodeDocument.WordFor(s.State)}");
        string nodes = service.States.Count == 0 ? "no nodes" : string.Join(", ", counts);
        string? open = Open(service.OpenConnections, service.DirectConnections);
        output.WriteWrapped($"{service.Service}: {nodes}{(open is null ? "" : $"; open connections: {open}")}");
        if (service.Nodes.Count > 0)
        {
            TextTable table = new("NODE", "ADDRESS", "STATE", "#WEIGHT", "#SHARE", "#OPEN", "CHECKS", "REASON");
            foreach (ServiceNodeDocument n in service.Nodes)
            {
                table.Add(
                    n.Id, Quantity.OrDash(n.Address), State(n), $"{n.Weight}", Quantity.Share(n.Share),
                    Open(n.OpenConnections, n.DirectConnections) ?? "-", Checks(n), Reason(n));
            }

            if (call.IsWide)
                table.Write(output);
            else
                table.WriteWithRemarks(output, "WEIGHT", "CHECKS", "SHARE", "ADDRESS");
        }

        foreach (ServiceNodeDocument node in service.Nodes)
        {
            foreach (IGrouping<string?, LastCheckDocument> same in node.Checks.Where(c => c.Outcome != "passed").GroupBy(c => c.Detail))
            {
                string replicas = string.Join(", ", same.Select(c => c.Replica));
                output.WriteWrapped($"{node.Id}, checked by {replicas}: {same.Key}", Tone.Attention);
            }
        }

        foreach (string finding in FindingText.Lines(service.Findings.Select(new ReplicaMessages(call, []).Prepare)))
        {
            output.WriteWrapped($"warning: {finding}", Tone.Attention);
        }

        ConnectionCommands.WriteMissing(service.Replicas, output);
    }

    private static string? Open(long? tracked, DirectConnectionsDocument? direct) => (tracked, direct) switch
    {
        (not null, _) => $"{tracked}",
        (_, { Shared: true }) => $"<={direct.Open}",
        (_, not null) => $"{direct.Open}",
        _ => null,
    };

    private static string Reason(ServiceNodeDocument n)
    {
        string reason = n.DownForMs is { } ms ? $"{n.Reason} (for {Quantity.Milliseconds(ms)})".TrimStart() : n.Reason ?? "";
        return n is { Drained: true, State: not "draining" } ? $"{reason}; it stays drained" : reason;
    }

    private static Cell State(ServiceNodeDocument n) => new(
        ServiceNodeDocument.WordFor(n.State) + (n.Backup ? ", backup" : ""),
        n.State switch
        {
            "active" or "starting" => Tone.Good,
            "standby" => Tone.Plain,
            "checking" or "draining" => Tone.Attention,
            _ => Tone.Bad,
        });

    private static Cell Checks(ServiceNodeDocument n)
    {
        if (n.Checks.Count == 0)
            return new Cell(n.Defined || n.State == "absent" ? "-" : "by gale-node", Tone.Faint);
        int passed = n.Checks.Count(c => c.Outcome == "passed");
        return new Cell($"{passed} of {n.Checks.Count} pass", passed == n.Checks.Count ? Tone.Plain : Tone.Attention);
    }
}
