using GaleLb.Rpc.V1;
using GaleLb.State;
using GaleLb.State.Forwarding;
using GaleLb.State.Nodes;
using GaleLb.State.Services;

namespace GaleLb.LoadBalancer.Nodes.Discovery;

/// <summary>A node that gets no new connections.</summary>
/// <param name="IsGivenUp">Whether its flows are refused.</param>
/// <param name="Services">The services whose connections it may have.</param>
internal sealed record LeavingNode(bool IsGivenUp, bool IsDown, IEnumerable<ServiceDefinition> Services);

/// <summary>
/// Decides when the connections of drained nodes are over. Two surveys in a row must find so, which gives a last request the time for its
/// answer. Not thread-safe.
/// </summary>
internal sealed class LeavingNodes
{
    /// <summary>A survey reads all flow tables, so the longer nodes stay, the rarer it is.</summary>
    private static readonly TimeSpan IntervalMin = TimeSpan.FromSeconds(5), IntervalMax = TimeSpan.FromMinutes(1);

    /// <summary>A sender with a fixed port never ends its UDP flow.</summary>
    private static readonly TimeSpan DatagramsMax = TimeSpan.FromMinutes(5);

    /// <summary>A replica that does not answer may be restarting while its kernel forwards.</summary>
    private static readonly TimeSpan ReplicaWaitMax = TimeSpan.FromMinutes(2);

    /// <summary>With L2 and L3, only silence shows that connections are over. TCP keepalive begins after two hours.</summary>
    private static readonly TimeSpan DirectSilence = TimeSpan.FromMinutes(124), DirectSilenceIfDown = TimeSpan.FromMinutes(1);
    private static readonly TimeSpan DirectMax = TimeSpan.FromDays(1);

    private Dictionary<string, Watched> _watched = [];
    private TimeSpan _surveyedAt = -IntervalMax;

    /// <summary>Sets the nodes that are drained now. Returns whether a survey is due.</summary>
    public bool Watch(NodeRecord[] drained, TimeSpan now) => WatchKeys(drained.Select(node => node.Name), now);

    /// <summary>Does the same for places, by their <see cref="NodeRow.Key"/>.</summary>
    public bool WatchKeys(IEnumerable<string> keys, TimeSpan now)
    {
        _watched = keys.ToDictionary(key => key, key => _watched.GetValueOrDefault(key) ?? new Watched(now));
        TimeSpan waited = now - _surveyedAt;
        return waited >= IntervalMin
            && _watched.Values.Any(node => node.WasOver || waited >= IntervalMax || waited >= (now - node.Since) / 10);
    }

    /// <summary>Returns the watched nodes that can be removed.</summary>
    public string[] Take(UseSurvey survey, ClusterState state, TimeSpan now) => Take(survey, name => Find(state, name), now);

    /// <summary>Returns the watched keys whose connections are over.</summary>
    public string[] Take(UseSurvey survey, Func<string, LeavingNode?> find, TimeSpan now)
    {
        _surveyedAt = now;
        List<string> over = [];
        foreach ((string name, Watched watched) in _watched)
        {
            bool wasOver = watched.WasOver;
            watched.WasOver = find(name) is { } node && IsOver(name, node, watched, survey, now);
            if (wasOver && watched.WasOver)
                over.Add(name);
        }
        return [.. over];
    }

    private static LeavingNode? Find(ClusterState state, string name) => state.FindNode(name) is { } node
        ? new(
            node.Refusal == FlowRefusal.All, node.Phase is NodePhase.Down or NodePhase.Blacklisted,
            state.ServicesOf(node).Select(service => service.Definition))
        : null;

    private static bool IsOver(string key, LeavingNode node, Watched watched, UseSurvey survey, TimeSpan now)
    {
        if (node.IsGivenUp)
            return true;
        NodeUse[] uses = [.. survey.Replicas.Select(replica => replica.GetValueOrDefault(key)).OfType<NodeUse>()];
        ulong packets = uses.Aggregate(0UL, (sum, use) => sum + use.Packets);
        if (packets != watched.Packets)
            (watched.Packets, watched.SilentSince) = (packets, now);
        watched.IncompleteSince = survey.IsIncomplete ? watched.IncompleteSince ?? now : null;
        if (uses.Length < survey.Replicas.Count || now - watched.IncompleteSince < ReplicaWaitMax)
            return false;
        if (uses.All(use => use.Unreachable))
            return true;

        ServiceDefinition[] direct = [.. node.Services.Where(service => service.Forwarding != ForwardingMode.L4)];
        bool hasDatagrams = uses.Any(use => use.DatagramFlows) || direct.Any(service => service.Protocol == Protocol.Udp);
        bool hasDirect = direct.Any(service => service.Protocol == Protocol.Tcp)
            && now - watched.SilentSince < (node.IsDown ? DirectSilenceIfDown : DirectSilence);
        TimeSpan drainedFor = now - watched.Since;
        bool awaitsDatagrams = hasDatagrams && drainedFor < DatagramsMax;
        bool awaitsDirect = hasDirect && drainedFor < DirectMax;
        return !uses.Any(use => use.Connections) && !awaitsDatagrams && !awaitsDirect;
    }

    private sealed class Watched(TimeSpan since)
    {
        /// <summary>When this leader found the node drained.</summary>
        public TimeSpan Since { get; } = since;

        public ulong Packets { get; set; }

        public TimeSpan SilentSince { get; set; } = since;

        /// <summary>Since when some replica has not answered.</summary>
        public TimeSpan? IncompleteSince { get; set; }

        /// <summary>The result of the last survey.</summary>
        public bool WasOver { get; set; }
    }
}
