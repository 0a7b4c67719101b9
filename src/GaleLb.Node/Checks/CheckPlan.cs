using System.Collections.Immutable;
using System.Net;
using GaleLb.Configuration.Options;
using GaleLb.DataPlane;
using GaleLb.Node.Forwarding;
using GaleLb.Rpc.V1;
using GaleLb.State.Services;

namespace GaleLb.Node.Checks;

/// <summary>One port to connect to.</summary>
/// <param name="Service">The service to which the result applies; empty for all services of this node.</param>
internal sealed record PortTarget(string Service, IPEndPoint EndPoint)
{
    public ServiceCheck Check { get; init; } = ServiceCheck.Default;

    /// <inheritdoc cref="GaleLb.Checks.CheckTarget.AsksByTcp"/>
    public bool AsksByTcp { get; init; }

    /// <inheritdoc cref="GaleLb.Checks.CheckTarget.IsDefaultUdp"/>
    public bool IsDefaultUdp { get; init; }

    /// <summary>Whether the server may serve its clients although this node can never reach the check.</summary>
    public bool MayBeUnreachable { get; init; }

    /// <summary>Equal for services that use the same port in the same way.</summary>
    public PortTarget Shared => this with { Service = "" };
}

/// <summary>Selects the ports to check: those of the node's services. Beside a check of the node, only named checks run.</summary>
internal static class CheckPlan
{
    /// <param name="services">The services of the cluster.</param>
    /// <param name="own">The node's own address.</param>
    /// <returns>Empty if no check can tell whether the services work.</returns>
    public static ImmutableArray<PortTarget> Ports(NodeOptions options, IReadOnlyCollection<ServiceConfig> services, IPAddress own)
    {
        ServiceConfig[] mine = [.. Mine(options, services).OrderBy(service => service.Name, StringComparer.Ordinal)];
        ImmutableArray<IPAddress> held = NodeServiceAddresses.Wanted(options, services);
        if (options.HealthCheck.Tcp is { } tcp)
            return [new PortTarget("", new IPEndPoint(tcp.Address ?? own, tcp.Port)), .. TargetsOf(service => service.RequiresCheck)];
        if (HasOwnCheck(options))
            return [.. TargetsOf(service => service.RequiresCheck)];
        if (options.Node.ServicePort == 0 || mine.Any(NeedsOtherCheck))
            return [.. TargetsOf(_ => true)];
        IPEndPoint common = new(own, options.Node.ServicePort);
        if (TargetsOf(service => service.HasDefaultUdpCheck).ToArray() is [_, ..] udp)
            return [.. mine.Where(IsChecked).Select(service => new PortTarget(service.Name, common)), .. udp];
        return mine.Length > 0 && !mine.Any(IsChecked) ? [] : [new PortTarget("", common)];

        bool NeedsOtherCheck(ServiceConfig service) =>
            !service.HasDefaultUdpCheck && (CheckConfigReader.Read(service) is not null || HasOtherPort(service));

        bool HasOtherPort(ServiceConfig service) => IsChecked(service) && IsElsewhere(options.Node, service);

        IEnumerable<PortTarget> TargetsOf(Func<ServiceConfig, bool> isWanted) => mine
            .Where(service => isWanted(service) && HasCheck(service) && service.TargetPort is > 0 and <= ushort.MaxValue)
            .Select(service => TargetOf(options, service, held, own));
    }

    /// <summary>Whether the node's file names a check.</summary>
    public static bool HasOwnCheck(NodeOptions options) => options.HealthCheck is not { Tcp: null, Http: null, IsOfMachine: false };

    /// <summary>The ports to which pending changes would send clients, unless the check of their service uses them.</summary>
    /// <param name="closed">New ports that have refused so far. They stay after a change, unless it is forced.</param>
    public static ImmutableArray<PortTarget> NewPorts(
        NodeOptions options, IReadOnlyCollection<ServiceConfig> services, IPAddress own, ImmutableArray<PortTarget> checkedPorts,
        ImmutableArray<PortTarget> closed) =>
    [
        .. from service in Mine(options, services)
           where IsChecked(service) && service is { Forwarding: "l4", TargetPort: > 0 and <= ushort.MaxValue }
           let port = new PortTarget(service.Name, new IPEndPoint(own, PortOf(options.Node, service)))
           where ChangesPort(options.Node, service) || (service.FormerTargetPort == 0 && closed.Contains(port))
           where !checkedPorts.Any(other => (other.Service, other.MayBeUnreachable) == (port.Service, false)
               && other.EndPoint.Equals(port.EndPoint))
           select port,
    ];

