using System.Collections.Immutable;
using GaleLb.State.Addresses;
using GaleLb.State.Forwarding;
using GaleLb.State.Nodes;
using GaleLb.State.Pools;
using GaleLb.State.Services;

namespace GaleLb.State.Settings;

/// <summary>
/// The part of a configuration file that must be the same on all replicas. Replicas compare it with the baseline in the log.
/// </summary>
public sealed record ClusterSettings(NodeHealthSettings NodeHealth, ImmutableArray<ServiceDefinition> Services)
{
    /// <summary>Nodes that send no heartbeats.</summary>
    public ImmutableArray<NodeDefinition> Nodes { get; init; } = [];

    /// <summary>Names in DNS and files with the addresses of further nodes.</summary>
    public ImmutableArray<NodeSource> Sources { get; init; } = [];

    public ImmutableArray<AddressPool> Pools { get; init; } = [];

    public ImmutableArray<FloatingDefinition> Floating { get; init; } = [];

    internal bool HasNodes => !Nodes.IsEmpty || !Sources.IsEmpty;

    /// <summary>The first state version that can store these settings.</summary>
    public uint StateVersionMin => Math.Max(
        Math.Max(ServicesVersionMin, HasNodes ? NodesVersionMin : 1),
        Math.Max(Pools.IsEmpty ? 1 : Pools.Max(p => p.StateVersionMin), Floating.IsEmpty ? 1 : Floating.Max(f => f.StateVersionMin)));

    private uint NodesVersionMin => NodeVersions.Max();

    private IEnumerable<uint> NodeVersions => Nodes.Select(n => n.StateVersionMin).Concat(Sources.Select(s => s.StateVersionMin));

    private uint ServicesVersionMin =>
        Math.Max(
            Services.IsEmpty ? 1 : Services.Max(s => s.StateVersionMin),
            Rows > ForwardingTable.AddressesMaxIn(1) ? StateVersions.ManyAddresses : 1);

    private int Rows => Services.Sum(s => s.Rows);

    /// <summary>Returns the settings as a state version can store them, without the definitions that need a later one.</summary>
    public ClusterSettings For(uint stateVersion)
    {
        if (stateVersion >= StateVersionMin)
            return SpelledFor(stateVersion);
        int rows = 0;
        IEnumerable<ServiceDefinition> services = Services.Select(s => s.For(stateVersion)).OfType<ServiceDefinition>()
            .TakeWhile(s => (rows += s.Rows) <= ForwardingTable.AddressesMaxIn(stateVersion));
        return this with
        {
            Services = [.. services],
            Nodes = [.. Nodes.Where(n => stateVersion >= n.StateVersionMin)],
            Sources = [.. Sources.Where(s => stateVersion >= s.StateVersionMin)],
            Pools = [.. Pools.Where(p => stateVersion >= p.StateVersionMin)],
            Floating = [.. Floating.Where(f => stateVersion >= f.StateVersionMin)],
        };
    }

    /// <inheritdoc cref="ServiceDefinition.SpelledFor"/>
    public ClusterSettings SpelledFor(uint stateVersion) => Services.All(s => ReferenceEquals(s, s.SpelledFor(stateVersion)))
        ? this
        : this with { Services = [.. Services.Select(s => s.SpelledFor(stateVersion))] };

    /// <summary>Returns the invalid key and the reason; null if the settings are valid.</summary>
    /// <param name="mayNameOthers">Whether nodes may name services that these settings do not have.</param>
    public (string Field, string Message)? Check(uint stateVersion = ClusterState.StateVersionMax, bool mayNameOthers = false)
    {
        if (NodeHealth.Check() is { } health)
            return health;
        // Checked first, because the loop below compares all pairs of services.
        int rowsMax = ForwardingTable.AddressesMaxIn(stateVersion);
        if (Rows > rowsMax)
            return ("services", $"services can have at most {rowsMax} addresses in total, not {Rows}");
        if (Services.Length > ForwardingTable.ServicesMax)
            return ("services", $"at most {ForwardingTable.ServicesMax} services are possible, not {Services.Length}");
        for (int i = 0; i < Services.Length; i++)
        {
            if (Services[i].Check(stateVersion) is { } service)
                return ($"services.{Services[i].Name}.{service.Field}", service.Message);
            for (int j = 0; j < i; j++)
            {
                if (Services[i].Name == Services[j].Name)
                    return ($"services.{Services[i].Name}.name", "another service has this name");
                if (ServiceCollision.Find(Services[i], Services[j]) is { } where)
                    return ($"services.{Services[i].Name}.port", $"service {Services[j].Name} is already at {where}");
            }
        }
        return CheckNodes(mayNameOthers) ?? AddressPool.Check(Pools) ?? FloatingDefinition.Check(Floating);
    }

    private (string Field, string Message)? CheckNodes(bool mayNameOthers)
    {
        HashSet<string> services = [.. Services.Select(s => s.Name)], names = new(StringComparer.Ordinal);
        foreach (NodeDefinition node in Nodes)
        {
            if (node.Check() is { } wrong)
                return ($"nodes.{node.Name}.{wrong.Field}", wrong.Message);
            if (!names.Add(node.Name))
                return ($"nodes.{node.Name}.name", "another node has this name");
            if (!mayNameOthers && node.Services.FirstOrDefault(s => !services.Contains(s)) is { } unknown)
                return ($"nodes.{node.Name}.services", $"no service is named '{unknown}'");
        }
        if (Sources.Length > NodeSource.SourcesMax)
            return ("nodes", $"at most {NodeSource.SourcesMax} nodes with host, dns or file are possible, not {Sources.Length}");
        foreach (NodeSource source in Sources)
        {
            if (source.Check() is { } wrong)
                return ($"nodes.{source.Name}.{wrong.Field}", wrong.Message);
            if (!names.Add(source.Name))
                return ($"nodes.{source.Name}.name", "another node has this name");
            if (!mayNameOthers && source.Services.FirstOrDefault(s => !services.Contains(s)) is { } unknown)
                return ($"nodes.{source.Name}.services", $"no service is named '{unknown}'");
        }
        return NodeCollision.Find(Services, Nodes) is { } collision ? ($"nodes.{collision.Node.Name}.port", collision.Message) : null;
    }
}
