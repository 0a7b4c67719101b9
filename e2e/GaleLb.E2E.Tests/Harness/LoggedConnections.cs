using System.Text.Json;

namespace GaleLb.E2E.Tests.Harness;

/// <summary>A record of the connection log.</summary>
public sealed record LoggedConnection(
    DateTimeOffset Start, string Protocol, string Client, string ServiceAddress, string? Node, string? Source, string End, string? Reason)
{
    /// <summary>As in <see cref="HeldConnections.NameOf"/>.</summary>
    public string Name => $"{Protocol} {Client} {ServiceAddress}";
}

/// <summary>Uses the connection log through galectl.</summary>
public static class LoggedConnections
{
    private static readonly JsonSerializerOptions Json = new() { PropertyNamingPolicy = JsonNamingPolicy.SnakeCaseLower };

    public static Task<CommandResult> GalectlAsync(string command) =>
        Command.InAsync(Topology.Replica(3), Repository.Binary("galectl"), [.. command.Split(' '), "--timeout", "1m"]);

    /// <summary>Returns when the kernels of all replicas have the setting.</summary>
    public static async Task SetLoggingAsync(this Cluster cluster, string service = Cluster.Service)
    {
        await Eventually.HoldsAsync($"logging of {service} is on", async () =>
            (await GalectlAsync($"services set {service} --log-connections on")).ExitCode == 0);
        await cluster.WaitForSameTableAsync(Cluster.AllReplicas);
    }

    /// <summary>Waits until each of the named connections has a record, and returns all their records.</summary>
    public static async Task<List<LoggedConnection>> WaitAsync(IReadOnlyList<string> names, string filter = "--limit 5000")
    {
        List<LoggedConnection> records = [];
        await Eventually.HoldsAsync($"{names.Count} connections have records", async () =>
        {
            records = [.. Parse((await GalectlAsync($"connections -o json {filter}")).Output).Where(one => names.Contains(one.Name))];
            return records.DistinctBy(one => one.Name).Count() == names.Count;
        });
        return records;
    }

    /// <summary>Reads the whole lines that are JSON objects.</summary>
    public static IEnumerable<LoggedConnection> Parse(string output) => output.Split('\n')[..^1].Where(line => line.StartsWith('{'))
        .Select(line => JsonSerializer.Deserialize<LoggedConnection>(line, Json)!);

    /// <summary>Counts the lines about a connection in the standard output of all replicas.</summary>
    public static int CountLines(this Cluster cluster, LoggedConnection record) =>
        Cluster.AllReplicas.SelectMany(replica => cluster.Replica(replica).Log.Split('\n')).Count(line =>
            line.Contains($" client={record.Client} ", StringComparison.Ordinal)
            && line.Contains($" service_address={record.ServiceAddress} ", StringComparison.Ordinal));
}
