namespace GaleLb.Node.Heartbeats;

/// <summary>Selects the next replica to try. There is no delay until all replicas in the list have failed.</summary>
/// <remarks>
/// Each node uses a different order. So if a replica fails, its nodes are distributed over all the others. The addresses of a
/// <see cref="PortFallback"/> form a second group, after the listed ones.
/// </remarks>
internal sealed class ReplicaSelector
{
    /// <summary>
    /// The number of responses after which a replica counts as working. One is not enough: if a replica answers once and then ends each
    /// stream, the node must still wait between attempts.
    /// </summary>
    public const int AnswersToTrust = 2;

    /// <summary>The delay after all replicas have failed once. It doubles with each further round.</summary>
    public static readonly TimeSpan BackoffMin = TimeSpan.FromMilliseconds(200);

    /// <summary>The maximum delay until the cluster's checks_timeout is known.</summary>
    public static readonly TimeSpan BackoffMaxDefault = TimeSpan.FromSeconds(3);

    private readonly int _listed;
    private readonly Random _random;
    private int[] _order;
    private int _next;
    private int _failures;

    /// <summary>
    /// The maximum delay. A new leader waits one checks_timeout for each node's heartbeat, and two or three attempts must fit into that
    /// time.
    /// </summary>
    public TimeSpan BackoffMax { get; private set; } = BackoffMaxDefault;

    /// <param name="count">The number of replicas in the list.</param>
    /// <param name="random">Selects the order and varies the delays.</param>
    /// <param name="fallbacks">The number of further addresses. Their indexes follow those of the list.</param>
    public ReplicaSelector(int count, Random random, int fallbacks = 0)
    {
        (_listed, _random) = (count, random);
        _order = [.. Enumerable.Range(0, count + fallbacks)];
        for (int i = 0; i < _order.Length; i++)
        {
            int other = i + random.Next((i < count ? count : _order.Length) - i);
            (_order[i], _order[other]) = (_order[other], _order[i]);
        }
    }

    /// <summary>Whether all replicas in the list have failed since the last success.</summary>
    public bool HasListFailed => _failures >= _order.Length;

    /// <summary>
    /// Returns the index of the next replica and the delay before the attempt. The attempt counts as a failure until <see cref="Succeed"/>
    /// is called.
    /// </summary>
    public (int Index, TimeSpan Delay) Next()
    {
        int rounds = _failures / _order.Length;
        TimeSpan delay = rounds > 0 && _failures % _order.Length == 0 ? Backoff(rounds) : TimeSpan.Zero;
        int index = _order[_next];
        _next = (_next + 1) % _order.Length;
        _failures++;
        return (index, delay);
    }

    /// <summary>
    /// Makes the replica that is now in use the last one to try, also if it has answered out of turn. The rest of its group comes first,
    /// because a firewall may drop calls to the other port, and each of them would then take a whole turn.
    /// </summary>
    public void ContinueAfter(int index)
    {
        (int start, int end) = index < _listed ? (0, _listed) : (_listed, _order.Length);
        int at = Array.IndexOf(_order, index);
        _order = [.. _order[..start], .. _order[at..end], .. _order[start..at], .. _order[end..]];
        _next = (start + 1) % _order.Length;
    }

    /// <summary>Whether an address is still to be tried.</summary>
    public bool Has(int index) => index < _order.Length;

    /// <summary>Leaves only the listed replicas, for good.</summary>
    public void DropFallbacks()
    {
        _order = _order[.._listed];
        _next = _next < _listed ? _next : 0;
    }

    /// <summary>Records that a replica works. The count of failures restarts at 0.</summary>
    public void Succeed() => _failures = 0;

    /// <summary>Adapts the maximum delay to the cluster's checks_timeout.</summary>
    public void Fit(TimeSpan checksTimeout) =>
        BackoffMax = TimeSpan.FromTicks(Math.Clamp((checksTimeout / 3).Ticks, BackoffMin.Ticks, BackoffMaxDefault.Ticks));

    private TimeSpan Backoff(int rounds)
    {
        TimeSpan full = BackoffMin * Math.Pow(2, Math.Min(rounds - 1, 16));
        // Half of the delay is random, so that thousands of nodes do not return at the same moment.
        return (full < BackoffMax ? full : BackoffMax) * (0.5 + _random.NextDouble() / 2);
    }
}
