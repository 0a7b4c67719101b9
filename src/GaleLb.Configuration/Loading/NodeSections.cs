using System.Collections.Immutable;
using System.Net;
using GaleLb.Configuration.Options;
using GaleLb.Configuration.Schema;
using GaleLb.State.Forwarding;
using GaleLb.State.Keys;
using GaleLb.State.Nodes;
using GaleLb.State.Services;

namespace GaleLb.Configuration.Loading;

/// <summary>Converts the <c>[[nodes]]</c> sections, and checks rules between them and other sections.</summary>
internal static class NodeSections
{
    /// <param name="areServicesWhole">False if a service is left out for an error. A node may then name it.</param>
    /// <returns>The nodes and sources that are complete. For the others, errors were already reported.</returns>
    public static (ImmutableArray<NodeDefinition> Nodes, ImmutableArray<NodeSource> Sources) Read(
        IEnumerable<SectionValues> sections, ImmutableArray<ServiceSection> services, bool areServicesWhole, SectionValues quorum,
        SectionValues security, LocalNodeRules localNodes)
    {
        Dictionary<string, SectionValues> names = new(StringComparer.Ordinal);
        List<(NodeDefinition Node, SectionValues Section)> nodes = [];
        ImmutableArray<NodeSource>.Builder sources = ImmutableArray.CreateBuilder<NodeSource>();
        HashSet<string> serviceNames = [.. services.Select(service => service.Options.Name)];
        foreach (SectionValues section in sections)
        {
            NodeParameters parameters = section.Get(NodeKeys.Parameters);
            NodeSource origin = section.Get(NodeKeys.Source);
            CheckOrigin(section, origin.NameServers);
            if (areServicesWhole)
            {
                CheckServices(section, parameters.Services, serviceNames);
            }

            if (!section.IsGiven(NodeKeys.Name))
            {
                continue;
            }

            parameters = parameters with
            {
                Services = NodeDescription.Canonical([.. parameters.Services, .. section.Get(LoadBalancerSchema.OtherServices)]),
            };
            NodeDefinition node = parameters.CopyTo(section.Get(NodeKeys.Defined));
            string name = node.Name;
            CheckName(section, name, names);
            if (section.IsGiven(NodeKeys.Ip))
            {
                CheckLimit(section, node, services);
                CheckAddress(section, NodeKeys.Ip, node.Address, quorum, security);
                CheckSecondAddress(section, node, quorum, security);
                nodes.Add((node, section));
                if (nodes.Count == ForwardingTable.NodesMax)
                {
                    section.Error(NodeKeys.Name, $"is one node too many; expected at most {ForwardingTable.NodesMax - 1}");
                }
            }
            else if (section.IsGiven(NodeKeys.Host) || section.IsGiven(NodeKeys.Dns) || section.IsGiven(NodeKeys.File))
            {
                NodeSource source = parameters.CopyTo(origin with { Name = name });
                CheckLimit(section, source.Define(IPAddress.Loopback, source.Port, source.Weight), services);
                if (name.Length > NodeSource.NameMax)
                {
                    section.Error(
                        NodeKeys.Name,
                        $"has {name.Length} characters; expected at most {NodeSource.NameMax}, because addresses follow it");
                }

                if (source.ShortNameHint is { } hint && !section.IsWritten(NodeKeys.NameServers))
                {
                    section.Warn(NodeKeys.Dns, $"has no domain; {hint}. If the name is complete, end it with a dot");
                }

                sources.Add(source);
                if (sources.Count == NodeSource.SourcesMax + 1)
                {
                    section.Error(
                        NodeKeys.Name,
                        $"is one section with host, dns or file too many; expected at most {NodeSource.SourcesMax}");
                }
            }
        }

        if (NodeCollision.Find(services.Select(s => s.Options), nodes.Select(n => n.Node)) is { } collision)
        {
            nodes.Last(n => ReferenceEquals(n.Node, collision.Node)).Section.Error(
                collision.Address.Equals(collision.Node.Address) ? NodeKeys.Ip : NodeKeys.SecondIp, collision.Message);
        }

        localNodes.Check(nodes, services);
        return ([.. nodes.Select(n => n.Node)], sources.DrainToImmutable());
    }

