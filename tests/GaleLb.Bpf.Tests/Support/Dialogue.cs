using System.Net;
using GaleLb.DataPlane.Layout;

namespace GaleLb.Bpf.Tests.Support;

/// <summary>Sends TCP segments of numbered clients to <see cref="World.VipFour"/>, and those of their nodes.</summary>
internal sealed class Dialogue(PacketRig rig)
{
    public static IPEndPoint Client(int number) => World.Client(ipv4: true, number);

    /// <summary>Returns what leaves the replica; null if the segment is dropped or passed.</summary>
    public ParsedFrame? FromClient(int client, byte flags, uint sequence = 1) =>
        Run(GaleObject.XdpPublic, PacketBuilder.Build(Client(client), World.VipFour, PacketBuilder.Tcp, flags, sequence: sequence));

    /// <inheritdoc cref="FromClient"/>
    public ParsedFrame? FromNode(ParsedFrame atNode, byte flags, byte[]? data = null) =>
        Run(GaleObject.TcPrivate, PacketBuilder.Build(atNode.Destination, atNode.Source, PacketBuilder.Tcp, flags, data));

    /// <summary>Sends a SYN that must reach a node.</summary>
    public ParsedFrame Begin(int client)
    {
        ParsedFrame? atNode = FromClient(client, PacketBuilder.Syn);
        atNode.Should().NotBeNull($"the SYN of client {client} is not dropped");
        atNode!.Destination.Should().NotBe(Client(client), $"client {client} is not refused");
        return atNode;
    }

    /// <summary>Sends the rest of a handshake, which must succeed.</summary>
    public ParsedFrame Finish(int client, ParsedFrame atNode)
    {
        (FromNode(atNode, PacketBuilder.Syn | PacketBuilder.Ack)?.Destination).Should().Be(Client(client));
        (FromClient(client, PacketBuilder.Ack)?.Source).Should().Be(atNode.Source);
        return atNode;
    }

    public ParsedFrame Establish(int client) => Finish(client, Begin(client));

    private ParsedFrame? Run(string program, byte[] frame)
    {
        (uint verdict, byte[] after) = rig.Run(program, frame);
        return Verdict.Name(program, verdict) == Verdict.Redirect ? ParsedFrame.From(after) : null;
    }
}
