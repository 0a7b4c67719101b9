using System.Buffers.Binary;
using System.Net;
using GaleLb.Bpf.Tests.Support;
using GaleLb.DataPlane.Flows;
using GaleLb.DataPlane.Layout;
using GaleLb.State.Forwarding;

namespace GaleLb.Bpf.Tests;

/// <summary>
/// Which flows of L2 and L3 keep their node when there are more flows than room. All clients of a test are in the same bucket. The ring
/// first contains only node 0, later only node 1. A client that still reaches node 0 then was remembered.
/// </summary>
public sealed class FlowNodeTests(PacketRig rig) : IClassFixture<PacketRig>
{
    private const int Ways = 8;
    private const ulong Sets = 65_536;
    private const int Flooding = 100;

    private static readonly IPEndPoint[] Clients = [.. OfOneSet(PacketBuilder.Tcp).Take(Ways + Flooding)];

    [RootFact]
    public void SynFlood_IntoAFullSet_CostsNoFlowItsNode()
    {
        SetUp();
        Open(Clients.Take(Ways));
        foreach (IPEndPoint other in Clients.Skip(Ways))
            Send(other, PacketBuilder.Syn);

        Turn();

        KeptBy(Clients[..Ways]).Should().Equal(Clients[..Ways]);
    }

    [RootFact]
    public void FloodOfOtherPackets_IntoAFullSet_CostsOneFlowItsNode()
    {
        SetUp();
        Open(Clients.Take(Ways));
        foreach (IPEndPoint other in Clients.Skip(Ways))
            Send(other, PacketBuilder.Ack);

        Turn();

        KeptBy(Clients[..Ways]).Should().HaveCount(Ways - 1);
    }

    [RootFact]
    public void Datagrams_IntoTheSetOfConnections_CostNoneItsNode()
    {
        SetUp();
        Open(Clients.Take(Ways));
        foreach (IPEndPoint other in OfOneSet(PacketBuilder.Udp).Take(Flooding))
        {
            Ask(other);
            Ask(other);
        }

        Turn();

        KeptBy(Clients[..Ways]).Should().Equal(Clients[..Ways]);
    }

    [RootFact]
    public void Datagrams_OfAFlowThatWasSilentForLong_GoByTheRingAgain()
    {
        SetUp();
        TimeSpan timeout = TimeSpan.FromMinutes(2);
        Clock clock = new();
        DatagramNodes datagrams = new(rig.Map("datagram_nodes"), timeout, clock);
        IPEndPoint speaking = Clients[0], silent = Clients[1];
        Ask(speaking).Should().Be(0);
        Ask(silent).Should().Be(0);
        Turn();

        clock.Now = timeout;
        datagrams.Expire();
        datagrams.Expire(); // its time has not come
        Ask(speaking).Should().Be(0);
        clock.Now = 2 * timeout;
        datagrams.Expire();

        Ask(speaking).Should().Be(0);
        Ask(silent).Should().Be(1);
    }

    /// <summary>
    /// Two clients whose addresses and ports result in the same 32 bits, so that these bits alone cannot distinguish them.
    /// </summary>
    [RootFact]
    public void FlowsOfEqualBits_EachHasItsOwnNode()
    {
        World.SetUp(rig, 2, slot => (ushort)(slot % 2), forwarding: ForwardingMode.L2);
        (IPEndPoint one, IPEndPoint other) = EqualBits();
        int node = Send(one, PacketBuilder.Syn);
        Send(one, PacketBuilder.Ack);

        Send(other, PacketBuilder.Syn).Should().NotBe(node);

        Send(one, PacketBuilder.Ack).Should().Be(node);
    }

    [RootFact]
    public void FlowThatEnds_InAFullSet_GivesWayBeforeOthers()
    {
        SetUp();
        Open(Clients.Take(Ways + 1)); // one more than there is room for: the others count as silent until they speak again
        Send(Clients[Ways], PacketBuilder.Fin | PacketBuilder.Ack);
        Open(Clients[Ways + 1]);

        Turn();

        KeptBy(Clients[..Ways]).Should().HaveCount(Ways - 1);
        KeptBy(Clients[Ways..(Ways + 2)]).Should().Equal(Clients[Ways + 1]);
    }

