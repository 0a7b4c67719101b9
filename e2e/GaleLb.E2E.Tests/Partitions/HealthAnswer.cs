using System.Text.Json;
using GaleLb.E2E.Tests.Harness;

namespace GaleLb.E2E.Tests.Partitions;

/// <summary>What <c>galectl health</c> says at one replica.</summary>
/// <param name="Critical">The codes of the outages. A finding of one replica has its number, as in nodes_unreached@2.</param>
internal sealed record HealthAnswer(int Replica, int ExitCode, string Summary, IReadOnlyList<string> Critical)
{
    private const int Outage = 2;

    public bool SaysServed => Summary.StartsWith("clients are served", StringComparison.Ordinal);

    public static async Task<HealthAnswer> AskAsync(int replica)
    {
        var result = await Command.InAsync(
            Topology.Replica(replica), Repository.Binary("galectl"), "--timeout", "15s", "health", "-o", "json");
        if (result.Output is "" || !JsonDocument.Parse(result.Output).RootElement.TryGetProperty("summary", out var summary))
        {
            throw new InvalidOperationException($"galectl health has no answer from replica {replica}: {result}");
        }

        var critical =
            from finding in JsonDocument.Parse(result.Output).RootElement.GetProperty("findings").EnumerateArray()
            where finding.GetProperty("severity").ValueEquals("outage")
            let at = Cluster.AllReplicas.FirstOrDefault(other => finding.GetProperty("replica").ValueEquals(BareReplicas.Address(other)))
            select $"{finding.GetProperty("code")}{(at == 0 ? "" : $"@{at}")}";
        return new(replica, result.ExitCode, summary.GetString()!, [.. critical.Distinct()]);
    }

    /// <summary>Whether it says that clients fail, although they are served and this replica reaches a holder of each address.</summary>
    /// <param name="serving">The placement with which clients are served.</param>
    public bool IsFalseAlarm(FaultSet set, Placement serving) =>
        ExitCode == Outage && serving.Holders.All(holders => holders.Any(holder => set.Reaches(Replica, holder)));

    public override string ToString() => $"{ExitCode}{(SaysServed ? " served" : "")}{string.Concat(Critical.Select(code => $" {code}"))}";
}
