using System.Net;
using GaleLb.Bpf.Tests.Support;
using GaleLb.DataPlane.Flows;
using GaleLb.DataPlane.Layout;

namespace GaleLb.Bpf.Tests;

/// <summary>Floods of new flows, and full flow tables.</summary>
public sealed class FloodTests(PacketRig shared) : IClassFixture<PacketRig>
{
    private const int Established = 1_000;
    private const int Ports = 64;
    private const uint LastWordsMs = 3_000;
    private const int Room = (int)PacketRig.FlowSets * GaleLimit.FlowSlots;

    [RootFact]
    public void SynFlood_TenTimesTheTable_LeavesIdleEstablishedFlowsAlone()
    {
        PacketRig rig = shared;
        World.SetUp(rig, 3, slot => (ushort)(slot % 3));
        List<(IPEndPoint Client, ParsedFrame AtNode)> flows = [];
        for (int number = 0; number < Established; number++)
        {
            IPEndPoint client = World.Client(ipv4: true, number);
            flows.Add((client, Establish(rig, client)));
        }

        for (int number = 0; number < 10 * Room; number++)
        {
            byte[] syn = PacketBuilder.Build(
                new IPEndPoint(new IPAddress([100, 64, (byte)(number >> 8), (byte)number]), 7), World.VipFour, PacketBuilder.Tcp,
                PacketBuilder.Syn);
            rig.Run(GaleObject.XdpPublic, syn);
        }

        foreach ((IPEndPoint client, ParsedFrame atNode) in flows)
        {
            (uint verdict, byte[] frame) = rig.Run(
                GaleObject.XdpPublic, PacketBuilder.Build(client, World.VipFour, PacketBuilder.Tcp, PacketBuilder.Ack));
            Verdict.Name(GaleObject.XdpPublic, verdict).Should().Be(Verdict.Redirect);
            ParsedFrame now = ParsedFrame.From(frame);
            (now.Source, now.Destination).Should().Be((atNode.Source, atNode.Destination));
        }
    }

    [RootFact]
    public void FullTable_NewHandshake_IsResetAndCountedAndOldFlowsGoOn()
    {
        const int offered = 200;
        using PacketRig rig = PacketRig.Load(flowSets: 4);
        // With so few ports, the last port tried is usually taken if the other buckets had no room.
        World.SetUp(rig, 3, slot => (ushort)(slot % 3), ports: 64);
        rig.IgnoreWaits();
        List<(IPEndPoint Client, ParsedFrame AtNode)> taken = [];
        int refused = 0;
        for (int number = 0; number < offered; number++)
        {
            IPEndPoint client = World.Client(ipv4: true, number);
            (uint verdict, byte[] frame) = rig.Run(
                GaleObject.XdpPublic, PacketBuilder.Build(client, World.VipFour, PacketBuilder.Tcp, PacketBuilder.Syn));
            ParsedFrame answer = ParsedFrame.From(frame);
            if (answer.Destination.Equals(client))
            {
                Verdict.Name(GaleObject.XdpPublic, verdict).Should().Be(Verdict.Redirect);
                (answer.TcpFlags & 0x04).Should().NotBe(0, "the client is told");
                refused++;
                continue;
            }

            taken.Add((client, answer));
            Finish(rig, client, answer);
        }

        rig.Counters()[GaleReason.DropTableFull].Packets.Should().Be((ulong)refused);
        rig.Flows(halfOpen: false).Should().HaveCount(2 * taken.Count);
        rig.Flows(halfOpen: true).Should().BeEmpty("what found no room for its forward half left none behind");
        taken.Count.Should().BeInRange(4 * GaleLimit.FlowSlots / 2, 4 * GaleLimit.FlowSlots);
        foreach ((IPEndPoint client, ParsedFrame atNode) in taken)
            Forward(rig, client, PacketBuilder.Ack).Source.Should().Be(atNode.Source);
    }

    [RootFact]
    public void OneWayUdp_UnderPressure_NeverSharesItsSourcePortTowardsANode()
    {
        const int clients = 3_000;
        using PacketRig rig = PacketRig.Load(flowSets: 16);
        World.SetUp(rig, 2, slot => (ushort)(slot % 2));
        Dictionary<(IPEndPoint Source, IPEndPoint Node), IPEndPoint> owner = [];
        Random random = new(1);
        for (int number = 0; number < 60_000; number++)
        {
            IPEndPoint client = World.Client(ipv4: true, random.Next(clients));
            (uint verdict, byte[] frame) = rig.Run(GaleObject.XdpPublic, PacketBuilder.Build(client, World.VipFour, PacketBuilder.Udp));
            Verdict.Name(GaleObject.XdpPublic, verdict).Should().Be(Verdict.Redirect);
            ParsedFrame atNode = ParsedFrame.From(frame);
            // The range has more ports than this test uses, so no port is used twice: each belongs to one client.
            owner.TryAdd((atNode.Source, atNode.Destination), client);
            owner[(atNode.Source, atNode.Destination)].Should().Be(client);
            rig.Table.TryLookUpReverse(KeyOf(atNode.Destination, atNode.Source), out GaleFlowKey back, out _)
                .Should().BeTrue("an answer finds its way back");
            back.Source.Should().Be(GaleAddress.From(client.Address));
        }
    }

