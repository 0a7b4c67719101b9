using System.Net;
using System.Net.NetworkInformation;
using System.Net.Sockets;
using System.Runtime.InteropServices;
using GaleLb.Platform;

namespace GaleLb.Cli.Setup;

/// <summary>Asks a segment who has an address. A firewall hides a machine from ping, but not from ARP and neighbour discovery.</summary>
internal static class NeighbourProbe
{
    private const int Attempts = 3, MacBytes = 6;
    private const byte Solicitation = 135, Advertisement = 136;

    private static readonly TimeSpan Patience = TimeSpan.FromMilliseconds(400);
    private static readonly ushort Arp = (ushort)IPAddress.HostToNetworkOrder((short)0x0806);

    /// <summary>Returns the MAC address that answers; null if none does.</summary>
    /// <exception cref="SocketException">The request cannot be sent.</exception>
    public static async Task<string?> AskAsync(NetworkInterface link, IPAddress address, TimeProvider time, CancellationToken cancellation)
    {
        byte[] mac = link.GetPhysicalAddress().GetAddressBytes(), target = address.GetAddressBytes();
        if (mac.Length != MacBytes)
            throw new IOException($"{link.Name} is no Ethernet interface, so addresses cannot move on it; expected another interface");
        bool isV4 = address.AddressFamily == AddressFamily.InterNetwork;
        IPInterfaceProperties properties = link.GetIPProperties();
        int index = isV4 ? properties.GetIPv4Properties().Index : properties.GetIPv6Properties().Index;
        using Socket socket = isV4 ? OpenForArp(index) : OpenForDiscovery(index);
        byte[] answer = new byte[256];
        for (int attempt = 0; attempt < Attempts; attempt++)
        {
            if (isV4)
                socket.Send(ArpProbe(mac, target));
            else
                socket.SendTo([Solicitation, 0, 0, 0, 0, 0, 0, 0, .. target, 1, 1, .. mac], GroupOf(target, index));
            using TimeLimit limit = new(Patience, time, cancellation);
            try
            {
                while (true)
                {
                    int length = await socket.ReceiveAsync(answer, limit.Token);
                    if (FindOwner(answer.AsSpan(0, length), target) is { } owner)
                        return owner;
                }
            }
            catch (OperationCanceledException) when (!cancellation.IsCancellationRequested)
            {
                // Nobody has answered this attempt.
            }
        }

        return null;
    }

    /// <summary>Reads an Ethernet frame with ARP for an IPv4 address, and an ICMPv6 message for an IPv6 address.</summary>
    internal static string? FindOwner(ReadOnlySpan<byte> answer, ReadOnlySpan<byte> target)
    {
        if (target.Length == 4)
            return answer.Length >= 42 && answer[28..32].SequenceEqual(target) ? Text(answer[22..28]) : null;
        if (answer.Length < 24 || answer[0] != Advertisement || !answer[8..24].SequenceEqual(target))
            return null;
        return answer.Length >= 32 ? Text(answer[26..32]) : "unknown";
    }

    private static string Text(ReadOnlySpan<byte> mac) => string.Join(':', mac.ToArray().Select(part => $"{part:x2}"));

    /// <summary>Its sender has no IP address, so that it changes no cache (RFC 5227, section 2.1.1).</summary>
    private static byte[] ArpProbe(byte[] mac, byte[] target) =>
        [255, 255, 255, 255, 255, 255, .. mac, 8, 6, 0, 1, 8, 0, 6, 4, 0, 1, .. mac, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, .. target];

    /// <summary>The solicited-node address (RFC 4291, section 2.7.1).</summary>
    private static IPEndPoint GroupOf(byte[] target, int index) =>
        new(new IPAddress([255, 2, 0, 0, 0, 0, 0, 0, 0, 0, 0, 1, 255, .. target.AsSpan(13)], index), 0);

    private static Socket OpenForArp(int index)
    {
        Socket socket = new(AddressFamily.Packet, SocketType.Raw, (ProtocolType)Arp);
        socket.Bind(new LinkEndPoint(index));
        return socket;
    }

    private static Socket OpenForDiscovery(int index)
    {
        Socket socket = new(AddressFamily.InterNetworkV6, SocketType.Raw, ProtocolType.IcmpV6);
        socket.SetSocketOption(SocketOptionLevel.IPv6, SocketOptionName.MulticastInterface, index);
        socket.SetSocketOption(SocketOptionLevel.IPv6, SocketOptionName.MulticastTimeToLive, 255);
        return socket;
    }

    /// <summary>A sockaddr_ll for ARP on one interface.</summary>
    private sealed class LinkEndPoint(int index) : EndPoint
    {
        public override AddressFamily AddressFamily => AddressFamily.Packet;

        public override SocketAddress Serialize()
        {
            SocketAddress address = new(AddressFamily.Packet, 20);
            MemoryMarshal.Write(address.Buffer.Span[2..], in Arp);
            MemoryMarshal.Write(address.Buffer.Span[4..], index);
            return address;
        }

        public override EndPoint Create(SocketAddress socketAddress) => this;
    }
}
