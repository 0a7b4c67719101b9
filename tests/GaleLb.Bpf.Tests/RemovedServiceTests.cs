using System.Net;
using System.Net.Sockets;
using GaleLb.Bpf.Tests.Support;
using GaleLb.DataPlane.Layout;

namespace GaleLb.Bpf.Tests;

/// <summary>Connections whose service was removed. Both ends must learn of it, whichever of them sends.</summary>
public abstract class RemovedServiceTests(PacketRig rig)
{
    private const byte Ack = PacketBuilder.Ack, Rst = PacketBuilder.Rst, RstAck = PacketBuilder.Rst | PacketBuilder.Ack;
    private static readonly byte[] Data = [1, 2, 3];

    [RootTheory]
    [InlineData(true)]
    [InlineData(false)]
    public void Removed_ClientSendsData_ResetsTheNodeAndThenTheClient(bool ipv4)
    {
        (IPEndPoint client, ParsedFrame atNode) = Remove(ipv4);

        ParsedFrame reset = FromClient(client, Ack, Data);

        (reset.Source, reset.Destination, reset.TcpFlags, reset.ChecksumsRight)
            .Should().Be((atNode.Source, atNode.Destination, RstAck, true));
        ParsedFrame answer = FromClient(client, Ack, Data);
        (answer.Source, answer.Destination, answer.TcpFlags).Should().Be((World.Vip(ipv4), client, Rst));
    }

    [RootTheory]
    [InlineData(true)]
    [InlineData(false)]
    public void Removed_NodeSendsData_ResetsTheClientAndThenTheNode(bool ipv4)
    {
        (IPEndPoint client, ParsedFrame atNode) = Remove(ipv4);

        ParsedFrame reset = FromNode(atNode, Ack, Data);

        (reset.Source, reset.Destination, reset.TcpFlags, reset.ChecksumsRight).Should().Be((World.Vip(ipv4), client, RstAck, true));
        ParsedFrame answer = FromNode(atNode, Ack, Data);
        (answer.Source, answer.Destination, answer.TcpFlags).Should().Be((atNode.Source, atNode.Destination, Rst));
    }

    /// <summary>An acknowledgement is not repeated, so it must be answered at once.</summary>
    [RootFact]
    public void Removed_ClientAcknowledges_ResetsBothWithTheirNextPacket()
    {
        (IPEndPoint client, ParsedFrame atNode) = Remove(ipv4: true);

        FromClient(client, Ack).Destination.Should().Be(client);
        FromNode(atNode, Ack, Data).Destination.Should().Be(atNode.Destination);
    }

    /// <summary>The host may have a server at this port by now.</summary>
    [RootFact]
    public void Removed_ClientOpensAnotherConnection_LeavesItToTheHost()
    {
        (IPEndPoint client, _) = Remove(ipv4: true);

        Run(GaleObject.XdpPublic, client, World.VipFour, PacketBuilder.Syn).Verdict.Should().Be(Verdict.Pass);
        Run(GaleObject.XdpPublic, client, World.VipFour, Ack).Verdict.Should().Be(Verdict.Pass);
    }

    [RootFact]
    public void Removed_OtherServiceRemains_KeepsItsConnections()
    {
        (IPEndPoint client, _) = Remove(ipv4: true);
        (IPEndPoint other, ParsedFrame otherAtNode) = Establish(ipv4: false);

        FromClient(other, Ack, Data).TcpFlags.Should().Be(Ack);
        FromNode(otherAtNode, Ack, Data).TcpFlags.Should().Be(Ack);
        FromClient(client, Ack, Data).TcpFlags.Should().Be(RstAck);
    }

    /// <summary>A service without addresses is only at each replica's own one, so it is unknown here at that of another replica.</summary>
    [RootTheory]
    [InlineData(true, Ack)]
    [InlineData(false, RstAck)]
    public void Removed_SourceAddressMoves_KeepsOnlyTheConnectionsOfAnotherReplica(bool isOfAnother, byte expected)
    {
        (_, ParsedFrame atNode) = Remove(ipv4: true);
        rig.Map("address_leases").Update(GaleAddress.From(atNode.Source.Address), new GaleLease { Flags = GaleLeaseFlag.Source });
        rig.Map("config").TryLookUp(0u, out GaleConfig config);
        rig.PutConfig(config with
        {
            Flags = config.Flags | GaleConfigFlag.Leases,
            SourceV4Count = isOfAnother ? default : config.SourceV4Count,
        });

        FromNode(atNode, Ack, Data).TcpFlags.Should().Be(expected);
    }

    /// <summary>Establishes a connection and removes its service.</summary>
    private (IPEndPoint Client, ParsedFrame AtNode) Remove(bool ipv4)
    {
        World.SetUp(rig, 1, _ => 0, flags: GaleConfigFlag.Removed);
        (IPEndPoint Client, ParsedFrame AtNode) connection = Establish(ipv4);
        rig.Map("services").Delete(
            new GaleServiceKey
            {
                Address = GaleAddress.From(World.Vip(ipv4).Address),
                Port = new Be16(80),
                Protocol = PacketBuilder.Tcp,
            }).Should().BeTrue();
        return connection;
    }

    private (IPEndPoint Client, ParsedFrame AtNode) Establish(bool ipv4)
    {
        IPEndPoint client = World.Client(ipv4, 1);
        ParsedFrame atNode = FromClient(client, PacketBuilder.Syn);
        FromNode(atNode, PacketBuilder.Syn | Ack).Destination.Should().Be(client);
        FromClient(client, Ack).Destination.Should().Be(atNode.Destination);
        return (client, atNode);
    }

    private ParsedFrame FromClient(IPEndPoint client, byte flags, byte[]? payload = null) =>
        Sent(GaleObject.XdpPublic, client, World.Vip(client.AddressFamily == AddressFamily.InterNetwork), flags, payload);

    private ParsedFrame FromNode(ParsedFrame atNode, byte flags, byte[]? payload = null) =>
        Sent(GaleObject.TcPrivate, atNode.Destination, atNode.Source, flags, payload);

    private ParsedFrame Sent(string program, IPEndPoint source, IPEndPoint destination, byte flags, byte[]? payload)
    {
        (string verdict, byte[] frame) = Run(program, source, destination, flags, payload);
        verdict.Should().Be(Verdict.Redirect);
        return ParsedFrame.From(frame);
    }

    private (string Verdict, byte[] Frame) Run(
        string program, IPEndPoint source, IPEndPoint destination, byte flags, byte[]? payload = null)
    {
        (uint verdict, byte[] frame) = rig.Run(program, PacketBuilder.Build(source, destination, PacketBuilder.Tcp, flags, payload));
        return (Verdict.Name(program, verdict), frame);
    }
}

public sealed class RemovedServiceTestsInXdp(PacketRig rig) : RemovedServiceTests(rig), IClassFixture<PacketRig>;

public sealed class RemovedServiceTestsInTc(TcPacketRig rig) : RemovedServiceTests(rig), IClassFixture<TcPacketRig>;
