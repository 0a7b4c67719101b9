using System.Net;
using GaleLb.Bpf.Tests.Support;
using GaleLb.DataPlane.Layout;

namespace GaleLb.Bpf.Tests.Conversations;

/// <summary>Addresses move during a flood of SYNs. Real handshakes complete, and the others leave nothing behind.</summary>
[Collection(nameof(ReplicaPair))]
public sealed class ForgedSenderTests(ReplicaPair pair)
{
    /// <summary>More than the timeout of a handshake, and a pass of the sweeper.</summary>
    private const int ExpiredMs = 70_000;

    private static readonly Segment Syn = new(PacketBuilder.Syn, 100), SynAck = new(PacketBuilder.Syn | PacketBuilder.Ack, 500, 101),
        Ack = new(PacketBuilder.Ack, 101, 501), Response = new(PacketBuilder.Ack, 501, 101, Length: 10);

    [RootFact]
    public void Search_FloodsMovesAndDrains_KeepsExactlyTheRealConnections()
    {
        for (int seed = 1; seed <= 8; seed++)
            Search(seed);
    }

    [RootTheory]
    [InlineData(true)]
    [InlineData(false)]
    public void Handshake_ItsReplicaIsDrained_StaysOneUntilItsClientConfirmsIt(bool ipv4)
    {
        Cluster cluster = new(pair);
        Route real = Begin(cluster, World.Client(ipv4, 1)), forged = Begin(cluster, World.Client(ipv4, 2));

        cluster.Move();
        cluster.MoveSources();
        cluster.Send(real, Side.Client, Ack).Should().BeTrue();

        cluster.StatesAfterReports(real).Should().AllBeEquivalentTo(GaleFlowState.Established);
        cluster.StatesAfterReports(forged).Should().AllBeEquivalentTo(GaleFlowState.SynReceived);
        cluster.Time.Pass(ExpiredMs);
        cluster.StatesAfterReports(real).Should().AllBeEquivalentTo(GaleFlowState.Established);
        cluster.StatesAfterReports(forged).Should().AllBeEquivalentTo(GaleFlowState.None);
    }

    /// <summary>All IPv6 addresses of a network are one client, so a flood from there would use up the limit of a real one.</summary>
    [RootFact]
    public void Handshakes_CopiedBeforeAMove_CountForNoLimitOfTheirClient()
    {
        Cluster cluster = new(pair);
        GaleServiceKey key = new() { Address = GaleAddress.From(World.VipSix.Address), Port = new Be16(80), Protocol = PacketBuilder.Tcp };
        PacketRig next = cluster.Other.Rig;
        next.Map("services").TryLookUp(key, out GaleService service).Should().BeTrue();
        next.Map("services").Update(key, service with { Flags = GaleServiceFlag.ClientLimits });
        next.Map("config").TryLookUp(0u, out GaleConfig config).Should().BeTrue();
        next.PutConfig(config with { Flags = config.Flags | GaleConfigFlag.Limits | GaleConfigFlag.PoliciesOnly });
        next.Map("service_policies").Update(
            1u, new GaleServicePolicy { FirstId = 1, Flags = GaleServiceFlag.ClientLimits, ClientConnections = 5 });
        try
        {
            for (int forged = 0; forged < 10; forged++)
                Begin(cluster, World.Client(ipv4: false, forged));

            cluster.Move();
            cluster.MoveSources();
            cluster.Time.Pass(2 * Cluster.SweepMs);

            cluster.Send(Begin(cluster, World.Client(ipv4: false, 99)), Side.Client, Ack).Should().BeTrue();
        }
        finally
        {
            next.Map("service_policies").Update(1u, default(GaleServicePolicy));
        }
    }

    private static Route Begin(Cluster cluster, IPEndPoint client)
    {
        Route? route = cluster.FromClient(client, PacketBuilder.Tcp, Syn);
        route.Should().NotBeNull("the SYN of {0} reaches a node", client);
        cluster.Send(route!, Side.Node, SynAck).Should().BeTrue();
        return route!;
    }

    /// <summary>The flood draws the same port with another sequence number, which the node rejects with an empty segment.</summary>
    private static void ForgeAgain(Cluster cluster, Route route)
    {
        if (cluster.Send(route, Side.Client, Syn with { Sequence = 1 << 30 }))
            cluster.Send(route, Side.Node, Response with { Length = 0 });
    }

    private void Search(int seed)
    {
        Random random = new(seed);
        Cluster cluster = new(pair, seed);
        List<Route> real = [], forged = [];
        for (int step = 0; step < 100; step++)
        {
            Route route = Begin(cluster, World.Client(ipv4: random.Next(2) == 0, step));
            bool isReal = random.Next(3) == 0;
            (isReal ? real : forged).Add(route);
            if (isReal)
                cluster.Time.After(random.Next(150), () => cluster.Send(route, Side.Client, Ack).Should().BeTrue($"seed {seed}: {route}"));
            else if (random.Next(2) == 0)
                cluster.Time.After(1_000, () => cluster.Send(route, Side.Node, SynAck));
            else
                cluster.Time.After(random.Next(1_000), () => ForgeAgain(cluster, route));

            switch (random.Next(20))
            {
                case 0:
                    cluster.Move();
                    break;
                case 1:
                    cluster.MoveSources();
                    break;
                default:
                    cluster.Time.Pass(random.Next(60));
                    break;
            }
        }

        cluster.Time.Pass(2_000);
        Flows(forged).Should().NotContain(flow => flow.IsOpen, $"seed {seed}: these clients have confirmed nothing");
        cluster.Time.Pass(ExpiredMs);
        Flows(forged).Should().BeEmpty($"seed {seed}: handshakes expire");
        real.Where(route => !cluster.Send(route, Side.Node, Response) || !cluster.Send(route, Side.Client, Ack))
            .Should().BeEmpty($"seed {seed}: real connections go on");

        List<GaleFlow> Flows(List<Route> routes) =>
            [.. cluster.Replicas.SelectMany(replica => routes.Select(replica.Find)).OfType<GaleFlow>()];
    }
}
