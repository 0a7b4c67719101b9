using System.CommandLine;
using System.Globalization;
using GaleLb.Api;
using GaleLb.Cli.Api;
using GaleLb.Cli.Output;
using GaleLb.Configuration;
using GaleLb.Platform;

namespace GaleLb.Cli.Commands;

/// <summary><c>galectl top</c>: shows warnings, replicas, and the traffic of services and nodes, and refreshes the screen.</summary>
internal static class TopCommand
{
    private const string ClearScreen = "\e[H\e[2J";

    /// <summary>More would push the tables off the screen. galectl health has all.</summary>
    private const int WarningsMax = 10;

    public static Command Create(GlobalOptions globals)
    {
        Option<string> interval = new("--interval", "-i")
        {
            Description = "Refresh interval",
            HelpName = "DURATION",
            DefaultValueFactory = _ => "1s",
        };
        Option<int> count = new("--count", "-n")
        {
            Description = "Stop after N refreshes; 0: run until Ctrl-C",
            HelpName = "N",
            DefaultValueFactory = _ => 0,
        };
        Command command = new("top", "Watch the cluster: warnings, replicas, and the traffic of services and nodes") { interval, count };
        globals.Handle(command, async (call, parsed, cancellation) =>
        {
            string text = parsed.GetRequiredValue(interval);
            if (!DurationText.TryParse(text, out TimeSpan pause) || pause < TimeSpan.FromMilliseconds(100))
            {
                throw new UsageException($"--interval: \"{text}\" is not a valid interval; expected at least 100ms, for example 1s");
            }

            await WatchAsync(globals.Environment, call, pause, parsed.GetValue(count), cancellation);
        });
        return command;
    }

    private static async Task WatchAsync(
        GalectlEnvironment environment, ApiCall call, TimeSpan pause, int count, CancellationToken cancellation)
    {
        Dictionary<string, Traffic> before = [];
        for (int look = 1; ; look++)
        {
            try
            {
                StatusDocument status = ApiClient.Parse(await call.Api.GetAsync("status", cancellation), CliJson.Default.StatusDocument);
                ClusterDocument cluster = ApiClient.Parse(
                    await call.Api.GetAsync("cluster", cancellation), CliJson.Default.ClusterDocument);
                ServicesDocument services = ApiClient.Parse(
                    await call.Api.GetAsync("services?consistency=local", cancellation), CliJson.Default.ServicesDocument);
                NodesDocument nodes = ApiClient.Parse(
                    await call.Api.GetAsync("nodes?consistency=local", cancellation), CliJson.Default.NodesDocument);
                Dictionary<string, Traffic> now = services.Services.Select(
                    s => ("service " + s.Name, new Traffic(s.Connections, s.Packets, s.Bytes)))
                    .Concat(nodes.Nodes.Select(n => ("node " + n.Id, new Traffic(n.Connections, n.Packets, n.Bytes))))
                    .ToDictionary(StringComparer.Ordinal);
                Traffic? Growth(string name) => before.TryGetValue(name, out Traffic? then) ? now[name].Since(then) : null;
                Cell[] holders = await HolderSummary.ReadAsync(call, status, cancellation);
                call.Output.Control(ClearScreen);
                Write(status with { Health = new ReplicaMessages(call, cluster.Members).Prepare(status.Health) }, holders, call);
                Write(cluster, call.Output);
                Write(services, s => Growth("service " + s), pause.TotalSeconds, call.Output);
                Write(nodes, n => Growth("node " + n), pause.TotalSeconds, call.Output);
                before = now;
            }
            catch (ApiException e) when (look > 1)
            {
                call.Output.WriteLine(e.Message, Tone.Bad);
            }

            call.Output.Flush();
            if (look == count)
            {
                return;
            }

            try
            {
                await environment.Delay(pause, cancellation);
            }
            catch (OperationCanceledException)
            {
                return;
            }
        }
    }

