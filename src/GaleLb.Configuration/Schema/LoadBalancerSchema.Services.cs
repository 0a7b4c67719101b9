using System.Collections.Immutable;
using GaleLb.State.Keys;

namespace GaleLb.Configuration.Schema;

// The sections of services and nodes. GaleLb.State.Keys describes their keys.
internal static partial class LoadBalancerSchema
{
    public static readonly ConfigurationSection Services = new ConfigurationSection("services",
        "The services. They replace the service of [public_interface]. The first start of a cluster copies them into its log. After "
        + "that, `galectl apply`, a reload and `galectl services` change them.")
    { Repeated = true, Change = KeyChange.Api, InDigest = true }.With(ServiceKeys.All);

    public static readonly ConfigurationSection Check = new ConfigurationSection("services.check",
        "Health check of the service before it, usually written as `check = { type = \"http\", path = \"/health\" }` "
        + "(docs/operations/checks.md). The replicas check the nodes in [[nodes]] this way. gale-node does so too, with its own "
        + "interval, timeout and fall, unless its file has a check.")
    { Change = KeyChange.Api, InDigest = true }.With(CheckKeys.All);

    public static readonly ConfigurationSection Limits = new ConfigurationSection("services.client_limits",
        "Limits for each client of the service before it, usually written as `client_limits = { connections = 1000 }`. They are for "
        + "TCP with forwarding \"l4\", and each replica counts for itself. A client is an IPv4 address, or an IPv6 network of 64 bits.")
    { Change = KeyChange.Api, InDigest = true }.With(ClientLimitKeys.All);

    public static readonly ConfigurationSection Nodes = new ConfigurationSection("nodes",
        "Static nodes, which do not run gale-node (docs/operations/nodes.md). The replicas check their services. The first start of a "
        + "cluster copies them into its log. After that, `galectl apply`, a reload and `galectl node` change them.")
    { Repeated = true, Change = KeyChange.Api, InDigest = true }.With(NodeKeys.Defined).With(NodeKeys.Source).With(NodeKeys.Parameters);

    public static readonly ConfigurationKey<ImmutableArray<string>> OtherServices = Nodes.Key("other_services",
        ValueKinds.ListOf(TextKinds.ServiceName, "a list of service names such as [\"web\"]"), "[]",
        "Further entries of services that this file need not define: services of commands or groups, or removed ones.");
}
