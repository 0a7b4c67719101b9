using System.Net;
using GaleLb.Api;
using GaleLb.Configuration;
using GaleLb.LoadBalancer.Addresses;
using GaleLb.State;
using GaleLb.State.Forwarding;
using GaleLb.State.Log;
using GaleLb.State.Scheduling;
using GaleLb.State.Services;

namespace GaleLb.LoadBalancer.Rest;

/// <summary>Converts requests to service definitions, and refuses services that clients could not reach.</summary>
/// <param name="l2Obstacle">Why L2 does not work on this replica; null if it does.</param>
internal sealed class ServiceRequestParser(
    ReservedPorts reservedPorts, MachineAddresses machines, string? l2Obstacle, Func<Membership> membership, Func<ClusterState> state)
{
    /// <param name="ifMatch">The version of the service that the client has read; null if unknown.</param>
    public ServiceDefinition Define(string name, ServiceRequest body, LogIndex? ifMatch = null)
    {
        if (body.Name is { } given && given != name)
            throw Problem.Invalid("name", $"\"{name}\" or nothing expected, as in the path; not \"{given}\"");
        ServiceDefinition? read = ifMatch is { } index && state().FindService(name) is { } present && present.LastChange == index
            ? present.Definition
            : null;
        ServicePorts ports = Ports(body, read);
        if (body.TargetPort is < 1 or > 65535)
            throw Problem.Invalid("target_port", $"1 to 65535 expected, or nothing for the service's own port; not {body.TargetPort}");
        if (body.MinNodes is < 1 or > ServiceDefinition.MinNodesMax)
            throw Problem.Invalid("min_nodes", $"1 to {ServiceDefinition.MinNodesMax} expected, not {body.MinNodes}");
        IPAddress[] addresses =
        [
            .. (body.Addresses ?? []).Select(text => RequestValues.ReadAddress(text)
                ?? throw Problem.Invalid("addresses", $"IP addresses such as \"203.0.113.10\" expected, not \"{text}\"")),
        ];
        Protocol protocol = Choice(body.Protocol, "protocol", [("tcp", Protocol.Tcp), ("udp", Protocol.Udp)]);
        ForwardingMode forwarding = Choice(
            body.Forwarding, "forwarding", [("l4", ForwardingMode.L4), ("l3", ForwardingMode.L3), ("l2", ForwardingMode.L2)]);
        HashPolicy hash = Choice(body.Hash, "hash", [("five_tuple", HashPolicy.FiveTuple), ("source", HashPolicy.Source)]);
        Scheduler scheduler = Choice(body.Scheduler ?? read?.Scheduler.Implementation().Name, "scheduler", Schedulers.Choices);

        ServiceDefinition service = new(
            name, [.. addresses], ports.First, protocol, forwarding, hash, (ushort)(body.TargetPort ?? ports.First), scheduler)
        {
            LastPort = ports.Last,
            HealthCheck = body.Check is { } check ? CheckRequestParser.Read(check) : read?.HealthCheck,

            // Earlier releases of galectl send target_port with every change of a service. That must not make it override the service_port
            // of nodes.
            TargetPortSet = body.TargetPortSet
            ?? (body.TargetPort is { } target && !(read is { TargetPortSet: false } && read.TargetPort == target)),
            ProxyProtocol = body.ProxyProtocol ?? read?.ProxyProtocol ?? false,
            Allow = body.Allow is { } networks
                ? [.. networks.Select(text => RequestValues.ReadRange(text, "allow", read?.Allow))]
                : read?.Allow ?? [],
            BackupNodes = body.BackupNodes is { } backups ? [.. backups] : read?.BackupNodes ?? [],
            MinNodes = (ushort)(body.MinNodes ?? (body.BackupNodes is { Count: 0 } ? 1 : read?.MinNodes ?? 1)),
            SlowStartMs = body.SlowStart == "0s" ? 0 : RequestValues.ReadDuration(body.SlowStart, "slow_start") ?? read?.SlowStartMs ?? 0,
        };
        service = ServicePolicyParser.Read(service, body, read);
        if (service.Check() is { } wrong)
            throw Problem.Invalid(wrong.Field, wrong.Message);
        RefuseCollision(service);
        uint stateVersion = state().StateVersion;
        return service.For(stateVersion)
            ?? throw Problem.TooNew(
                NameRules.CheckServicesAt(stateVersion, [name]) is not null ? "name"
                : stateVersion < scheduler.Implementation().StateVersionMin ? "scheduler"
                : service.Policy.Any() && stateVersion < StateVersions.ServicePolicy ? service.Policy.First().Key
                : stateVersion < service.HealthCheck?.StateVersionMin ? "check"
                : !service.Allow.IsEmpty && stateVersion < StateVersions.ProxyProtocol ? "allow"
                : !service.BackupNodes.IsEmpty && stateVersion < StateVersions.ProxyProtocol ? "backup_nodes"
                : service.SlowStartMs > 0 && stateVersion < StateVersions.SlowStart ? "slow_start"
                : service.ProxyProtocol && stateVersion < StateVersions.ProxyProtocol ? "proxy_protocol" : "port");
    }

    /// <param name="read">The definition that the request is based on; null if unknown. A client that repeats its port without last_port
    /// does not support port ranges, so an existing range is kept.</param>
    private static ServicePorts Ports(ServiceRequest body, ServiceDefinition? read)
    {
        if (body.Port is not { } port)
            throw Problem.Invalid("port", "the port that clients connect to, 1 to 65535, expected");
        if (port.Range is { } range)
        {
            if (!ServicePorts.TryParse(range, out ServicePorts ports))
                throw Problem.Invalid("port", $"1 to 65535, or {ServicePorts.Expected}, expected; not {port}");
            return body.LastPort is null || body.LastPort == ports.Last
                ? ports : throw Problem.Invalid(
                    "last_port", $"{ports.Last} or nothing expected, because port contains the range; not {body.LastPort}");
        }

        if (port.Number is < 1 or > 65535)
            throw Problem.Invalid("port", $"1 to 65535 expected, not {port}");
        int last = body.LastPort ?? (read?.Port == port.Number ? read.LastPort : port.Number);
        if (last < port.Number || last > 65535)
            throw Problem.Invalid("last_port", $"{port} to 65535, or nothing for a single port, expected; not {last}");
        return new ServicePorts((ushort)port.Number, (ushort)last);
    }

    /// <summary>Refuses services at ports of replicas or at addresses of machines, since clients could not reach them.</summary>
    public void RefuseCollision(ServiceDefinition service)
    {
        if (reservedPorts.Refusal(service, membership(), state().StateVersion) is { } refusal)
            throw Conflict("port", refusal);
        if (machines.FindObstacle(state(), service) is { } taken)
            throw Conflict("addresses", taken);
        if (service.Forwarding == ForwardingMode.L4)
            return;
        if (service.Forwarding == ForwardingMode.L2 && l2Obstacle is not null)
            throw Conflict("forwarding", l2Obstacle);
        foreach (Member member in membership().Members)
        {
            if (IPEndPoint.TryParse(member.Address, out IPEndPoint? own) && service.Addresses.Contains(own.Address))
            {
                throw Conflict(
                    "addresses",
                    $"{own.Address} is a replica's own address; with {service.Forwarding}, the addresses of a service belong to the nodes");
            }
        }
    }

    /// <summary>The first choice is the default.</summary>
    public static T Choice<T>(string? text, string field, (string Name, T Value)[] choices) =>
        text is null ? choices[0].Value
        : choices.FirstOrDefault(c => c.Name.Equals(text, StringComparison.OrdinalIgnoreCase)) is { Name: not null } chosen ? chosen.Value
        : throw Problem.Invalid(field, $"{string.Join(" or ", choices.Select(c => c.Name))} expected, not \"{text}\"");

    private static Problem Conflict(string field, string detail) => new(StatusCodes.Status409Conflict, "Refused", detail, field);
}
