using System.Collections.Immutable;
using System.Net;
using GaleLb.Configuration.Schema;
using GaleLb.State.Forwarding;
using GaleLb.State.Nodes;
using GaleLb.State.Services;

namespace GaleLb.Configuration.Loading;

/// <summary>Converts the <c>[[nodes]]</c> sections, and checks rules between them and other sections.</summary>
internal static class NodeSections
{
    /// <returns>The nodes and sources that are complete. For the others, errors were already reported.</returns>
    public static (ImmutableArray<NodeDefinition> Nodes, ImmutableArray<NodeSource> Sources) Read(
        IEnumerable<SectionValues> sections, ImmutableArray<ServiceSection> services, SectionValues quorum, SectionValues security)
    {
        Dictionary<string, SectionValues> names = new(StringComparer.Ordinal);
        List<(NodeDefinition Node, SectionValues Section)> nodes = [];
        ImmutableArray<NodeSource>.Builder sources = ImmutableArray.CreateBuilder<NodeSource>();
        HashSet<string> serviceNames = [.. services.Select(service => service.Options.Name)];
        foreach (SectionValues section in sections)
        {
            CheckOrigin(section);
            CheckServices(section, serviceNames);
            if (!section.IsGiven(LoadBalancerSchema.Nodes.Name))
            {
                continue;
            }

            string name = section.Get(LoadBalancerSchema.Nodes.Name);
            CheckName(section, name, names);
            ushort port = section.Get(LoadBalancerSchema.Nodes.Port), weight = (ushort)section.Get(LoadBalancerSchema.Nodes.Weight);
            uint maxConnections = (uint)section.Get(LoadBalancerSchema.Nodes.MaxConnections);
            ImmutableArray<string> served = NodeDescription.Canonical(
                [.. section.Get(LoadBalancerSchema.Nodes.Services), .. section.Get(LoadBalancerSchema.Nodes.OtherServices)]);
            if (section.IsGiven(LoadBalancerSchema.Nodes.Ip))
            {
                NodeDefinition node = new(name, section.Get(LoadBalancerSchema.Nodes.Ip), port, weight, served)
                {
                    MaxConnections = maxConnections,
                };
                CheckLimit(section, node, services);
                CheckAddress(section, node.Address, quorum, security);
                nodes.Add((node, section));
                if (nodes.Count == ForwardingTable.NodesMax)
                {
                    section.Error(LoadBalancerSchema.Nodes.Name, $"is one node too many; expected at most {ForwardingTable.NodesMax - 1}");
                }
            }
            else if (section.IsGiven(LoadBalancerSchema.Nodes.Dns) || section.IsGiven(LoadBalancerSchema.Nodes.File))
            {
                bool isFile = section.IsGiven(LoadBalancerSchema.Nodes.File);
                NodeSource source = new(
                    name, section.Get(isFile ? LoadBalancerSchema.Nodes.File : LoadBalancerSchema.Nodes.Dns),
                    section.Get(LoadBalancerSchema.Nodes.NameServers), port, weight, served)
                {
                    MaxConnections = maxConnections,
                    UsesMachineServers = !isFile && !section.IsWritten(LoadBalancerSchema.Nodes.NameServers),
                    Family = section.Get(LoadBalancerSchema.Nodes.Family),
                    HoldMs = (long)section.Get(LoadBalancerSchema.Nodes.Hold).TotalMilliseconds,
                };
                CheckLimit(section, source.Define(IPAddress.Loopback, port, weight), services);
                if (name.Length > NodeSource.NameMax)
                {
                    section.Error(
                        LoadBalancerSchema.Nodes.Name,
                        $"has {name.Length} characters; expected at most {NodeSource.NameMax}, because addresses follow it");
                }

                sources.Add(source);
                if (sources.Count == NodeSource.SourcesMax + 1)
                {
                    section.Error(
                        LoadBalancerSchema.Nodes.Name,
                        $"is one section with dns or file too many; expected at most {NodeSource.SourcesMax}");
                }
            }
        }

        if (NodeCollision.Find(services.Select(s => s.Options), nodes.Select(n => n.Node)) is { } collision)
        {
            nodes.Last(n => ReferenceEquals(n.Node, collision.Node)).Section.Error(LoadBalancerSchema.Nodes.Ip, collision.Message);
        }

        return ([.. nodes.Select(n => n.Node)], sources.DrainToImmutable());
    }

