using System.Collections.Immutable;
using System.Net;
using GaleLb.State.Forwarding;

namespace GaleLb.DataPlane.Planning;

/// <summary>The values of this replica that complete a forwarding table, such as its own addresses.</summary>
/// <param name="SelfAddresses">The addresses that <em>self</em> stands for in a service.</param>
public sealed record LocalBinding(ImmutableArray<IPAddress> SelfAddresses)
{
    /// <summary>The ports from which this machine opens connections of its own (ip_local_port_range).</summary>
    public PortRange HostPorts { get; init; } = new(1, 0);

    /// <summary>The addresses of all interfaces, without those that move between replicas or that they announce.</summary>
    public ImmutableHashSet<IPAddress> HostAddresses { get; init; } = [];

    /// <summary>Its own source addresses if replicas copy their flows; otherwise empty.</summary>
    public ImmutableArray<IPAddress> MovingSources { get; init; } = [];

    /// <summary>The TCP ports of gale-lb.</summary>
    public ImmutableArray<ushort> ControlPorts { get; init; } = [];

    /// <summary>TCP and UDP ports of other programs that no service may take over.</summary>
    public ImmutableArray<ushort> ProtectedPorts { get; init; } = [];

    public bool IsOwn(IPAddress address) => SelfAddresses.Contains(address) || HostAddresses.Contains(address);

    /// <summary>The ports of a service that it gets only at addresses that are not this machine's own.</summary>
    public ImmutableArray<ushort> ReservedPortsOf(ServiceRow service) =>
        [.. ProtectedPorts.Union(service.Protocol == Protocol.Tcp ? ControlPorts : []).Where(port => service.Has(port)).Order()];

    /// <summary>Whether a service may get packets that belong to connections of this machine.</summary>
    public bool SharesPorts(ServiceRow service, IPAddress address) =>
        SelfAddresses.Contains(address) && service.Ports.Spans.Any(span => span.First <= HostPorts.Last && HostPorts.First <= span.Last);
}
