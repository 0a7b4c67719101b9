using System.Net;
using GaleLb.Bpf.Tests.Support;

namespace GaleLb.Bpf.Tests.Conversations;

/// <summary>A client of DNS that sends all its queries from one port, also while answers are outstanding.</summary>
internal sealed class Lookups : Conversation
{
    public const string GetsItsAnswers = "a look-up gets its answer, also from a drained node";

    private int _stepsLeft;

    public Lookups(Cluster cluster, Random random, IPEndPoint client)
        : base(cluster, random, client)
    {
        _stepsLeft = random.Next(5, 30);
        cluster.UseDns(client);
    }

    public override bool IsOver => _stepsLeft == 0;

    public override void Step()
    {
        _stepsLeft--;
        for (int left = Random.Next(1, 8); left > 0; left--)
            Time.After(Random.Next(3_000), Ask);
    }

    /// <summary>Each packet is checked when it passes.</summary>
    public override void CheckReplicas()
    {
    }

    private void Ask()
    {
        long askedMs = Time.NowMs;
        Route? route = SendDatagram();
        Check(route is not null, GetsItsAnswers, () => "the query reaches no node");
        Travel(
            () =>
            {
                bool arrives = Cluster.Send(route!, Side.Node, Segment.Datagram);
                // Brief exchanges are not copied.
                if (Cluster.MovedMs < askedMs)
                    Check(arrives, GetsItsAnswers, () => $"no answer arrives by {route}");
            },
            usualMaxMs: 1_000);
    }
}
