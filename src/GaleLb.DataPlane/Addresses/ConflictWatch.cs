using System.Collections.Immutable;
using System.Net;
using System.Net.Sockets;
using GaleLb.DataPlane.Layout;
using GaleLb.DataPlane.Native;
using GaleLb.DataPlane.Netlink;

namespace GaleLb.DataPlane.Addresses;

/// <summary>
/// Finds other machines that answer for the addresses that this replica holds on one interface. It listens to announcements, and asks by
/// ARP and neighbour discovery. Not thread-safe, but for <see cref="Conflicts"/> and <see cref="Follow"/>.
/// </summary>
internal sealed class ConflictWatch : IDisposable
{
    private static readonly TimeSpan ReadInterval = TimeSpan.FromMilliseconds(250);

    /// <summary>Limits the time for which a flood of frames delays the leases.</summary>
    private const int FramesMax = 256;
    private const int FrameSizeMax = 128;

    /// <summary>Passes ARP replies, and requests for the sender's own address.</summary>
    private static readonly FilterInstruction[] ArpFilter =
    [
        new(FilterCode.LoadHalf, Value: 20), new(FilterCode.JumpIfEqual, 4, 0, 2),
        new(FilterCode.LoadWord, Value: 28), new(FilterCode.CopyToIndex),
        new(FilterCode.LoadWord, Value: 38), new(FilterCode.JumpIfEqualToIndex, 0, 1),
        new(FilterCode.Return, Value: FrameSizeMax), new(FilterCode.Return),
    ];

    /// <summary>Passes neighbour advertisements.</summary>
    private static readonly FilterInstruction[] AdvertisementFilter =
    [
        new(FilterCode.LoadByte, Value: 20), new(FilterCode.JumpIfEqual, 0, 3, Announcement.Icmpv6),
        new(FilterCode.LoadByte, Value: 54), new(FilterCode.JumpIfEqual, 0, 1, Announcement.AdvertisementType),
        new(FilterCode.Return, Value: FrameSizeMax), new(FilterCode.Return),
    ];

    private readonly Link _link;
    private readonly FrameSocket _arp;
    private readonly FrameSocket _advertisements;
    private volatile NetworkSnapshot _network;
    private ImmutableArray<AddressConflict> _conflicts = [];
    private TimeSpan _readAt;

    /// <param name="network">Without the addresses that move.</param>
    /// <exception cref="BpfException">The kernel refused.</exception>
    public ConflictWatch(Link link, NetworkSnapshot network)
    {
        (_link, _network) = (link, network);
        _arp = FrameSocket.Open(link.Ifindex, Announcement.ArpType, ArpFilter);
        try
        {
            _advertisements = FrameSocket.Open(link.Ifindex, Announcement.IPv6Type, AdvertisementFilter);
        }
        catch
        {
            _arp.Dispose();
            throw;
        }
    }

    public ClaimHistory History { get; } = new();

    public ImmutableArray<AddressConflict> Conflicts => _conflicts;

    /// <param name="network">Without the addresses that move.</param>
    public void Follow(NetworkSnapshot network) => _network = network;

    /// <summary>Reads the frames that have arrived, and sends the questions that are due. Called often.</summary>
    /// <exception cref="BpfException">A question could not be sent.</exception>
    public void Run(TimeSpan now)
    {
        if (now < _readAt + ReadInterval)
            return;
        _readAt = now;
        NetworkSnapshot network = _network;
        Read(_arp, network, now);
        Read(_advertisements, network, now);
        _conflicts = [.. History.FindConflicts(now).Select(c => new AddressConflict(c.Address, c.By.ToString(), _link.Name))];
        if (History.TakeQuestions(now) is { Count: > 0 } due && network.Find(_link.Ifindex) is { } link)
            Ask(due, link.Mac, network);
    }

    public void Dispose()
    {
        _arp.Dispose();
        _advertisements.Dispose();
    }

    private void Read(FrameSocket socket, NetworkSnapshot network, TimeSpan now)
    {
        Span<byte> frame = stackalloc byte[FrameSizeMax];
        for (int i = 0; i < FramesMax && socket.Receive(frame) is > 0 and var length; i++)
        {
            // Another interface of this machine may be on the same segment, and Linux answers there too.
            if (Announcement.ReadClaim(frame[..length]) is not var (address, by) || network.Links.Any(l => l.Mac == by))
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
                _arp.Send(Announcement.Question(address, from, mac));
        }
    }
}
