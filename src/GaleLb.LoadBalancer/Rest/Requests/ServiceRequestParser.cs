using System.Net;
using GaleLb.Api;
using GaleLb.Consensus;
using GaleLb.LoadBalancer.Addresses;
using GaleLb.LoadBalancer.Facts;
using GaleLb.LoadBalancer.Rest.Guards;
using GaleLb.State.Forwarding;
using GaleLb.State.Keys;
using GaleLb.State.Log;
using GaleLb.State.Services;

namespace GaleLb.LoadBalancer.Rest.Requests;

/// <summary>Converts requests to service definitions, and refuses services that clients could not reach.</summary>
/// <param name="l2Obstacle">Why L2 does not work on this replica; null if it does.</param>
internal sealed class ServiceRequestParser(
    ReservedPorts reservedPorts, MachineAddresses machines, string? l2Obstacle, IStatusSource replica, IStateSource store)
{
    /// <summary>All clients know these keys, so a request that omits one means its default, also with If-Match.</summary>
    private static readonly Key<ServiceDefinition>[] NeverKept =
    [
        ServiceKeys.Name, ServiceKeys.Addresses, ServiceKeys.Port, ServiceKeys.Protocol, ServiceKeys.Forwarding, ServiceKeys.Hash,
        ServiceKeys.TargetPort, ServiceKeys.TargetPortSet,
    ];

    public ServiceDefinition Define(string name, ServiceRequest body) => Define(name, new ServiceBody(body), ifMatch: null);

    /// <param name="ifMatch">The version of the service that the client has read; null if unknown.</param>
    public ServiceDefinition Define(string name, ServiceBody request, LogIndex? ifMatch)
    {
        ServiceRequest body = request.Fields;
        if (body.Name is { } given && given != name)
            throw Problem.Invalid("name", $"\"{name}\" or nothing expected, as in the path; not \"{given}\"");
        ServiceRecord? present = store.State.FindService(name);
        ServiceDefinition? read = present?.LastChange == ifMatch ? present?.Definition : null;
        if (request.IsWrittenBack)
            PortFields.RefuseAccidentalRange(body, present?.Definition);
        ServiceDefinition service = ServiceKeys.Port.With(ServiceKeys.All.Blank with { Name = name }, PortFields.Read(body, read));
        service = KeyRequests.Read(body, ServiceKeys.All, service, read);

        // A request with an outdated If-Match gets 412, or its first answer if it is repeated.
        if (present is not null && (ifMatch is null || read is not null))
            RefuseContradiction(request, service, present.Definition, mayBeRepeated: ifMatch is null);

        // A client that only repeats the target_port that it has read must not make it override the service_port of nodes.
        bool repeatsUnsetTarget = read is { TargetPortSet: false } && read.TargetPort == body.TargetPort;
        service = service with { TargetPortSet = body.TargetPortSet ?? (service.TargetPortSet && !repeatsUnsetTarget) };
        if (request.IsWrittenBack)
            service = WithIntendedTarget(service, body, present?.Definition);
        // An answer shows the failback that applies, also if nobody has set it.
        uint stateVersion = store.State.StateVersion;
        bool repeatsDefault = present?.Definition is { Failback: null } stored && service.Failback == stored.FailsBackIn(stateVersion);
        if (request.IsWrittenBack && repeatsDefault)
            service = service with { Failback = null };
        if (read is not null)
            service = KeepOmitted(service, request, read);
        if (service.Check() is { } wrong)
            throw Problem.Invalid(wrong.Field, wrong.Message);
        RefuseCollision(service);
        return service.For(stateVersion)
            ?? throw Problem.TooNew(ServiceKeys.All.Keys.MaxBy(key => key.StateVersionMinOf(service))!.Name);
    }

    /// <summary>Refuses a change in the policy that another value beside the policy would override.</summary>
    /// <param name="mayBeRepeated">Whether the same request may have given the service its present values.</param>
    private static void RefuseContradiction(ServiceBody request, ServiceDefinition service, ServiceDefinition present, bool mayBeRepeated)
    {
        ServiceDefinition inPolicy = KeyRequests.Read(request.Overridden, ServiceKeys.All, ServiceKeys.All.Blank, present);
        foreach (Key<ServiceDefinition> key in ServiceKeys.All.Keys.Where(key => request.HasTwice(key.Name)))
        {
            bool isRepeated = mayBeRepeated && key.IsSameIn(service, present);
            if (!key.IsSameIn(inPolicy, present) && !key.IsSameIn(inPolicy, service) && !isRepeated)
                throw Problem.Invalid(key.Name, "it is changed in policy, and has another value beside policy; remove one of the two");
        }
    }

    /// <summary>A client of an earlier release omits the keys that it does not know. They keep their values while they apply.</summary>
    private static ServiceDefinition KeepOmitted(ServiceDefinition service, ServiceBody request, ServiceDefinition read) =>
        ServiceKeys.All.Keys.Except(NeverKept).Where(key => request.Omits(key.Name))
            .Aggregate(service, (kept, key) => key.Applies(kept) ? key.With(kept, key.ValueIn(read)) : kept);

    /// <summary>An answer has target_port and target_port_set even if nobody has set them, and clients change only one field.</summary>
    private static ServiceDefinition WithIntendedTarget(ServiceDefinition service, ServiceRequest body, ServiceDefinition? present)
    {
        if (body.TargetPort is null)
            return service with { TargetPortSet = false };
        if (service.TargetPortSet || present is not { TargetPortSet: false })
            return service;
        if (service.TargetPort != present.TargetPort)
            return service with { TargetPortSet = service.TargetPort != service.Port };
        bool follows = ServicePorts.MovesTargetPort(present.Ports, service.Ports, usesNat: service.Forwarding == ForwardingMode.L4);
        return follows && service.Port != present.Port ? service with { TargetPort = service.Port } : service;
    }

    /// <summary>Refuses services at ports of replicas or at addresses of machines, since clients could not reach them.</summary>
    public void RefuseCollision(ServiceDefinition service)
    {
        if (reservedPorts.Refusal(service, replica.Status.Membership) is { } refusal)
            throw Conflict("port", refusal);
        if (machines.FindObstacle(store.State, service) is { } taken)
            throw Conflict("addresses", taken);
        if (service.Forwarding == ForwardingMode.L4)
            return;
        if (service.Forwarding == ForwardingMode.L2 && l2Obstacle is not null)
            throw Conflict("forwarding", l2Obstacle);
        foreach (Member member in replica.Status.Membership.Members)
        {
            if (IPEndPoint.TryParse(member.Address, out IPEndPoint? own) && service.Addresses.Contains(own.Address))
            {
                throw Conflict(
                    "addresses",
                    $"{own.Address} is a replica's own address; with {service.Forwarding}, the addresses of a service belong to the nodes");
            }
        }
    }

    private static Problem Conflict(string field, string detail) => new(StatusCodes.Status409Conflict, "Refused", detail, field);
}
