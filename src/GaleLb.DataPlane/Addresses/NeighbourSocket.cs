using System.Net;
using GaleLb.DataPlane.Layout;
using GaleLb.DataPlane.Native;

namespace GaleLb.DataPlane.Addresses;

/// <summary>Asks who has an address on one interface, and receives the answers and announcements of other machines.</summary>
internal sealed class NeighbourSocket : IDisposable
{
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

    private readonly FrameSocket _arp;
    private readonly FrameSocket _advertisements;

    /// <exception cref="BpfException">The kernel refused.</exception>
    public NeighbourSocket(int ifindex)
    {
        _arp = FrameSocket.Open(ifindex, Announcement.ArpType, ArpFilter);
        try
        {
            _advertisements = FrameSocket.Open(ifindex, Announcement.IPv6Type, AdvertisementFilter);
        }
        catch
        {
            _arp.Dispose();
            throw;
        }
    }

    /// <summary>For questions of both IP versions.</summary>
    public FrameSocket Sender => _arp;

    /// <summary>Returns the claims that have arrived, each with the address that it was sent to.</summary>
    public List<(IPAddress Address, MacAddress By, IPAddress To)> Read()
    {
        List<(IPAddress, MacAddress, IPAddress)> claims = [];
        Span<byte> frame = stackalloc byte[FrameSizeMax];
        foreach (FrameSocket socket in (ReadOnlySpan<FrameSocket>)[_arp, _advertisements])
        {
            for (int i = 0; i < FramesMax && socket.Receive(frame) is > 0 and var length; i++)
            {
                if (Announcement.ReadClaim(frame[..length]) is var (address, by))
                    claims.Add((address, by, Announcement.ReadReceiver(frame)));
            }
        }

        return claims;
    }

    public void Dispose()
    {
        _arp.Dispose();
        _advertisements.Dispose();
    }
}