    /// <summary>
    /// A port in TIME_WAIT is reused if no other port is free. A node may get more short connections per minute than a source address has
    /// ports.
    /// </summary>
    [RootFact]
    public void ShortConnections_MoreThanThereArePorts_AllGetOneAndTheOpenKeepTheirs()
    {
        PacketRig rig = shared;
        World.SetUp(rig, 1, _ => 0, ports: Ports);
        rig.IgnoreWaits();
        IPEndPoint open = World.Client(ipv4: true, 0), ended = World.Client(ipv4: true, 1);
        IPEndPoint held = Establish(rig, open).Source;
        for (int number = 1; number < 20 * Ports; number++)
        {
            IPEndPoint client = World.Client(ipv4: true, number);
            ParsedFrame atNode = Establish(rig, client);
            atNode.Source.Address.Should().Be(World.SourceFour, $"connection {number} is not refused");
            Forward(rig, client, PacketBuilder.Fin | PacketBuilder.Ack);
            Answer(rig, atNode, PacketBuilder.Tcp, PacketBuilder.Fin | PacketBuilder.Ack);
            if (number % (Ports / 2) == 0)
                LetNodesHaveSpoken(rig);
        }

        Forward(rig, open, PacketBuilder.Ack).Source.Should().Be(held);
        Forward(rig, ended, PacketBuilder.Ack).Destination
            .Should().Be(ended, "its port is another's by now: it is told so, and that one hears nothing of it");
    }

    /// <summary>
    /// With source_nat = "off", the ports are those of the clients, and most of them never come again. So other flows must take the places
    /// of those that were evicted.
    /// </summary>
    [RootFact]
    public void ShortConnectionsWithoutSourceNat_MoreThanThereArePlacesForPorts_AllGetOne()
    {
        const uint sets = 4;
        using PacketRig rig = PacketRig.Load(sets);
        World.SetUp(rig, 1, _ => 0, flags: GaleConfigFlag.NoSourceNat);
        for (int number = 0; number < 2 << FlowTable.PortBitsFor(sets); number++)
        {
            IPEndPoint client = World.Client(ipv4: true, number);
            ParsedFrame atNode = Forward(rig, client, PacketBuilder.Syn);
            atNode.Source.Should().Be(client, $"connection {number} is not refused");
            Finish(rig, client, atNode);
            Forward(rig, client, PacketBuilder.Fin | PacketBuilder.Ack);
            Answer(rig, atNode, PacketBuilder.Tcp, PacketBuilder.Fin | PacketBuilder.Ack).Destination.Should().Be(client);
        }
    }

    /// <summary>The client and the node have both sent a FIN, but the last segment before the node's FIN was lost.</summary>
    [RootFact]
    public void ConnectionJustEnded_PortsAreShort_StillGetsWhatTheNodeSendsOnceMore()
    {
        PacketRig rig = shared;
        World.SetUp(rig, 1, _ => 0, ports: Ports);
        rig.IgnoreWaits();
        List<(IPEndPoint Client, ParsedFrame AtNode)> ended = [];
        for (int number = 0; number < Ports; number++)
        {
            IPEndPoint client = World.Client(ipv4: true, number);
            ended.Add((client, Establish(rig, client)));
            Forward(rig, client, PacketBuilder.Fin | PacketBuilder.Ack);
            Answer(rig, ended[^1].AtNode, PacketBuilder.Tcp, PacketBuilder.Fin | PacketBuilder.Ack);
        }

        IPEndPoint late = World.Client(ipv4: true, Ports);
        Forward(rig, late, PacketBuilder.Syn).Destination.Should().Be(late, "all ports are taken: it is refused");

        foreach ((IPEndPoint client, ParsedFrame atNode) in ended)
            Answer(rig, atNode, PacketBuilder.Tcp, PacketBuilder.Ack).Destination.Should().Be(client);
        LetNodesHaveSpoken(rig);
        Forward(rig, late, PacketBuilder.Syn).Source.Address.Should().Be(World.SourceFour, "one of them gives way");
    }

