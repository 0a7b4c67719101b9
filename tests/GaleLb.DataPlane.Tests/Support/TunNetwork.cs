using System.Net;
using System.Runtime.InteropServices;
using Microsoft.Win32.SafeHandles;

namespace GaleLb.DataPlane.Tests.Support;

/// <summary>
/// TUN devices in separate namespaces that forward packets between each other by destination address, as WireGuard does. There are no
/// Ethernet headers and no neighbours. A packet to an unknown address is dropped.
/// </summary>
/// <param name="leavesChecksums">Whether packets keep merged segments and partial checksums between senders and receivers.</param>
internal sealed partial class TunNetwork(bool leavesChecksums) : IDisposable
{
    private const int ReadWrite = 2;
    private const int CloseOnExec = 0x80000;
    private const uint SetInterface = 0x400454ca; // TUNSETIFF
    private const uint SetOffload = 0x400454d0; // TUNSETOFFLOAD
    private const nint AllOffloads = 7; // TUN_F_CSUM, TUN_F_TSO4, TUN_F_TSO6
    private const short Tun = 0x0001; // IFF_TUN
    private const short WithoutPrefix = 0x1000; // IFF_NO_PI
    private const short WithOffloadHeader = 0x4000; // IFF_VNET_HDR
    private const int OffloadHeaderLength = 10; // struct virtio_net_hdr
    private const int PacketMax = 65_536 + OffloadHeaderLength;

    private readonly List<(NetworkNamespace Space, string Device, SafeFileHandle Tun)> _ends = [];
    private readonly Dictionary<IPAddress, SafeFileHandle> _byAddress = [];
    private readonly List<Thread> _threads = [];

    /// <summary>Creates a device. The caller must add the addresses to the interface.</summary>
    public void Add(NetworkNamespace space, string device, params IPAddress[] addresses)
    {
        SafeFileHandle tun = space.Do(() => Open(device));
        _ends.Add((space, device, tun));
        foreach (IPAddress address in addresses)
            _byAddress.Add(address, tun);
    }

    /// <summary>Forwards packets for an address to the device of a namespace.</summary>
    public void Route(IPAddress address, NetworkNamespace space) => _byAddress.Add(address, _ends.Single(e => e.Space == space).Tun);

    /// <summary>Starts to forward packets. All devices must have been added.</summary>
    public void Start()
    {
        foreach ((_, _, SafeFileHandle tun) in _ends)
        {
            Thread thread = new(() => Deliver(tun)) { IsBackground = true, Name = "tun" };
            _threads.Add(thread);
            thread.Start();
        }
    }

    public void Dispose()
    {
        // Deleting a device ends the read that waits for its packets.
        foreach ((NetworkNamespace space, string device, _) in _ends)
            Shell.TryRun("ip", "-n", space.Name, "link", "del", device);
        foreach (Thread thread in _threads)
            thread.Join();
        foreach ((_, _, SafeFileHandle tun) in _ends)
            tun.Dispose();
    }

    private SafeFileHandle Open(string device)
    {
        SafeFileHandle tun = open("/dev/net/tun", ReadWrite | CloseOnExec);
        byte[] request = new byte[40]; // struct ifreq: name, flags
        System.Text.Encoding.ASCII.GetBytes(device, request);
        MemoryMarshal.Write(request.AsSpan(16), (short)(Tun | WithoutPrefix | (leavesChecksums ? WithOffloadHeader : 0)));
        if (tun.IsInvalid || ioctl(tun, SetInterface, request) < 0 || (leavesChecksums && ioctl(tun, SetOffload, AllOffloads) < 0))
            throw new InvalidOperationException($"TUN device {device}: {Marshal.GetLastPInvokeErrorMessage()}");
        return tun;
    }

    private void Deliver(SafeFileHandle from)
    {
        byte[] packet = new byte[PacketMax];
        int start = leavesChecksums ? OffloadHeaderLength : 0;
        while (read(from, packet, PacketMax) is var length and > 0)
        {
            ReadOnlySpan<byte> ip = packet.AsSpan(start, (int)length - start);
            IPAddress destination = new(ip[0] >> 4 == 4 ? ip[16..20] : ip[24..40]);
            if (_byAddress.TryGetValue(destination, out SafeFileHandle? to))
                write(to, packet, length);
        }
    }

    [LibraryImport("libc", StringMarshalling = StringMarshalling.Utf8, SetLastError = true)]
    private static partial SafeFileHandle open(string path, int flags);

    [LibraryImport("libc", SetLastError = true)]
    private static partial int ioctl(SafeFileHandle file, nuint request, byte[] argument);

    [LibraryImport("libc", SetLastError = true)]
    private static partial int ioctl(SafeFileHandle file, nuint request, nint argument);

    [LibraryImport("libc", SetLastError = true)]
    private static partial nint read(SafeFileHandle file, [Out] byte[] buffer, nint length);

    [LibraryImport("libc", SetLastError = true)]
    private static partial nint write(SafeFileHandle file, byte[] buffer, nint length);
}
