using System.Net;
using GaleLb.DataPlane.Probes;
using GaleLb.Decisions.Leases;

namespace GaleLb.LoadBalancer.Paths;

/// <summary>What the rounds have seen of one service address on the public side. Not thread-safe.</summary>
internal sealed class PublicAddress
{
    private const int StrayRoundsMin = 3, UnansweredMin = 4, SteadyRoundsMin = 4;

    /// <summary>With so many successes for each repeated SYN, the client that the packet programs name is one that has succeeded.</summary>
    private const int SuccessesPerRepeat = 10;

    private static readonly TimeSpan Memory = TimeSpan.FromSeconds(15), QuestionPause = TimeSpan.FromSeconds(9);

    private (int Rounds, TimeSpan At) _strays;
    private int _unanswered, _steadyRounds;

    /// <summary>The clients that have succeeded from a subnet of the replica, and from behind a gateway.</summary>
    private (long Near, long Routed) _successes;

    /// <summary>Clients have succeeded although the gateway ignores the address, as where a provider routes it.</summary>
    private bool _needsNoAnswer;

    public TimeSpan? ClientAt { get; set; }

    /// <summary>When a client last succeeded that needs the gateway.</summary>
    public TimeSpan? SucceededAt { get; private set; }

    /// <summary>When clients last succeeded from anywhere, and hardly any repeated its SYN.</summary>
    public TimeSpan? AnySucceededAt { get; private set; }

    /// <summary>The TCP handshakes without the successes that may not have used a gateway, and the path of the last failures.</summary>
    public (PathTraffic Traffic, ClientPath Path) Routed { get; private set; } = (new PathTraffic(isUdp: false), default);

    /// <summary>Whether clients have succeeded in each of the last rounds, and hardly any has repeated its SYN.</summary>
    public bool AreClientsSteady => _steadyRounds >= SteadyRoundsMin;

    /// <summary>Whether the last UDP flow with L4 has come from a subnet of the replica.</summary>
    public bool IsLastSenderNear { get; set; }

    public bool AreMostClientsNear => _successes.Near > _successes.Routed;

    public bool AreAllClientsNear => _successes is { Near: > 0, Routed: 0 };

    /// <summary>When another replica last reported a route to <see cref="Unrouted"/>.</summary>
    public TimeSpan? RoutedElsewhereAt { get; set; }

    /// <summary>Whether answers have had a default route, at first or while clients succeeded; null before the first look.</summary>
    public bool? HadDefaultRoute { get; set; }

    /// <summary>The sizes of frames that the link of another replica has ever carried.</summary>
    public FrameSizes CarriedElsewhere { get; set; }

    public TimeSpan? AskedAt { get; private set; }

    /// <summary>A client without a route, and the service that it has asked for; null if there is none.</summary>
    public (IPAddress Client, ClientPath Path)? Unrouted { get; set; }

    /// <summary>Whether the gateway answers the replica's own address, but not this one.</summary>
    public bool IsFiltered => _unanswered >= UnansweredMin && !_needsNoAnswer;

    /// <summary>Neighbours need a moment after each move, so a single round does not count.</summary>
    public bool HasStrays(TimeSpan now) => _strays.Rounds >= StrayRoundsMin && now - _strays.At < Memory;

    /// <summary>Called in each round. The packet programs name one client of each path, which stands for all of that round.</summary>
    /// <param name="subnets">Those of the replica; empty while they are unknown.</param>
    public void NoteClients(IEnumerable<(ClientPath Path, PathHandshakes Round)> paths, IPNetwork[] subnets, TimeSpan now)
    {
        (Handshakes all, Handshakes routed, IPAddress? last) = (default, default, null);
        foreach ((ClientPath path, (_, _, Handshakes counts, IPAddress? client)) in paths)
        {
            bool needsGateway = client is null || !Array.Exists(subnets, subnet => subnet.Contains(client));
            long proven = needsGateway && IsClean(counts) ? counts.Completed : 0, other = counts.Completed - proven;
            if (subnets.Length > 0)
                _successes = (_successes.Near + (needsGateway ? 0 : other), _successes.Routed + proven);
            all = all.Plus(counts);
            routed = routed.Plus(new(
                Math.Max(0, counts.Begun - other), counts.Repeated, Math.Max(0, counts.Answered - other), counts.Refused, proven));
            last = needsGateway ? client ?? last : last;
            if (counts.Answered > counts.Completed)
                Routed = (Routed.Traffic, path);
        }

        _steadyRounds = IsClean(all) ? Math.Min(SteadyRoundsMin, _steadyRounds + 1) : 0;
        AnySucceededAt = IsClean(all) ? now : AnySucceededAt;
        SucceededAt = routed.Completed > 0 ? now : SucceededAt;
        if (routed != default || !Routed.Traffic.IsIdle)
            Routed.Traffic.Add(routed, last, packets: null, now);

        static bool IsClean(Handshakes counts) => counts.Completed > 0 && SuccessesPerRepeat * counts.Repeated <= counts.Completed;
    }

    /// <summary>Datagrams from the subnet say nothing about the gateway. With L2 and L3, their sender is unknown.</summary>
    public void NoteDatagrams(TimeSpan now) => (ClientAt, SucceededAt) = (now, IsLastSenderNear ? SucceededAt : now);

    public void NoteStray(TimeSpan now)
    {
        if (_strays.At != now)
            _strays = (now - _strays.At < Memory ? _strays.Rounds + 1 : 1, now);
    }

    public bool IsQuestionDue(TimeSpan now) => _unanswered is > 0 and < UnansweredMin || !(now - AskedAt < QuestionPause);

    public void NoteQuestion(bool isAnswered, TimeSpan now)
    {
        bool isRefuted = _unanswered > 1 && SucceededAt > AskedAt;
        _needsNoAnswer = !isAnswered && (_needsNoAnswer || isRefuted);
        (_unanswered, AskedAt) = (isAnswered ? 0 : _unanswered + 1, now);
    }

    public void NoteAbsence() => _unanswered = 0;
}