    /// <summary>Checks that exactly one key says where the nodes are.</summary>
    private static void CheckOrigin(SectionValues section)
    {
        ConfigurationKey[] origins = [LoadBalancerSchema.Nodes.Ip, LoadBalancerSchema.Nodes.Dns, LoadBalancerSchema.Nodes.File];
        ConfigurationKey[] given = [.. origins.Where(section.IsWritten)];
        ImmutableArray<IPEndPoint> servers = section.Get(LoadBalancerSchema.Nodes.NameServers);
        if (given.Length == 0)
        {
            section.Error(LoadBalancerSchema.Nodes.Ip, "is missing; expected an IP address, or dns or file");
        }
        else if (given.Length > 1)
        {
            section.Error(given[1], $"cannot be used with {given[0].Name}; expected one of them");
        }
        else if (given[0] != LoadBalancerSchema.Nodes.Dns)
        {
            ConfigurationKey[] keys =
                [LoadBalancerSchema.Nodes.NameServers, LoadBalancerSchema.Nodes.Family, LoadBalancerSchema.Nodes.Hold];
            foreach (ConfigurationKey key in keys.Where(section.IsWritten))
            {
                section.Error(key, "is only for dns, which is missing");
            }
        }
        else if (servers.Length > NodeSource.NameServersMax)
        {
            section.Error(
                LoadBalancerSchema.Nodes.NameServers, $"has {servers.Length} servers; expected at most {NodeSource.NameServersMax}");
        }
    }

    private static void CheckName(SectionValues section, string name, Dictionary<string, SectionValues> seen)
    {
        ConfigurationKey key = LoadBalancerSchema.Nodes.Name;
        if (!seen.TryAdd(name, section))
        {
            section.Error(
                key, $"{name} is already the name of the node on line {seen[name].PositionOf(key).Line}; expected every name once");
        }
    }

    private static void CheckAddress(SectionValues section, IPAddress address, SectionValues quorum, SectionValues security)
    {
        if (address.IsIPv6LinkLocal)
        {
            section.Error(
                LoadBalancerSchema.Nodes.Ip,
                $"{address} is a link-local address, which is not unique; expected another address of the node");
        }

        if (IPAddress.IsLoopback(address))
        {
            section.Error(LoadBalancerSchema.Nodes.Ip, $"{address} is every machine's own address; expected the address of the node");
        }

        if (quorum.Get(LoadBalancerSchema.Quorum.Addresses).Any(replica => replica.Ip.Equals(address)))
        {
            section.Error(LoadBalancerSchema.Nodes.Ip,
                $"{address} is a replica's own address ({quorum.PathOf(LoadBalancerSchema.Quorum.Addresses)}); expected the address of "
                + "another machine");
        }

        ImmutableArray<IPNetwork> allowed = security.Get(LoadBalancerSchema.Security.AllowedNodes);
        if (!allowed.IsEmpty && !allowed.Any(network => network.Contains(address)))
        {
            section.Error(LoadBalancerSchema.Nodes.Ip,
                $"{address} is in none of the networks of {security.PathOf(LoadBalancerSchema.Security.AllowedNodes)}; expected an "
                + $"address in {string.Join(" or ", allowed)}");
        }
    }

    private static void CheckLimit(SectionValues section, NodeDefinition node, ImmutableArray<ServiceSection> services)
    {
        if (node.FindLimitObstacle(services.Select(s => s.Options)) is { } obstacle)
        {
            // No error, because an export has such a node after its service was changed.
            section.Warn(LoadBalancerSchema.Nodes.MaxConnections, obstacle);
        }
    }

    private static void CheckServices(SectionValues section, HashSet<string> known)
    {
        ImmutableArray<string> named = section.Get(LoadBalancerSchema.Nodes.Services);
        for (int i = 0; i < named.Length; i++)
        {
            if (!known.Contains(named[i]))
            {
                string hint = section.ReportsErrors ? UnknownKey.Hint(named[i], [.. known]) : "";
                section.Error(LoadBalancerSchema.Nodes.Services, i, $"no service is named \"{named[i]}\"; {hint}");
            }
        }
    }
}
