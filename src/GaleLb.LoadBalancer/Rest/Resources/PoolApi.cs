using GaleLb.Api;
using GaleLb.Decisions.Pools;
using GaleLb.LoadBalancer.Addresses;
using GaleLb.LoadBalancer.Rest.Requests;
using GaleLb.LoadBalancer.Rest.Server;
using GaleLb.State;
using GaleLb.State.Addresses;
using GaleLb.State.Nodes;
using GaleLb.State.Pools;

namespace GaleLb.LoadBalancer.Rest.Resources;

/// <summary>Shows the pools of addresses, and what is assigned to whom.</summary>
internal sealed class PoolApi(StateReader states, MachineAddresses machines)
{
    public void Map(ApiRoutes routes)
    {
        routes.Map(ApiEndpoints.Pools, request => states.ReadAsync(request, Pools));
        routes.Map(ApiEndpoints.Pool, (request, name) => states.ReadAsync(request, () => Pool(request, name)));
        routes.Map(ApiEndpoints.GroupAddresses, (request, name) => states.ReadAsync(request, () => OfGroup(request.HttpContext, name)));
    }

    public static string Family(bool v6) => v6 ? "ipv6" : "ipv4";

    private static PoolDocument Describe(PoolUse use, ClusterState state, AddressUsers users) => new()
    {
        Name = use.Pool.Name,
        Addresses = [.. use.Pool.Ranges.Select(range => range.ToString())],
        AutoAssign = use.Pool.AutoAssign,
        Namespaces = use.Pool.Namespaces,
        Families = [.. use.Families.Select(Describe)],
        Total = use.Assignments.Count,
        Warning = MachineAddresses.WarningOf(state, users, use.Pool),
    };

    private static PoolFamilyDocument Describe(FamilyUse use) =>
        new() { Family = Family(use.V6), Size = (double)use.Size, Assigned = use.Assigned, Outside = use.Outside, Free = (double)use.Free };

    private static AssignmentDocument[] Describe(IEnumerable<PoolAssignment> assignments, ClusterState state)
    {
        ILookup<IpKey, string> services = ServiceAddresses.ServicesAt(state);
        return
        [
            .. assignments.Select(assigned => new AssignmentDocument
            {
                Address = assigned.Address.ToAddress().ToString(),
                Family = Family(assigned.Address.V6),
                Pool = state.Pools.PoolOf(assigned),
                Group = assigned.Group,
                Key = assigned.Key,
                Services = [.. services[assigned.Address]],
                Outside = state.Pools.FindContaining(assigned.Address) is null,
            }),
        ];
    }

    private IResult Pools()
    {
        ClusterState state = states.State;
        AddressUsers users = machines.UsersIn(state);
        PoolsDocument all = new() { Pools = [.. PoolUse.All(state.Pools, users).Select(use => Describe(use, state, users))] };
        return Results.Json(states.Describe(state, all), RestJson.Answers.PoolsDocument);
    }

    private IResult Pool(HttpRequest request, string name)
    {
        ClusterState state = states.State;
        AddressUsers users = machines.UsersIn(state);
        if (PoolUse.All(state.Pools, users).FirstOrDefault(one => one.Pool.Name == name) is not { } use)
            return Problem.NotFound("pool", name, state.Pools.Defined.Select(pool => pool.Name));
        PoolAssignment[] found =
            [.. use.Assignments.Where(ListFilter.Search<PoolAssignment>(request, a => [$"{a.Address.ToAddress()}", a.Group, a.Key]))];
        PoolDocument document = Describe(use, state, users) with
        {
            Total = found.Length,
            Assignments = Describe(ListPage.Read(request).Of(found), state),
        };
        return Results.Json(states.Describe(state, document), RestJson.Answers.PoolDocument);
    }

    private IResult OfGroup(HttpContext context, string name)
    {
        ClusterState state = states.State;
        return state.Groups.GetValueOrDefault(name) is { } group
            ? Preconditions.Answer(context, group.AddressesChange, () => Results.Json(
                states.Describe(
                    state,
                    new AssignmentsDocument { Addresses = Describe(state.Pools.Of(name), state), Index = group.AddressesChange.Value }),
                RestJson.Answers.AssignmentsDocument))
            : Problem.NotFound("group", name, state.Groups.Keys);
    }
}
