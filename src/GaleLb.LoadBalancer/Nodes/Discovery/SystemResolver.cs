using System.Net;
using System.Runtime.InteropServices;
using GaleLb.Rpc.V1;
using GaleLb.State.Nodes;

namespace GaleLb.LoadBalancer.Nodes.Discovery;

/// <summary>Calls getaddrinfo(3). For the machine's own name, <see cref="Dns"/> would add the addresses of all interfaces.</summary>
internal sealed unsafe partial class SystemResolver : INameLookup
{
    private const int AnyFamily = 0, IPv4 = 2, IPv6 = 10; // AF_*
    private const int Stream = 1; // SOCK_STREAM
    private const int SystemError = -11; // EAI_SYSTEM

    /// <summary>The offsets of the addresses in <c>sockaddr_in</c> and <c>sockaddr_in6</c>.</summary>
    private const int IPv4Offset = 4, IPv6Offset = 8;

    public TimeSpan DnsTimeout => TimeSpan.FromSeconds(1);

    /// <summary>Blocks for as long as the resolver takes.</summary>
    public HostAddresses Resolve(string name, SourceFamily family)
    {
        // Without AI_ADDRCONFIG, so that the answer does not depend on the addresses that this replica holds.
        AddressInfo hints = new()
        {
            Family = family switch { SourceFamily.IPv4 => IPv4, SourceFamily.IPv6 => IPv6, _ => AnyFamily },
            SocketType = Stream,
        };
        int error = getaddrinfo(name, null, &hints, out AddressInfo* first);
        if (error != 0)
            return new() { Failure = error == SystemError ? Marshal.GetLastPInvokeErrorMessage() : new string(gai_strerror(error)) };
        try
        {
            HostAddresses found = new() { IsOwnName = name.Equals(Dns.GetHostName(), StringComparison.OrdinalIgnoreCase) };
            for (AddressInfo* info = first; info != null; info = info->Next)
            {
                IPAddress address = info->Family == IPv4
                    ? new(new ReadOnlySpan<byte>(info->Address + IPv4Offset, 4))
                    : new(new ReadOnlySpan<byte>(info->Address + IPv6Offset, 16));
                found.Addresses.Add((address.IsIPv4MappedToIPv6 ? address.MapToIPv4() : address).ToString());
            }
            return found;
        }
        finally
        {
            freeaddrinfo(first);
        }
    }

    [LibraryImport("libc", SetLastError = true, StringMarshalling = StringMarshalling.Utf8)]
    private static partial int getaddrinfo(string name, string? service, AddressInfo* hints, out AddressInfo* first);

    [LibraryImport("libc")]
    private static partial void freeaddrinfo(AddressInfo* first);

    [LibraryImport("libc")]
    private static partial sbyte* gai_strerror(int error);

    /// <summary><c>struct addrinfo</c></summary>
    [StructLayout(LayoutKind.Sequential)]
    private struct AddressInfo
    {
        public int Flags;
        public int Family;
        public int SocketType;
        public int Protocol;
        public uint AddressLength;
        public byte* Address;
        public byte* CanonicalName;
        public AddressInfo* Next;
    }
}