    private static bool ChangesPort(NodeIdentityOptions node, ServiceConfig service) => service.FormerTargetPort > 0
        && PortOf(node, service)
            != PortOf(node, new(service) { TargetPort = service.FormerTargetPort, TargetPortSet = service.FormerTargetPortSet });

    private static PortTarget TargetOf(NodeOptions options, ServiceConfig service, ImmutableArray<IPAddress> held, IPAddress own)
    {
        ServiceCheck check = CheckConfigReader.Read(service) ?? ServiceCheck.Default;
        // A check of another port is for the node itself, not for the service's address.
        IPEndPoint target = check.Port > 0 ? new(own, check.Port) : new(AddressOf(service, held, own), PortOf(options.Node, service));
        // With L2 and L3, a server may listen only at a service address that another program has added.
        bool isBesideClients = service.Forwarding != "l4" && target.Address.Equals(own);
        return new PortTarget(service.Name, target)
        {
            Check = check with { Port = 0 },
            AsksByTcp = check.Type == CheckType.Dns && service.Protocol == "tcp",
            IsDefaultUdp = service.HasDefaultUdpCheck,
            MayBeUnreachable = service.HasDefaultUdpCheck
                ? service.HasAddedCheck || isBesideClients
                : service.HasAddedCheck && HasOwnCheck(options),
        };
    }

    /// <summary>Whether the cluster's check of a service, or else a connection, can tell that it works.</summary>
    private static bool HasCheck(ServiceConfig service) =>
        IsChecked(service) || CheckConfigReader.Read(service) is { Port: > 0 } or { SpeaksUdp: true };

    /// <summary>The ports of this node's TCP services that use its load. A load from a program or URL is for all ports.</summary>
    public static ImmutableArray<PortRange> LoadPorts(NodeOptions options, IReadOnlyCollection<ServiceConfig> services)
    {
        ServiceConfig[] users = [.. Mine(options, services).Where(service => service.UsesLoad)];
        if (!options.Load.CountsConnections)
            return users.Length > 0 ? [new PortRange(1, ushort.MaxValue)] : [];
        return [.. PortsOf(options.Node, users.Where(service => service.Protocol == "tcp"))];
    }

    /// <summary>The ports of this node whose servers expect a PROXY protocol header.</summary>
    public static ImmutableArray<PortRange> ProxyPorts(NodeOptions options, IReadOnlyCollection<ServiceConfig> services) =>
        [.. PortsOf(options.Node, Mine(options, services).Where(service => service.ProxyProtocol))];

    private static IEnumerable<PortRange> PortsOf(NodeIdentityOptions node, IEnumerable<ServiceConfig> services)
    {
        IEnumerable<(int First, int More)> valid = services
            .SelectMany(service => service.FurtherPorts.Select(port => (First: (int)port, More: 0))
                .Prepend((First: PortOf(node, service), More: IsRange(service) ? (int)(service.LastPort - service.Port) : 0)))
            .Where(ports => ports.First > 0 && ports.First + ports.More <= ushort.MaxValue);
        return valid.Select(ports => new PortRange((ushort)ports.First, (ushort)(ports.First + ports.More))).Distinct();
    }

    /// <summary>Returns the services that this node belongs to.</summary>
    public static ServiceConfig[] Mine(NodeOptions options, IReadOnlyCollection<ServiceConfig> services) =>
        [.. services.Where(service => options.Node.Offers(service.Name, service.Group))];

    /// <summary>Whether a TCP connection can check a service. The ports of a range may be open only while they are used.</summary>
    private static bool IsChecked(ServiceConfig service) => service.Protocol == "tcp" && !IsRange(service);

    private static bool IsRange(ServiceConfig service) => service.LastPort > service.Port;

    /// <summary>Whether clients of a service are sent to another port than the <c>service_port</c> of this node.</summary>
    public static bool IsElsewhere(NodeIdentityOptions node, ServiceConfig service)
    {
        bool hasFixedTargetPort = service is { TargetPortSet: true, Forwarding: "l4" } && !IsRange(service);
        return node.ServicePort != 0 && hasFixedTargetPort && service.TargetPort != node.ServicePort;
    }

    public static int PortOf(NodeIdentityOptions node, ServiceConfig service) =>
        node.ServicePort != 0 && service is { TargetPortSet: false, Forwarding: "l4" } ? node.ServicePort : (int)service.TargetPort;

    // If this node has the service's own address, clients reach it there.
    private static IPAddress AddressOf(ServiceConfig service, ImmutableArray<IPAddress> held, IPAddress own) => service.Forwarding == "l4"
        ? own
        : service.Addresses.Select(text => IPAddress.TryParse(text, out IPAddress? address) ? address : own)
            .FirstOrDefault(held.Contains, own);
}
