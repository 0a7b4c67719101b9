using System.Net;
using System.Numerics;
using GaleLb.Bpf.Tests.Support;
using GaleLb.DataPlane;
using GaleLb.DataPlane.Flows;
using GaleLb.DataPlane.Layout;
using GaleLb.DataPlane.Native;

namespace GaleLb.Bpf.Tests;

/// <summary>The map flow_changes, by which replicas find the flows that they copy.</summary>
public sealed class FlowChangeTests
{
    private const byte Ack = PacketBuilder.Ack, SynAck = PacketBuilder.Syn | PacketBuilder.Ack,
        FinAck = PacketBuilder.Fin | PacketBuilder.Ack;

    [RootTheory]
    [InlineData(PublicHook.Xdp, true)]
    [InlineData(PublicHook.Xdp, false)]
    [InlineData(PublicHook.Tc, true)]
    public void Connection_Confirmed_IsMarkedOnceAndAgainWhenItCloses(PublicHook hook, bool ipv4)
    {
        using PacketRig rig = PacketRig.LoadCopying(hook);
        World.SetUp(rig, 1, _ => 0);
        IPEndPoint client = World.Client(ipv4, 1);

        ParsedFrame atNode = ToNode(rig, client, PacketBuilder.Syn);
        TakeMarked(rig).Should().BeEmpty("others may still evict it");
        FromNode(rig, atNode, SynAck);
        TakeMarked(rig).Should().Equal(GaleFlowState.SynReceived);

        ToNode(rig, client, Ack);
        TakeMarked(rig).Should().Equal(GaleFlowState.Established);
        ToNode(rig, client, Ack);
        FromNode(rig, atNode, Ack);
        TakeMarked(rig).Should().BeEmpty("nothing has changed");

        FromNode(rig, atNode, FinAck);
        TakeMarked(rig).Should().Equal(GaleFlowState.Fin);
        ToNode(rig, client, FinAck);
        TakeMarked(rig).Should().Equal(GaleFlowState.TimeWait);
    }

    /// <summary>The service address has moved there during the handshake.</summary>
    [RootFact]
    public void Connection_ClientConfirmsThroughAnotherReplica_IsEstablishedWithTheNodesData()
    {
        using PacketRig rig = PacketRig.LoadCopying(PublicHook.Xdp);
        World.SetUp(rig, 1, _ => 0);
        Dialogue talk = new(rig);
        ParsedFrame atNode = talk.Begin(0);
        talk.FromNode(atNode, SynAck);
        TakeMarked(rig);

        talk.FromNode(atNode, Ack, new byte[1]);

        TakeMarked(rig).Should().Equal(GaleFlowState.Established);
    }

    /// <summary>A node answers a repeated SYN with its SYN/ACK, and one with another sequence number with an empty segment.</summary>
    [RootTheory]
    [InlineData(Ack, Ack, 0, GaleFlowState.SynReceived)]
    [InlineData(Ack, Ack, 0, GaleFlowState.SynReceived, 2_500u)]
    [InlineData(Ack, Ack, 1, GaleFlowState.Established)]
    [InlineData(Ack, FinAck, 0, GaleFlowState.Fin)]
    [InlineData(SynAck, Ack, 0, GaleFlowState.SynReceived)]
    internal void Handshake_AnotherSyn_IsNotConfirmedByItsRejection(
        byte answer, byte next, int bytes, GaleFlowState expected, uint laterMs = 0)
    {
        using PacketRig rig = PacketRig.LoadCopying(PublicHook.Xdp);
        World.SetUp(rig, 1, _ => 0);
        Dialogue talk = new(rig);
        ParsedFrame atNode = talk.Begin(0);
        talk.FromNode(atNode, SynAck);
        talk.Begin(0);

        (talk.FromNode(atNode, answer, [])?.Destination).Should().Be(Dialogue.Client(0));
        rig.Age(laterMs);
        talk.FromNode(atNode, next, new byte[bytes]);

        TakeMarked(rig).Should().Equal(expected);
    }

    [RootFact]
    public void Handshake_ClientConfirmsAfterAnotherSyn_NeedsBothFinsToEnd()
    {
        using PacketRig rig = PacketRig.LoadCopying(PublicHook.Xdp);
        World.SetUp(rig, 1, _ => 0);
        Dialogue talk = new(rig);
        talk.FromNode(talk.Begin(0), SynAck);
        talk.Begin(0);

        talk.FromClient(0, FinAck);

        TakeMarked(rig).Should().Equal(GaleFlowState.Fin);
    }

    [RootFact]
    public void Connection_ResetAndContinued_IsMarkedEachTime()
    {
        using PacketRig rig = PacketRig.LoadCopying(PublicHook.Xdp);
        World.SetUp(rig, 1, _ => 0);
        IPEndPoint client = World.Client(ipv4: true, 1);
        ParsedFrame atNode = Establish(rig, client);
        TakeMarked(rig);

        ToNode(rig, client, PacketBuilder.Rst);
        TakeMarked(rig).Should().Equal(GaleFlowState.Closed);
        FromNode(rig, atNode, SynAck);
        TakeMarked(rig).Should().Equal(GaleFlowState.Established);
    }

    [RootFact]
    public void Datagrams_AnsweredOnce_AreMarkedWithOneAfterTwoSeconds()
    {
        using PacketRig rig = PacketRig.LoadCopying(PublicHook.Xdp);
        World.SetUp(rig, 1, _ => 0);
        rig.IgnoreWaits();
        IPEndPoint client = World.Client(ipv4: true, 1);

        ParsedFrame atNode = ToNode(rig, client, 0, PacketBuilder.Udp);
        FromNode(rig, atNode, 0, PacketBuilder.Udp);
        TakeMarked(rig).Should().BeEmpty("most of such flows are over");

        rig.Age(2_000);
        ToNode(rig, client, 0, PacketBuilder.Udp);
        TakeMarked(rig).Should().Equal(GaleFlowState.Udp);
    }

