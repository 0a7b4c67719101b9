using System.Net;
using GaleLb.Bpf.Tests.Fuzz;
using GaleLb.Bpf.Tests.Support;
using GaleLb.DataPlane.Layout;

namespace GaleLb.Bpf.Tests.Conversations;

/// <summary>
/// A client and its node, which talk over a network that loses, repeats and delays packets. What the replicas must do follows only from the
/// packets that the two have sent and accepted.
/// </summary>
internal abstract class Conversation(Cluster cluster, Random random, IPEndPoint client)
{
    public const string KeepsItsNode = "a flow in use keeps its node", StaysOpen = "a flow in use is open on both replicas",
        Ends = "an ended flow is open on no replica", IsRemoved = "an ended flow is removed in time",
        CountsWhileItStays = "a flow that stays with a drained node counts as open";

    /// <summary>Replicas report a change in this time.</summary>
    protected const int ReportMs = 1_000;

    /// <summary>The longest timeout of an ended flow, and the time that its removal may take.</summary>
    private const int RemovedMs = 60_000 + Cluster.SweepMs + (2 * ReportMs);

    private readonly int _faultPercent = random.GetItems<int>([0, 3, 10], 1)[0];

    public IPEndPoint Client => client;

    /// <summary>Whether the ends have nothing more to say, or have met a limit that the manual states.</summary>
    public abstract bool IsOver { get; }

    /// <summary>How many times a rule has applied.</summary>
    public Dictionary<string, long> Checks { get; } = [];

    protected Cluster Cluster => cluster;

    protected Timeline Time => cluster.Time;

    protected Random Random => random;

    /// <summary>Lets one of the ends or a third party do something.</summary>
    public abstract void Step();

    /// <exception cref="BrokenConversationException">A replica does not have the flow as it should.</exception>
    public abstract void CheckReplicas();

    protected Side AnySide() => (Side)random.Next(2);

    protected uint AnyNumber() => (uint)random.NextInt64(1L << 32);

    /// <summary>Has a packet arrive at the next station: mostly soon, but also never, or again much later.</summary>
    protected void Travel(Action arrive, int usualMaxMs = 30)
    {
        if (random.Next(100) >= _faultPercent)
            Time.After(random.Next(1, usualMaxMs), arrive);
        if (random.Next(200) < _faultPercent)
            Time.After(random.Next(30, 3_000), arrive);
    }

    /// <summary>Sends a datagram of the client. It may reach a drained node only if <c>--until-empty</c> would still wait.</summary>
    protected Route? SendDatagram()
    {
        bool counts = cluster.Replicas.Any(replica => replica.CountsAsOpen(client));
        Route? route = cluster.FromClient(client, PacketBuilder.Udp, Segment.Datagram);
        if (route is not null && cluster.IsDrained(route.Node))
            Check(counts, CountsWhileItStays, () => $"a datagram goes by {route}");
        return route;
    }

    protected void Check(bool holds, string rule, Func<string> detail)
    {
        Checks[rule] = Checks.GetValueOrDefault(rule) + 1;
        if (!holds)
            throw new BrokenConversationException(client, new InvariantException(rule, detail()));
    }

    protected void CheckOnBoth(Route route, string rule, Predicate<GaleFlow?> holds)
    {
        foreach (Replica replica in cluster.Replicas)
        {
            GaleFlow? flow = replica.Find(route);
            Check(holds(flow), rule, () => $"{replica.Name} has {route} in state {flow?.State ?? GaleFlowState.None}");
        }
    }

    /// <summary>Checks that a flow which has ended now is soon closed, and later removed.</summary>
    /// <param name="applies">False once something else has happened to the flow.</param>
    /// <param name="mayCross">Whether a replica may just be reporting that the flow goes on.</param>
    protected void ExpectEnd(Route route, Func<bool> applies, bool mayCross = false)
    {
        long endedMs = Time.NowMs;
        bool hasCrossed = false;
        Time.After(ReportMs, () =>
        {
            // A report that crosses that of a reset opens the copy again, until one of the next two passes.
            bool passMayCross = route.Protocol == PacketBuilder.Tcp && cluster.PassedMs > endedMs - ReportMs;
            long delayMs = mayCross || passMayCross ? 2 * CopyStream.PassMs : 0;
            hasCrossed = delayMs > 0;
            Expect(delayMs, Ends, flow => flow is not { IsOpen: true, Direction: GaleFlowDirection.Forward });
            Expect(delayMs + RemovedMs, IsRemoved, flow => flow is null);
        });

        void Expect(long delayMs, string rule, Predicate<GaleFlow?> holds) => Time.After(delayMs, () =>
        {
            // A copy that stays open until its replica gets the source address is no copy any more.
            if (applies() && !(hasCrossed && cluster.SourcesMovedMs >= endedMs))
                CheckOnBoth(route, rule, holds);
        });
    }
}
