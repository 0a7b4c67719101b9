using System.Collections.Immutable;
using System.Net;
using GaleLb.Configuration.Options;
using GaleLb.Configuration.Schema;
using GaleLb.Configuration.Toml;
using GaleLb.State.Forwarding;
using GaleLb.State.Services;

namespace GaleLb.Configuration.Loading;

/// <summary>Reads the sections of the private and the public interface, in the current and the old format of the file.</summary>
internal sealed class InterfaceSections(SectionValues privateSide, SectionValues publicSide, bool isLocal)
{
    public PrivateInterfaceOptions Private => new(
        privateSide.Get(NodePortKey),
        privateSide.Get(LoadBalancerSchema.PrivateInterface.ApiPort),
        privateSide.Get(LoadBalancerSchema.PrivateInterface.LoadBalancerPort),
        privateSide.Get(isLocal ? LoadBalancerSchema.Local.NodesInterfaceName : LoadBalancerSchema.PrivateInterface.InterfaceName));

    public PublicInterfaceOptions Public => new(
        PublicNames[0],
        publicSide.Get(LoadBalancerSchema.PublicInterface.Failover),
        publicSide.Get(LoadBalancerSchema.PublicInterface.WithoutQuorum))
    {
        FurtherNames = PublicNames[1..],
        RefusesOtherPorts = publicSide.IsGiven(LoadBalancerSchema.PublicInterface.RefuseOtherPorts)
            ? publicSide.Get(LoadBalancerSchema.PublicInterface.RefuseOtherPorts)
            : null,
    };

    /// <summary>Whether the section of the public interface has a key of its own service.</summary>
    public bool NamesService => ServiceKeys.Any(publicSide.IsWritten);

    private ConfigurationKey[] ServiceKeys =>
    [
        ClientsPortKey, LoadBalancerSchema.PublicInterface.Addresses,
        LoadBalancerSchema.PublicInterface.Forwarding, LoadBalancerSchema.PublicInterface.Protocols,
    ];

    private ImmutableArray<string> PublicNames =>
        publicSide.Get(isLocal ? LoadBalancerSchema.Local.ClientsInterfaceName : LoadBalancerSchema.PublicInterface.InterfaceName);

    private ConfigurationKey<ushort> NodePortKey =>
        isLocal ? LoadBalancerSchema.Local.NodePort : LoadBalancerSchema.PrivateInterface.NodePort;

    private ConfigurationKey<ushort> ClientsPortKey =>
        isLocal ? LoadBalancerSchema.Local.ClientsPort : LoadBalancerSchema.PublicInterface.ClientsPort;

    /// <param name="isWitness">Whether the replica needs no public interface.</param>
    public static InterfaceSections Read(FileSections file, bool isWitness, ConfigurationReport report)
    {
        ConfigurationSection local = LoadBalancerSchema.Local.Section;
        ConfigurationSection privateSide = LoadBalancerSchema.PrivateInterface.Section;
        ConfigurationSection publicSide = LoadBalancerSchema.PublicInterface.Section;
        bool hasBoth = file.Has(privateSide) || file.Has(publicSide);
        if (file.Has(local) && !hasBoth)
        {
            SectionValues values = file.Read(local, isWitness ? LoadBalancerSchema.Local.ClientsInterfaceName : null);
            return new InterfaceSections(values, values, isLocal: true);
        }

        if (file.Has(local))
        {
            ConfigurationSection other = file.Has(privateSide) ? privateSide : publicSide;
            report.Error(file.PositionOf(local), local.Name,
                $"cannot be combined with {other.Header} (line {file.PositionOf(other).Line}); expected either [local], or "
                + $"{privateSide.Header} and {publicSide.Header}: they define the same settings");
            file.Read(local);
        }

        return new InterfaceSections(
            file.Read(privateSide), file.Read(publicSide, isWitness ? LoadBalancerSchema.PublicInterface.InterfaceName : null),
            isLocal: false);
    }

    /// <summary>The ports on which this replica itself listens, with their keys, in the order of the schema.</summary>
    public IEnumerable<(string Key, TomlPosition Position, ushort Port)> ControlPorts()
    {
        ConfigurationKey<ushort>[] keys =
            [NodePortKey, LoadBalancerSchema.PrivateInterface.ApiPort, LoadBalancerSchema.PrivateInterface.LoadBalancerPort];
        return keys
            .Where(k => !privateSide.IsWrong(k))
            .Select(k => (privateSide.PathOf(k), privateSide.PositionOf(k), privateSide.Get(k)));
    }

