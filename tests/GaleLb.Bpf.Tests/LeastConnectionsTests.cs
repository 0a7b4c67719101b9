using System.Net;
using GaleLb.Bpf.Tests.Support;
using GaleLb.DataPlane.Layout;
using static GaleLb.Bpf.Tests.Support.PacketBuilder;

namespace GaleLb.Bpf.Tests;

/// <summary>Tests least_connections, and which other node a new flow gets if its own cannot take it.</summary>
public sealed class LeastConnectionsTests(PacketRig rig) : IClassFixture<PacketRig>
{
    private static readonly GaleServicePolicy Least = new() { Flags = GaleServiceFlag.Least };

    private readonly PolicyRig _service = new(rig);

    [RootTheory]
    [InlineData(true)]
    [InlineData(false)]
    public void Connections_TenOnThreeNodes_AreFourThreeAndThreeInEachRound(bool ipv4)
    {
        _service.Begin(Least, [100, 100, 100]);
        HashSet<int> withFour = [];

        for (int round = 0; round < 20; round++)
        {
            IPEndPoint[] clients = [.. Clients(10 * round, 10, ipv4)];
            int[] counts = Counts(clients.Select(_service.Connect), 3);
            counts.Order().Should().Equal(3, 3, 4);
            withFour.Add(Array.IndexOf(counts, 4));
            foreach (IPEndPoint client in clients)
                _service.Close(client);
        }

        withFour.Should().HaveCount(3, "the hash decides among equal nodes");
    }

    [RootTheory]
    [InlineData(Tcp, Syn)]
    [InlineData(Udp, 0)]
    public void Flows_NotAnsweredYet_FollowTheWeightsAndStayWhenRepeated(byte protocol, byte flags)
    {
        _service.Begin(Least, [100_000, 50_000, 25_000]);

        int[] nodes = [.. Clients(0, 70).Select(client => _service.Send(client, flags, protocol))];

        Counts(nodes, 3).Should().Equal(40, 20, 10);
        Clients(0, 70).Select(client => _service.Send(client, flags, protocol)).Should().Equal(nodes);
    }

    [RootTheory]
    [InlineData(false)]
    [InlineData(true)]
    public void Connections_NodesWithTwoAddresses_CountTogetherAndShareTheLimit(bool isSwept)
    {
        _service.Begin(Least, [100, 100]);
        rig.Map("config").TryLookUp(0u, out GaleConfig config);
        rig.PutConfig(config with { Flags = config.Flags & ~GaleConfigFlag.PoliciesOnly });
        rig.Map("service_policies").Update(1u, Least with { FirstId = 1, Members = 2 });
        for (uint n = 0; n < 2; n++)
        {
            rig.Map("service_members").Update((1 << 16) | n, new GaleMember { NodeIndex = ((World.FirstSix + n) << 16) | n, Weight = 100 });
            rig.Map("node_limits").Update(n, new GaleNodeLimit { Limit = 8 });
            rig.Map("node_limits").Update(World.FirstSix + n, new GaleNodeLimit { Limit = GaleLimit.SecondOf + n });
        }

        ILookup<int, IPEndPoint> ofSix = Clients(0, 10, ipv4: false).ToLookup(_service.Connect);
        ofSix[1].ToList().ForEach(_service.Close);
        if (isSwept)
            _service.Sweep();

        Counts(Clients(10, 5).Select(_service.Connect), 2).Should().Equal(0, 5);
        Clients(20, 10, ipv4: false).Select(_service.Connect).Count(node => node >= 0).Should().Be(6);
        rig.Map("node_limits").TryLookUp(0u, out GaleNodeLimit limit);
        (limit.Swept >> 32).Should().Be(isSwept ? 5ul : 0);
    }

    [RootFact]
    public void Node_ReturnsToTheRing_GetsAllNewConnectionsUntilItHasAsMany()
    {
        _service.Begin(Least, [100, 100, 100]);
        rig.PutRing(0, slot => (ushort)(slot % 2));
        Counts(Clients(0, 40).Select(_service.Connect), 3).Should().Equal(20, 20, 0);

        rig.PutRing(0, slot => (ushort)(slot % 3));

        Clients(40, 20).Select(_service.Connect).Should().OnlyContain(node => node == 2);
    }

