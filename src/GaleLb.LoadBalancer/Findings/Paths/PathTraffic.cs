using System.Net;
using GaleLb.DataPlane.Probes;

namespace GaleLb.LoadBalancer.Findings.Paths;

/// <summary>
/// How clients have lately fared on one path, or on all paths of an address. Real clients repeat a SYN that leads nowhere, a few times.
/// Floods and scans do not, or repeat the same one without end.
/// </summary>
internal sealed class PathTraffic(bool isUdp)
{
    private const int ClientsMin = 3, DatagramFlowsMin = 10, RepeatsMax = 16, RoundsMin = 3;

    /// <summary>Of SYNs in a minute that nothing follows. Fewer are the noise of the Internet, and more are a flood.</summary>
    private const int LoneSynsMin = 10, LoneSynsMax = 6000;

    /// <summary>So many packets may pass between the readings of two counters.</summary>
    private const int Skew = 2;

    private static readonly TimeSpan Window = TimeSpan.FromSeconds(60);
    private static readonly TimeSpan WithoutSuccess = TimeSpan.FromSeconds(15);

    /// <summary>A failover or the check of a dead node takes less time.</summary>
    private static readonly TimeSpan Lasting = TimeSpan.FromSeconds(10);

    /// <summary>Without a further failure, clients count as failing for so long.</summary>
    private static readonly TimeSpan Afterwards = TimeSpan.FromSeconds(30);

    private readonly Queue<(TimeSpan At, Handshakes Counts)> _rounds = [];
    private TimeSpan? _forgottenUntil;

    /// <summary>The number of packets that were no SYNs, the first and last round that have found it, and the SYNs before.</summary>
    private (long Count, TimeSpan Since, TimeSpan Until, long Begun)? _otherPackets;

    public bool IsUdp => isUdp;

    public TimeSpan? SucceededAt { get; private set; }

    /// <summary>The counts of the last minute.</summary>
    public Handshakes Recent { get; private set; }

    /// <summary>Those since the last success.</summary>
    public Handshakes Failed { get; private set; }

    public Handshakes Total { get; private set; }

    public IPAddress? Client { get; private set; }

    /// <summary>Whether clients have lately tried in vain, however briefly, and none has succeeded.</summary>
    public bool HasFailed { get; private set; }

    /// <summary>Whether clients keep trying, and none succeeds.</summary>
    public bool IsFailing { get; private set; }

    public bool IsIdle => _rounds.Count == 0;

    public long Successes(Handshakes counts) => isUdp ? counts.Answered : counts.Completed;

    /// <summary>Called in every round, also without handshakes.</summary>
    /// <param name="packets">All packets of clients so far, if they are known.</param>
    public void Add(Handshakes counts, IPAddress? client, ulong? packets, TimeSpan now)
    {
        Client = client ?? Client;
        Total = Total.Plus(counts);
        if (counts != default)
            _rounds.Enqueue((now, counts));
        if (Successes(counts) > 0)
            SucceededAt = now;
        while (_rounds.Count > 0 && now - _rounds.Peek().At > Window)
            _rounds.Dequeue();
        (Recent, Failed) = (default, default);
        List<TimeSpan> troubles = [];
        foreach ((TimeSpan at, Handshakes round) in _rounds)
        {
            Recent = Recent.Plus(round);
            if (at <= SucceededAt || at <= _forgottenUntil)
                continue;
            Failed = Failed.Plus(round);
            if ((isUdp ? round.Begun : round.Repeated) > 0)
                troubles.Add(at);
        }

        bool isRecent = troubles.Count > 0 && now - troubles[^1] < Afterwards;
        bool hasSucceeded = now - SucceededAt < WithoutSuccess;
        HasFailed = isRecent && !hasSucceeded && AreClients(Failed);
        IsFailing = HasFailed && troubles.Count >= RoundsMin && troubles[^1] - troubles[0] >= Lasting;
        if ((long?)packets - Total.Begun - Total.Repeated is { } others)
        {
            _otherPackets = _otherPackets is { } was && Math.Abs(others - was.Count) <= Skew
                ? was with { Until = now }
                : (others, now, now, Total.Begun);
        }

        IsFailing |= GetsOnlySyns(now);
    }

    /// <summary>Lets the failures so far count no longer, because their cause is gone.</summary>
    public void ForgetFailures(TimeSpan now) =>
        (_forgottenUntil, _otherPackets, Failed, HasFailed, IsFailing) = (now, null, default, false, false);

    /// <summary>Clients repeat no SYN if they give up early, or if a firewall drops only their acknowledgements.</summary>
    private bool GetsOnlySyns(TimeSpan now)
    {
        bool lasts = _otherPackets is { } others && others.Until - others.Since >= WithoutSuccess && now - others.Until < Afterwards;
        bool areLone = Total.Begun - _otherPackets?.Begun >= LoneSynsMin && Failed.Begun is >= LoneSynsMin and <= LoneSynsMax;
        return lasts && areLone && Recent.Completed == 0;
    }

    private bool AreClients(Handshakes counts) => isUdp
        ? counts.Begun >= DatagramFlowsMin
        : counts.Begun >= ClientsMin && 2 * counts.Repeated >= counts.Begun && counts.Repeated <= RepeatsMax * counts.Begun;
}
