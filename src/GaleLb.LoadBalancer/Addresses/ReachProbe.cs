using System.Collections.Immutable;
using System.Net;
using System.Runtime.InteropServices;
using GaleLb.Checks;
using GaleLb.DataPlane.Probes;
using GaleLb.LoadBalancer.Forwarding;
using GaleLb.LoadBalancer.Runtime;
using GaleLb.State.Addresses;
using GaleLb.State.Forwarding;
using GaleLb.State.Services;

namespace GaleLb.LoadBalancer.Addresses;

/// <summary>
/// Finds out whether this replica reaches the nodes to which it would send clients. It probes some nodes of each ring, also those
/// that send heartbeats. Replicas with the same table choose the same nodes, so their results can be compared.
/// </summary>
/// <param name="connect">Tries one connection, until the token ends.</param>
internal sealed class ReachProbe(
    Func<TableView> table, Func<NodeProbe, CancellationToken, Task<CheckOutcome>> connect, TimeProvider time, ILogger<ReachProbe> log)
    : PeriodicWork(Interval, time, log, Work.Probes)
{
    /// <summary>The number of equal results in a row after which a service is unreached, or a node answers again.</summary>
    private const int Rounds = 3;
    private const int NodesMax = 8, ConnectionsMax = 256;

    private static readonly TimeSpan Interval = TimeSpan.FromSeconds(2);

    /// <summary>Includes the second SYN, which follows after a second.</summary>
    private static readonly TimeSpan Timeout = TimeSpan.FromMilliseconds(1500);

    /// <summary>Rounds become less frequent if there are many services.</summary>
    private static readonly TimeSpan TimePerConnection = TimeSpan.FromMilliseconds(5);

    /// <summary>For how many more rounds each target has to answer after its last failure.</summary>
    private Dictionary<Target, int> _doubts = [];

    /// <summary>For how many rounds no node of each service has answered.</summary>
    private Dictionary<string, int> _silences = [];
    private (string Digest, Dictionary<string, Target[]> Targets) _plan = ("", []);
    private (long At, TimeSpan Pause) _last;
    private volatile ImmutableSortedDictionary<string, ServiceReach>? _services;

    /// <summary>The services that have nodes; null before the first round with a table in the kernel.</summary>
    public ImmutableSortedDictionary<string, ServiceReach>? Services => _services;

    /// <summary>
    /// Probes from this machine's own address, because its source addresses leave a replica that reaches nothing. Where the data plane
    /// cannot, it connects as the default check does.
    /// </summary>
    public static async Task<CheckOutcome> ConnectAsync(IPathObserver? paths, NodeProbe node, CancellationToken timeout) =>
        (paths is null ? default : await paths.ProbeAsync(node)).Answer switch
        {
            ProbeAnswer.Accepted => CheckOutcome.Passed,
            ProbeAnswer.Refused => CheckOutcome.Failed,
            ProbeAnswer.Silent => CheckOutcome.Unreached,
            _ => (await ServiceProbe.ConnectAsync(new IPEndPoint(node.Address, node.Port), own: [], timeout)).Outcome,
        };

    protected override async ValueTask RoundAsync(CancellationToken stop)
    {
        TableView view = table();
        if (!view.InKernel || (_last.Pause > Interval && Time.GetElapsedTime(_last.At) < _last.Pause))
            return;
        if (view.Digest != _plan.Digest)
            _plan = (view.Digest, Plan(view.Table));
        Target[] targets = [.. _plan.Targets.Values.SelectMany(t => t).Distinct()];
        _last = (Time.GetTimestamp(), targets.Length * TimePerConnection);
        Dictionary<Target, int> doubts = [];
        foreach (Target[] some in targets.Chunk(ConnectionsMax))
        {
            bool[] answers = await Task.WhenAll(some.Select(target => AnswersAsync(target, stop)));
            foreach ((Target target, bool answered) in some.Zip(answers))
                doubts[target] = answered ? Math.Max(0, _doubts.GetValueOrDefault(target) - 1) : Rounds;
        }

        stop.ThrowIfCancellationRequested();
        _doubts = doubts;
        _silences = _plan.Targets.ToDictionary(
            s => s.Key, s => s.Value.All(t => doubts[t] == Rounds) ? Math.Min(Rounds, _silences.GetValueOrDefault(s.Key) + 1) : 0,
            StringComparer.Ordinal);
        _services = _plan.Targets.ToImmutableSortedDictionary(
            s => s.Key, s => new ServiceReach(s.Value.Length, s.Value.Count(t => doubts[t] == 0), _silences[s.Key] == Rounds),
            StringComparer.Ordinal);
    }

    private static Dictionary<string, Target[]> Plan(ForwardingTable current)
    {
        Dictionary<NodeIndex, NodeRow> nodes = current.Nodes.ToDictionary(n => n.Index);
        Dictionary<RingId, NodeRow[]> rings = current.Rings.ToDictionary(
            r => r.Id, r => FirstNodes(r).Where(nodes.ContainsKey).Select(i => nodes[i]).ToArray());
        Dictionary<string, Target[]> targets = new(StringComparer.Ordinal);
        foreach (ServiceRow service in current.Services.DistinctBy(s => s.Name, StringComparer.Ordinal))
        {
            if (service.Ring is not { } ring || rings.GetValueOrDefault(ring) is not { Length: > 0 } chosen)
                continue;
            bool mayRefuse = service.Protocol != Protocol.Tcp || service.Forwarding != ForwardingMode.L4 || service.IsRange;
            targets[service.Name] =
                [.. chosen.Select(n => new Target(new(n.Index, n.Address, service.PortAt(n, service.Port)), mayRefuse))];
        }

        return targets;
    }

    /// <summary>
    /// Returns the first different nodes of a ring. One with fewer nodes is read to its end, and a table can have hundreds of them.
    /// </summary>
    private static List<NodeIndex> FirstNodes(RingRow ring)
    {
        ReadOnlySpan<ushort> slots = MemoryMarshal.Cast<NodeIndex, ushort>(ring.Slots.AsSpan());
        List<NodeIndex> found = [];
        while (found.Count < NodesMax
            && slots.IndexOfAnyExcept(MemoryMarshal.Cast<NodeIndex, ushort>(CollectionsMarshal.AsSpan(found))) is >= 0 and int next)
        {
            found.Add(new NodeIndex(slots[next]));
            slots = slots[next..];
        }

        return found;
    }

    private async Task<bool> AnswersAsync(Target target, CancellationToken stop)
    {
        using CancellationTokenSource timeout = new(Timeout, Time);
        using CancellationTokenSource ended = CancellationTokenSource.CreateLinkedTokenSource(timeout.Token, stop);
        CheckOutcome outcome = await connect(target.Probe, ended.Token);
        return outcome == CheckOutcome.Passed || (outcome == CheckOutcome.Failed && target.MayRefuse);
    }

    /// <param name="MayRefuse">The service need not listen on this TCP port, so a refusal shows that the node is reached.</param>
    private readonly record struct Target(NodeProbe Probe, bool MayRefuse);
}