    /// <summary>Checks that exactly one key says where the nodes are.</summary>
    private static void CheckOrigin(SectionValues section, ImmutableArray<IPEndPoint> servers)
    {
        INamedKey[] origins = [NodeKeys.Ip, NodeKeys.Host, NodeKeys.Dns, NodeKeys.File];
        INamedKey[] given = [.. origins.Where(section.IsWritten)];
        if (given.Length == 0)
        {
            section.Error(NodeKeys.Ip, "is missing; expected an IP address, or host, dns or file");
        }
        else if (given.Length > 1)
        {
            section.Error(given[1], $"cannot be used with {given[0].Name}; expected one of them");
        }
        else if (given[0] != NodeKeys.Ip && section.IsWritten(NodeKeys.SecondIp))
        {
            section.Error(NodeKeys.SecondIp, $"cannot be used with {given[0].Name}, which gives a node for each address");
        }
        else if (given[0] != NodeKeys.Dns)
        {
            if (section.IsWritten(NodeKeys.NameServers))
            {
                section.Error(NodeKeys.NameServers, "is only for dns, which is missing");
            }

            INamedKey[] keys = given[0] == NodeKeys.Host ? [] : [NodeKeys.Family, NodeKeys.Hold];
            foreach (INamedKey key in keys.Where(section.IsWritten))
            {
                section.Error(key, "is only for dns or host, which are missing");
            }
        }
        else if (servers.Length > NodeSource.NameServersMax)
        {
            section.Error(
                NodeKeys.NameServers, $"has {servers.Length} servers; expected at most {NodeSource.NameServersMax}");
        }
    }

    private static void CheckName(SectionValues section, string name, Dictionary<string, SectionValues> seen)
    {
        INamedKey key = NodeKeys.Name;
        if (!seen.TryAdd(name, section))
        {
            section.Error(
                key, $"{name} is already the name of the node on line {seen[name].PositionOf(key).Line}; expected every name once");
        }
    }

    private static void CheckSecondAddress(SectionValues section, NodeDefinition node, SectionValues quorum, SectionValues security)
    {
        if (SecondReport.Check(node.Address, node.SecondAddress) is { } wrong)
        {
            section.Error(NodeKeys.SecondIp, wrong.Message);
        }
        else if (node.SecondAddress is { } second)
        {
            CheckAddress(section, NodeKeys.SecondIp, second, quorum, security);
        }
    }

    private static void CheckAddress(SectionValues section, INamedKey key, IPAddress address, SectionValues quorum, SectionValues security)
    {
        if (address.IsIPv6LinkLocal)
        {
            section.Error(
                key,
                $"{address} is a link-local address, which is not unique; expected another address of the node");
        }

        if (IPAddress.IsLoopback(address))
        {
            IEnumerable<IPAddress> replicas = quorum.Get(LoadBalancerSchema.Quorum.Addresses).Select(replica => replica.Ip);
            section.Error(key, LocalNodeLimits.ExplainLoopback(address, replicas));
        }

        ImmutableArray<IPNetwork> allowed = security.Get(LoadBalancerSchema.Security.AllowedNodes);
        if (!allowed.IsEmpty && !allowed.Any(network => network.Contains(address)))
        {
            section.Error(key,
                $"{address} is in none of the networks of {security.PathOf(LoadBalancerSchema.Security.AllowedNodes)}; expected an "
                + $"address in {string.Join(" or ", allowed)}");
        }
    }

    private static void CheckLimit(SectionValues section, NodeDefinition node, ImmutableArray<ServiceSection> services)
    {
        if (node.FindLimitObstacle(services.Select(s => s.Options)) is { } obstacle)
        {
            // No error, because an export has such a node after its service was changed.
            section.Warn(NodeKeys.MaxConnections, obstacle);
        }
    }

    private static void CheckServices(SectionValues section, ImmutableArray<string> named, HashSet<string> known)
    {
        for (int i = 0; i < named.Length; i++)
        {
            if (!known.Contains(named[i]))
            {
                string hint = section.ReportsErrors ? UnknownKey.Hint(named[i], [.. known]) : "";
                section.Error(NodeKeys.Services, i, $"no service is named \"{named[i]}\"; {hint}");
            }
        }
    }
}
