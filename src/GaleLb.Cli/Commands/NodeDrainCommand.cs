using System.CommandLine;
using System.Text;
using System.Text.Json.Nodes;
using GaleLb.Api;
using GaleLb.Cli.Api;
using GaleLb.Cli.Output;
using GaleLb.Configuration;

namespace GaleLb.Cli.Commands;

/// <summary><c>galectl node drain ID</c>: drains a node, and can wait until it has no connections.</summary>
internal sealed class NodeDrainCommand(ApiCall call, string node, GalectlEnvironment environment)
{
    /// <summary>A connection counts only after its handshake, which may have begun just before the drain.</summary>
    private const int EmptyAnswersNeeded = 2;

    private static readonly TimeSpan Interval = TimeSpan.FromSeconds(1);

    private Remainder _last = new(null, []);
    private int _emptyAnswers;

    private bool IsEmpty => _emptyAnswers >= EmptyAnswersNeeded;

    public static Command Create(GlobalOptions globals, Completions completions)
    {
        Argument<string> id = completions.Node();
        Option<string?> untilEmpty = new("--until-empty")
        {
            Description = "Wait until no replica has connections of the node; fails after this time (default: no limit)",
            HelpName = "DURATION",
            Arity = ArgumentArity.ZeroOrOne,
        };
        Command command = new("drain", "Send no new connections to the node; existing ones continue") { id, untilEmpty };
        untilEmpty.Validators.Add(option =>
        {
            if (option.Tokens is [{ Value: var taken }] && option.GetResult(id) is not { Tokens.Count: > 0 })
                option.AddError($"--until-empty took \"{taken}\" as its time limit; name the node first: node drain ID --until-empty");
        });
        WriteOptions write = new(globals.Environment);
        write.AddTo(command);
        return globals.Handle(command, (call, parsed, cancellation) =>
        {
            string node = parsed.GetRequiredValue(id);
            TimeSpan limit = parsed.GetValue(untilEmpty) is { } text
                ? DurationArgument.Parse(untilEmpty.Name, text, TimeSpan.MaxValue)
                : TimeSpan.MaxValue;
            return parsed.GetResult(untilEmpty) is null || write.IsDryRun(parsed)
                ? DrainAsync(call)
                : new NodeDrainCommand(call, node, globals.Environment).RunAsync(DrainAsync, limit, cancellation);

            Task<int> DrainAsync(ApiCall through) =>
                write.SendAsync(through, parsed, new ApiRequest(HttpMethod.Post, $"{PathOf(node)}/drain"), cancellation);
        });
    }

    private static string PathOf(string node) => $"nodes/{Uri.EscapeDataString(node)}";

    private async Task<int> RunAsync(Func<ApiCall, Task<int>> drain, TimeSpan limit, CancellationToken cancellation)
    {
        // JSON output is one document, so the answer to the drain is held back until the result can be added.
        using StringWriter answer = new();
        int code = await drain(
            call.IsJson ? new ApiCall(call.Api, new Display(call.Format, new TextOutput(answer, hasColours: false), call.Error)) : call);
        try
        {
            if (code == ExitCode.Fine)
                await WaitAsync(limit, cancellation);
            return code;
        }
        finally
        {
            if (call.IsJson)
                WriteJson(JsonNode.Parse(answer.ToString())!);
            else if (IsEmpty)
                call.Output.WriteLine($"node {node} has no connections", Tone.Good);
        }
    }

    private async Task WaitAsync(TimeSpan limit, CancellationToken cancellation)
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
                return;
            if (_emptyAnswers == 0 && environment.Time.GetElapsedTime(started) >= limit)
                throw new ApiException($"gave up after {DurationText.Format(limit)}; node {node} stays drained: {_last.Text}");
            if (_emptyAnswers == 0 && _last.Text != shown)
                call.Error.WriteLines(_last.Text, indent: 0);
            await environment.Delay(Interval, cancellation);
        }
    }

    private async Task<Remainder> CountAsync(CancellationToken cancellation)
    {
        byte[] body;
        try
        {
            body = await call.Api.GetAsync($"{PathOf(node)}?open=true", cancellation);
        }
        catch (ApiException e) when (e.Problem is null)
        {
            // An election or a restart of the replica does not end the wait.
            return new Remainder(null, [e.Message]);
        }

        NodeDocument found = ApiClient.Parse(body, CliJson.Default.NodeDocument);
        if (found is not { ClusterOpenConnections: { } open, CountedBy: { Count: > 0 } replicas })
            throw new ApiException($"node {node} is drained, but this gale-lb does not count the connections of all replicas");
        if (found.State is "routable" or "probing")
            throw new ApiException($"node {node} is no longer drained");
        // The index of a node is that of its last change, so it is not before the drain.
        string[] doubts = [.. replicas.Select(replica => DoubtAbout(replica, found.Index)).OfType<string>()];
        return new Remainder(open, doubts, replicas[0].CountedAt);
    }

    private static string? DoubtAbout(ReplicaConnectionsDocument replica, ulong drained) => replica switch
    {
        { Witness: true } => null,
        { Missing: { } why } => $"replica {replica.Address} {why}",
        _ when replica.KernelIndex >= drained => null,
        _ => $"replica {replica.Address} has not confirmed the drain yet",
    };

    private void WriteJson(JsonNode answer)
    {
        answer["until_empty"] = new JsonObject
        {
            ["empty"] = IsEmpty,
            ["connections"] = _last.Connections,
            ["waiting_for"] = new JsonArray([.. _last.WaitingFor.Select(text => (JsonNode)text)]),
        };
        call.WriteJson(Encoding.UTF8.GetBytes(answer.ToJsonString()));
    }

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