    private static void Write(StatusDocument status, Cell[] holders, ApiCall call)
    {
        TextOutput output = call.Output;
        string digest = call.IsBrief ? "" : $"  table {Quantity.Digest(status.DataPlane.TableDigest)}";
        NodeCountsDocument counts = status.Nodes;
        output.WriteLine($"{status.Replica.Address}  {status.Raft.Role}, term {status.Raft.Term}, index {status.Raft.AppliedIndex}  "
            + $"{counts.Routable} of {counts.Total} nodes routable{digest}");
        output.WriteWrapped(status.Health.Summary, FindingText.ToneOf(status.Health.State));
        foreach (Cell holder in holders)
        {
            output.WriteWrapped(holder.Text.ReplaceLineEndings(" "), holder.Tone);
        }

        foreach ((_, string warning, Tone tone) in FindingText.LabeledLines(status.Health).Where(l => l.Label != "note").Take(WarningsMax))
        {
            output.WriteLines(output.Wrap($"warning: {warning}", indent: 0), indent: 0, tone);
        }

        output.WriteLine();
    }

    private static void Write(ClusterDocument cluster, TextOutput output)
    {
        TextTable table = new("REPLICA", "ROLE", "#APPLIED", "TABLE");
        foreach (MemberDocument m in cluster.Members.ByAddress(member => member.Address))
        {
            table.Add(
                m.Address, m.Reachable ? m.Role : new Cell("unreachable", Tone.Bad), Quantity.Number(m.AppliedIndex),
                Quantity.Digest(m.TableDigest));
        }

        table.Write(output);
        output.WriteLine(cluster.DigestsAgree ? "" : "Replicas have different tables.", cluster.DigestsAgree ? Tone.Plain : Tone.Bad);
    }

    private static void Write(ServicesDocument services, Func<string, Traffic?> growth, double seconds, TextOutput output)
    {
        TextTable table = new("SERVICE", "#NODES", "#TOTAL", "#CONN/S", "#PACKETS/S", "#BYTES/S");
        foreach (ServiceDocument s in services.Services)
        {
            table.Add(
                [s.Name, new Cell($"{s.Nodes}", s.Nodes > 0 ? Tone.Good : Tone.Bad), $"{s.Connections}", .. Rates(
                    growth(s.Name), seconds)]);
        }

        table.Write(output);
        output.WriteLine();
    }

    private static void Write(NodesDocument nodes, Func<string, Traffic?> growth, double seconds, TextOutput output)
    {
        TextTable table = new("NODE", "STATE", "#WEIGHT", "#HEARTBEAT", "#TOTAL", "#CONN/S", "#PACKETS/S", "#BYTES/S");
        foreach (NodeDocument n in nodes.Nodes.OrderByDescending(n => growth(n.Id)?.Bytes).ThenBy(n => n.Id, NaturalOrder.Instance))
        {
            table.Add(
            [
                n.Id, NodesCommand.State(n), $"{n.Weight}",
                NodesCommand.Heartbeat(n), $"{n.Connections}", .. Rates(growth(n.Id), seconds),
            ]);
        }

        table.Write(output);
    }

    private static Cell[] Rates(Traffic? growth, double seconds) =>
    [
        PerSecond(growth?.Connections, seconds), PerSecond(growth?.Packets, seconds),
        Quantity.Bytes((ulong)((growth?.Bytes ?? 0) / seconds)),
    ];

    private static string PerSecond(ulong? growth, double seconds) =>
        growth is { } count ? (count / seconds).ToString("0", CultureInfo.InvariantCulture) : "-";

    private sealed record Traffic(ulong Connections, ulong Packets, ulong Bytes)
    {
        /// <summary>Returns the difference; null if a counter was reset in the meantime.</summary>
        public Traffic? Since(Traffic then) => Connections >= then.Connections && Packets >= then.Packets && Bytes >= then.Bytes
            ? new Traffic(Connections - then.Connections, Packets - then.Packets, Bytes - then.Bytes) : null;
    }
}
