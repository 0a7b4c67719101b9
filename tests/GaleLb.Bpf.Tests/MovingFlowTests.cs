using System.Net;
using GaleLb.Bpf.Tests.Support;
using GaleLb.DataPlane.Layout;

namespace GaleLb.Bpf.Tests;

/// <summary>What becomes of nodes' packets without a flow while flows move to another table, as at some upgrades.</summary>
public sealed class MovingFlowTests(PacketRig rig) : IClassFixture<PacketRig>
{
    private static readonly IPEndPoint Node = new(World.NodeFour(0), 8080);

    [RootTheory]
    [InlineData(GaleConfigFlag.Moving, true)]
    [InlineData(default(GaleConfigFlag), false)]
    public void Segment_ToTheReplicasSourceAddress_IsDroppedWhileFlowsMove(GaleConfigFlag flags, bool isDropped)
    {
        World.SetUp(rig, 1, _ => 0, flags: flags);
        IsDropped(new IPEndPoint(World.SourceFour, 2000), PacketBuilder.Tcp).Should().Be(isDropped);
    }

    /// <summary>Otherwise the client would receive it from the node's address, and reset the connection.</summary>
    [RootTheory]
    [InlineData(GaleConfigFlag.Moving, true)]
    [InlineData(default(GaleConfigFlag), false)]
    public void SegmentWithoutSourceNat_ToAClient_IsDroppedWhileFlowsMove(GaleConfigFlag flags, bool isDropped)
    {
        World.SetUp(rig, 1, _ => 0, flags: flags | GaleConfigFlag.NoSourceNat);
        IsDropped(World.Client(ipv4: true, 1), PacketBuilder.Tcp).Should().Be(isDropped);
        IsDropped(World.Client(ipv4: true, 1), PacketBuilder.Udp).Should().BeFalse("nobody would repeat it");
    }

    /// <summary>
    /// The node's other connection may be another client's, whose flow is still to come, so the kernel must not reset it. A Linux client
    /// repeats its SYN as soon as it gets the node's answer.
    /// </summary>
    [RootFact]
    public void SourcePort_AtWhichTheNodeHasAnotherConnection_IsReplacedWithTheNextSyn()
    {
        World.SetUp(rig, 1, _ => 0, flags: GaleConfigFlag.Moving);
        IPEndPoint client = World.Client(ipv4: true, 1);
        List<int> ports = [];
        for (int attempt = 0; attempt < 5; attempt++)
        {
            IPEndPoint used = OpenFrom(client);
            ports.Add(used.Port);
            ParsedFrame.From(Send(used, PacketBuilder.Tcp).Frame).Destination.Should().Be(client);
        }

        (ports.Max() - ports.Min()).Should().BeGreaterThan(64, "the node's other connections are at adjacent ports");
    }

    [RootFact]
    public void Data_OfAnotherConnectionAtTheSourcePort_DoesNotReachTheClient()
    {
        World.SetUp(rig, 1, _ => 0, flags: GaleConfigFlag.Moving);
        IPEndPoint client = World.Client(ipv4: true, 1);
        IPEndPoint used = OpenFrom(client);
        IsDropped(used, PacketBuilder.Tcp, payload: [1]).Should().BeTrue();
        OpenFrom(client).Should().NotBe(used);
    }

    [RootTheory]
    [InlineData(true, GaleConfigFlag.Moving, 0, true)]
    [InlineData(false, GaleConfigFlag.Moving, 0, true)]
    [InlineData(true, GaleConfigFlag.Moving, 1, false)]
    [InlineData(true, default(GaleConfigFlag), 0, false)]
    public void Flow_WhoseNodeIsMissing_LastsOnlyIfTheTableMayBeLate(bool nodeSends, GaleConfigFlag flags, uint generation, bool lasts)
    {
        World.SetUp(rig, 1, _ => 0, flags: flags);
        IPEndPoint client = World.Client(ipv4: true, 1), used = OpenFrom(client);
        byte[] ack = PacketBuilder.Build(client, World.VipFour, PacketBuilder.Tcp, PacketBuilder.Ack);
        rig.Run(GaleObject.TcPrivate, PacketBuilder.Build(Node, used, PacketBuilder.Tcp, PacketBuilder.Syn | PacketBuilder.Ack));
        rig.Run(GaleObject.XdpPublic, ack);
        rig.Map("nodes").Update(0u, new GaleNode { Generation = generation });

        byte[] result = nodeSends ? Send(used, PacketBuilder.Tcp).Frame : rig.Run(GaleObject.XdpPublic, ack).Frame;

        ParsedFrame.From(result).Source.Equals(nodeSends ? Node : client).Should().Be(lasts, "a reset would go back to the sender");
    }

    [RootTheory]
    [InlineData(true)]
    [InlineData(false)]
    public void Flow_ThatWasEnded_IsResetAlsoWhileAnAddressMoves(bool nodeSends)
    {
        World.SetUp(rig, 1, _ => 0, flags: GaleConfigFlag.Moving);
        IPEndPoint client = World.Client(ipv4: true, 1), used = OpenFrom(client);
        byte[] ack = PacketBuilder.Build(client, World.VipFour, PacketBuilder.Tcp, PacketBuilder.Ack);
        rig.Run(GaleObject.TcPrivate, PacketBuilder.Build(Node, used, PacketBuilder.Tcp, PacketBuilder.Syn | PacketBuilder.Ack));
        rig.Run(GaleObject.XdpPublic, ack);
        rig.Map("nodes").Update(0u, new GaleNode { Generation = 1 });
        // A packet of the other end makes the programs end the flow.
        _ = nodeSends ? rig.Run(GaleObject.XdpPublic, ack).Frame : Send(used, PacketBuilder.Tcp).Frame;

        byte[] result = nodeSends ? Send(used, PacketBuilder.Tcp).Frame : rig.Run(GaleObject.XdpPublic, ack).Frame;

        ParsedFrame.From(result).Source.Should().Be(nodeSends ? used : World.VipFour, "the reset goes back to the sender");
    }

    /// <summary>Returns the source that the node sees.</summary>
    private IPEndPoint OpenFrom(IPEndPoint client)
    {
        byte[] syn = PacketBuilder.Build(client, World.VipFour, PacketBuilder.Tcp, PacketBuilder.Syn);
        return ParsedFrame.From(rig.Run(GaleObject.XdpPublic, syn).Frame).Source;
    }

    private (uint Verdict, byte[] Frame) Send(IPEndPoint to, byte protocol, byte[]? payload = null) =>
        rig.Run(GaleObject.TcPrivate, PacketBuilder.Build(Node, to, protocol, PacketBuilder.Ack, payload));

    private bool IsDropped(IPEndPoint to, byte protocol, byte[]? payload = null) =>
        Verdict.Name(GaleObject.TcPrivate, Send(to, protocol, payload).Verdict) == "shot";
}
