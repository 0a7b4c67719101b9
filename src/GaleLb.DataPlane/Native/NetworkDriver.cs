using System.Runtime.InteropServices;
using System.Text;

namespace GaleLb.DataPlane.Native;

/// <summary>Reads and changes settings of network drivers (linux/ethtool.h), in the network namespace of the calling thread.</summary>
internal static unsafe class NetworkDriver
{
    private const int NameSize = 16; // IFNAMSIZ

    /// <summary>Returns null if the interface has no driver, or the driver does not report its name.</summary>
    public static string? ReadName(string interfaceName)
    {
        DriverInfo info = new() { Command = 3 }; // ETHTOOL_GDRVINFO
        return Call(interfaceName, &info) == 0 ? Marshal.PtrToStringUTF8((nint)info.Driver) : null;
    }

    /// <summary>Returns how many queues for sending the NIC has now; 0 if the driver does not report that.</summary>
    public static int CountQueues(string interfaceName)
    {
        Channels channels = new() { Command = 0x3c }; // ETHTOOL_GCHANNELS
        return Call(interfaceName, &channels) == 0 ? (int)(channels.Sending + channels.Combined) : 0;
    }

    /// <summary>
    /// Turns off merging of received segments by the NIC (LRO). The kernel can split only packets that it has merged itself (GRO).
    /// </summary>
    /// <exception cref="BpfException">The kernel rejected the change.</exception>
    public static void DisableReceiveMerging(string interfaceName)
    {
        const uint Merges = 1 << 15; // ETH_FLAG_LRO
        Flags flags = new() { Command = 0x25 }; // ETHTOOL_GFLAGS
        if (Call(interfaceName, &flags) != 0 || (flags.Value & Merges) == 0)
            return;
        flags = new Flags { Command = 0x26, Value = flags.Value & ~Merges }; // ETHTOOL_SFLAGS
        if (Call(interfaceName, &flags) is not 0 and int errno)
            throw BpfException.Create($"turn off large-receive-offload of {interfaceName}", errno);
    }

    /// <returns>0, or the errno.</returns>
    private static int Call(string interfaceName, void* command)
    {
        const int FamilyIPv4 = 2;
        const int DatagramCloseOnExec = 0x80002;
        const nuint EthtoolRequest = 0x8946; // SIOCETHTOOL
        byte[] name = Encoding.UTF8.GetBytes(interfaceName);
        if (name.Length >= NameSize)
            return Errno.ENODEV;

        int socket = LibC.socket(FamilyIPv4, DatagramCloseOnExec, 0);
        if (socket < 0)
            throw BpfException.LastError("open a socket");
        InterfaceRequest request = new() { Data = command };
        name.CopyTo(new Span<byte>(request.Name, NameSize));
        int errno = LibC.ioctl(socket, EthtoolRequest, &request) == 0 ? 0 : Marshal.GetLastPInvokeError();
        _ = LibC.close(socket);
        return errno;
    }

    /// <summary>struct ifreq.</summary>
    [StructLayout(LayoutKind.Sequential, Size = 40)]
    private struct InterfaceRequest
    {
        public fixed byte Name[NameSize];
        public void* Data;
    }

    /// <summary>The head of struct ethtool_drvinfo.</summary>
    [StructLayout(LayoutKind.Sequential, Size = 196)]
    private struct DriverInfo
    {
        public uint Command;
        public fixed byte Driver[32];
    }

    /// <summary>struct ethtool_channels.</summary>
    [StructLayout(LayoutKind.Explicit, Size = 36)]
    private struct Channels
    {
        [FieldOffset(0)] public uint Command;
        [FieldOffset(24)] public uint Sending;
        [FieldOffset(32)] public uint Combined;
    }

    /// <summary>struct ethtool_value.</summary>
    [StructLayout(LayoutKind.Sequential)]
    private struct Flags
    {
        public uint Command;
        public uint Value;
    }
}
