using System.Net;
using System.Net.Sockets;
using GaleLb.DataPlane.Native;
using GaleLb.DataPlane.Netlink;

namespace GaleLb.DataPlane.Addresses;

/// <summary>An interface on which moving addresses are announced and watched. Only <see cref="SetNetwork"/> is thread-safe.</summary>
internal sealed class Segment : IDisposable
{
    private readonly FrameSocket? _frames;
    private volatile Link _link;
    private volatile bool _exists;
    private volatile InterfaceAddress[] _own = [];

    /// <param name="network">Without the addresses that move.</param>
    /// <exception cref="BpfException">The kernel refused.</exception>
    public Segment(Link link, NetworkSnapshot network, bool isWatched)
    {
        _link = link;
        SetNetwork(network);
        if (link.IsHeaderless)
            return;
        _frames = FrameSocket.Open(link.Ifindex);
        try
        {
            Watch = isWatched ? new ConflictWatch(link, network) : null;
        }
        catch
        {
            _frames.Dispose();
            throw;
        }
    }

    /// <summary>A loopback address, which no other machine can need; see <see cref="KeepRoutes"/>.</summary>
    public static IPAddress Placeholder { get; } = IPAddress.Parse("127.0.0.8");

    public int Ifindex => _link.Ifindex;

    public string Name => _link.Name;

    public bool Exists => _exists;

    public ConflictWatch? Watch { get; }

    /// <summary>The addresses that do not move.</summary>
    public IReadOnlyList<InterfaceAddress> Own => _own;

    /// <param name="network">Without the addresses that move.</param>
    public void SetNetwork(NetworkSnapshot network)
    {
        Link? present = network.Find(Ifindex);
        (_link, _exists) = (present ?? _link, present is not null);
        _own = [.. network.AddressesOf(Ifindex)];
        Watch?.SetNetwork(network);
    }

    /// <summary>Asks the kernel, which may send the notification of a lost link a second late.</summary>
    public bool HasLink(NetlinkSocket requests)
    {
        bool hasCarrier = false;
        try
        {
            requests.Request(
                NetlinkRequests.GetLink(Ifindex), (in NetlinkMessage m) => hasCarrier = Link.Parse(m.Payload) is { HasCarrier: true },
                $"read the state of {Name}");
        }
        catch (BpfException e) when (e.Errno == Errno.ENODEV)
        {
            return false; // It was removed.
        }

        return hasCarrier;
    }

    /// <summary>
    /// Gives the interface an IPv4 address if it has none. Linux deletes the IPv4 routes of an interface with its last address, which would
    /// be a moving one. For the same reason, this one is never removed. It has the scope of the host, so no packet comes from it.
    /// </summary>
    /// <exception cref="BpfException">The kernel refused.</exception>
    public void KeepRoutes(NetlinkSocket requests)
    {
        if (Array.Exists(_own, own => own.Address.AddressFamily == AddressFamily.InterNetwork))
            return;
        TimeSpan forever = TimeSpan.FromSeconds(uint.MaxValue);
        requests.Request(
            NetlinkRequests.PutAddress(Ifindex, Placeholder, forever, isHostOnly: true), static (in NetlinkMessage _) => { },
            $"add the address {Placeholder} to {Name}");
    }

    /// <exception cref="BpfException">The interface is down, or the kernel refused.</exception>
    public void Announce(IPAddress address) => _frames?.Send(Announcement.Frame(address, _link.Mac));

    /// <summary>Looks for conflicts. Returns what went wrong, or null.</summary>
    public string? RunWatch(TimeSpan now)
    {
        try
        {
            Watch?.Run(now);
            return null;
        }
        catch (BpfException e)
        {
            return e.Message;
        }
    }

    public void Dispose()
    {
        _frames?.Dispose();
        Watch?.Dispose();
    }
}
