using System.Net;
using System.Net.Sockets;
using System.Runtime.InteropServices;

namespace GaleLb.Bpf.Tests.Support;

/// <summary>
/// Gives the calling thread a network namespace of its own, and reads what is sent on its loopback interface. BPF_PROG_TEST_RUN returns
/// only the last frame of a program in TC, and really sends the earlier ones there.
/// </summary>
internal sealed partial class LoopbackTap : IDisposable
{
    private const int NewNetworkNamespace = 0x40000000;
    private const nuint SetInterfaceFlags = 0x8914;
    private const int PacketLevel = 263, IgnoreOutgoing = 23;
    private const short AllProtocols = 3;

    private readonly Microsoft.Win32.SafeHandles.SafeFileHandle _former = File.OpenHandle("/proc/thread-self/ns/net");
    private readonly Socket _socket;

    public LoopbackTap()
    {
        unshare(NewNetworkNamespace).Should().Be(0);
        _socket = new Socket(AddressFamily.Packet, SocketType.Raw, (ProtocolType)IPAddress.HostToNetworkOrder(AllProtocols));
        _socket.SetRawSocketOption(PacketLevel, IgnoreOutgoing, BitConverter.GetBytes(1)); // Each frame also arrives.
        byte[] request = new byte[40]; // struct ifreq
        "lo"u8.CopyTo(request);
        request[16] = 1; // IFF_UP
        ioctl(_socket.SafeHandle, SetInterfaceFlags, request).Should().Be(0);
    }

    /// <summary>Waits for the next frame.</summary>
    public byte[] Read()
    {
        byte[] frame = new byte[2048];
        _socket.ReceiveTimeout = 60_000;
        return frame[.._socket.Receive(frame)];
    }

    public void Dispose()
    {
        _socket.Dispose();
        setns(_former, NewNetworkNamespace).Should().Be(0);
        _former.Dispose();
    }

    [LibraryImport("libc")]
    private static partial int unshare(int flags);

    [LibraryImport("libc")]
    private static partial int setns(SafeHandle file, int type);

    [LibraryImport("libc")]
    private static partial int ioctl(SafeHandle socket, nuint request, [In] byte[] argument);
}
