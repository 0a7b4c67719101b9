using GaleLb.DataPlane.Netlink;

namespace GaleLb.LoadBalancer.Local;

/// <summary>The subnets of this machine's interfaces. They are read again only after the network has changed.</summary>
internal sealed class InterfaceNetworks
{
    private readonly Func<NetworkSnapshot> _read;
    private volatile Lazy<NetworkSnapshot> _network;

    /// <param name="whenChanged">Registers a callback for changes of the network.</param>
    public InterfaceNetworks(Func<NetworkSnapshot> read, Action<Action> whenChanged)
    {
        _read = read;
        _network = Unread();
        whenChanged(() => _network = Unread());
    }

    /// <summary>Returns the subnets in CIDR notation, without link-local ones and without addresses that have no subnet.</summary>
    public string[] Of(string name) =>
        [.. LocalInterface.Of(_network.Value, name)?.Addresses.Where(a => a.HasSubnet).Select(a => a.Subnet.ToString()).Distinct() ?? []];

    // This mode stores no exception.
    private Lazy<NetworkSnapshot> Unread() => new(_read, LazyThreadSafetyMode.PublicationOnly);
}
