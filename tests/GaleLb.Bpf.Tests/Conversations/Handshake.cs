using System.Net;
using GaleLb.Bpf.Tests.Support;

namespace GaleLb.Bpf.Tests.Conversations;

/// <summary>
/// A client that connects while nodes may refuse SYNs or stay silent, and resets its connection later. A move of an address ends it.
/// </summary>
internal sealed class Handshake : Conversation
{
    public const string HasOneServer = "a connection reaches one server", IsBounded = "a replica gives a SYN to three nodes at most",
        KeepsData = "a SYN with data is never repeated", DoesNotWait = "a refused SYN goes on at once, or its client is told",
        HasNoChoice = "a client is refused only if no node is left to try", AvoidsForCause = "only a doubted node is avoided";

    private const int RepeatMs = 1_000, RepeatsMax = 3, NodesMax = 3;

    /// <summary>No packet of the handshake is on its way after this time.</summary>
    private const int QuietMs = 10_000;

    private readonly Segment _syn;
    private readonly long _begunMs;

    /// <summary>The routes by which a node has accepted the SYN. It goes on to answer there.</summary>
    private readonly HashSet<Route> _accepted = [];
    private Route? _current, _answered;

    /// <summary>How many nodes the SYN has been to or has avoided, and how often the replica has repeated it.</summary>
    private int _nodes, _moves;
    private bool _isConnected, _hasEnded;

    public Handshake(Cluster cluster, Random random, IPEndPoint client)
        : base(cluster, random, client)
    {
        _begunMs = Time.NowMs;
        _syn = new Segment(PacketBuilder.Syn, (uint)random.NextInt64(1L << 32), Length: random.Next(5) == 0 ? 20 : 0);
        Send(repeated: 0);
    }

    public override bool IsOver => _hasEnded || Cluster.MovedMs >= _begunMs;

    /// <summary>The network repeats the SYN.</summary>
    public override void Step() => CrossSyn();

    /// <summary>Each packet is checked when it passes.</summary>
    public override void CheckReplicas()
    {
    }

    private void Send(int repeated)
    {
        Carry(CrossSyn);
        Time.After(RepeatMs << repeated, () =>
        {
            if (IsOver || _isConnected)
                return;
            if (repeated < RepeatsMax)
                Send(repeated + 1);
            else
                _hasEnded = true;
        });
    }

    /// <summary>Most nodes are close, so that the replica does not take them for slow ones.</summary>
    private void Carry(Action arrive) => Travel(
        () =>
        {
            if (!IsOver)
                arrive();
        },
        usualMaxMs: 5);

    private void CrossSyn()
    {
        (IPEndPoint own, bool isDoubted) = (Cluster.NodeOf(Client), Cluster.IsDoubted(Cluster.NodeOf(Client)));
        Route? route = Cluster.FromClient(Client, PacketBuilder.Tcp, _syn);
        if (_isConnected && Cluster.ChallengeFor(_answered!) is not null)
            return;
        Check(route is not null, KeepsItsNode, () => "the SYN reaches no node");
        Check(_answered is null || route == _answered, HasOneServer, () => $"the SYN has left {_answered}");
        if (_current is null && !route!.Node.Equals(own))
            Check(isDoubted, AvoidsForCause, () => $"{own} has answered its last SYN");
        // After a drain of its node, the client's next SYN begins anew.
        if (_current is not null && route != _current && Cluster.IsDrained(_current.Node))
            _moves = 0;
        // A flow that follows another ring may avoid its new node too.
        if (route != _current && !route!.Node.Equals(own) && _nodes < 2)
            _nodes++;
        Follow(route!);
    }

    private void Follow(Route route)
    {
        if (route != _current)
            (_current, _nodes) = (route, _nodes + 1);
        Carry(() =>
        {
            Reception reception = _accepted.Contains(route) ? Reception.Accepts : Cluster.ReceptionOf(route.Node);
            if (reception == Reception.Accepts)
            {
                _accepted.Add(route);
                Carry(() => CrossAnswer(route));
            }
            else if (reception != Reception.IsSilent)
            {
                Carry(() => CrossRefusal(route, byError: reception == Reception.SendsError));
            }
        });
    }

    private void CrossAnswer(Route route)
    {
        bool arrives = Cluster.Send(route, Side.Node, new Segment(PacketBuilder.Syn | PacketBuilder.Ack, 0, _syn.Sequence + 1));
        Check(arrives == (route == _current), HasOneServer, () => $"the SYN/ACK of {route} meets {_current}");
        if (!arrives)
            return;
        if (_answered is null)
            Cluster.NoteAccepted(route.Node);
        _answered = route;
        Carry(() => Connect(route));
    }

    private void Connect(Route route)
    {
        if (!_isConnected)
            Time.After(QuietMs, () => End(route));
        _isConnected = true;
        bool arrives = Cluster.Send(route, Side.Client, new Segment(PacketBuilder.Ack, _syn.Sequence + 1, 1));
        Check(arrives, HasOneServer, () => $"the acknowledgement does not arrive by {route}");
    }

    private void End(Route route)
    {
        _hasEnded = true;
        Cluster.Send(route, Side.Client, new Segment(PacketBuilder.Rst, _syn.Sequence + 1));
    }

    private void CrossRefusal(Route route, bool byError)
    {
        bool hasChoice = Cluster.NodesOf(Client).Any(node => !node.Equals(route.Node) && !Cluster.IsDoubted(node));
        (Route? moved, bool isTold) = Cluster.Refuse(route, _syn, byError);
        _hasEnded = isTold;
        if (route != _current || _answered is not null)
        {
            Check(moved is null && (!isTold || route == _current), HasOneServer, () => $"the refusal of {route} meets {_current}");
            return;
        }

        if (_syn.Length > 0)
            Check(moved is null, KeepsData, () => $"it goes by {moved}");
        else
            Check(moved is not null || isTold, DoesNotWait, () => $"the refusal of {route} is dropped");
        if (isTold)
            Check(_nodes >= NodesMax || !hasChoice, HasNoChoice, () => $"after {_nodes} nodes");
        if (moved is null)
            return;
        Check(++_moves < NodesMax && !moved.Node.Equals(route.Node), IsBounded, () => $"move {_moves} goes by {moved}");
        Follow(moved);
    }
}
