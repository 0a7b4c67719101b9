using System.Collections.Immutable;
using System.Net;
using GaleLb.Configuration.Options;
using GaleLb.Configuration.Schema;
using GaleLb.Configuration.Toml;

namespace GaleLb.Configuration.Loading;

/// <summary>Checks rules between keys of lb.toml, except for services.</summary>
internal static class LoadBalancerRules
{
    /// <summary>The size of an array in the packet programs.</summary>
    public const int SourceAddressesMax = 8;

    public static void CheckPrivatePorts(InterfaceSections interfaces, ConfigurationReport report)
    {
        Dictionary<ushort, string> taken = [];
        foreach ((string key, TomlPosition position, ushort port) in interfaces.ControlPorts())
        {
            if (!taken.TryAdd(port, key))
            {
                report.Error(position, key, $"{port} is {taken[port]} as well; expected three different ports");
            }
        }
    }

    public static void CheckHealth(SectionValues health)
    {
        ConfigurationKey<TimeSpan> timeout = LoadBalancerSchema.NodeHealth.ChecksTimeout;
        ConfigurationKey<TimeSpan> forget = LoadBalancerSchema.NodeHealth.ForgetAfter;
        if (!health.IsWrong(timeout) && !health.IsWrong(forget) && health.Get(forget) <= health.Get(timeout))
        {
            health.Error(forget,
                $"{DurationText.Format(health.Get(forget))} is not longer than checks_timeout "
                + $"({DurationText.Format(health.Get(timeout))}); expected to forget a node only after it was found silent");
        }
    }

    public static void CheckQuorum(SectionValues quorum, InterfaceSections interfaces)
    {
        ConfigurationKey<ImmutableArray<ReplicaAddress>> key = LoadBalancerSchema.Quorum.Addresses;
        ImmutableArray<ReplicaAddress> addresses = quorum.Get(key);
        if (!quorum.IsGiven(key))
        {
            return;
        }

        bool isAlone = addresses.Length == 1 && !quorum.Get(LoadBalancerSchema.Quorum.MachineOnly);
        if (isAlone && quorum.Get(LoadBalancerSchema.Quorum.IsWitness))
        {
            quorum.Error(LoadBalancerSchema.Quorum.IsWitness,
                $"\"witness\" is for a replica beside balancers, but {quorum.PathOf(key)} names no other replica; expected their "
                + "addresses too");
        }

        if (addresses.Length % 2 == 0)
        {
            quorum.Warn(key,
                $"{addresses.Length} replicas tolerate the loss of {(addresses.Length - 1) / 2}, as {addresses.Length - 1} would; "
                + "expected an odd number");
        }

        WarnOfSharedAddresses(quorum, key, addresses);
        if (!IsAtAnotherServersPort(quorum, key, addresses, interfaces))
        {
            WarnOfOtherPort(quorum, key, addresses, interfaces);
        }
    }

    public static void CheckDataPlane(SectionValues dataPlane)
    {
        ConfigurationKey addresses = LoadBalancerSchema.DataPlane.SourceAddresses;
        if (!dataPlane.Get(LoadBalancerSchema.DataPlane.SourceNat) && dataPlane.IsGiven(addresses))
        {
            dataPlane.Warn(addresses, "is not used, because source_nat is \"off\"");
        }

        if (dataPlane.Get(LoadBalancerSchema.DataPlane.SourceAddresses).GroupBy(a => a.AddressFamily)
            .Any(family => family.Count() > SourceAddressesMax))
        {
            dataPlane.Error(addresses, $"has too many addresses; expected at most {SourceAddressesMax} of each family");
        }

        ConfigurationKey tunnels = LoadBalancerSchema.DataPlane.TunnelSources;
        if (dataPlane.Get(LoadBalancerSchema.DataPlane.TunnelSources).GroupBy(n => n.BaseAddress.AddressFamily)
            .Any(family => family.Count() > 1))
        {
            dataPlane.Error(tunnels, "has two networks of one family; expected at most one of each");
        }
    }

    private static void WarnOfSharedAddresses(
        SectionValues quorum, ConfigurationKey key, ImmutableArray<ReplicaAddress> addresses)
    {
        Dictionary<string, int> seen = new(StringComparer.Ordinal);
        for (int i = 0; i < addresses.Length; i++)
        {
            if (!IPAddress.IsLoopback(addresses[i].Ip) && !seen.TryAdd(addresses[i].Ip.ToString(), i))
            {
                quorum.Warn(key, i,
                    $"{addresses[i].Ip} is also the address of entry {seen[addresses[i].Ip.ToString()] + 1}; "
                    + "such replicas know themselves only by load_balancer_port and fall together with their machine");
            }
        }
    }

    /// <summary>
    /// Reports an error if all replicas are configured with a port that belongs to another server of gale-lb. A replica listens on the port
    /// of its own entry. Which entry that is depends on the machine, and other replicas can use other ports, so that a single wrong port is
    /// no error.
    /// </summary>
    private static bool IsAtAnotherServersPort(
        SectionValues quorum, ConfigurationKey key, ImmutableArray<ReplicaAddress> addresses, InterfaceSections interfaces)
    {
        ushort port = interfaces.Private.LoadBalancerPort;
        ILookup<ushort, string> others = interfaces.ControlPorts().Where(p => p.Port != port).ToLookup(p => p.Port, p => p.Key);
        if (!addresses.All(a => others.Contains(a.Port)))
        {
            return false;
        }

        quorum.Error(
            key, 0, $"{addresses[0].Port} is {others[addresses[0].Port].First()} as well; expected load_balancer_port ({port})", ".port");
        return true;
    }

    private static void WarnOfOtherPort(
        SectionValues quorum, ConfigurationKey key, ImmutableArray<ReplicaAddress> addresses, InterfaceSections interfaces)
    {
        ushort port = interfaces.Private.LoadBalancerPort;
        // Replicas that share an address each have their own load_balancer_port.
        int other = addresses.ToList().FindIndex(a => a.Port != port && addresses.Count(b => b.Ip.Equals(a.Ip)) == 1);
        if (other >= 0)
        {
            quorum.Warn(
                key, other, $"{addresses[other].Port} is not load_balancer_port ({port}); the replica with this address listens on both",
                ".port");
        }
    }
}
