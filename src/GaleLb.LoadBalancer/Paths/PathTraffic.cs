using System.Net;
using GaleLb.DataPlane.Probes;

namespace GaleLb.LoadBalancer.Paths;

/// <summary>
/// How clients have lately fared on one path, or on all paths of an address. Real clients repeat a SYN that leads nowhere, a few times.
/// Floods and scans do not, or repeat the same one without end.
/// </summary>
internal sealed class PathTraffic(bool isUdp)
{
    private const int ClientsMin = 3, DatagramFlowsMin = 10, RepeatsMax = 16, RoundsMin = 3;

    /// <summary>Of SYNs that nothing follows. Fewer in 15 s are the noise of the Internet, and more in a minute are a flood.</summary>
    private const int LoneSynsMin = 12, LoneSynsMax = 6000;

    /// <summary>So many packets may pass between the readings of two counters.</summary>
    private const int Skew = 2;

    private static readonly TimeSpan Window = TimeSpan.FromSeconds(60);
    private static readonly TimeSpan WithoutSuccess = TimeSpan.FromSeconds(15);

    /// <summary>A failover or the check of a dead node takes less time.</summary>
    private static readonly TimeSpan Lasting = TimeSpan.FromSeconds(10);

    /// <summary>Without a further failure, clients count as failing for so long.</summary>
    private static readonly TimeSpan Afterwards = TimeSpan.FromSeconds(30);

    private readonly Queue<(TimeSpan At, Handshakes Counts, IPAddress? Client)> _rounds = [];
    private TimeSpan? _forgottenUntil;
    private int _roundsWithoutRefusal;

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

    /// <summary>The only client that is known to have failed since the last success; null if there are none or several.</summary>
    public IPAddress? LoneClient { get; private set; }

    /// <summary>Whether the last round has had repeated or refused attempts, and no success.</summary>
    public bool Stumbles { get; private set; }

    /// <summary>Whether refusals are not only from before the last attempts, as while a server restarted.</summary>
    public bool IsStillRefused => _roundsWithoutRefusal < RoundsMin;

    public bool IsIdle => _rounds.Count == 0;

    private IEnumerable<TimeSpan> RefusedAt =>
        _rounds.Where(round => round.Counts.Refused > 0 && !(round.At <= _forgottenUntil)).Select(round => round.At);

    /// <summary>Whether a port keeps refusing clients, and serves none. Such clients repeat no SYN.</summary>
    /// <param name="paths">Those from all service addresses that lead to the port.</param>
    public static bool RefusesAll(PathTraffic[] paths, TimeSpan now)
    {
        TimeSpan? succeededAt = paths.Max(path => path.SucceededAt);
        IEnumerable<TimeSpan> since = paths.SelectMany(path => path.RefusedAt).Where(at => !(at <= succeededAt));
        List<TimeSpan> refusals = [.. since.Distinct().Order()];
        return AreLasting(refusals) && now - refusals[^1] < Lasting;
    }

    public long Successes(Handshakes counts) => isUdp ? counts.Answered : counts.Completed;

    /// <summary>Called in every round, also without handshakes.</summary>
    /// <param name="packets">All packets of clients so far, if they are known.</param>
    public void Add(Handshakes counts, IPAddress? client, ulong? packets, TimeSpan now)
    {
        Client = client ?? Client;
        Total = Total.Plus(counts);
        if (counts != default)
            _rounds.Enqueue((now, counts, client));
        if (Successes(counts) > 0)
            SucceededAt = now;
        while (_rounds.Count > 0 && now - _rounds.Peek().At > Window)
            _rounds.Dequeue();
        (Recent, Failed) = (default, default);
        List<TimeSpan> troubles = [];
        HashSet<IPAddress?> failing = [];
        foreach ((TimeSpan at, Handshakes round, IPAddress? last) in _rounds)
        {
            Recent = Recent.Plus(round);
            if (at <= SucceededAt || at <= _forgottenUntil)
                continue;
            Failed = Failed.Plus(round);
            if ((isUdp ? round.Begun : round.Repeated) > 0)
            {
                troubles.Add(at);
                failing.Add(last);
            }
        }

        LoneClient = failing.Count == 1 ? failing.Single() : null;
        Stumbles = Successes(counts) == 0 && counts.Repeated + counts.Refused > 0;
        if (counts != default)
            _roundsWithoutRefusal = counts.Refused > 0 ? 0 : Math.Min(RoundsMin, _roundsWithoutRefusal + 1);
        bool isRecent = troubles.Count > 0 && now - troubles[^1] < Afterwards;
        bool hasSucceeded = now - SucceededAt < WithoutSuccess;
        HasFailed = isRecent && !hasSucceeded && AreClients(Failed);
        IsFailing = HasFailed && AreLasting(troubles);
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

    private static bool AreLasting(List<TimeSpan> rounds) => rounds.Count >= RoundsMin && rounds[^1] - rounds[0] >= Lasting;

    /// <summary>Clients repeat no SYN if they give up early, or if a firewall drops only their acknowledgements.</summary>
    private bool GetsOnlySyns(TimeSpan now)
    {
        bool lasts = _otherPackets is { } others && others.Until - others.Since >= WithoutSuccess && now - others.Until < Afterwards;
        long latest = _rounds.Where(round => _otherPackets?.Until - round.At < WithoutSuccess).Sum(round => round.Counts.Begun);
        bool areLone = Math.Min(latest, Total.Begun - _otherPackets?.Begun ?? 0) >= LoneSynsMin
            && Failed.Begun is >= LoneSynsMin and <= LoneSynsMax;
        return lasts && areLone && Recent.Completed == 0;
    }

    private bool AreClients(Handshakes counts) => isUdp
        ? counts.Begun >= DatagramFlowsMin
        : counts.Begun >= ClientsMin && 2 * counts.Repeated >= counts.Begun && counts.Repeated <= RepeatsMax * counts.Begun;
}
