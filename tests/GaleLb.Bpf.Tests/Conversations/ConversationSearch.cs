using System.Net;
using GaleLb.Bpf.Tests.Support;

namespace GaleLb.Bpf.Tests.Conversations;

/// <summary>Runs sessions of random conversations, moves, drains and faults of nodes on two replicas.</summary>
internal sealed class ConversationSearch(ReplicaPair pair)
{
    private const int Steps = 300, AtOnce = 4, CrowdMax = 16, EventsShown = 60;

    public long Packets { get; private set; }

    /// <inheritdoc cref="Cluster.Translated"/>
    public long Translated { get; private set; }

    public int Conversations { get; private set; }

    /// <summary>How many times each rule has applied.</summary>
    public SortedDictionary<string, long> Checks { get; } = new(StringComparer.Ordinal);

    /// <summary>Runs one session. Returns the lines that describe its failure, or null.</summary>
    public IReadOnlyList<string>? Run(int seed)
    {
        Cluster cluster = new(pair, seed);
        List<Conversation> all = [];
        try
        {
            Run(cluster, new Random(seed), all);
            return null;
        }
        catch (BrokenConversationException broken)
        {
            IEnumerable<string> events = cluster.Time.Events.Where(e => e.Subject?.Equals(broken.Client.Address) != false)
                .TakeLast(EventsShown).Select(e => $"  {e.AtMs / 1000.0,8:F3} {e.Text}");
            return
            [
                $"FAILED: seed {seed}, after {cluster.Time.NowMs / 1000.0:F3} s: {broken.Message}", .. events,
                $"  repeat: ./build.sh fuzz conversations --seed {seed} --seeds 1",
            ];
        }
        finally
        {
            Packets += cluster.Packets;
            Translated += cluster.Translated;
            Conversations += all.Count;
            foreach ((string rule, long count) in all.SelectMany(conversation => conversation.Checks))
                Checks[rule] = Checks.GetValueOrDefault(rule) + count;
        }
    }

    private static void Run(Cluster cluster, Random random, List<Conversation> all)
    {
        for (int step = 0; step < Steps; step++)
        {
            Conversation[] going = [.. all.Where(conversation => !conversation.IsOver)];
            int draw = random.Next(200);
            if (going.Count(conversation => conversation is TcpConversation or UdpConversation) < AtOnce)
                all.Add(Begin(cluster, random, all.Count, isUdp: !going.Any(conversation => conversation is UdpConversation)));
            else if (draw < 5)
                cluster.Move();
            else if (draw < 7)
                cluster.MoveSources();
            else if (draw == 7)
                cluster.Drain(random.Next(Replica.Nodes));
            else if (draw < 14)
                cluster.Time.Pass(random.Next(5_000, 100_000));
            else if (draw < 20)
                FailNodes(cluster, random, all);
            else if (draw < 24)
                all.Add(new Reconnection(cluster, random, World.Client(ipv4: random.Next(2) == 0, all.Count)));
            else if (draw == 24)
                all.Add(new Lookups(cluster, random, World.Client(ipv4: random.Next(2) == 0, all.Count)));
            else
                going[random.Next(going.Length)].Step();
            cluster.Time.Pass(random.Next(4) == 0 ? random.Next(60) : random.Next(1_500));
            all.ForEach(conversation => conversation.CheckReplicas());
        }

        cluster.Time.Pass(5 * CopyStream.PassMs);
        all.ForEach(conversation => conversation.CheckReplicas());
    }

    /// <summary>Gives some nodes a fault, and lets a crowd of clients connect meanwhile.</summary>
    private static void FailNodes(Cluster cluster, Random random, List<Conversation> all)
    {
        bool ipv4 = random.Next(2) == 0;
        for (int clients = random.Next(2, CrowdMax), faults = 1; clients > 0; clients--, faults = random.Next(8) == 0 ? 2 : 0)
        {
            for (; faults > 0; faults--)
                cluster.Fail(random.Next(Replica.Nodes), (Reception)random.Next(1, 4), random.Next(20, random.Next(2) == 0 ? 300 : 5_000));
            all.Add(new Handshake(cluster, random, World.Client(ipv4, all.Count)));
            cluster.Time.Pass(random.Next(60));
        }
    }

    private static Conversation Begin(Cluster cluster, Random random, int number, bool isUdp)
    {
        IPEndPoint client = World.Client(ipv4: random.Next(2) == 0, number);
        return isUdp ? new UdpConversation(cluster, random, client) : new TcpConversation(cluster, random, client);
    }
}
