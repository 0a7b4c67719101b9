using System.Net;
using System.Net.Sockets;
using GaleLb.Bpf.Tests.Support;

namespace GaleLb.Bpf.Tests.Conversations;

/// <summary>A flow as its ends see it.</summary>
/// <param name="Source">What the node sees instead of the client.</param>
internal sealed record Route(byte Protocol, IPEndPoint Client, IPEndPoint Source, IPEndPoint Node)
{
    public bool IsIPv4 => Client.AddressFamily == AddressFamily.InterNetwork;

    public IPEndPoint Service => World.Vip(IsIPv4);

    public override string ToString() => $"{(Protocol == PacketBuilder.Tcp ? "TCP" : "UDP")} {Client} as {Source} to {Node}";
}
