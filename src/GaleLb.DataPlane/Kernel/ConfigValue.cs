using System.Collections.Immutable;
using System.Net;
using GaleLb.DataPlane.Layout;
using GaleLb.DataPlane.Netlink;
using GaleLb.DataPlane.Programs;
using GaleLb.State.Forwarding;

namespace GaleLb.DataPlane.Kernel;

/// <summary>Creates the value of the map config and the control ports from the options. Pure.</summary>
public static class ConfigValue
{
    /// <summary>
    /// A closed flow must outlast its node's TIME_WAIT, or the next client at its port may wait for a second. Linux ends those 60 s up to
    /// 5.12 s late, and the time stamp of a flow is up to 1 s early.
    /// </summary>
    private const double TimeWaitMargin = 1.125;

    /// <param name="publicLinks">The interfaces of the clients.</param>
    /// <param name="privateLink">The interface of the nodes; may be one of them.</param>
    /// <param name="sources">NAT source addresses, of either family.</param>
    /// <param name="tunnelSources">Outer source addresses of L3, unless the options name some. Null: <paramref name="sources"/>.</param>
    public static GaleConfig Build(
        DataPlaneOptions options, ImmutableArray<Link> publicLinks, Link privateLink, ImmutableArray<IPAddress> sources, PortRange ports,
        ImmutableArray<IPAddress>? tunnelSources = null)
    {
        GaleConfig config = new()
        {
            Flags = (options.SourceNat ? GaleConfigFlag.None : GaleConfigFlag.NoSourceNat)
                | (options.DeadMan is null ? GaleConfigFlag.None : GaleConfigFlag.DeadMan)
                | (options.ClampMss ? GaleConfigFlag.ClampMss : GaleConfigFlag.None),
            PrivateIfindex = (uint)privateLink.Ifindex,
            PortFirst = ports.First,
            PortLast = ports.Last,
            OnNodeFailure = options.OnNodeFailure,
            OnNoNodes = options.OnNoNodes,
            OnNoFlow = options.OnNoFlow,
        };
        config = WithSources(WithPublic(config, publicLinks), options, sources, tunnelSources);
        FlowTimeoutOptions timeouts = options.Timeouts;
        foreach ((GaleFlowState state, TimeSpan timeout) in new[]
                 {
                     (GaleFlowState.SynSent, timeouts.SynSent),
                     (GaleFlowState.SynReceived, timeouts.SynReceived),
                     (GaleFlowState.Established, timeouts.Established),
                     (GaleFlowState.Fin, timeouts.Fin),
                     (GaleFlowState.TimeWait, timeouts.TimeWait * TimeWaitMargin),
                     (GaleFlowState.Closed, timeouts.Closed),
                     (GaleFlowState.UdpOneWay, timeouts.UdpOneWay),
                     (GaleFlowState.Udp, timeouts.Udp),
                 })
        {
            config.TimeoutMs[(int)state] = (uint)Math.Clamp(timeout.TotalMilliseconds, 1, int.MaxValue);
        }

        return config;
    }

    /// <summary>Returns a configuration for the present state of the public interfaces.</summary>
    public static GaleConfig WithPublic(GaleConfig config, ImmutableArray<Link> links) =>
        config with { PublicIfindex = (uint)PublicLinks.FirstWorking(links).Ifindex, PublicMtu = links.Min(link => link.Mtu) };

    /// <summary>Returns a configuration with other source addresses. The parameters are those of <see cref="Build"/>.</summary>
    public static GaleConfig WithSources(
        GaleConfig config, DataPlaneOptions options, ImmutableArray<IPAddress> sources, ImmutableArray<IPAddress>? tunnelSources = null)
    {
        (config.SourceV4Count, config.SourceV6Count) = (0, 0);
        (config.TunnelSourceV4, config.TunnelSourceV6) = (default, default);
        foreach (IPAddress source in sources)
        {
            GaleAddress address = GaleAddress.From(source);
            if (address.IsIPv4)
            {
                config.SourceV4[config.SourceV4Count++] = address;
            }
            else
            {
                config.SourceV6[config.SourceV6Count++] = address;
            }
        }

        foreach (GaleAddress address in (tunnelSources ?? sources).Select(GaleAddress.From))
        {
            if (address.IsIPv4 && config.TunnelSourceV4.IsZero)
                config.TunnelSourceV4 = address;
            if (!address.IsIPv4 && config.TunnelSourceV6.IsZero)
                config.TunnelSourceV6 = address;
        }

        foreach (IPNetwork network in options.TunnelSources)
        {
            GaleAddress address = GaleAddress.From(network.BaseAddress);
            // 32 bits are enough: nothing that distributes packets by address distinguishes more.
            byte bits = (byte)Math.Min(32, (address.IsIPv4 ? 32 : 128) - network.PrefixLength);
            if (address.IsIPv4)
                (config.TunnelSourceV4, config.TunnelBitsV4) = (address, bits);
            else
                (config.TunnelSourceV6, config.TunnelBitsV6) = (address, bits);
        }

        return config;
    }

    /// <summary>Returns the NAT source addresses: the configured ones, or the global addresses of the private interface.</summary>
    /// <exception cref="DataPlaneException">There is no address, a configured one is not on this machine, or a family has too
    /// many.</exception>
    public static ImmutableArray<IPAddress> Sources(DataPlaneOptions options, Link privateLink, NetworkSnapshot network)
    {
        ImmutableArray<IPAddress> sources = options.SourceAddresses;
        if (sources.IsEmpty)
        {
            sources = OwnSources(privateLink, network);
            return !sources.IsEmpty ? sources : throw new DataPlaneException(
                $"interface {privateLink.Name} has no address to reach nodes from; add one to it, or set source_addresses. "
                + HostRequirements.WithoutForwarding);
        }

        foreach (IPAddress source in sources)
        {
            bool isHere = network.Addresses.Any(a => a.Address.Equals(source));
            if (isHere && options.CopyFlows)
            {
                throw new DataPlaneException(
                    $"source_addresses: {source} is an address of this machine, but with failover it moves between replicas; expected one "
                    + "that no machine has");
            }

            if (!isHere && !options.CopyFlows)
            {
                throw new DataPlaneException(
                    $"source_addresses: {source} is not an address of this machine, so replies of nodes would be lost");
            }
        }

        return sources.GroupBy(s => s.AddressFamily).Any(family => family.Count() > GaleLimit.SourcesMax)
            ? throw new DataPlaneException($"source_addresses: expected at most {GaleLimit.SourcesMax} addresses of each family")
            : sources;
    }

    /// <summary>The addresses of this machine that nodes can reach.</summary>
    public static ImmutableArray<IPAddress> OwnSources(Link privateLink, NetworkSnapshot network) =>
        LimitSources(network.AddressesOf(privateLink.Ifindex).Where(a => a.IsGlobal).Select(a => a.Address));

    /// <summary>Returns as many addresses of each family as the programs can use, the first ones.</summary>
    public static ImmutableArray<IPAddress> LimitSources(IEnumerable<IPAddress> addresses) =>
        [.. addresses.GroupBy(a => a.AddressFamily).SelectMany(family => family.Take(GaleLimit.SourcesMax))];

    public static GaleControlPorts ControlPorts(DataPlaneOptions options)
    {
        GaleControlPorts ports = default;
        foreach (ushort port in options.ProtectedPorts)
        {
            ports.Tcp.Add(port);
            ports.Udp.Add(port);
        }

        foreach (ushort port in options.ControlPorts)
            ports.Tcp.Add(port);
        return ports;
    }
}
