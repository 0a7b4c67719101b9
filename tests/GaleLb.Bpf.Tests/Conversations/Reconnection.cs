using System.Net;
using GaleLb.Bpf.Tests.Support;
using static GaleLb.Bpf.Tests.Support.PacketBuilder;

namespace GaleLb.Bpf.Tests.Conversations;

/// <summary>
/// A client that leaves its connection, and connects again from the same port. Its node may have died, and the service address may move.
/// The node is dead only for this client; for the others, it is drained.
/// </summary>
internal sealed class Reconnection : Conversation
{
    public const string IsServedAgain = "a client that connects again from its port is served";

    private const int RepeatMs = 1_000, RoundTripMs = 200, PauseMaxMs = 16_000;

    private readonly Route _former;
    private readonly uint _first, _nodeFirst;
    private bool _hasEnded, _isDead, _nodeHasFormer = true;

    public Reconnection(Cluster cluster, Random random, IPEndPoint client)
        : base(cluster, random, client)
    {
        (_first, _nodeFirst) = (AnyNumber(), AnyNumber());
        _former = cluster.FromClient(client, Tcp, new Segment(Syn, _first - 1))!;
        Accept(_former, _first, _nodeFirst);
        Time.Pass(ReportMs);
    }

    public override bool IsOver => _hasEnded;

    /// <summary>Lets the client leave and return. Nothing else moves or drains meanwhile.</summary>
    public override void Step()
    {
        _hasEnded = true;
        _isDead = Random.Next(2) == 0;
        if (_isDead)
            Cluster.Drain(Cluster.NumberOf(_former.Node));
        Leave();
        if (Random.Next(2) == 0)
            Cluster.Move();
        Time.Pass(Random.Next(ReportMs, PauseMaxMs));
        uint first = AnyNumber();
        // The network may lose SYNs behind the replica. One further SYN may have to end the former connection.
        int lost = Random.Next(3) == 0 ? Random.Next(1, 4) : 0, allowed = lost + (_nodeHasFormer ? 2 : 1), sent = 0;
        while (!Connect(first, isLost: sent < lost))
        {
            Check(++sent < allowed, IsServedAgain, () => $"{sent} SYNs have failed, and {lost} of them were lost");
            Time.Pass(RepeatMs << (sent - 1));
        }
    }

    /// <summary>Each packet is checked when it passes.</summary>
    public override void CheckReplicas()
    {
    }

    /// <summary>The client resets the connection, sends a FIN that a dead node does not answer, or forgets it as in a reboot.</summary>
    private void Leave()
    {
        int way = Random.Next(3);
        if (way == 0)
            _nodeHasFormer = !Cluster.Send(_former, Side.Client, new Segment(Rst, _first));
        else if (way == 1 && _isDead)
            Cluster.Send(_former, Side.Client, new Segment(Fin | Ack, _first, _nodeFirst));
    }

    /// <summary>Sends one SYN, and returns whether the client is connected.</summary>
    private bool Connect(uint first, bool isLost)
    {
        Route? route = Cluster.FromClient(Client, Tcp, new Segment(Syn, first - 1));
        Segment? challenge = Cluster.ChallengeFor(_former);
        if (route is not null && (isLost || (_isDead && route.Node.Equals(_former.Node))))
            return false;
        if (route == _former && _nodeHasFormer)
        {
            challenge = new Segment(Ack, _nodeFirst, _first);
            Check(Cluster.Send(_former, Side.Node, challenge.Value), IsServedAgain, () => "the node's ACK does not arrive");
        }

        if (challenge is { } ack)
        {
            Check(ack.Acknowledged != first, IsServedAgain, () => "the client takes the ACK for one of its SYN");
            _nodeHasFormer = !Cluster.Send(_former, Side.Client, new Segment(Rst, ack.Acknowledged));
            return false;
        }

        Check(route is not null, IsServedAgain, () => "the SYN reaches no node");
        uint nodeFirst = AnyNumber();
        Accept(route!, first, nodeFirst);
        Time.Pass(RoundTripMs);
        Check(Cluster.Send(route!, Side.Node, new Segment(Ack, nodeFirst, first, 10)), IsServedAgain, () => "no data arrives");
        Cluster.Send(route!, Side.Client, new Segment(Rst, first));
        return true;
    }

    private void Accept(Route route, uint first, uint nodeFirst)
    {
        bool isAnswered = Cluster.Send(route, Side.Node, new Segment(Syn | Ack, nodeFirst - 1, first));
        Check(isAnswered, IsServedAgain, () => $"the SYN/ACK does not arrive by {route}");
        Check(Cluster.Send(route, Side.Client, new Segment(Ack, first, nodeFirst)), IsServedAgain, () => $"the ACK leaves {route}");
    }
}
