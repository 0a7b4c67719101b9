using System.Buffers.Binary;
using System.Runtime.InteropServices;
using GaleLb.DataPlane.Native;

namespace GaleLb.DataPlane.Netlink;

/// <summary>The notifications to subscribe to (RTMGRP_* of linux/rtnetlink.h).</summary>
[Flags]
public enum NetlinkGroups : uint
{
    None = 0,
    Link = 0x1,
    Neighbour = 0x4,
    TrafficControl = 0x8,
    IPv4Address = 0x10,
    IPv4Route = 0x40,
    IPv4Rule = 0x80,
    IPv6Address = 0x100,
    IPv6Route = 0x400,
    IPv6Rule = 0x40000,
    NextHop = 0x80000000,
}

/// <summary>
/// A netlink socket in the network namespace of the thread that opens it, by default of NETLINK_ROUTE. Used either for requests
/// or for notifications, from one thread at a time.
/// </summary>
public sealed class NetlinkSocket : IDisposable
{
    private const int BufferSize = 1 << 18;
    private readonly RawSocketHandle _handle;
    private readonly byte[] _buffer;
    private uint _sequence;

    private NetlinkSocket(RawSocketHandle handle, int bufferSize)
    {
        _handle = handle;
        _buffer = new byte[bufferSize];
    }

    public delegate void Receiver(in NetlinkMessage message);

    /// <summary>Has the signature of <see cref="Request"/>.</summary>
    public delegate void Requester(byte[] request, Receiver receive, string what);

    public static NetlinkSocket Open(NetlinkGroups groups = NetlinkGroups.None) => Open(protocol: 0, groups);

    /// <summary>For changes and lists of addresses, which the kernel sends in parts of at most 32 KiB. Takes less memory.</summary>
    public static NetlinkSocket OpenForChanges(NetlinkGroups groups = NetlinkGroups.None) => Open(protocol: 0, groups, bufferSize: 1 << 15);

    /// <summary>Opens a NETLINK_GENERIC socket, for requests to families that are found by name.</summary>
    public static NetlinkSocket OpenGeneric() => Open(protocol: 16, NetlinkGroups.None);

    /// <summary>
    /// Opens a NETLINK_SOCK_DIAG socket, for requests about connections. The kernel sends lists in parts of at most 32 KiB.
    /// </summary>
    public static NetlinkSocket OpenDiagnostics() => Open(protocol: 4, NetlinkGroups.None, bufferSize: 1 << 15);

    private static NetlinkSocket Open(int protocol, NetlinkGroups groups, int bufferSize = BufferSize)
    {
        const int FamilyNetlink = 16;

        // struct sockaddr_nl: family, pad, port id (0: the kernel chooses), groups.
        Span<byte> address = stackalloc byte[12];
        BinaryPrimitives.WriteUInt16LittleEndian(address, FamilyNetlink);
        BinaryPrimitives.WriteUInt32LittleEndian(address[8..], (uint)groups);
        return new NetlinkSocket(RawSocketHandle.Open(FamilyNetlink, protocol, address, "open a netlink socket"), bufferSize);
    }

    /// <summary>
    /// Sends a request. After the complete response has arrived, passes each message to <paramref name="receive"/>. Repeats dumps that were
    /// interrupted by a change.
    /// </summary>
    /// <exception cref="BpfException">The kernel returned an errno, or every attempt was interrupted.</exception>
    public void Request(byte[] request, Receiver receive, string what) => NetlinkAnswer.Read(() => Ask(request, what), receive, what);

    /// <summary>
    /// Sends a request and passes each message of the response to <paramref name="receive"/> immediately. For long responses that need not
    /// be consistent.
    /// </summary>
    /// <param name="messagesMax">Stops reading soon after this many messages. The socket then takes no further dump.</param>
    /// <exception cref="BpfException">The kernel returned an errno.</exception>
    public void RequestEach(byte[] request, Receiver receive, string what, long messagesMax = long.MaxValue)
    {
        Send(request, what);
        while (messagesMax > 0)
        {
            ReadOnlySpan<byte> received = Receive(what);
            while (NetlinkMessage.TryRead(ref received, out NetlinkMessage message))
            {
                if (message.Sequence != _sequence)
                    continue;
                if (message.Type is NetlinkType.Done or NetlinkType.Error)
                {
                    int errno = NetlinkAnswer.ErrorOf(message);
                    if (errno != 0)
                        throw BpfException.Create(what, errno);
                    return;
                }

                receive(in message);
                messagesMax--;
            }
        }
    }

    /// <summary>
    /// Waits for notifications. Returns false if none arrived in time. If <paramref name="overrun"/> is true, notifications were lost, and
    /// the caller must read everything again.
    /// </summary>
    /// <param name="interruption">Ends the wait early.</param>
    public bool Wait(TimeSpan timeout, ThreadSignal interruption, Receiver receive, out bool overrun)
    {
        const int InterruptedOrOverrun = -1;
        overrun = false;
        if (!Poll(timeout, interruption))
            return false;
        int length = TryReceive();
        if (length == InterruptedOrOverrun)
        {
            int errno = Marshal.GetLastPInvokeError();
            if (errno is Errno.EINTR or Errno.EAGAIN)
                return false;
            overrun = errno == Errno.ENOBUFS ? true : throw BpfException.Create("receive netlink notifications", errno);
            return true;
        }

        ReadOnlySpan<byte> received = _buffer.AsSpan(0, length);
        while (NetlinkMessage.TryRead(ref received, out NetlinkMessage message))
            receive(in message);
        return true;
    }

    public void Dispose() => _handle.Dispose();

    private NetlinkAnswer Ask(byte[] request, string what)
    {
        Send(request, what);
        NetlinkAnswer answer = new(_sequence);
        while (!answer.IsComplete)
            answer.Add(Receive(what));
        return answer;
    }

    private unsafe void Send(byte[] request, string what)
    {
        BinaryPrimitives.WriteUInt32LittleEndian(request.AsSpan(8), ++_sequence);
        fixed (byte* bytes = request)
        {
            if (LibC.send(_handle, bytes, (nuint)request.Length, 0) < 0)
                throw BpfException.LastError(what);
        }
    }

    private ReadOnlySpan<byte> Receive(string what)
    {
        while (true)
        {
            int length = TryReceive();
            if (length >= 0)
                return _buffer.AsSpan(0, length);
            if (Marshal.GetLastPInvokeError() != Errno.EINTR)
                throw BpfException.LastError(what);
        }
    }

    private unsafe int TryReceive()
    {
        fixed (byte* bytes = _buffer)
            return (int)LibC.recv(_handle, bytes, (nuint)_buffer.Length, 0);
    }

    private bool Poll(TimeSpan timeout, ThreadSignal interruption)
    {
        bool held = false;
        try
        {
            _handle.DangerousAddRef(ref held);
            return interruption.Wait((long)Math.Ceiling(timeout.TotalMilliseconds), (int)_handle.DangerousGetHandle());
        }
        finally
        {
            if (held)
                _handle.DangerousRelease();
        }
    }
}