    /// <summary>The services that the section of the public interface defines: one for each of its protocols.</summary>
    public ImmutableArray<ServiceSection> DefaultServices()
    {
        if (publicSide.IsWrong(ClientsPortKey))
        {
            return [];
        }

        ushort port = publicSide.Get(ClientsPortKey);
        ImmutableArray<IPAddress> addresses = publicSide.Get(LoadBalancerSchema.PublicInterface.Addresses);
        ForwardingMode forwarding = publicSide.Get(LoadBalancerSchema.PublicInterface.Forwarding);
        return
        [
            .. publicSide.Get(LoadBalancerSchema.PublicInterface.Protocols).Select((protocol, i) => new ServiceSection(
                new ServiceDefinition(NameOf(protocol, i), addresses, port, protocol, forwarding, HashPolicy.FiveTuple, port),
                publicSide, ClientsPortKey, LoadBalancerSchema.PublicInterface.Addresses, LoadBalancerSchema.PublicInterface.Forwarding)),
        ];

        static string NameOf(Protocol protocol, int position)
        {
            if (position == 0)
            {
                return "default";
            }

            return protocol == Protocol.Udp ? "default-udp" : "default-tcp";
        }
    }

    /// <summary>Checks what failover needs: service addresses that belong to no replica, and packet programs.</summary>
    public void CheckFailover(ImmutableArray<ServiceSection> services, SectionValues quorum, SectionValues dataPlane, bool hasFloating)
    {
        ConfigurationKey<AddressFailover> key = LoadBalancerSchema.PublicInterface.Failover;
        AddressFailover failover = publicSide.Get(key);
        if (failover == AddressFailover.None)
        {
            return;
        }

        string name = failover == AddressFailover.Arp ? "\"arp\"" : "\"bgp\"";
        if (dataPlane.Get(LoadBalancerSchema.DataPlane.Mode) == XdpMode.Off)
        {
            publicSide.Error(key,
                $"{name} needs the packet programs, but {dataPlane.PathOf(LoadBalancerSchema.DataPlane.Mode)} is \"off\"; expected "
                + "\"none\"");
        }

        if (!hasFloating && !services.IsEmpty && services.All(s => s.Options.Addresses.IsEmpty && !s.Section.IsWrong(s.AddressesKey)))
        {
            // Commands and groups can add such services later. But the service of this section is hardly meant to be the only one.
            Action<ConfigurationKey, string> report = services[0].Section == publicSide ? publicSide.Error : publicSide.Warn;
            report(key, $"{name} is for service addresses, but no service has any; expected a service with addresses, or services = []");
        }

        ConfigurationKey<ImmutableArray<IPAddress>> sources = LoadBalancerSchema.DataPlane.SourceAddresses;
        ServiceValidation.CheckNoReplicas(
            dataPlane, sources, dataPlane.Get(sources), quorum,
            $", which cannot move between replicas (failover = {name}); expected one that no machine has");

        if (failover == AddressFailover.Bgp)
        {
            ServiceValidation.WarnOfSeparateChoices(services);
        }

        // L2 and L3 are checked in any case.
        foreach (ServiceSection service in services.Where(s => s.Options.Forwarding == ForwardingMode.L4).DistinctBy(s => s.Section))
        {
            ServiceValidation.CheckNoReplicas(
                service, quorum, $", which cannot move between replicas (failover = {name}); expected another address");
        }
    }

    /// <inheritdoc cref="LoadBalancerOptions.UnusedAddresses"/>
    public ImmutableArray<IPAddress> FindUnusedAddresses(ImmutableArray<ServiceSection> services) =>
        publicSide.Get(LoadBalancerSchema.PublicInterface.Failover) == AddressFailover.None
            ? []
            : [.. publicSide.Get(LoadBalancerSchema.PublicInterface.Addresses).Except(services.SelectMany(s => s.Options.Addresses))];

    public void WarnOfReplacedService(ImmutableArray<ServiceSection> services)
    {
        foreach (ConfigurationKey key in ServiceKeys.Where(publicSide.IsGiven))
        {
            string effect = key == LoadBalancerSchema.PublicInterface.Addresses && FindUnusedAddresses(services) is [_, ..] unused
                ? $", so no replica answers at {string.Join(", ", unused)}; move the key into a service"
                : "";
            publicSide.Warn(key, $"is not used, because [[services]] replaces this service{effect}");
        }
    }
}
