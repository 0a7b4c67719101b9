using GaleLb.Api;
using GaleLb.Configuration;
using GaleLb.LoadBalancer.Rest.Requests;
using GaleLb.LoadBalancer.Traffic;
using GaleLb.Rpc.V1;
using GaleLb.State.Scheduling;

namespace GaleLb.LoadBalancer.Rest.Resources;

/// <summary>Answers <c>DELETE connections?surplus=true</c>. The work lasts as long as the request, and stops if the caller goes.</summary>
internal sealed class SurplusRequests(StateReader states, SurplusEnder ender)
{
    /// <exception cref="Problem">The request is invalid, or clients would not move.</exception>
    public async Task<EndedConnectionsDocument> AnswerAsync(HttpRequest request, ConnectionQuery query, bool isDryRun, string origin)
    {
        string service = query.Service;
        if (service.Length == 0 || !query.Equals(new ConnectionQuery { Service = service }))
            throw Problem.Invalid("surplus", "a service is expected with it, and no other filter");
        TimeSpan over = ReadOver(request);
        CancellationToken aborted = request.HttpContext.RequestAborted;
        SurplusCount plan = await ender.CountAsync(service, aborted);
        if (plan.Obstacle is { } obstacle)
            throw new Problem(StatusCodes.Status409Conflict, "Refused", $"the surplus of service {service} stays: {obstacle}");

        EndedSurplus? ended = isDryRun ? null : await ender.EndAsync(service, plan, over, origin, aborted);
        NodeSurplusDocument[] nodes =
        [
            .. plan.Nodes.Select(node => new NodeSurplusDocument
            {
                Name = node.Node, Open = node.Open, Share = node.Share, Ended = ended?.Nodes.GetValueOrDefault(node.Node) ?? node.Surplus,
            }),
        ];
        return new EndedConnectionsDocument
        {
            DryRun = isDryRun,
            Connections = nodes.Sum(node => node.Ended),
            Replicas =
            [
                .. plan.Replicas.Select(one => ClusterConnections.Describe(one) with
                {
                    Connections = ended?.Replicas.GetValueOrDefault(one.Replica.Id) ?? (long)one.Answer!.Total,
                }),
            ],
            Nodes = nodes,
            Note = NoteOn(service, plan),
            Stopped = ended?.Stopped,
        };
    }

    private static TimeSpan ReadOver(HttpRequest request)
    {
        string? text = request.Query["over"];
        if (text is null)
            return SurplusTimes.Default;
        return DurationText.TryParse(text, out TimeSpan over) && over <= SurplusTimes.Max
            ? over
            : throw Problem.Invalid("over", $"\"{text}\": a duration of at most {DurationText.Format(SurplusTimes.Max)} expected");
    }

    private string? NoteOn(string service, SurplusCount plan)
    {
        List<string> notes = [];
        SchedulerKind? scheduler = states.State.FindService(service)?.Definition.Scheduler.Implementation();
        if (scheduler is { Lookup: not RingLookup.FewestConnections } && plan.Nodes.Any(node => node.Surplus > 0))
        {
            notes.Add($"{scheduler.Name} spreads the reconnecting clients over all nodes, so a part of the surplus returns; repeat this, "
                + "or use least_connections");
        }

        long others = plan.Replicas.Sum(one => (long)one.Answer!.Total) - plan.Nodes.Sum(node => node.Open);
        if (others > 0)
            notes.Add($"nodes that get no new connections, such as drained ones, keep their {others}");
        return notes.Count == 0 ? null : string.Join("; ", notes);
    }
}
