using System.Net;
using System.Runtime.InteropServices;
using GaleLb.Bpf.Tests.Support;
using GaleLb.DataPlane.Copies;
using GaleLb.DataPlane.Flows;
using GaleLb.DataPlane.Layout;
using GaleLb.DataPlane.Native;
using GaleLb.State.Forwarding;

namespace GaleLb.Bpf.Tests;

/// <summary>
/// Two replicas share their L2 and L3 flows. The ring of the first has only node 0, and that of the second only node 1. So a packet that
/// reaches node 0 through the second one has used a copy.
/// </summary>
public sealed class DirectCopyTests : IClassFixture<PacketRig>, IClassFixture<TcPacketRig>, IDisposable
{
    private const byte Syn = PacketBuilder.Syn, Ack = PacketBuilder.Ack, Fin = PacketBuilder.Fin | Ack, Datagram = 0;
    private static readonly TimeSpan Timeout = TimeSpan.FromMinutes(2), Later = TimeSpan.FromSeconds(10);
    private static readonly IPEndPoint Client = World.Client(ipv4: true, 1);

    /// <summary>Clients whose connections share a bucket, which has room for eight.</summary>
    private static readonly IPEndPoint[] OfOneSet =
    [
        .. Enumerable.Range(0, int.MaxValue).Select(n => World.Client(ipv4: true, n))
            .Where(client => RingModel.FlowHash(client, World.VipFour, PacketBuilder.Tcp, World.Seed) % 65_536 == 0).Take(17),
    ];

    private readonly ManualTime _time = new();
    private readonly Replica _first, _second;

    public DirectCopyTests(PacketRig first, TcPacketRig second)
    {
        (_first, _second) = (new Replica(first, 0, _time), new Replica(second, 1, _time));
        _time.Advance(Later);
    }

    public void Dispose()
    {
        _first.Dispose();
        _second.Dispose();
    }

    [RootTheory]
    [InlineData(true, Syn, Ack)]
    [InlineData(false, Syn, Ack)]
    [InlineData(true, Datagram, Datagram)]
    [InlineData(false, Datagram, Datagram)]
    public void Flow_ReachesAnotherReplicaAndReturns_KeepsItsNode(bool ipv4, byte opening, byte next)
    {
        IPEndPoint client = World.Client(ipv4, 1);
        _second.Send(client, next).Should().Be(1);
        _first.Send(client, opening, next);
        Exchange();

        _second.Send(client, next).Should().Be(0);
        Exchange();
        _second.Send(client, next).Should().Be(0);
        _first.Rig.PutRing(ipv4 ? 0u : 1u, _ => (ushort)(ipv4 ? 1 : World.FirstSix + 1));
        _first.Send(client, next).Should().Be(0);
    }

    [RootTheory]
    [InlineData(1, 1)]
    [InlineData(5, 0)]
    public void Copy_InAFullBucket_ReplacesOnlyThatOfAConnectionWhichIsSilentForTheTimeout(int silentRounds, int node)
    {
        foreach (IPEndPoint[] clients in OfOneSet[..8].Chunk(4))
        {
            _first.Open(clients);
            _first.RunRounds(silentRounds);
            _second.Take(_first.Pass());
            using BpfMappedArray words = _first.Rig.Map("flow_nodes").MapMemory();
            words.Bytes.Clear();
        }

        _first.Open(OfOneSet[8]);
        _second.Take(_first.Pass());

        _second.Send(OfOneSet[8], Ack).Should().Be(node);
    }

    [RootFact]
    public void Connection_MovesAndCloses_CountsOnceWhileItIsOpen()
    {
        _first.Send(Client, Syn, Ack);
        Exchange().Should().Be((1, 0));
        _second.Send(Client, Ack);
        Exchange().Should().Be((0, 1));
        _first.Send(Client, Fin);
        Exchange().Should().Be((0, 0));

        _second.Send(Client, Ack, Ack).Should().Be(0, "the node may still be sending");
        Exchange().Should().Be((0, 0));
    }

    [RootTheory]
    [InlineData(new[] { Fin })]
    [InlineData(new[] { Fin, Ack })]
    [InlineData(new[] { Ack, Fin })]
    public void Connection_ClosesElsewhereBeforeItsCopyArrives_IsNotCounted(byte[] packets)
    {
        _second.Rig.PutRing(0, _ => 0);
        _first.Send(Client, Syn, Ack);
        _second.Send(Client, packets);

        Exchange().Should().Be((0, 0));
    }

    [RootFact]
    public void Connection_ClosesElsewhereInAFullBucket_IsNotCounted()
    {
        _first.Send(OfOneSet[8], Syn, Ack);
        _second.Open(OfOneSet[..8]);
        Exchange();

        _second.Send(OfOneSet[8], Ack).Should().Be(0);
        _second.Send(OfOneSet[8], Fin).Should().Be(0);

        Exchange().Should().Be((0, 0));
    }

    [RootFact]
    public void Pass_OfAReplicaThatMissedANewConnectionAtTheSamePorts_LeavesTheNewOne()
    {
        _first.Send(Client, Syn, Ack);
        Exchange();
        _time.Advance(Later);
        _second.Send(Client, Syn, Ack).Should().Be(1);
        _second.Changes();

        _second.Take(_first.Pass());
        _first.Take(_second.Pass());

        _first.Count().Should().Be(0);
        (_first.Send(Client, Ack), _second.Send(Client, Ack)).Should().Be((1, 1));
    }

    [RootFact]
    public void Pass_AfterABoot_BringsTheOwnIdleConnectionsBack()
    {
        _first.Send(Client, Syn, Ack);
        Exchange();
        using Replica booted = new(_first.Rig, 1, _time);
        _second.Pass().Should().BeEmpty();

        booted.Take(_second.Pass(withCopies: true));

        booted.Count().Should().Be(0);
        booted.Send(Client, Ack).Should().Be(0);
    }

