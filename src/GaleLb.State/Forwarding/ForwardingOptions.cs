using System.Collections.Immutable;
using System.Net;

namespace GaleLb.State.Forwarding;

public enum XdpMode : byte
{
    /// <summary>No program is attached. The replica takes part in the cluster, but does not forward packets.</summary>
    Off = 0,

    /// <summary>Native XDP between network cards whose drivers support it, otherwise TC.</summary>
    Auto = 1,
    Native = 2,
    Generic = 3,

    /// <summary>TC without XDP. The programs can then receive several packets as one merged packet (GRO).</summary>
    Tc = 4,
}

/// <summary>The response to packets that no node can get. The values are those of <c>enum gale_refusal</c>.</summary>
public enum RefusalPolicy : byte
{
    /// <summary>A TCP reset, or for UDP an ICMP error "port unreachable".</summary>
    Reset = 0,
    Drop = 1,
}

/// <summary>The idle timeouts of connections, by state.</summary>
/// <remarks>The defaults for established connections and UDP follow RFC 5382 (REQ-5) and RFC 4787 (REQ-5).</remarks>
public sealed record FlowTimeoutOptions
{
    public TimeSpan SynSent { get; init; } = TimeSpan.FromSeconds(30);

    public TimeSpan SynReceived { get; init; } = TimeSpan.FromSeconds(60);

    public TimeSpan Established { get; init; } = TimeSpan.FromMinutes(124);

    public TimeSpan Fin { get; init; } = TimeSpan.FromMinutes(4);

    public TimeSpan TimeWait { get; init; } = TimeSpan.FromSeconds(60);

    public TimeSpan Closed { get; init; } = TimeSpan.FromSeconds(10);

    public TimeSpan Udp { get; init; } = TimeSpan.FromMinutes(2);

    public TimeSpan UdpOneWay { get; init; } = TimeSpan.FromSeconds(30);
}

/// <summary>
/// How the kernel of this replica forwards packets: the section [data_plane]. The options are not part of the replicated state.
/// </summary>
public record ForwardingOptions
{
    public XdpMode XdpMode { get; init; } = XdpMode.Auto;

    /// <summary>The maximum number of connections. Their memory is allocated at the start.</summary>
    public uint EstablishedFlows { get; init; } = 262_144;

    /// <summary>The maximum number of unfinished handshakes and UDP flows without a reply. A new one replaces the oldest.</summary>
    public uint HalfOpenFlows { get; init; } = 65_536;

    public FlowTimeoutOptions Timeouts { get; init; } = new();

    /// <summary>
    /// Whether nodes see an address of this replica instead of the client's. If not, nodes must route their responses through this replica.
    /// </summary>
    public bool SourceNat { get; init; } = true;

    /// <summary>The addresses that nodes see, at most 8 of each family. Empty: those of the private interface.</summary>
    public ImmutableArray<IPAddress> SourceAddresses { get; init; } = [];

    /// <summary>Whether nodes and containers may be on the replicas' machines. Moving addresses are then on no interface.</summary>
    public bool SharedMachines { get; init; }

    /// <summary>The response to the next packet of a connection whose node was given up.</summary>
    public RefusalPolicy OnNodeFailure { get; init; } = RefusalPolicy.Reset;

    /// <summary>The response to new connections if the service has no nodes.</summary>
    public RefusalPolicy OnNoNodes { get; init; } = RefusalPolicy.Reset;

    /// <summary>
    /// How long the kernel continues to forward with the last table after the data plane was stopped. Zero removes programs, filters and
    /// pins at once. An infinite time lasts until the next start.
    /// </summary>
    public TimeSpan ForwardAfterStop { get; init; } = TimeSpan.Zero;

    /// <summary>New connections are refused if the control plane has been inactive for this long; null for never.</summary>
    public TimeSpan? DeadMan { get; init; }

    /// <summary>TCP and UDP ports that no service can take over.</summary>
    public ImmutableArray<ushort> ProtectedPorts { get; init; } = [22];

    /// <summary>A directory in a BPF file system. Each member has its own subdirectory there.</summary>
    public string PinPath { get; init; } = "/sys/fs/bpf/galelb";

    /// <summary>For L4: limits the MSS in SYN packets to the MTU of the interfaces towards the client and the node.</summary>
    public bool ClampMss { get; init; }

    /// <summary>With BGP, the routing daemon also gets the held source addresses that are outside the private subnets.</summary>
    public bool AnnounceSourceAddresses { get; init; }

    /// <summary>
    /// For L3: the networks from which the outer source address of each flow is chosen, at most one of each family. Empty: the address of
    /// the private interface.
    /// </summary>
    public ImmutableArray<IPNetwork> TunnelSources { get; init; } = [];
}
