using System.Collections.Immutable;
using System.Net;
using GaleLb.Configuration.Options;
using GaleLb.Configuration.Schema;
using GaleLb.State.Nodes;

namespace GaleLb.Configuration.Loading;

/// <summary>Checks role and source_addresses in the entries of the quorum, as far as that does not depend on the machine.</summary>
internal sealed class QuorumEntryRules(InterfaceSections interfaces, SectionValues quorum, SectionValues dataPlane)
{
    private const string Sources = ".source_addresses";

    private static readonly ConfigurationKey<ImmutableArray<ReplicaAddress>> Key = LoadBalancerSchema.Quorum.Addresses;

    private readonly ImmutableArray<ReplicaAddress> _entries = quorum.Get(Key);

    public void Check(ImmutableArray<ServiceSection> services, ImmutableArray<NodeDefinition> nodes)
    {
        if (_entries.IsEmpty)
            return;
        if (_entries.All(entry => entry.IsWitness == true))
            quorum.Error(Key, "has only witnesses; expected at least one balancer");
        else if (!quorum.Get(LoadBalancerSchema.Quorum.IsWitness))
            CheckKeyOfDataPlane();
        if (_entries.Length == 1 && quorum.Get(LoadBalancerSchema.Quorum.JoinsOnly))
            quorum.Warn(Key, "has only this replica, so no cluster can add it; with join_only, expected the members too");
        CheckAnnouncement();
        for (int i = 0; i < _entries.Length; i++)
        {
            if (!_entries[i].SourceAddresses.IsEmpty)
                CheckSources(i, services, nodes);
        }
    }

    private void CheckAnnouncement()
    {
        ConfigurationKey<bool> key = LoadBalancerSchema.DataPlane.AnnounceSourceAddresses;
        if (!dataPlane.Get(key) || quorum.Get(LoadBalancerSchema.Quorum.IsWitness))
            return;
        if (interfaces.Public.Failover != AddressFailover.Bgp)
            dataPlane.Warn(key, "is not used, because failover is not \"bgp\"");
        else if (dataPlane.Get(LoadBalancerSchema.DataPlane.SourceAddresses).IsEmpty && _entries.All(e => e.SourceAddresses.IsEmpty))
            dataPlane.Warn(key, "is not used, because there are no source_addresses");
    }

    private void CheckKeyOfDataPlane()
    {
        ConfigurationKey<ImmutableArray<IPAddress>> key = LoadBalancerSchema.DataPlane.SourceAddresses;
        if (_entries.Where(entry => entry.IsWitness != true).All(entry => entry.Contradicts(dataPlane.Get(key))))
            dataPlane.Error(key, $"differs from source_addresses of every balancer in {quorum.PathOf(Key)}; expected them only there");
    }

    private void CheckSources(int item, ImmutableArray<ServiceSection> services, ImmutableArray<NodeDefinition> nodes)
    {
        const int max = LoadBalancerRules.SourceAddressesMax;
        ReplicaAddress entry = _entries[item];
        if (entry.IsWitness == true)
            quorum.Warn(Key, item, "is not used, because a witness forwards nothing", Sources);
        else if (!dataPlane.Get(LoadBalancerSchema.DataPlane.SourceNat))
            quorum.Warn(Key, item, "is not used, because source_nat is \"off\"", Sources);
        if (entry.SourceAddresses.CountBy(address => address.AddressFamily).Any(family => family.Value > max))
        {
            quorum.Error(Key, item, $"has too many addresses; expected at most {max} of each family", Sources);
            return;
        }

        foreach (IPAddress address in entry.SourceAddresses)
        {
            if (FindUser(item, address, services, nodes) is { } user)
                quorum.Error(Key, item, $"{address} is {user}; expected an unused address for each replica", Sources);
        }
    }

    private string? FindUser(int item, IPAddress address, ImmutableArray<ServiceSection> services, ImmutableArray<NodeDefinition> nodes)
    {
        if (_entries.Take(item).FirstOrDefault(other => other.SourceAddresses.Contains(address)) is { } earlier)
            return $"already a source address of replica {earlier}";
        // Without failover, source addresses do not move, and can be ordinary addresses of the replica's machine.
        bool moves = interfaces.Public.Failover != AddressFailover.None;
        if (_entries.FirstOrDefault(other => other.Ip.Equals(address)) is { } owner && (moves || !address.Equals(_entries[item].Ip)))
            return $"the address of replica {owner}";
        if (!moves)
            return null;
        if (services.FirstOrDefault(service => service.Options.Addresses.Contains(address)) is { } taken)
            return $"an address of service \"{taken.Options.Name}\"";
        return nodes.FirstOrDefault(n => n.Addresses.Contains(address)) is { } found ? $"the address of node \"{found.Name}\"" : null;
    }
}