    /// <summary>A replica continues the connections of a lost one, and from then on reports them to the others.</summary>
    [RootTheory]
    [InlineData(true)]
    [InlineData(false)]
    public void Copy_FirstPacketOfEitherSide_MakesItThisReplicasOwn(bool fromClient)
    {
        using PacketRig rig = PacketRig.LoadCopying(PublicHook.Xdp);
        World.SetUp(rig, 1, _ => 0);
        IPEndPoint client = World.Client(ipv4: true, 1);
        ParsedFrame atNode = Establish(rig, client);
        ref GaleFlowSlot slot = ref Only(rig);
        slot.Copied = 5;
        slot.LastSeenMs += 60_000; // copies are kept for longer

        if (fromClient)
            ToNode(rig, client, Ack);
        else
            FromNode(rig, atNode, Ack);

        slot.Copied.Should().Be(0);
    }

    [RootTheory]
    [InlineData(PublicHook.Xdp)]
    [InlineData(PublicHook.Tc)]
    public void Copy_OfAHandshake_IsMarkedByItsAcknowledgementButNotByAnotherSyn(PublicHook hook)
    {
        using PacketRig rig = PacketRig.LoadCopying(hook);
        World.SetUp(rig, 1, _ => 0);
        IPEndPoint client = World.Client(ipv4: true, 1);
        Establish(rig, client);
        TakeMarked(rig);
        Only(rig).Copied = 5;
        Only(rig).LastSeenMs += 55_000;

        ToNode(rig, client, PacketBuilder.Syn);
        TakeMarked(rig).Should().BeEmpty("anybody can forge a SYN");

        ToNode(rig, client, Ack);
        TakeMarked(rig).Should().Equal(GaleFlowState.Established);
    }

    [RootFact]
    public void Flow_InTheSlotOfACopy_IsNone()
    {
        using PacketRig rig = PacketRig.LoadCopying(PublicHook.Xdp);
        World.SetUp(rig, 1, _ => 0);
        foreach (int set in Enumerable.Range(0, rig.Table.Sets))
        {
            foreach (ref GaleFlowSlot slot in (Span<GaleFlowSlot>)rig.FlowSet(set).Slot)
                slot.Copied = 5;
        }

        ToNode(rig, World.Client(ipv4: true, 1), PacketBuilder.Syn);
        Only(rig).Copied.Should().Be(0);
    }

    [RootFact]
    public void Connection_ReplicasDoNotCopy_IsNotMarked()
    {
        using PacketRig rig = PacketRig.Load();
        World.SetUp(rig, 1, _ => 0);
        rig.Map(FlowTable.Changes).Info.MaxEntries.Should().Be(1);
        for (int number = 0; number < 2_000; number++)
            Establish(rig, World.Client(ipv4: true, number));

        rig.Map(FlowTable.Changes).TryLookUp(0u, out uint marks).Should().BeTrue();
        marks.Should().Be(0);
    }

    private static ref GaleFlowSlot Only(PacketRig rig)
    {
        for (int set = 0; set < rig.Table.Sets; set++)
        {
            foreach (ref GaleFlowSlot slot in (Span<GaleFlowSlot>)rig.FlowSet(set).Slot)
            {
                if (slot.Protocol != 0)
                    return ref slot;
            }
        }

        throw new InvalidOperationException("there is no flow");
    }

    /// <summary>The states of the marked flows. Clears the marks.</summary>
    private static List<GaleFlowState> TakeMarked(PacketRig rig)
    {
        List<GaleFlowState> states = [];
        using BpfMappedArray changes = rig.Map(FlowTable.Changes).MapMemory();
        for (int set = 0; set < rig.Table.Sets; set++)
        {
            for (uint marks = BitConverter.ToUInt32(changes.Element(set)); marks != 0; marks &= marks - 1)
            {
                rig.Table.TryRead(set, BitOperations.TrailingZeroCount(marks), out _, out GaleFlow flow).Should().BeTrue();
                states.Add(flow.State);
            }
        }

        changes.Bytes.Clear();
        return states;
    }

    private static ParsedFrame Establish(PacketRig rig, IPEndPoint client)
    {
        ParsedFrame atNode = ToNode(rig, client, PacketBuilder.Syn);
        FromNode(rig, atNode, SynAck);
        return ToNode(rig, client, Ack);
    }

    private static ParsedFrame ToNode(PacketRig rig, IPEndPoint client, byte flags, byte protocol = PacketBuilder.Tcp) =>
        Redirected(
            rig, GaleObject.XdpPublic,
            PacketBuilder.Build(client, World.Vip(client.Address.GetAddressBytes().Length == 4), protocol, flags));

    private static void FromNode(PacketRig rig, ParsedFrame atNode, byte flags, byte protocol = PacketBuilder.Tcp) =>
        Redirected(rig, GaleObject.TcPrivate, PacketBuilder.Build(atNode.Destination, atNode.Source, protocol, flags));

    private static ParsedFrame Redirected(PacketRig rig, string program, byte[] frame)
    {
        (uint verdict, byte[] after) = rig.Run(program, frame);
        Verdict.Name(program, verdict).Should().Be(Verdict.Redirect);
        return ParsedFrame.From(after);
    }
}
