using System.Collections.Immutable;
using System.Net;
using System.Net.Sockets;
using GaleLb.DataPlane.Layout;
using GaleLb.DataPlane.Native;
using GaleLb.DataPlane.Netlink;

namespace GaleLb.DataPlane.Addresses;

/// <summary>
/// Finds other machines that answer for the addresses that this replica holds on one interface. It listens to announcements, and asks by
/// ARP and neighbour discovery. Not thread-safe, but for <see cref="Conflicts"/> and <see cref="SetNetwork"/>.
/// </summary>
internal sealed class ConflictWatch : IDisposable
{
    private static readonly TimeSpan ReadInterval = TimeSpan.FromMilliseconds(250);

    private readonly Link _link;
    private readonly NeighbourSocket _socket;
    private volatile NetworkSnapshot _network;
    private ImmutableArray<AddressConflict> _conflicts = [];
    private TimeSpan _readAt;

    /// <param name="network">Without the addresses that move.</param>
    /// <exception cref="BpfException">The kernel refused.</exception>
    public ConflictWatch(Link link, NetworkSnapshot network)
    {
        (_link, _network) = (link, network);
        _socket = new NeighbourSocket(link.Ifindex);
    }

    public ClaimHistory History { get; } = new();

    public ImmutableArray<AddressConflict> Conflicts => _conflicts;

    /// <param name="network">Without the addresses that move.</param>
    public void SetNetwork(NetworkSnapshot network) => _network = network;

    /// <summary>Reads the frames that have arrived, and sends the questions that are due. Called often.</summary>
    /// <exception cref="BpfException">A question could not be sent.</exception>
    public void Run(TimeSpan now)
    {
        if (now < _readAt + ReadInterval)
            return;
        _readAt = now;
        NetworkSnapshot network = _network;
        Read(network, now);
        _conflicts = [.. History.FindConflicts(now).Select(c => new AddressConflict(c.Address, c.By.ToString(), _link.Name))];
        if (History.TakeQuestions(now) is { Count: > 0 } due && network.Find(_link.Ifindex) is { } link)
            Ask(due, link.Mac, network);
    }

    public void Dispose() => _socket.Dispose();

    private void Read(NetworkSnapshot network, TimeSpan now)
    {
        foreach ((IPAddress address, MacAddress by, _) in _socket.Read())
        {
            // Another interface of this machine may be on the same segment, and Linux answers there too.
            if (network.Links.Any(l => l.Mac == by))
                continue;
            if (network.AddressesOf(_link.Ifindex).Any(a => a.Address.Equals(address)))
                History.NoteProxy(by, now);
            else
                History.NoteClaim(address, by, now);
        }
    }

    private void Ask(List<IPAddress> due, MacAddress mac, NetworkSnapshot network)
    {
        foreach (IGrouping<AddressFamily, IPAddress> family in due.GroupBy(a => a.AddressFamily))
        {
            IPAddress[] own =
            [
                .. network.AddressesOf(_link.Ifindex).Select(a => a.Address)
                    .Where(a => a.AddressFamily == family.Key && !a.Equals(Segment.Placeholder)),
            ];
            IPAddress? from = family.Key == AddressFamily.InterNetwork ? IPAddress.Any : own.MaxBy(a => a.IsIPv6LinkLocal);
            if (from is null)
                continue;
            // Only a proxy answers the first question.
            foreach (IPAddress address in own.OrderBy(a => a.IsIPv6LinkLocal).Take(1).Concat(family))
                _socket.Sender.Send(Announcement.Question(address, from, mac));
        }
    }
}