    [RootFact]
    public void Node_RefusesAConnection_GetsNeitherItsRepeatedSynNorOthers()
    {
        _service.Begin(Least, [100, 100]);
        IPEndPoint first = World.Client(ipv4: true, 0);
        int refusing = _service.Send(first, Syn);

        _service.Answer(first, Rst | Ack);
        rig.Silence(refusing).RefusedMs.Should().NotBe(0);

        Clients(0, 6).Select(_service.Connect).Should().OnlyContain(node => node == 1 - refusing);
    }

    [RootFact]
    public void Connections_MoreNodesThanAreCompared_StayCloseToEven()
    {
        _service.Begin(Least, [.. Enumerable.Repeat(100u, 40)]);

        Counts(Clients(0, 400).Select(_service.Connect), 40).Should().OnlyContain(count => count >= 8 && count <= 11);
    }

    [RootFact]
    public void Counts_LostAndChangingDuringPassesOfWhichOneIsAborted_AreRightAfterACompleteOne()
    {
        _service.Begin(Least, [100, 100]);
        rig.PutRing(0, _ => 0);
        Queue<IPEndPoint> open = new(Clients(0, 100));
        foreach (IPEndPoint client in open)
            _service.Connect(client);
        _service.Evict("node_tallies");
        int steps = 0;

        _service.Sweep(() => ++steps < 20);
        _service.Sweep(() =>
        {
            if (open.Count > 70)
                _service.Close(open.Dequeue());
            return true;
        });

        rig.PutRing(0, slot => (ushort)(slot % 2));
        open.Should().HaveCount(70);
        Counts(Clients(100, 80).Select(_service.Connect), 2).Should().Equal(5, 75);
    }

    [RootTheory]
    [InlineData(GaleServiceFlag.None)]
    [InlineData(GaleServiceFlag.Least)]
    public void Connections_SomeNodesHaveNoFreePort_GoToTheOther(GaleServiceFlag flags)
    {
        _service.Begin(new GaleServicePolicy { Flags = flags }, [100_000, 100_000, 20], ports: 4);
        rig.PutRing(0, slot => (ushort)(slot % 2));
        Counts(Clients(0, 8).Select(_service.Connect), 2).Should().Equal(4, 4);
        rig.PutRing(0, slot => (ushort)(slot % 3));

        Clients(8, 5).Select(_service.Connect).Should().Equal(2, 2, 2, 2, PolicyRig.Reset);
    }

    /// <summary>That is the ring of scheduler = "first".</summary>
    [RootFact]
    public void Connections_RingHasOneNode_NeverReachAnother()
    {
        _service.Begin(default, [100, 100], ports: 4);
        rig.PutRing(0, _ => 0);
        IPEndPoint[] clients = [.. Clients(0, 9)];
        _service.Send(clients[0], Syn).Should().Be(0);
        rig.Age(3000);
        _service.Send(clients[0], Syn).Should().Be(0, "the node is silent");
        _service.Answer(clients[0], Rst | Ack);
        clients[..5].Select(_service.Connect).Should().Equal([0, 0, 0, 0, PolicyRig.Reset], "it has refused one, and has four ports");
        rig.Map("config").TryLookUp(0u, out GaleConfig config);
        rig.PutConfig(config with { Flags = GaleConfigFlag.Limits, PortLast = 2000 });
        rig.Map("node_limits").Update(0u, new GaleNodeLimit { Limit = 1, Connections = 1ul << 32 });
        _service.Send(clients[5], Syn).Should().Be(PolicyRig.Dropped, "it is full");
        rig.Map("node_limits").Update(0u, default(GaleNodeLimit));
        rig.Map("next_hops").Update(0u, default(GaleNextHop));
        _service.Send(clients[6], Syn).Should().Be(PolicyRig.Dropped, "its machine does not answer ARP");
    }

    private static IEnumerable<IPEndPoint> Clients(int first, int count, bool ipv4 = true) =>
        Enumerable.Range(first, count).Select(number => World.Client(ipv4, number));

    private static int[] Counts(IEnumerable<int> nodes, int count)
    {
        int[] counts = new int[count];
        foreach (int node in nodes)
            counts[node]++;
        return counts;
    }
}
