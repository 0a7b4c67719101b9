using System.Net;
using GaleLb.Bpf.Tests.Support;
using GaleLb.DataPlane.Layout;

namespace GaleLb.Bpf.Tests.Conversations;

/// <summary>A UDP client that keeps its port. Its server may stop, and the client then goes on with another flow.</summary>
internal sealed class UdpConversation(Cluster cluster, Random random, IPEndPoint client) : Conversation(cluster, random, client)
{
    /// <summary>An answered flow is more than a brief exchange if it has a datagram after this time.</summary>
    private const int BriefMs = 2_200;

    /// <summary>A little less than timeouts.udp, and than timeouts.udp_one_way.</summary>
    private const int IdleMs = 115_000, UnansweredMs = 25_000;

    /// <summary>The flows whose server has stopped.</summary>
    private readonly HashSet<Route> _stopped = [];
    private readonly Dictionary<Route, long> _endedMs = [];
    private Route? _route;
    private long _begunMs, _lastMs;
    private long? _lastsSinceMs;
    private bool _isAnswered;

    public override bool IsOver => false;

    private bool IsInUse => _lastsSinceMs is not null && Time.NowMs - _lastMs < IdleMs;

    public override void Step()
    {
        switch (_route is null ? -1 : Random.Next(30))
        {
            case 0 or 1:
                _stopped.Add(_route!);
                Ask();
                break;
            case 2 when Cluster.Disconnect(Random.Next(2) == 0 ? Cluster.Holder : Cluster.Other, _route!):
                NoteEnd(_route!);
                break;
            case 3:
                Cluster.SendError(_route!, Side.Client, isPortUnreachable: Random.Next(2) == 0);
                break;
            case 4 or 5:
                Answer(_route!);
                break;
            default:
                for (int left = Random.Next(1, 4); left > 0; left--)
                    Time.After(Random.Next(100), Ask);
                break;
        }
    }

    public override void CheckReplicas()
    {
        if (IsInUse && Time.NowMs - _lastsSinceMs > ReportMs)
            CheckOnBoth(_route!, StaysOpen, flow => flow?.State == GaleFlowState.Udp);
    }

    private void Ask() => Travel(() =>
    {
        Route? route = SendDatagram();
        Check(route is not null && (!IsInUse || route == _route), KeepsItsNode, () => $"a datagram goes by {route} instead of {_route}");
        if (_endedMs.TryGetValue(route!, out long endedMs))
            Check(Time.NowMs - endedMs < ReportMs, Ends, () => $"a datagram still goes by {route}");
        else if (route != _route || Time.NowMs - _lastMs >= (_isAnswered ? IdleMs : UnansweredMs))
            (_route, _begunMs, _lastMs, _isAnswered, _lastsSinceMs) = (route, Time.NowMs, Time.NowMs, false, null);
        else
            NoteDatagram();
        Travel(() =>
        {
            if (Random.Next(4) > 0)
                Answer(route!);
        });
    });

    private void Answer(Route route) => Travel(() =>
    {
        if (_stopped.Contains(route))
        {
            if (Cluster.SendError(route, Side.Node, isPortUnreachable: true))
                NoteEnd(route);
            return;
        }

        bool arrives = Cluster.Send(route, Side.Node, Segment.Datagram);
        if (route != _route)
            return;
        if (IsInUse)
            Check(arrives, KeepsItsNode, () => $"an answer does not arrive by {route}");
        if (arrives)
            NoteDatagram();
        _isAnswered |= arrives;
    });

    private void NoteDatagram()
    {
        // Brief exchanges are not copied, so a move may part their two directions.
        if (_lastsSinceMs is null && Cluster.MovedMs >= _begunMs)
            (_begunMs, _isAnswered) = (Time.NowMs, false);
        if (_isAnswered && Time.NowMs - _begunMs >= BriefMs)
            _lastsSinceMs ??= Time.NowMs;
        _lastMs = Time.NowMs;
    }

    private void NoteEnd(Route route)
    {
        if (route == _route)
            (_route, _lastsSinceMs) = (null, null);
        if (_endedMs.TryAdd(route, Time.NowMs))
            ExpectEnd(route, () => true);
    }
}
