using Microsoft.Win32.SafeHandles;

namespace GaleLb.DataPlane.Native;

/// <summary>The descriptor of a raw socket: of netlink, or of one interface.</summary>
internal sealed class RawSocketHandle : SafeHandleMinusOneIsInvalid
{
    private RawSocketHandle(int fd)
        : base(ownsHandle: true) => SetHandle(fd);

    /// <param name="address">The kernel's struct sockaddr of the family, to which the socket is bound.</param>
    /// <exception cref="BpfException">The kernel refused.</exception>
    public static unsafe RawSocketHandle Open(int family, int protocol, ReadOnlySpan<byte> address, string what)
    {
        const int TypeRaw = 3;
        const int CloseOnExec = 0x80000;
        int fd = LibC.socket(family, TypeRaw | CloseOnExec, protocol);
        if (fd < 0)
            throw BpfException.LastError(what);
        RawSocketHandle opened = new(fd);
        int result;
        fixed (byte* bytes = address)
            result = LibC.bind(opened, bytes, (uint)address.Length);
        if (result == 0)
            return opened;
        BpfException failure = BpfException.LastError(what);
        opened.Dispose();
        throw failure;
    }

    protected override bool ReleaseHandle() => LibC.close((int)handle) == 0;
}
