using System.Collections.Immutable;
using System.Net;
using GaleLb.DataPlane.Addresses;
using GaleLb.DataPlane.Flows;
using GaleLb.DataPlane.Netlink;
using GaleLb.DataPlane.Planning;
using GaleLb.DataPlane.Programs;

namespace GaleLb.DataPlane.Kernel;

/// <summary>
/// Remembers this machine's own addresses. After the start only <see cref="NetworkUpdater"/> changes them, under the main lock and once
/// the maps have them. Readers need no lock.
/// </summary>
internal sealed class LocalAddresses
{
    private readonly OwnAddresses _own = new();
    private readonly DataPlaneOptions _options;
    private readonly ImmutableArray<Link> _publicLinks;
    private readonly TimeProvider _time;
    private volatile LocalBinding _binding;

    /// <exception cref="DataPlaneException">No public interface has an address, and no router is told of any.</exception>
    public LocalAddresses(DataPlaneOptions options, ForwardingLinks links, NetworkSnapshot network, TimeProvider time)
    {
        _options = options;
        _publicLinks = links.Public;
        _time = time;
        PrivateSources = ConfigValue.OwnSources(links.Private, network);
        _binding = Bind(network, moving: null);
        if (_binding.SelfAddresses.IsEmpty && !options.RoutesAddresses)
        {
            throw new DataPlaneException(
                $"interface {string.Join(" or ", options.PublicInterfaces)} has no address for clients to connect to; add one to it. "
                + HostRequirements.WithoutForwarding);
        }
    }

    /// <summary>The addresses and ports with which tables are applied.</summary>
    public LocalBinding Binding
    {
        get => _binding;
        set => _binding = value;
    }

    /// <summary>The addresses of the private interface that NAT and tunnels may use.</summary>
    public ImmutableArray<IPAddress> PrivateSources { get; set; }

    /// <summary>Returns the binding for a state of the network, without the addresses that move between replicas.</summary>
    public LocalBinding Bind(NetworkSnapshot network, MovingAddresses? moving) => new(
        _options.SelfAddresses.IsEmpty
            ? _own.Update(FixedPublicAddresses(network, moving), NowMs())
            : _options.SelfAddresses)
    {
        HostAddresses =
        [
            .. network.Addresses.Where(a => !(_options.RoutesAddresses && RoutedAddresses.MayHaveAdded(a))).Select(a => a.Address)
                .Where(a => !a.IsIPv6LinkLocal && moving?.Known.Contains(a) != true),
        ],
        ControlPorts = _options.ControlPorts,
        ProtectedPorts = _options.ProtectedPorts,
    };

    private IEnumerable<IPAddress> FixedPublicAddresses(NetworkSnapshot network, MovingAddresses? moving) => _publicLinks
        .SelectMany(link => network.AddressesOf(link.Ifindex)).Select(a => a.Address)
        .Where(a => !a.IsIPv6LinkLocal && !a.Equals(Segment.Placeholder) && moving?.Known.Contains(a) != true);

    private long NowMs() => (long)(MonotonicClock.Nanoseconds(_time) / 1_000_000);
}
