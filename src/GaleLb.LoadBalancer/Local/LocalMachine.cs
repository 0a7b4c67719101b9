using System.Collections.Immutable;
using System.Net;
using GaleLb.DataPlane;
using GaleLb.DataPlane.Addresses;
using GaleLb.DataPlane.Netlink;
using GaleLb.LoadBalancer.Runtime;

namespace GaleLb.LoadBalancer.Local;

/// <summary>The addresses that a replica keeps for itself, and the gateways on its private and public interfaces.</summary>
internal sealed record MachineView(ImmutableArray<IPAddress> Own, ImmutableArray<IPAddress> Gateways)
{
    public static readonly MachineView None = new([], []);

    /// <summary>The addresses on all other interfaces, such as those for management and tunnels.</summary>
    public ImmutableArray<IPAddress> Further { get; init; } = [];

    /// <summary>The private and public interfaces and all others that are up, with their global addresses that do not move.</summary>
    public ImmutableArray<LocalInterface> Interfaces { get; init; } = [];

    /// <summary>The subnets that routes reach on the public interfaces without a gateway, the link-local one of IPv6 included.</summary>
    public ImmutableArray<IPNetwork> PublicRoutes { get; init; } = [];

    public LocalInterface Find(string name) => Interfaces.FirstOrDefault(i => i.Name == name) ?? LocalInterface.None;
}

/// <summary>Keeps the <see cref="MachineView"/> of this replica up to date. Handshakes need it, and must not wait for the kernel.</summary>
internal sealed class LocalMachine(
    IPAddress replicaAddress, DataPlaneOptions options, IServiceAddresses dataPlane, TimeProvider time, ILogger<LocalMachine> log)
    : PeriodicWork(TimeSpan.FromSeconds(5), time, log), IMachineSource
{
    private const int AddressesMax = 256;

    private volatile MachineView _view = MachineView.None;
    private volatile Reading? _last;

    public MachineView View => _view;

    /// <summary>Asks the kernel whether an interface has the address. A recent answer is used again.</summary>
    public bool HasReplicaAddress()
    {
        if (_last is not { } last || Time.GetElapsedTime(last.At) >= TimeSpan.FromSeconds(1))
            _last = last = new Reading(LocalInterface.ReadNetwork(), Time.GetTimestamp());
        return IPAddress.IsLoopback(replicaAddress) || last.Network.Addresses.Any(own => own.Address.Equals(replicaAddress));
    }

    // The kernel can take longer than the thread of the rounds may wait.
    protected override ValueTask RoundAsync(CancellationToken stop)
    {
        _view = Read();
        return ValueTask.CompletedTask;
    }

    private MachineView Read()
    {
        using NetlinkSocket netlink = NetlinkSocket.OpenForChanges();
        NetworkSnapshot network = NetworkSnapshot.Read(netlink);
        string[] names = [options.PrivateInterface, .. options.PublicInterfaces];
        IEnumerable<IPAddress> own = names.SelectMany(name => LocalInterface.Of(network, name)?.Addresses ?? []).Select(a => a.Address);
        IEnumerable<IPAddress> gateways = Gateways.Read()
            .Where(hop => names.Contains(network.Find(hop.Ifindex)?.Name) && !hop.Gateway.IsIPv6LinkLocal).Select(hop => hop.Gateway);
        IEnumerable<IPAddress> further =
            network.Addresses.Where(a => a.IsGlobal && !names.Contains(network.Find(a.Ifindex)?.Name)).Select(a => a.Address);
        IEnumerable<IPAddress> ownAddresses = options.SourceAddresses.Union(own.Except(dataPlane.HeldAddresses)).Take(AddressesMax);
        IEnumerable<InterfaceAddress> fixedAddresses = network.Addresses.Where(a => a.IsGlobal && !a.IsMoving);
        IEnumerable<LocalInterface> interfaces = network.Links.Where(link => link.IsUp || names.Contains(link.Name)).GroupJoin(
            fixedAddresses, link => link.Ifindex, a => a.Ifindex,
            (link, all) => new LocalInterface(link.Name, [.. all.Select(a => new LocalAddress(a.Address, a.PrefixLength))]));
        IEnumerable<IPAddress> furtherAddresses = further.Except(dataPlane.HeldAddresses).Take(AddressesMax);
        return new MachineView([.. ownAddresses], [.. gateways.Distinct().Take(AddressesMax)])
        {
            Further = [.. furtherAddresses],
            Interfaces = [.. interfaces],
            PublicRoutes = ReadPublicRoutes(network),
        };
    }

    /// <summary>Routes to single hosts are left out, because the kernel can add one for a held address itself.</summary>
    private ImmutableArray<IPNetwork> ReadPublicRoutes(NetworkSnapshot network) =>
    [
        .. from routes in AttachedSubnets.Read()
           where network.Find(routes.Key) is { } link && options.PublicInterfaces.Contains(link.Name)
           from subnet in routes
           where new LocalAddress(subnet.BaseAddress, subnet.PrefixLength).HasSubnet
           select subnet,
    ];

    private sealed record Reading(NetworkSnapshot Network, long At);
}
