using System.Buffers.Binary;
using System.Collections.Immutable;
using System.Net;
using System.Net.Sockets;

namespace GaleLb.E2E.Tests.Harness;

/// <summary>Records the source MAC addresses of frames that the client receives from a given IP address.</summary>
/// <remarks>The kernel keeps the frames until a test asks, so that the result does not depend on the speed of a reader.</remarks>
public sealed class FrameCapture : IDisposable
{
    private const int EthernetBytes = 14;
    private const int SocketLevel = 1;

    /// <summary>SO_RCVBUFFORCE, which is not limited by net.core.rmem_max.</summary>
    private const int ForcedReceiveBuffer = 33;
    private const int BufferBytes = 64 << 20;
    private readonly Socket _socket;
    private readonly byte[] _source;
    private readonly SortedSet<string> _macs = new(StringComparer.Ordinal);

    private FrameCapture(NetworkNamespace space, IPAddress source)
    {
        _socket = space.OpenCapture();
        _socket.SetRawSocketOption(SocketLevel, ForcedReceiveBuffer, BitConverter.GetBytes(BufferBytes));
        _source = source.GetAddressBytes();
    }

    public static FrameCapture Of(NetworkNamespace space, IPAddress source) => new(space, source);

    /// <summary>Returns the MAC addresses of all frames so far, for example "00:11:22:aa:bb:cc".</summary>
    public ImmutableArray<string> ReadMacs()
    {
        var frame = new byte[65536];
        while (_socket.Poll(TimeSpan.Zero, SelectMode.SelectRead))
        {
            Take(frame.AsSpan(0, _socket.Receive(frame)));
        }

        return [.. _macs];
    }

    public void Dispose() => _socket.Dispose();

    private void Take(ReadOnlySpan<byte> frame)
    {
        var offset = BinaryPrimitives.ReadUInt16BigEndian(frame[12..]) switch
        {
            0x0800 => EthernetBytes + 12,
            0x86dd => EthernetBytes + 8,
            _ => frame.Length,
        };
        if (offset + _source.Length <= frame.Length && frame.Slice(offset, _source.Length).SequenceEqual(_source))
        {
            _macs.Add(string.Join(':', frame.Slice(6, 6).ToArray().Select(part => part.ToString("x2", null))));
        }
    }
}
