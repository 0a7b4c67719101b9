using GaleLb.Bpf.Tests.Support;
using GaleLb.DataPlane.Layout;
using GaleLb.State.Forwarding;

namespace GaleLb.Bpf.Tests;

/// <summary>Which node gets the packets of a flow whose node, node 0, has left one service. Node 1 replaces it in the ring.</summary>
public sealed class DepartedNodeTests(PacketRig rig) : IClassFixture<PacketRig>
{
    private static readonly ServiceId Own = new(65), Other = new(1);

    [RootTheory]
    [InlineData(ForwardingMode.L4, 0)]
    [InlineData(ForwardingMode.L4, 1)]
    [InlineData(ForwardingMode.L4, 3)]
    [InlineData(ForwardingMode.L3, 0)]
    [InlineData(ForwardingMode.L2, 0)]
    public void Flow_NodeHasLeftItsService_FollowsTheRing(ForwardingMode forwarding, int answers)
    {
        World.SetUp(rig, 2, _ => 0, forwarding: forwarding);
        rig.Map("services").Update(
            new GaleServiceKey { Address = GaleAddress.From(World.VipFour.Address), Port = new Be16(80), Protocol = PacketBuilder.Udp },
            new GaleService { ServiceId = Own.Value, TargetPort = new Be16(8080), Forwarding = forwarding });
        byte[] first = Send();
        for (int n = 0; n < answers; n++)
        {
            ParsedFrame sent = ParsedFrame.From(first);
            rig.Run(GaleObject.TcPrivate, PacketBuilder.Build(sent.Destination, sent.Source, PacketBuilder.Udp));
            Send();
        }

        Send();
        // An unanswered flow of L4 leaves a node that its ring lacks anyway.
        rig.PutRing(0, slot => (ushort)(slot == 0 && (forwarding, answers) == (ForwardingMode.L4, 0) ? 0 : 1));

        Leave(Other);
        NodeOf(Send()).Should().Be(0, "the node has left another service");
        Leave(Own);
        NodeOf(Send()).Should().Be(1);
        Leave(Other);
        NodeOf(Send()).Should().Be(1, "the flow has its new node");
    }

    [RootTheory]
    [InlineData(ForwardingMode.L3)]
    [InlineData(ForwardingMode.L2)]
    public void Connection_NodeHasLeftItsService_GoesToAnotherNodeForGood(ForwardingMode forwarding)
    {
        World.SetUp(rig, 2, _ => 0, forwarding: forwarding);
        foreach (byte flags in (byte[])[PacketBuilder.Syn, PacketBuilder.Ack, PacketBuilder.Ack])
            Send(PacketBuilder.Tcp, flags);
        rig.PutRing(0, _ => 1);

        Leave(new ServiceId(2));
        NodeOf(Send(PacketBuilder.Tcp, PacketBuilder.Ack)).Should().Be(0, "the node has left another service");
        Leave(new ServiceId(1));
        NodeOf(Send(PacketBuilder.Tcp, PacketBuilder.Ack)).Should().Be(1, "which resets the connection");
        Leave(new ServiceId(2));
        NodeOf(Send(PacketBuilder.Tcp, PacketBuilder.Ack)).Should().Be(1);
    }

    [RootFact]
    public void Handshake_NodeLeavesItsService_IsReset()
    {
        World.SetUp(rig, 2, _ => 0);
        ParsedFrame syn = ParsedFrame.From(Send(PacketBuilder.Tcp, PacketBuilder.Syn));
        rig.Run(
            GaleObject.TcPrivate,
            PacketBuilder.Build(syn.Destination, syn.Source, PacketBuilder.Tcp, PacketBuilder.Syn | PacketBuilder.Ack));

        Leave(new ServiceId(1));

        ParsedFrame.From(Send(PacketBuilder.Tcp, PacketBuilder.Ack)).TcpFlags.Should().Be(PacketBuilder.Rst);
    }

    private void Leave(ServiceId service)
    {
        rig.Map("nodes").TryLookUp(0u, out GaleNode node);
        rig.Map("nodes").Update(0u, node with { Flags = GaleNodeFlag.Valid | GaleNodeFlag.Departed });
        rig.Map("node_departures").Update(node.Generation, GaleDepartures.Of([service]));
    }

    /// <summary>Returns the index of the node whose next hop a frame goes to.</summary>
    private int NodeOf(byte[] frame) => Enumerable.Range(0, 2).Single(index =>
        rig.Map("next_hops").TryLookUp((uint)index, out GaleNextHop hop) && hop.DestinationMac == MacAddress.From(frame.AsSpan(0, 6)));

    private byte[] Send(byte protocol = PacketBuilder.Udp, byte flags = 0)
    {
        (uint verdict, byte[] frame) =
            rig.Run(GaleObject.XdpPublic, PacketBuilder.Build(World.Client(ipv4: true, 1), World.VipFour, protocol, flags));
        Verdict.Name(GaleObject.XdpPublic, verdict).Should().Be(Verdict.Redirect);
        return frame;
    }
}
