using System.Collections.Immutable;
using System.Globalization;
using System.Net;
using System.Net.Sockets;
using GaleLb.State.Keys;

namespace GaleLb.State.Nodes;

/// <summary>The addresses of a name that become nodes.</summary>
public enum SourceFamily : byte
{
    Both,
    IPv4,
    IPv6,
}

/// <summary>
/// A host name, a name in DNS or a file with the addresses of nodes. The leader defines a node for each address, and follows changes.
/// </summary>
/// <param name="Name">The beginning of the names of its nodes.</param>
/// <param name="Location">The name, or the path of the file.</param>
/// <param name="NameServers">The only servers that are asked for the name; empty for a file, and for those of the machine.</param>
/// <param name="Port">As in <see cref="NodeDefinition"/>, for addresses without a port of their own.</param>
public sealed record NodeSource(
    string Name, string Location, ImmutableArray<IPEndPoint> NameServers, ushort Port, ushort Weight, ImmutableArray<string> Services)
    : NodeParameters(Port, Weight, Services)
{
    public const int SourcesMax = 64;
    public const int NodesMax = 256;
    public const int NameServersMax = 8;

    /// <summary>Leaves space for an address and a port in the names of nodes.</summary>
    public const int NameMax = 200;

    private static readonly IPNetwork GlobalUnicast = IPNetwork.Parse("2000::/3");

    public const long HoldMsMax = 24 * 3_600_000;

    /// <summary>The leader asks the name servers of its own machine for the name.</summary>
    public bool UsesMachineServers { get; init; }

    /// <summary>The replicas resolve the name as other programs on their machines do.</summary>
    public bool IsHost { get; init; }

    public SourceFamily Family { get; init; }

    /// <summary>How long an address still counts after the answers have begun to leave it out.</summary>
    public long HoldMs { get; init; }

    /// <summary>The limits of the caller that gave a group this source. They apply to the addresses that DNS returns later.</summary>
    public TargetLimits Limits { get; init; } = TargetLimits.Default;

    public bool IsDns => !NameServers.IsEmpty || UsesMachineServers;

    public bool IsFile => !IsDns && !IsHost;

    /// <summary>Advice if dns has a name without a domain, which few name servers know; otherwise null.</summary>
    public string? ShortNameHint => IsDns && !Location.Contains('.', StringComparison.Ordinal)
        ? $"dns uses neither /etc/hosts nor search domains, but host = \"{Location}\" does"
        : null;

    /// <summary>The first state version that can store this source.</summary>
    public uint StateVersionMin =>
        Math.Max(NodeKeys.Source.StateVersionMinOf(this), Define(IPAddress.Loopback, Port, Weight).StateVersionMin);

    internal bool HasDnsOptions => UsesMachineServers || Family != SourceFamily.Both || HoldMs != 0;

    private string LocationKey => this switch
    {
        { IsHost: true } => "host",
        { IsDns: true } => "dns",
        _ => "file",
    };

    /// <summary>Returns the invalid field and the reason; null if the source can be stored.</summary>
    public (string Field, string Message)? Check()
    {
        if (NameRules.CheckNode(Name) is { } name)
            return ("name", name);
        if (Name.Length > NameMax)
            return ("name", $"the nodes of a source begin with its name, so it has at most {NameMax} characters, not {Name.Length}");
        if (Location.Length is 0 or > NameRules.TextMax)
            return (LocationKey, $"1 to {NameRules.TextMax} characters expected, not {Location.Length}");
        if (IsHost && IsDns)
            return ("host", "cannot be used with dns or name_servers");
        if (UsesMachineServers && !NameServers.IsEmpty)
            return ("name_servers", "either a list or the name servers of the machine expected");
        if (IsFile && HasDnsOptions)
            return (HoldMs != 0 ? "hold" : "family", "is only for dns or host");
        if (NodeKeys.Source.FindFault(this) is { } beyondLimits)
            return beyondLimits;
        return Limits.Check() is { } limits ? ("dns", limits) : Define(IPAddress.Loopback, Port, Weight).Check();
    }

    /// <summary>Returns the node at an address of this source.</summary>
    public NodeDefinition Define(IPAddress address, ushort port, ushort weight) =>
        CopyTo(new NodeDefinition(NameOf(address, port), address, Port, Weight, Services)) with { Port = port, Weight = weight };

    /// <summary>Whether a node comes from this source. Its name says so, because it contains the node's own address and port.</summary>
    public bool Owns(NodeDefinition node) => node.Name == NameOf(node.Address, node.Port);

    /// <summary>
    /// Whether this source would give a name to a node at some address and port. Only global and unique local IPv6 addresses count:
    /// otherwise, the source "db" could give all names of the source "db-1".
    /// </summary>
    public bool CouldName(string node)
    {
        if (node.Length <= Name.Length || !node.StartsWith(Name, StringComparison.Ordinal))
            return false;
        string[] parts = node[(Name.Length + 1)..].Split('_');
        ushort port = parts is [_, var text] && ushort.TryParse(text, CultureInfo.InvariantCulture, out ushort number) ? number : (ushort)0;
        if (!IPAddress.TryParse(parts[0].Replace('-', ':'), out IPAddress? address) || node != NameOf(address, port))
            return false;
        return address.AddressFamily == AddressFamily.InterNetwork || address.IsIPv6UniqueLocal || GlobalUnicast.Contains(address);
    }

    /// <summary>Compares by value.</summary>
    public bool Equals(NodeSource? other) => NodeKeys.Source.AreSame(this, other) && NodeKeys.Parameters.AreSame(this, other);

    public override int GetHashCode() => HashCode.Combine(Name, Location);

    private string NameOf(IPAddress address, ushort port) =>
        $"{Name}-{address.ToString().Replace(':', '-')}{(port == 0 ? "" : $"_{port}")}";
}
