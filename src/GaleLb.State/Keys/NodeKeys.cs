using System.Collections.Immutable;
using System.Net;
using GaleLb.State.Formats;
using GaleLb.State.Nodes;

namespace GaleLb.State.Keys;

/// <summary>The keys of <c>[[nodes]]</c>.</summary>
public static class NodeKeys
{
    /// <summary>The keys of a single node, beside its <see cref="Parameters"/>.</summary>
    public static readonly KeyTable<NodeDefinition> Defined = new(new("", IPAddress.Any, Port: 0, NodeDescription.WeightDefault, []));

    /// <summary>The keys of a source of nodes, beside its <see cref="Parameters"/>.</summary>
    public static readonly KeyTable<NodeSource> Source =
        new KeyTable<NodeSource>(new("", "", [], Port: 0, NodeDescription.WeightDefault, []))
            .Field(tag: 1, new TextKind(TextForm.Name), n => n.Name, (n, v) => n with { Name = v });

    /// <summary>The keys that all nodes have.</summary>
    public static readonly KeyTable<NodeParameters> Parameters = new(new(Port: 0, NodeDescription.WeightDefault, []));

    public static readonly Key<NodeDefinition> Name = Defined.Add<string>(new(
        tag: 1, "name", new TextKind(TextForm.Name), n => n.Name, (n, v) => n with { Name = v })
    {
        Help = "Name of the node, unique in the cluster. With host, dns or file, the names of the nodes begin with it.",
        IsRequired = true,
        InDigest = InDigest.Never,
    });

    public static readonly Key<NodeDefinition> Ip = Defined.Add<IPAddress>(new(
        tag: 2, "ip", KeyKinds.Address, n => n.Address, (n, v) => n with { Address = v })
    {
        Help = "Address of the node. It must be in allowed_nodes of [security]. Nodes with different ports can share an address.",
        WhenOmitted = "needed without host, dns and file",
        InDigest = InDigest.Always,
    });

    public static readonly Key<NodeDefinition> SecondIp = Defined.Add<IPAddress>(new(
        tag: 3, "second_ip", KeyKinds.Address, n => n.SecondAddress!, (n, v) => n with { SecondAddress = v })
    {
        Help = "Address of the node in the other IP version than ip, for such clients of services with forwarding \"l4\" "
            + "(docs/operations/forwarding.md).",
        Since = StateVersions.SecondAddresses,
        WhenOmitted = "none",
    });

    public static readonly Key<NodeSource> Host = Source.Add<string>(new(
        tag: 8, "host", new TextKind(TextForm.HostName), n => n.IsHost ? n.Location : "", (n, v) => n with { Location = v, IsHost = true })
    {
        Help = "Host name, instead of ip. The replicas resolve it as other programs do, with /etc/hosts and search domains, and must "
            + "agree (docs/operations/discovery.md). Each address becomes a node.",
        Since = StateVersions.HostNames,
        WhenOmitted = "none",
    });

    public static readonly Key<NodeSource> Dns = Source.Add<string>(new(
        tag: 2, "dns", new TextKind(TextForm.DnsName), n => n.IsDns ? n.Location : "",
        (n, v) => n with { Location = v, UsesMachineServers = true })
    {
        Help = "Complete name in DNS with the addresses of several nodes, instead of ip (docs/operations/discovery.md). Its A and AAAA "
            + "records count, or its SRV records if it begins with '_'.",
        ValueSince = n => n.UsesMachineServers ? StateVersions.DnsOptions : 1,
        WhenOmitted = "none",
    });

    public static readonly Key<NodeSource> NameServers = Source.Add<ImmutableArray<IPEndPoint>>(new(
        tag: 3, "name_servers", new ListKind<IPEndPoint>(
            KeyKinds.Endpoint, NodeSource.NameServersMax, "a list of name servers such as [\"10.0.0.53\", \"127.0.0.1:8600\"]"),
        n => n.NameServers, (n, v) => n with { NameServers = v, UsesMachineServers = false })
    {
        Help = "Servers to ask for dns, in this order. The next one is asked if one fails. No others are asked.",
        WhenOmitted = "those in /etc/resolv.conf",
    });

