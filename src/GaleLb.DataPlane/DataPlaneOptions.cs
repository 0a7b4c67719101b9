using System.Collections.Immutable;
using System.Net;
using GaleLb.State.Addresses;
using GaleLb.State.Forwarding;

namespace GaleLb.DataPlane;

/// <summary>Where the program for clients' packets runs.</summary>
public enum PublicHook : byte
{
    /// <summary>In XDP, before the kernel has created an skb for the packet.</summary>
    Xdp = 0,

    /// <summary>In TC at ingress, where the kernel may have merged several packets (GRO).</summary>
    Tc = 1,
}

/// <summary>A range of ports, both ends included.</summary>
public readonly record struct PortRange(ushort First, ushort Last)
{
    public int Count => Last - First + 1;

    public bool Contains(int port) => port >= First && port <= Last;

    public override string ToString() => $"{First}-{Last}";
}

/// <summary>The options of [data_plane] with the interfaces, addresses and ports of this machine.</summary>
public sealed record DataPlaneOptions : ForwardingOptions
{
    public DataPlaneOptions()
    {
    }

    public DataPlaneOptions(ForwardingOptions section)
        : base(section)
    {
    }

    /// <summary>Distinguishes this replica from others on the same machine.</summary>
    public required string MemberId { get; init; }

    /// <summary>This replica only votes. It has no public interface.</summary>
    public bool IsWitness { get; init; }

    public bool Forwards => !IsWitness && XdpMode != XdpMode.Off;

    /// <summary>The interfaces towards clients, in the order of the file.</summary>
    public ImmutableArray<string> PublicInterfaces { get; init; } = [];

    /// <summary>Gets the first of <see cref="PublicInterfaces"/>, or sets the only one.</summary>
    public string PublicInterface
    {
        get => PublicInterfaces.FirstOrDefault("");
        init => PublicInterfaces = [value];
    }

    /// <summary>May be one of <see cref="PublicInterfaces"/>.</summary>
    public required string PrivateInterface { get; init; }

    /// <summary>The addresses that <em>self</em> stands for in a service. Empty: all current addresses of the public interfaces.</summary>
    public ImmutableArray<IPAddress> SelfAddresses { get; init; } = [];

    /// <summary>Names of configured L2 services. The start fails if the private interface does not support L2.</summary>
    public ImmutableArray<string> L2Services { get; init; } = [];

    public PublicHook PublicHook => XdpMode == XdpMode.Tc ? PublicHook.Tc : PublicHook.Xdp;

    /// <summary>Source ports of connections to nodes. Null: see <see cref="Kernel.SourcePortSupply"/>.</summary>
    public PortRange? SourcePorts { get; init; }

    /// <summary>For TCP segments without a flow, except SYN.</summary>
    public RefusalPolicy OnNoFlow { get; init; } = RefusalPolicy.Reset;

    /// <summary>The replica's own TCP ports (node, api, load balancer).</summary>
    public ImmutableArray<ushort> ControlPorts { get; init; } = [];

    /// <summary>The source port of probes: a control port that nodes may reach, or one below 1024.</summary>
    public ushort ProbePort { get; init; } = 255;

    /// <summary>Whether the flows can be copied between replicas (<see cref="IFlowCopying.Copier"/>).</summary>
    public bool CopyFlows { get; init; }

    /// <summary>The directory of this replica's pins.</summary>
    public string PinDirectory
    {
        get => field ?? $"{PinPath.TrimEnd('/')}/{MemberId}";
        init;
    }

    /// <summary>
    /// Packets on the private interface begin with their IP header (WireGuard, TUN). Read from the interface at the start, not configured.
    /// </summary>
    internal bool IsPrivateHeaderless { get; init; }

    /// <summary>Read from the interfaces at the start, not configured.</summary>
    internal Netlink.PrivateSubnet PrivateSubnet { get; init; }

    /// <summary>Service addresses (failover = "arp") or NAT source addresses move between replicas.</summary>
    public bool MovesAddresses { get; init; }

    /// <summary>That of this replica's file. Addresses on interfaces outlast a lease of this time.</summary>
    public FailoverTime FailoverTime { get; init; } = FailoverTime.Default;

    /// <summary>A routing daemon announces service addresses that it finds on the loopback interface (failover = "bgp").</summary>
    public bool RoutesAddresses { get; init; }

    /// <summary>
    /// Other machines reach only services and ICMP at the service and source addresses that gale-lb adds. Null: see
    /// <see cref="IForwardingControl.RefuseOtherPortsByDefault"/>.
    /// </summary>
    public bool? RefusesOtherPorts { get; init; } = false;

    /// <summary>Without a lease, an address is kept until another machine claims it.</summary>
    public bool KeepsAddresses { get; init; }

    /// <summary>Whether the private interface is a public one too.</summary>
    public bool OneInterface => PublicInterfaces.Contains(PrivateInterface);
}
