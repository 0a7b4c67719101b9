using GaleLb.Api;
using GaleLb.LoadBalancer.Cluster;
using GaleLb.LoadBalancer.Rest.Requests;
using GaleLb.LoadBalancer.Rest.Server;
using GaleLb.Platform;
using GaleLb.Rpc.V1;
using GaleLb.State.Settings;

namespace GaleLb.LoadBalancer.Rest.Resources;

/// <summary>Takes the reports of controllers. They need no leader, and write nothing to the log.</summary>
internal sealed class GroupControllerApi(StateReader states, ControllerReports reports, bool isWitness)
{
    public void Map(ApiRoutes routes)
    {
        routes.Map(ApiEndpoints.GroupController, (_, name) => Task.FromResult(Describe(Find(name))));
        routes.Map(ApiEndpoints.ReportController, ReportAsync);
    }

    private async Task<IResult> ReportAsync(HttpRequest request, string name)
    {
        if (request.Query.Count > 0)
            return Problem.BadRequest("A report takes no parameters.");
        (string? problem, IReadOnlyDictionary<string, string>? nodes) =
            await RequestBody.ReadAsync(request, RestJson.Default.ControllerRequest);
        if (problem is { Length: 0 or > ControllerRequest.ProblemLengthMax })
            return Problem.Invalid("problem", $"expected 1 to {ControllerRequest.ProblemLengthMax} characters");
        if (nodes is { Count: > ControllerRequest.NodesMax })
            return Problem.Invalid("nodes", $"at most {ControllerRequest.NodesMax} expected");
        GroupRecord group = Find(name);
        // Another controller does not keep the group up to date, but its problem can explain why nobody does.
        bool counts = GroupBindingApi.FindRefusal(request, name, states.State) is null || problem is not null;
        // An instance of gale-kube beside a witness writes nothing, so it cannot stand in for the others.
        if (counts && !isWitness)
            reports.Add(group, problem is null ? null : PrintableText.Of(problem), nodes?.Where(IsKnown).ToDictionary());
        return Describe(group);

        // A node may not be defined yet, and a later release may have further words.
        bool IsKnown(KeyValuePair<string, string> node) =>
            node.Value is ControllerRequest.Silent or ControllerRequest.Cordoned && states.State.FindNode(node.Key)?.Group == name;
    }

    private GroupRecord Find(string name) =>
        states.State.Groups.GetValueOrDefault(name) ?? throw Problem.NotFound("group", name, states.State.Groups.Keys);

    private IResult Describe(GroupRecord group)
    {
        ControllerReport? report = reports.Of(group);
        ControllerDocument document = report switch
        {
            null => new() { State = "unknown" },
            { Follows: true } => new() { State = "following" },
            { Problem: "" } => new() { State = "silent" },
            _ => new() { State = "failing", Problem = report.Problem },
        };
        document.Nodes = (report ?? new ControllerReport()).Nodes;
        return Results.Json(document, RestJson.Answers.ControllerDocument);
    }
}
