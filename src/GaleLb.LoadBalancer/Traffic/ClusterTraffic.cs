using System.Collections.Concurrent;
using GaleLb.Api;
using GaleLb.Consensus;
using GaleLb.LoadBalancer.Peers;
using GaleLb.LoadBalancer.Runtime;
using GaleLb.Rpc.V1;
using GaleLb.State.Log;

namespace GaleLb.LoadBalancer.Traffic;

/// <summary>
/// Reads the traffic of all replicas. It also reads it once a minute, so that the history of a replica is still known after that one has
/// failed.
/// </summary>
internal sealed class ClusterTraffic(
    IReplica replica, PeerNetwork network, TrafficMeter meter, TimeProvider time, ILogger<ClusterTraffic> log)
    : PeriodicWork(TimeSpan.FromMinutes(1), time, log)
{
    private static readonly TimeSpan ReadTimeout = TimeSpan.FromSeconds(1);

    /// <summary>The last answer of each other member.</summary>
    private readonly ConcurrentDictionary<MemberId, (ReplicaTraffic Traffic, long At)> _known = new();

    public async Task<TrafficDocument> ReadAsync(CancellationToken cancellation)
    {
        ReplicaTraffic own = meter.Read();
        ReplicaAnswer<ReplicaTraffic>[] answers = await new PeerSurvey(replica, network, Time).AskAsync(
            () => Task.FromResult(own), (peer, options) => peer.ReadTrafficAsync(new TrafficRequest(), options), ReadTimeout, cancellation);
        foreach ((Member member, ReplicaTraffic? traffic, _) in answers)
        {
            if (traffic is not null && member.Id != replica.Self)
                _known[member.Id] = (traffic, Time.GetTimestamp());
        }
        foreach (MemberId gone in _known.Keys.Except(answers.Select(answer => answer.Replica.Id)))
            _known.TryRemove(gone, out _);
        TrafficSum sum = new();
        sum.Add(own, missed: 0);
        foreach ((ReplicaTraffic traffic, long at) in _known.Values)
        {
            sum.Add(
                traffic,
                missed: (int)Math.Min(Time.GetElapsedTime(at) / TrafficMeter.Step, RateHistory.ValuesMax * TrafficMeter.StepsPerMinute));
        }

        return sum.ToDocument([.. answers.Select(Describe)]);
    }

    protected override async ValueTask RoundAsync(CancellationToken stop) => await ReadAsync(stop);

    private static TrafficReplicaDocument Describe(ReplicaAnswer<ReplicaTraffic> answer) => new()
    {
        Id = answer.Replica.Id.ToString(),
        Address = answer.Replica.Address,
        Missing = answer.Missing,
        Capacity = answer.Answer?.Capacity is not { } capacity ? null : new CapacityDocument
        {
            Flows = (long)capacity.Flows,
            FlowsMax = (long)capacity.FlowsMax,
            SourcePorts = [.. capacity.SourcePorts.Select(
                use => new SourcePortsDocument { Node = use.Node, Used = (long)use.Used, Ports = (long)use.Ports })],
            Refuses = capacity.Refuses,
            Warnings = capacity.Warnings,
        },
    };
}
