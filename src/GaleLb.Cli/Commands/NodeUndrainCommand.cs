using System.CommandLine;
using System.Text.Json.Nodes;
using GaleLb.Api;
using GaleLb.Cli.Api;
using GaleLb.Configuration;

namespace GaleLb.Cli.Commands;

/// <summary><c>galectl node undrain NODE...</c>: ends the drains of nodes, and can wait until they are routable.</summary>
/// <remarks>It waits for no kernel: the drain of the next node comes later in the log, so no replica can apply that first.</remarks>
internal sealed class NodeUndrainCommand(ApiCall call, string[] nodes, GalectlEnvironment environment) : INodeWait
{
    private string? _state;
    private string? _obstacle;
    private bool _isRoutable;

    public static Command Create(GlobalOptions globals, Completions completions) => WaitingNodeCommand.Create(
        globals, new Command("undrain", "Send new connections to the nodes again and reset their failures"), completions.SeveralNodes(),
        WaitingNodeCommand.Until("--until-routable", "each node is routable for all its services"),
        (call, nodes) => new NodeUndrainCommand(call, nodes, globals.Environment));

    public async Task<string> WaitAsync(TimeSpan limit, CancellationToken cancellation)
    {
        long started = environment.Time.GetTimestamp();
        await environment.Output.FlushAsync(cancellation);
        while (await ReadObstacleAsync(cancellation) is { } obstacle)
        {
            bool isNew = obstacle != _obstacle;
            _obstacle = obstacle;
            if (environment.Time.GetElapsedTime(started) >= limit)
                throw new ApiException($"gave up after {DurationText.Format(limit)}; the drain has ended, but {obstacle}");
            if (isNew)
                call.Error.WriteLines(obstacle, indent: 0);
            await environment.Delay(WaitingNodeCommand.Interval, cancellation);
        }

        (_isRoutable, _obstacle) = (true, null);
        return $"{WaitingNodeCommand.Subject(nodes, "is", "are")} routable";
    }

    public void AddResult(JsonNode answer) => answer["until_routable"] = new JsonObject
    {
        ["routable"] = _isRoutable,
        ["state"] = _state,
        ["waiting_for"] = _obstacle is null ? new JsonArray() : new JsonArray((JsonNode)_obstacle),
    };

    /// <summary>Returns the obstacle of the first node that has one.</summary>
    private async Task<string?> ReadObstacleAsync(CancellationToken cancellation)
    {
        foreach (string node in nodes)
        {
            if (await ReadObstacleAsync(node, cancellation) is { } obstacle)
                return obstacle;
        }

        return null;
    }

    /// <summary>Returns why the node cannot take over from another one yet; null if it can.</summary>
    private async Task<string?> ReadObstacleAsync(string node, CancellationToken cancellation)
    {
        byte[] body;
        _state = null;
        try
        {
            body = await call.Api.GetAsync(WaitingNodeCommand.PathOf(node), cancellation);
        }
        catch (ApiException e) when (e.Problem is null)
        {
            // An election or a restart of the replica does not end the wait.
            return $"the state of node {node} is unknown: {e.Message}";
        }

        NodeDocument found = ApiClient.Parse(body, CliJson.Default.NodeDocument);
        _state = found.State;
        if (found is { State: "draining", DrainRequests.Count: 0 })
            throw new ApiException($"node {node} has been drained again");
        string check = found.CheckFailure is { } failure ? $": {failure}" : "";
        return ObstacleOf(found) is { } obstacle ? $"node {node} {obstacle}{check}" : null;
    }

    private static string? ObstacleOf(NodeDocument found) => found switch
    {
        { Reason: { } reason } => $"is {found.State} ({reason})",
        { DrainRequests.Count: > 0 } => $"asks for a drain of {string.Join(", ", found.DrainRequests)}",
        { State: not "routable" } => $"is {found.State}",
        { Suspect: true } => "is suspect",
        { NotServing.Count: > 0 } => $"does not serve {string.Join(", ", found.NotServing)}",
        { Bypassed.Count: > 0 } => $"cannot be reached by the clients of {string.Join(", ", found.Bypassed)}",
        { Weight: 0 } => "has the weight 0",
        _ => null,
    };
}
