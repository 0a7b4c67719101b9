using System.Collections.Immutable;
using System.Net;

namespace GaleLb.Configuration.Options;

/// <summary>A valid configuration of gale-node, with defaults for missing keys.</summary>
/// <param name="LoadBalancers">The replicas to try, in the order of the file.</param>
public sealed record NodeOptions(
    ImmutableArray<LoadBalancerAddress> LoadBalancers,
    NodeIdentityOptions Node,
    HealthCheckOptions HealthCheck,
    NodeForwardingOptions Forwarding,
    NodeSecurityOptions Security)
{
    public NodeLoadOptions Load { get; init; } = new();
}

/// <summary>A replica that accepts heartbeats. <see cref="Host"/> is an IP address or a host name.</summary>
public sealed record LoadBalancerAddress(string Host, ushort Port)
{
    /// <summary>The default of <c>node_port</c> in gale-lb.</summary>
    public const ushort DefaultPort = 7070;

    /// <summary>The IP address; null for a host name.</summary>
    public IPAddress? Ip => IPAddress.TryParse(Host, out IPAddress? ip) ? ip : null;

    public override string ToString() => Ip is { } ip ? new IPEndPoint(ip, Port).ToString() : $"{Host}:{Port}";
}

public sealed record NodeIdentityOptions
{
    /// <summary>Null for the host name.</summary>
    public string? Name { get; init; }

    /// <summary>Null to let the system choose.</summary>
    public IPAddress? Ip { get; init; }

    /// <summary>The address in the other IP version; null if none is named.</summary>
    public IPAddress? SecondIp { get; init; }

    /// <summary>Whether the node looks for that address itself.</summary>
    public bool FindsSecondIp { get; init; }

    /// <summary>0 for the target port of each service.</summary>
    public ushort ServicePort { get; init; }
    public int Weight { get; init; }

    /// <summary>How many connections each replica opens to the node at most; 0 for no limit.</summary>
    public int MaxConnections { get; init; }

    /// <summary>Empty for all services outside of groups.</summary>
    public ImmutableArray<string> Services { get; init; } = [];

    /// <summary>Whether the node serves a service.</summary>
    /// <param name="group">The owner of the service; empty for none.</param>
    public bool Offers(string service, string group) => Services.IsEmpty ? group.Length == 0 : Services.Contains(service);
}

/// <summary>
/// How gale-node checks its own service. At most one kind of check is set. Default: a TCP connection to the service's port.
/// </summary>
public sealed record HealthCheckOptions
{
    public TcpCheckTarget? Tcp { get; init; }
    public Uri? Http { get; init; }

    /// <summary>A program with its arguments; empty if not set.</summary>
    public ImmutableArray<string> Exec { get; init; } = [];
    public TimeSpan Interval { get; init; }
    public TimeSpan Timeout { get; init; }
    public int Fall { get; init; } = 1;
    public string Unit { get; init; } = "";
    public string Process { get; init; } = "";

    /// <summary>Whether the check uses no network.</summary>
    public bool IsOfMachine => !Exec.IsEmpty || Unit.Length > 0 || Process.Length > 0;
}

/// <summary>Where gale-node reads the load that it reports. At most one is given; by default, it counts connections.</summary>
public sealed record NodeLoadOptions
{
    public Uri? Http { get; init; }

    /// <summary>A program with its arguments; empty if not set.</summary>
    public ImmutableArray<string> Exec { get; init; } = [];

    public bool CountsConnections => Http is null && Exec.IsEmpty;
}

/// <param name="Address">Null for the node's own address.</param>
public sealed record TcpCheckTarget(IPAddress? Address, ushort Port);

public enum NodeForwardingMode
{
    /// <summary>Configures nothing on the host. Sufficient for L4.</summary>
    None,
    L2,
    L3,
}

/// <summary>How L3 packets are decapsulated on a node.</summary>
public enum NodeDecapsulation
{
    /// <summary>
    /// Uses existing tunnel devices if they can receive all packets, otherwise the program of gale-node in native XDP or TC.
    /// </summary>
    Auto,

    /// <summary>Uses only tunnel devices of the kernel.</summary>
    Kernel,

    /// <summary>Uses the program of gale-node in XDP.</summary>
    Xdp,

    /// <summary>Uses the program of gale-node in TC.</summary>
    Tc,
}

/// <summary>What gale-node configures on its host for direct server return. It removes the configuration when it exits.</summary>
public sealed record NodeForwardingOptions
{
    public NodeForwardingMode Mode { get; init; }

    /// <summary>Empty for those that the replicas report.</summary>
    public ImmutableArray<IPAddress> Addresses { get; init; } = [];

    /// <summary>The device that gets the addresses.</summary>
    public string Device { get; init; } = "lo";
    public NodeDecapsulation Decapsulation { get; init; }
}

/// <summary>Certificates and token of gale-node. A path is null if it is not configured.</summary>
public sealed record NodeSecurityOptions
{
    public string? CaFile { get; init; }
    public string? CertificateFile { get; init; }
    public string? KeyFile { get; init; }
    public string? NodeTokenFile { get; init; }
    public string SecretsDirectory { get; init; } = "/etc/gale-node/secrets";
}
