using System.Buffers.Binary;
using GaleLb.DataPlane.Netlink;

namespace GaleLb.DataPlane.Addresses;

/// <summary>
/// Finds out whether two interfaces are on one network segment: a broadcast frame that one of them sends then arrives at the other.
/// </summary>
internal sealed class SegmentProbe : IDisposable
{
    /// <summary>Reserved for local experiments (IEEE 802), so no receiver acts on it.</summary>
    private const ushort Ethertype = 0x88B5;
    private const int FrameSize = 60;

    private readonly byte[] _frame = new byte[FrameSize];
    private readonly FrameSocket _receiver;

    /// <summary>Sends the frame. Its arrival takes a moment.</summary>
    /// <exception cref="Native.BpfException">An interface is down, or the kernel refused.</exception>
    public SegmentProbe(Link from, Link to)
    {
        _frame.AsSpan(0, 6).Fill(0xFF);
        from.Mac.ToBytes().CopyTo(_frame, 6);
        BinaryPrimitives.WriteUInt16BigEndian(_frame.AsSpan(12), Ethertype);
        Random.Shared.NextBytes(_frame.AsSpan(14));
        _receiver = FrameSocket.Open(to.Ifindex, Ethertype);
        try
        {
            using FrameSocket sender = FrameSocket.Open(from.Ifindex);
            sender.Send(_frame);
        }
        catch
        {
            _receiver.Dispose();
            throw;
        }
    }

    public bool HasArrived()
    {
        Span<byte> received = stackalloc byte[FrameSize];
        while (_receiver.Receive(received) is > 0 and var length)
        {
            if (received[..length].SequenceEqual(_frame))
                return true;
        }

        return false;
    }

    public void Dispose() => _receiver.Dispose();
}
