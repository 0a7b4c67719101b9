using System.CommandLine;
using System.Text.Json.Nodes;
using GaleLb.Api;
using GaleLb.Cli.Api;
using GaleLb.Cli.Output;
using GaleLb.Configuration;

namespace GaleLb.Cli.Commands;

/// <summary><c>galectl node drain NODE...</c>: drains nodes, and can wait until they have no connections.</summary>
internal sealed class NodeDrainCommand(ApiCall call, string[] nodes, GalectlEnvironment environment) : INodeWait
{
    /// <summary>A connection counts only after its handshake, which may have begun just before the drain.</summary>
    private const int EmptyAnswersNeeded = 2;

    private Remainder _last = new(null, []);
    private int _emptyAnswers;

    private bool IsEmpty => _emptyAnswers >= EmptyAnswersNeeded;

    public static Command Create(GlobalOptions globals, Completions completions) => WaitingNodeCommand.Create(
        globals, new Command("drain", "Send no new connections to the nodes; existing ones continue"), completions.SeveralNodes(),
        WaitingNodeCommand.Until("--until-empty", "no replica has connections of the nodes"),
        (call, nodes) => new NodeDrainCommand(call, nodes, globals.Environment));

    public async Task<string> WaitAsync(TimeSpan limit, CancellationToken cancellation)
    {
        long started = environment.Time.GetTimestamp();
        await environment.Output.FlushAsync(cancellation);
        while (true)
        {
            (string shown, DateTimeOffset? counted) = (_last.Text, _last.CountedAt);
            _last = await CountAsync(cancellation);
            int newCounts = counted is not null && _last.CountedAt == counted ? 0 : 1;
            _emptyAnswers = _last is { Connections: 0, WaitingFor: [] } ? _emptyAnswers + newCounts : 0;
            if (IsEmpty)
                return $"{WaitingNodeCommand.Subject(nodes, "has", "have")} no connections";
            if (_emptyAnswers == 0 && environment.Time.GetElapsedTime(started) >= limit)
            {
                string stay = WaitingNodeCommand.Subject(nodes, "stays", "stay");
                throw new ApiException($"gave up after {DurationText.Format(limit)}; {stay} drained: {_last.Text}");
            }

            if (_emptyAnswers == 0 && _last.Text != shown)
                call.Error.WriteLines(_last.Text, indent: 0);
            await environment.Delay(WaitingNodeCommand.Interval, cancellation);
        }
    }

    public void AddResult(JsonNode answer) => answer["until_empty"] = new JsonObject
    {
        ["empty"] = IsEmpty,
        ["connections"] = _last.Connections,
        ["waiting_for"] = new JsonArray([.. _last.WaitingFor.Select(text => (JsonNode)text)]),
    };

    private async Task<Remainder> CountAsync(CancellationToken cancellation)
    {
        List<Remainder> all = [];
        foreach (string node in nodes)
        {
            Remainder one = await CountAsync(node, cancellation);
            if (one.Connections is null)
                return one;
            all.Add(one);
        }

        string[] doubts = [.. all.SelectMany(one => one.WaitingFor).Distinct(StringComparer.Ordinal)];
        return new Remainder(all.Sum(one => one.Connections), doubts, all[0].CountedAt);
    }

    private async Task<Remainder> CountAsync(string node, CancellationToken cancellation)
    {
        byte[] body;
        try
        {
            body = await call.Api.GetAsync($"{WaitingNodeCommand.PathOf(node)}?open=true", cancellation);
        }
        catch (ApiException e) when (e.Problem is null)
        {
            // An election or a restart of the replica does not end the wait.
            return new Remainder(null, [e.Message]);
        }

        NodeDocument found = ApiClient.Parse(body, CliJson.Default.NodeDocument);
        if (found is not { ClusterOpenConnections: { } open, CountedBy: { Count: > 0 } replicas })
            throw new ApiException($"node {node} is drained, but the answer has no count of its connections");
        if (found.State is "routable" or "probing")
            throw new ApiException($"node {node} is no longer drained");
        // The index of a node is that of its last change, so it is not before the drain.
        string[] doubts =
            [.. replicas.ByAddress(replica => replica.Address).Select(replica => DoubtAbout(replica, found.Index)).OfType<string>()];
        return new Remainder(open, doubts, replicas[0].CountedAt);
    }

    private static string? DoubtAbout(ReplicaConnectionsDocument replica, ulong drained) => replica switch
    {
        { Witness: true } => null,
        { Missing: { } why } => $"replica {replica.Address} {why}",
        _ when replica.KernelIndex >= drained => null,
        _ => $"replica {replica.Address} has not confirmed the drain yet",
    };

    /// <param name="Connections">Null if there is no count.</param>
    /// <param name="WaitingFor">Why there may be more.</param>
    private sealed record Remainder(long? Connections, string[] WaitingFor, DateTimeOffset? CountedAt = null)
    {
        public string Text => string.Join("; ", WaitingFor.Prepend(Connections switch
        {
            null => "no count",
            1 => "1 connection left",
            _ => $"{Connections} connections left",
        }));
    }
}