    [RootFact]
    public void SynFlood_IntoTheBucketOfCopies_SendsNothingAndEvictsNone()
    {
        _first.Open(OfOneSet[..8]);
        Exchange();

        foreach (IPEndPoint client in OfOneSet[8..])
            _second.Send(client, Syn, Syn, Fin, Syn);

        _second.Changes().Concat(_second.Pass()).Should().BeEmpty();
        OfOneSet[..8].Select(client => _second.Send(client, Ack)).Should().AllBeEquivalentTo(0);
    }

    [RootFact]
    public void Insert_BucketIsFull_ReplacesClosedConnections()
    {
        _first.Open(OfOneSet[..7]);
        foreach (IPEndPoint client in OfOneSet[8..])
        {
            _first.Send(client, Syn, Ack, Fin);
            Exchange();
        }

        _first.Open(OfOneSet[7]);
        Exchange();

        OfOneSet[..8].Select(client => _second.Send(client, Ack)).Should().AllBeEquivalentTo(0);
    }

    [RootFact]
    public void ReadChanged_TooManyChanges_LeavesTheRestForTheNextCall()
    {
        const int Count = DirectCopier.ChangesMax + 100;
        _first.Open(Enumerable.Range(0, Count).Select(n => World.Client(ipv4: true, n)));

        int read = _first.Changes().Count;

        read.Should().BeLessThan(Count);
        _first.Changes().Should().HaveCount(Count - read);
        _first.Send(Client, Ack);
        _first.Changes().Should().BeEmpty();
    }

    [RootTheory]
    [InlineData(2, false, 0)]
    [InlineData(3, false, 1)]
    [InlineData(9, true, 0)]
    public void Expire_CopyIsNotReportedAgain_RemovesItAfterTheTimeout(int rounds, bool isReported, int node)
    {
        _first.Send(Client, Syn, Ack, Datagram, Datagram);
        Exchange();
        for (int round = 0; round < rounds; round++)
        {
            _time.Advance(Timeout / 2);
            _second.Copier.Expire();
            _second.Take(isReported ? _first.Pass() : _second.Pass(withCopies: true));
        }

        (_second.Send(Client, Ack), _second.Send(Client, Datagram)).Should().Be((node, node));
    }

    [RootFact]
    public void Copy_ItsIndexHasAnotherNode_IsNotUsed()
    {
        _first.Send(Client, Syn, Ack);
        Exchange();
        _second.Rig.Map("nodes").Update(0u, new GaleNode { Generation = 2, Flags = GaleNodeFlag.Valid });

        _second.Send(Client, Ack).Should().Be(1);
    }

    /// <summary>Sends the changes of each replica to the other one, and returns how many connections of node 0 each counts.</summary>
    private (long, long) Exchange()
    {
        _time.Advance(TimeSpan.FromMilliseconds(50));
        _second.Take(_first.Changes());
        _first.Take(_second.Changes());
        return (_first.Count(), _second.Count());
    }

    private sealed class Replica : IDisposable
    {
        private readonly DirectConnections _connections;

        public Replica(PacketRig rig, ushort node, TimeProvider time)
        {
            World.SetUp(rig, 2, _ => node, forwarding: ForwardingMode.L2);
            using BpfMappedArray copies = rig.Map("node_copies").MapMemory();
            copies.Bytes.Clear();
            (Rig, _connections) = (rig, new DirectConnections(Timeout, time));
            Copier = new DirectCopier(name => rig.Map(name).MapMemory(), Timeout, Timeout, time)
            {
                HasSpoken = _connections.HasSpoken,
            };
            Copier.Use(true);
        }

        public PacketRig Rig { get; }

        public DirectCopier Copier { get; }

        public void Dispose() => Copier.Dispose();

        public void Open(params IEnumerable<IPEndPoint> clients)
        {
            foreach (IPEndPoint client in clients)
                Send(client, Syn, Ack);
        }

        /// <summary>Sends packets with these flags, and returns the node that gets the last one.</summary>
        public int Send(IPEndPoint client, params byte[] packets)
        {
            IPEndPoint service = World.Vip(client.AddressFamily == World.VipFour.AddressFamily);
            byte[] frame = [];
            foreach (byte flags in packets)
            {
                byte protocol = flags == Datagram ? PacketBuilder.Udp : PacketBuilder.Tcp;
                (_, frame) = Rig.Run(GaleObject.XdpPublic, PacketBuilder.Build(client, service, protocol, flags));
            }

            return frame[5];
        }

        public List<DirectFlow> Changes()
        {
            List<DirectFlow> found = [];
            Copier.ReadChanged(found);
            return found;
        }

        public List<DirectFlow> Pass(bool withCopies = false)
        {
            List<DirectFlow> found = [];
            Copier.ReadSets(0, DirectFlow.Sets, withCopies, found);
            return found;
        }

        public void Take(List<DirectFlow> flows) => Copier.Insert(CollectionsMarshal.AsSpan(flows));

        public void RunRounds(int rounds)
        {
            using BpfMappedArray words = Rig.Map("flow_nodes").MapMemory();
            for (int round = 0; round < rounds; round++)
                _connections.RunRound(MemoryMarshal.Cast<byte, ulong>(words.Bytes));
        }

        public long Count()
        {
            using BpfMappedArray words = Rig.Map("flow_nodes").MapMemory();
            NodeRow node = new(new NodeIndex(0), new Generation(1), "a", World.NodeFour(0), 0, NodeFlows.Keep);
            return _connections.Count(MemoryMarshal.Cast<byte, ulong>(words.Bytes), [node]).GetValueOrDefault("a");
        }
    }
}
