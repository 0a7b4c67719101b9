using GaleLb.Rpc.V1;
using GaleLb.State;
using GaleLb.State.Forwarding;
using GaleLb.State.Nodes;
using GaleLb.State.Services;

namespace GaleLb.LoadBalancer.Nodes.Discovery;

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
    public bool Watch(NodeRecord[] drained, TimeSpan now)
    {
        _watched = drained.ToDictionary(node => node.Name, node => _watched.GetValueOrDefault(node.Name) ?? new Watched(now));
        TimeSpan waited = now - _surveyedAt;
        return waited >= IntervalMin
            && _watched.Values.Any(node => node.WasOver || waited >= IntervalMax || waited >= (now - node.Since) / 10);
    }

    /// <summary>Returns the watched nodes that can be removed.</summary>
    public string[] Take(UseSurvey survey, ClusterState state, TimeSpan now)
    {
        _surveyedAt = now;
        List<string> over = [];
        foreach ((string name, Watched watched) in _watched)
        {
            bool wasOver = watched.WasOver;
            watched.WasOver = state.FindNode(name) is { } node && IsOver(node, watched, survey, state, now);
            if (wasOver && watched.WasOver)
                over.Add(name);
        }
        return [.. over];
    }

    private static bool IsOver(NodeRecord node, Watched watched, UseSurvey survey, ClusterState state, TimeSpan now)
    {
        if (node.FlowsRefused)
            return true;
        NodeUse[] uses = [.. survey.Replicas.Select(replica => replica.GetValueOrDefault(node.Name)).OfType<NodeUse>()];
        ulong packets = uses.Aggregate(0UL, (sum, use) => sum + use.Packets);
        if (packets != watched.Packets)
            (watched.Packets, watched.SilentSince) = (packets, now);
        watched.IncompleteSince = survey.IsIncomplete ? watched.IncompleteSince ?? now : null;
        bool isDown = node.Phase is NodePhase.Down or NodePhase.Blacklisted;
        bool awaitsReplicas = uses.Length < survey.Replicas.Count || now - watched.IncompleteSince < ReplicaWaitMax;
        if (awaitsReplicas || (survey.HasEarlierRelease && !isDown))
            return false;
        if (uses.All(use => use.Unreachable))
            return true;

        ServiceDefinition[] direct = [.. state.Services.Values.Where(service => service.Includes(node))
            .Select(service => service.Definition).Where(service => service.Forwarding != ForwardingMode.L4)];
        bool hasDatagrams = uses.Any(use => use.DatagramFlows) || direct.Any(service => service.Protocol == Protocol.Udp);
        bool hasDirect = direct.Any(service => service.Protocol == Protocol.Tcp)
            && now - watched.SilentSince < (isDown ? DirectSilenceIfDown : DirectSilence);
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