    /// <summary>
    /// The node may still have the port in TIME_WAIT and answer the SYN with an ACK. The replica answers only the first one itself.
    /// </summary>
    [RootFact]
    public void PortOfAnEndedConnection_NodeHasNotForgottenIt_ItsFurtherAnswersReachTheClient()
    {
        PacketRig rig = shared;
        World.SetUp(rig, 1, _ => 0, ports: 1);
        rig.IgnoreWaits();
        IPEndPoint ended = World.Client(ipv4: true, 0), next = World.Client(ipv4: true, 1);
        ParsedFrame atNode = Establish(rig, ended);
        Forward(rig, ended, PacketBuilder.Fin | PacketBuilder.Ack);
        Answer(rig, atNode, PacketBuilder.Tcp, PacketBuilder.Fin | PacketBuilder.Ack);
        LetNodesHaveSpoken(rig);

        Forward(rig, next, PacketBuilder.Syn).Source.Should().Be(atNode.Source);

        Answer(rig, atNode, PacketBuilder.Tcp, PacketBuilder.Ack).Destination.Should().Be(atNode.Destination);
        for (int times = 0; times < 2; times++)
            Answer(rig, atNode, PacketBuilder.Tcp, PacketBuilder.Ack).Destination.Should().Be(next);
        Finish(rig, next, atNode);
        Forward(rig, next, PacketBuilder.Fin | PacketBuilder.Ack);
        rig.Flows(halfOpen: false).Single(found => found.Flow.Direction == GaleFlowDirection.Reverse).Flow.State
            .Should().Be(GaleFlowState.Fin);
    }

    [RootFact]
    public void QuestionsWithOneAnswer_MoreThanThereArePorts_AllGetOneAndThoseWhoGoOnKeepTheirs()
    {
        PacketRig rig = shared;
        World.SetUp(rig, 1, _ => 0, ports: Ports);
        rig.IgnoreWaits();
        IPEndPoint talking = World.Client(ipv4: true, 0);
        ParsedFrame held = Ask(rig, talking);
        Answer(rig, held, PacketBuilder.Udp);
        rig.Age(2_000);
        Ask(rig, talking);
        for (int number = 1; number < 20 * Ports; number++)
        {
            ParsedFrame atNode = Ask(rig, World.Client(ipv4: true, number));
            atNode.Source.Address.Should().Be(World.SourceFour, $"question {number} is not refused");
            Answer(rig, atNode, PacketBuilder.Udp).Destination.Should().Be(World.Client(ipv4: true, number));
        }

        Ask(rig, talking).Source.Should().Be(held.Source);
    }

    /// <summary>Makes the flows in TIME_WAIT look idle for so long that their ports may be reused.</summary>
    private static void LetNodesHaveSpoken(PacketRig rig)
    {
        rig.Age(LastWordsMs, GaleFlowState.TimeWait);
    }

    private static ParsedFrame Ask(PacketRig rig, IPEndPoint client) =>
        ParsedFrame.From(rig.Run(GaleObject.XdpPublic, PacketBuilder.Build(client, World.VipFour, PacketBuilder.Udp)).Frame);

    /// <summary>Returns the packet that the client gets when the node sends a packet.</summary>
    private static ParsedFrame Answer(PacketRig rig, ParsedFrame atNode, byte protocol, byte flags = 0) =>
        ParsedFrame.From(rig.Run(GaleObject.TcPrivate, PacketBuilder.Build(atNode.Destination, atNode.Source, protocol, flags)).Frame);

    private static GaleFlowKey KeyOf(IPEndPoint source, IPEndPoint destination) => new()
    {
        Source = GaleAddress.From(source.Address),
        SourcePort = new Be16((ushort)source.Port),
        Destination = GaleAddress.From(destination.Address),
        DestinationPort = new Be16((ushort)destination.Port),
        Protocol = PacketBuilder.Udp,
    };

    private static ParsedFrame Establish(PacketRig rig, IPEndPoint client)
    {
        ParsedFrame atNode = Forward(rig, client, PacketBuilder.Syn);
        Finish(rig, client, atNode);
        return atNode;
    }

    private static void Finish(PacketRig rig, IPEndPoint client, ParsedFrame atNode)
    {
        rig.Run(
            GaleObject.TcPrivate,
            PacketBuilder.Build(atNode.Destination, atNode.Source, PacketBuilder.Tcp, PacketBuilder.Syn | PacketBuilder.Ack));
        Forward(rig, client, PacketBuilder.Ack).Source.Should().Be(atNode.Source);
    }

    private static ParsedFrame Forward(PacketRig rig, IPEndPoint client, byte flags)
    {
        (uint verdict, byte[] frame) = rig.Run(GaleObject.XdpPublic, PacketBuilder.Build(client, World.VipFour, PacketBuilder.Tcp, flags));
        Verdict.Name(GaleObject.XdpPublic, verdict).Should().Be(Verdict.Redirect);
        return ParsedFrame.From(frame);
    }
}