    [RootFact]
    public void MoreFlowsThanRoom_ThoseThatSpeak_StayAndTheSilentGiveWay()
    {
        SetUp();
        Open(Clients.Take(Ways + 1));
        // one of them was pushed out
        foreach (IPEndPoint client in (IPEndPoint[])[.. Clients[..4], .. Clients[..4]])
            Send(client, PacketBuilder.Ack);
        Open(Clients.Take((Ways + 1)..(Ways + 4)));

        Turn();

        IPEndPoint[] speaking = [.. Clients[..4], .. Clients[Ways..(Ways + 4)]];
        KeptBy(speaking).Should().Equal(speaking);
    }

    private static IEnumerable<IPEndPoint> OfOneSet(byte protocol)
    {
        for (int address = 0; address < 256; address++)
        {
            for (int port = 1024; port < 65_536; port++)
            {
                IPEndPoint client = new(new IPAddress([198, 18, 0, (byte)address]), port);
                if (RingModel.FlowHash(client, World.VipFour, protocol, World.Seed) % Sets == 5)
                    yield return client;
            }
        }
    }

    private static (IPEndPoint, IPEndPoint) EqualBits()
    {
        Dictionary<uint, IPEndPoint> seen = [];
        foreach (IPEndPoint client in Enumerable.Range(0, 1_000_000)
            .Select(n => new IPEndPoint(new IPAddress([198, 19, (byte)(n >> 8), (byte)n]), 1024 + (n >> 4))))
        {
            uint hash = RingModel.Hash(client, World.VipFour, PacketBuilder.Tcp, sourceOnly: false, World.Seed);
            uint bits = hash ^ ((uint)BinaryPrimitives.ReverseEndianness((ushort)client.Port) << 16);
            if (!seen.TryAdd(bits, client) && SlotOf(seen[bits]) % 2 != SlotOf(client) % 2)
                return (seen[bits], client);
        }

        throw new InvalidOperationException("there are no two such clients among them");

        static int SlotOf(IPEndPoint client) => RingModel.Slot(client, World.VipFour, PacketBuilder.Tcp, sourceOnly: false, World.Seed);
    }

    private void SetUp() => World.SetUp(rig, 2, _ => 0, forwarding: ForwardingMode.L2);

    /// <summary>Assigns all slots of the ring to node 1.</summary>
    private void Turn() => rig.PutRing(0, _ => 1);

    private void Open(params IEnumerable<IPEndPoint> clients)
    {
        foreach (IPEndPoint client in clients)
        {
            Send(client, PacketBuilder.Syn);
            Send(client, PacketBuilder.Ack);
            Send(client, PacketBuilder.Ack);
        }
    }

    /// <summary>
    /// Returns the clients that still reach node 0. Sends a FIN for each flow, because no entry is created for an unknown flow that ends.
    /// </summary>
    private IPEndPoint[] KeptBy(IPEndPoint[] clients) =>
        [.. clients.Where(client => Send(client, PacketBuilder.Fin | PacketBuilder.Ack) == 0)];

    /// <summary>Sends a TCP packet and returns the index of the node that gets it.</summary>
    private int Send(IPEndPoint client, byte flags) => Send(client, PacketBuilder.Tcp, flags);

    /// <summary>Sends a datagram and returns the index of the node that gets it.</summary>
    private int Ask(IPEndPoint client) => Send(client, PacketBuilder.Udp, flags: 0);

    private int Send(IPEndPoint client, byte protocol, byte flags)
    {
        (uint verdict, byte[] frame) = rig.Run(GaleObject.XdpPublic, PacketBuilder.Build(client, World.VipFour, protocol, flags));
        Verdict.Name(GaleObject.XdpPublic, verdict).Should().Be(Verdict.Redirect);
        return frame[5];
    }

    private sealed class Clock : TimeProvider
    {
        public TimeSpan Now { get; set; }

        public override long TimestampFrequency => TimeSpan.TicksPerSecond;

        public override long GetTimestamp() => Now.Ticks;
    }
}
