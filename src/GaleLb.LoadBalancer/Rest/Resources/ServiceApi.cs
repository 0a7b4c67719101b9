using GaleLb.Api;
using GaleLb.DataPlane;
using GaleLb.LoadBalancer.Documents;
using GaleLb.LoadBalancer.Findings;
using GaleLb.LoadBalancer.Forwarding;
using GaleLb.LoadBalancer.Nodes;
using GaleLb.LoadBalancer.Rest.Guards;
using GaleLb.LoadBalancer.Rest.Requests;
using GaleLb.LoadBalancer.Rest.Responses;
using GaleLb.LoadBalancer.Rest.Server;
using GaleLb.State;
using GaleLb.State.Commands;
using GaleLb.State.Forwarding;
using GaleLb.State.Keys;
using GaleLb.State.Log;
using GaleLb.State.Services;

namespace GaleLb.LoadBalancer.Rest.Resources;

/// <summary>Services and their rings.</summary>
internal sealed class ServiceApi(
    ServiceRequestParser requests, SelfPorts selfPorts, LocalNodes localNodes, ITrafficCounters dataPlane, StateReader states,
    CommandRunner runner, LatestFindings findings)
{
    public void Map(ApiRoutes routes)
    {
        routes.Map(ApiEndpoints.Services, request => states.ReadAsync(request, () => Services(request)));
        routes.Map(ApiEndpoints.Service, (request, name) => states.ReadAsync(request, () => Service(request.HttpContext, name)));
        routes.Map(ApiEndpoints.Ring, (request, name) => states.ReadAsync(request, () => Ring(name)));
        routes.Map(ApiEndpoints.AddService, request => WriteAsync(request, (body, _) => AddService(body)));
        routes.Map(ApiEndpoints.ReplaceService, (request, name) => WriteAsync(
            request, (body, options) => new ReplaceService(Define(name, body, options.Conditions.Index))
            {
                IsGuarded = !options.Force && states.State.StateVersion >= StateVersions.EditsOnce,
            }));
        routes.Map(ApiEndpoints.RemoveService, (request, name) => runner.RunAsync(request, _ => new RemoveService(name)));
    }

    private IResult Services(HttpRequest request)
    {
        ClusterState state = states.State;
        ILookup<string, ServiceCounter> counters = Counters();
        ServiceRecord[] found = [.. state.Services.Values.Where(ListFilter.OfServices(request))];
        ServiceDocument[] page = [.. ListPage.Read(request).Of(found).Select(s => Describe(s, state, counters))];
        return Results.Json(
            states.Describe(state, new ServicesDocument { Total = found.Length, Services = page }), RestJson.Answers.ServicesDocument);
    }

    private IResult Service(HttpContext context, string name)
    {
        ClusterState state = states.State;
        if (state.FindService(name) is not { } service)
            return Problem.NotFound("service", name, state.Services.Keys);
        return Preconditions.Answer(
            context, service.LastChange,
            () => Results.Json(states.Describe(state, Describe(service, state, Counters())), RestJson.Answers.ServiceDocument));
    }

    /// <summary>Counters by service name. A service has one for each of its addresses.</summary>
    private ILookup<string, ServiceCounter> Counters() => dataPlane.ReadServiceCounters().ToLookup(c => c.Name, StringComparer.Ordinal);

    private ServiceDocument Describe(ServiceRecord service, ClusterState state, ILookup<string, ServiceCounter> counters)
    {
        ServiceDefinition definition = service.Definition;
        TrafficCounter traffic = counters[definition.Name]
            .Aggregate(new TrafficCounter(0, 0, 0, 0, 0, 0), (sum, counter) => sum.Plus(counter.Traffic));
        return new ServiceDocument
        {
            Port = definition.Port,
            LastPort = definition.LastPort,
            Ports = definition.Ports.Listed,
            TargetPort = definition.TargetPort,
            TargetPortSet = definition.TargetPortSet,
            ChangeHeld = service.HasFailedChange,
            Checking = service.Pending is not null,
            OnBackup = service.IsOnBackup,
            Policy = KeyDocuments.PolicyOf(definition, state.StateVersion),
            Chosen = service.Chosen,
            Starting = [.. service.SlowStart.Nodes.Keys],
            Nodes = service.Input.Nodes,
            Connections = traffic.Connections,
            Packets = traffic.PacketsToNode + traffic.PacketsFromNode,
            Bytes = traffic.BytesToNode + traffic.BytesFromNode,
            Index = service.LastChange.Value,
            Warning = ServiceWarnings.Of(state, service, states.ConflictsIn(state)),
            Findings = FindingDocuments.OfService(findings.View, service.Name),
        }.With(ServiceKeys.All.Keys, definition);
    }

    private IResult Ring(string name)
    {
        ClusterState state = states.State;
        if (state.FindService(name) is null)
            return Problem.NotFound("service", name, state.Services.Keys);
        ForwardingTable table = states.TableOf(state);
        ServiceRow row = table.Services.First(s => s.Name == name);
        TableNames names = new(table);
        RingRow? ring = row.Ring is { } id ? table.Rings.First(r => r.Id == id) : null;
        IEnumerable<RingShareDocument> shares = (ring?.Slots ?? [])
            .CountBy(slot => slot)
            .Select(share => new RingShareDocument
            {
                Node = names.Of(share.Key)!,
                Slots = share.Value,
                Share = Math.Round((double)share.Value / ForwardingTable.RingSlots, 6),
            })
            .OrderBy(share => share.Node, StringComparer.Ordinal);
        return Results.Json(
            states.Describe(
                state, new RingDocument { Service = name, Slots = ring is null ? 0 : ForwardingTable.RingSlots, Shares = [.. shares] }),
            RestJson.Answers.RingDocument);
    }

    private async Task<IResult> WriteAsync(HttpRequest request, Func<ServiceBody, RequestOptions, Command> build)
    {
        ServiceBody body = await ServiceBody.ReadAsync(request);
        return await runner.CarryOutAsync(request, options => build(body, options));
    }

    private AddService AddService(ServiceBody body) => string.IsNullOrEmpty(body.Fields.Name)
        ? throw Problem.Invalid("name", "the new service's name expected")
        : new AddService(Define(body.Fields.Name, body));

    /// <summary>A changed service keeps its owner, and a new one has no group.</summary>
    private ServiceDefinition Define(string name, ServiceBody body, LogIndex? ifMatch = null)
    {
        ServiceDefinition service = requests.Define(name, body, ifMatch);
        ClusterState state = states.State;
        string owner = state.FindService(name)?.Definition.Group ?? "";
        ServiceDefinition[] services = [service with { Group = owner }, .. LocalNodes.ServicesIn(state).Where(s => s.Name != name)];
        if (localNodes.FindConflict(state, localNodes.GuardedNodes(state), services) is { } conflict)
            throw Problem.Invalid("nodes", conflict);
        return selfPorts.FindTaken(state, service, owner) is { } taken ? throw taken : service;
    }
}
