using System.Collections.Immutable;
using System.Net;
using GaleLb.DataPlane.Netlink;
using GaleLb.DataPlane.NextHops;
using GaleLb.DataPlane.Planning;

namespace GaleLb.DataPlane.Kernel;

/// <summary>Passes each change of this machine's interfaces and addresses to the parts that depend on them.</summary>
internal sealed class NetworkUpdater(
    KernelSetup setup, DataPlaneState state, LinkWriter linkWriter, LocalAddresses local, LeasedAddresses leased, NextHopMonitor nextHops,
    TableWriter tables)
{
    private readonly OwnAddresses _ownPrivate = new();
    private volatile Action? _networkChanged;

    /// <summary>Adds a listener, which is called without the main lock.</summary>
    public void WhenNetworkChanged(Action changed)
    {
        lock (state.Gate)
            _networkChanged += changed;
    }

    /// <summary>Adapts the maps to the network, and applies the table again if this machine's addresses have changed.</summary>
    public void Update(NetworkSnapshot network)
    {
        linkWriter.Write(network);
        if (leased.Moving is not null)
            network = network.WithoutMoving();
        _networkChanged?.Invoke();
        // A recreated interface (ifdown and ifup of a VLAN or bond, a reloaded driver) has no programs, and the maps refer to the old one.
        // A restart repairs both, but only once the interface exists again.
        foreach (Link link in setup.Links.Public.Append(setup.Links.Private))
        {
            if (network.Find(link.Name) is { } now && now.Ifindex != link.Ifindex)
                state.RequireRestart($"interface {link.Name} was recreated and has no packet programs; restart gale-lb to attach them");
        }

        leased.Moving?.SetNetwork(network);
        leased.Sources?.SetNetwork(network);

        // Addresses can change at any time, through router advertisements or DHCP. Services of self use all of them.
        lock (state.Gate)
        {
            if (state.IsStopping)
                return;
            UpdateSources(network);
            LocalBinding next = local.Bind(network, leased.Moving);
            bool hasSameSelf = next.SelfAddresses.ToHashSet().SetEquals(local.Binding.SelfAddresses);
            if (hasSameSelf && next.HostAddresses.SetEquals(local.Binding.HostAddresses))
                return;
            if (state.Table is not null)
                tables.Apply(state.Table, next);
            local.Binding = next;
        }
    }

    /// <summary>Makes NAT and tunnels use the present addresses of the private interface, unless the configuration names others.</summary>
    private void UpdateSources(NetworkSnapshot network)
    {
        if (!setup.Options.SourceAddresses.IsEmpty && !setup.Options.CopyFlows)
            return;
        ImmutableArray<IPAddress> present = ConfigValue.OwnSources(
            setup.Links.Private, leased.Moving is null ? network : network.Without(leased.Moving.Known));
        // The first one of a family is the source of tunnels, so the order must last. Flows may still use an address that is missing.
        ImmutableArray<IPAddress> next = ConfigValue.LimitSources(
            [.. local.PrivateSources.Intersect(present), .. present.Except(local.PrivateSources),
                .. _ownPrivate.Update(present, setup.NowMs()).Except(present)]);
        if (next.IsEmpty || next.SequenceEqual(local.PrivateSources))
            return;
        setup.Maps.ChangeConfig(config => setup.Options.CopyFlows
            ? ConfigValue.WithSources(config, setup.Options, setup.Options.SourceAddresses, next)
            : ConfigValue.WithSources(config, setup.Options, next));
        if (!setup.Options.CopyFlows)
            nextHops.SetSources(NatSources.Found(next));
        local.PrivateSources = next;
    }
}