    public static readonly Key<NodeSource> Family = Source.Add<long>(new(
        tag: 4, "family",
        new ChoiceKind(new("both", (long)SourceFamily.Both), new("ipv4", (long)SourceFamily.IPv4), new("ipv6", (long)SourceFamily.IPv6)),
        n => (long)n.Family, (n, v) => n with { Family = (SourceFamily)v })
    {
        Help = "Addresses of host or dns that become nodes.",
        Since = StateVersions.DnsOptions,
    });

    public static readonly Key<NodeSource> Hold = Source.Add<long>(new(
        tag: 5, "hold", new DurationKind(0, NodeSource.HoldMsMax), n => n.HoldMs, (n, v) => n with { HoldMs = v })
    {
        Help = "Time for which an address of host or dns still gets connections after it has left the answers. For name servers that "
            + "give only some of the addresses in each answer.",
        Since = StateVersions.DnsOptions,
    });

    public static readonly Key<NodeSource> File = Source.Add<string>(new(
        tag: 6, "file", new TextKind(TextForm.FilePath), n => n.IsFile ? n.Location : "", (n, v) => n with { Location = v })
    {
        Help = "File with the addresses of several nodes, instead of ip. Each replica needs it.",
        WhenOmitted = "none",
    });

    /// <summary>No file has this key: it comes from the token of the source's group.</summary>
    public static readonly Key<NodeSource> Limits = Source.Add<TargetLimits>(new(
        tag: 7, "limits", new KeyKind<TargetLimits>(CodeLimits), n => n.Limits, (n, v) => n with { Limits = v })
    {
        Since = StateVersions.TargetLimits,
        InDigest = InDigest.Never,
    });

    public static readonly Key<NodeParameters> Port = Parameters.Add<long>(new(
        tag: 1, "port", KeyKinds.Port, n => n.Port, (n, v) => n with { Port = (ushort)v })
    {
        Help = "Port on which the node serves. It applies to services without target_port.",
        WhenOmitted = "the service's target port",
        InDigest = InDigest.Always,
    });

    public static readonly Key<NodeParameters> Weight = Parameters.Add<long>(new(
        tag: 2, "weight", new NumberKind(0, NodeDescription.WeightMax), n => n.Weight, (n, v) => n with { Weight = (ushort)v })
    {
        Help = "Weight of the node relative to the others. 0: no new connections.",
        InDigest = InDigest.Always,
    });

    public static readonly Key<NodeParameters> MaxConnections = Parameters.Add<long>(new(
        tag: 3, "max_connections", new NumberKind(1, NodeDescription.ConnectionsMax), n => n.MaxConnections,
        (n, v) => n with { MaxConnections = (uint)v })
    {
        Help = "Connections that each replica opens to the node at most, with forwarding \"l4\" (docs/operations/nodes.md).",
        Since = StateVersions.MaxConnections,
        WhenOmitted = "no limit",
    });

    public static readonly Key<NodeParameters> Services = Parameters.Add<ImmutableArray<string>>(new(
        tag: 4, "services", ServiceNames, n => n.Services, (n, v) => n with { Services = v })
    {
        Help = "Names of the services that the node serves. Empty: all services.",
        InDigest = InDigest.Always,
        Option = "--service",
    });

    private static ListKind<string> ServiceNames =>
        new(new TextKind(TextForm.Name), NodeDescription.ServicesMax, "a list of service names such as [\"web\"]") { Placeholder = "NAME" };

    private static TargetLimits CodeLimits(scoped ref FieldCodec codec, TargetLimits? value) => new(
        codec.Bool(value?.AllowsLocal), codec.Bool(value?.AllowsOwnPorts),
        codec.List(value?.Networks, TargetLimits.NetworksMax, elementBytesMin: 6, KeyKinds.Network.Code));
}
