using System.Collections.Concurrent;
using GaleLb.Api;
using GaleLb.Consensus;
using GaleLb.LoadBalancer.Peers;
using GaleLb.LoadBalancer.Runtime;
using GaleLb.Rpc.Client;
using GaleLb.Rpc.V1;
using GaleLb.State.Log;
using Grpc.Core;

namespace GaleLb.LoadBalancer.Traffic;

/// <summary>
/// Reads the traffic of all replicas. It also reads it once a minute, so that the history of a replica is still known after that one has
/// failed.
/// </summary>
internal sealed class ClusterTraffic(
    IReplica replica, PeerNetwork network, TrafficMeter meter, TimeProvider time, ILogger<ClusterTraffic> log)
    : PeriodicWork(TimeSpan.FromMinutes(1), time, log)
{
    private const string Silent = "does not answer";

    private static readonly TimeSpan ReadTimeout = TimeSpan.FromSeconds(1);

    /// <summary>The last answer of each other member.</summary>
    private readonly ConcurrentDictionary<MemberId, (ReplicaTraffic Traffic, long At)> _known = new();

    public async Task<TrafficDocument> ReadAsync(CancellationToken cancellation)
    {
        Member[] members = [.. replica.Status.Membership.Members.Where(member => !member.Vacant)];
        string?[] missing = await Task.WhenAll(members.Select(member => RefreshAsync(member.Id, cancellation)));
        foreach (MemberId gone in _known.Keys.Except(members.Select(member => member.Id)))
            _known.TryRemove(gone, out _);
        TrafficSum sum = new();
        sum.Add(meter.Read(), missed: 0);
        foreach ((ReplicaTraffic traffic, long at) in _known.Values)
        {
            sum.Add(
                traffic,
                missed: (int)Math.Min(Time.GetElapsedTime(at) / TrafficMeter.Step, RateHistory.ValuesMax * TrafficMeter.StepsPerMinute));
        }

        return sum.ToDocument(
            [.. members.Zip(
                missing,
                (member, why) => new TrafficReplicaDocument { Id = member.Id.ToString(), Address = member.Address, Missing = why })]);
    }

    protected override async ValueTask RoundAsync(CancellationToken stop) => await ReadAsync(stop);

    /// <summary>Returns why the member's current traffic is unknown; null if it is known.</summary>
    private async Task<string?> RefreshAsync(MemberId member, CancellationToken cancellation)
    {
        if (member == replica.Self)
            return null;
        if (network.LinkIfReachable(member) is not { } link)
            return Silent;
        try
        {
            ReplicaTraffic traffic = await Time.CallAsync(
                ReadTimeout, ended => link.Client.ReadTrafficAsync(new TrafficRequest(), network.CallerHeader, cancellationToken: ended),
                cancellation);
            _known[member] = (traffic, Time.GetTimestamp());
            return null;
        }
        catch (RpcException error)
        {
            return error.StatusCode == StatusCode.Unimplemented ? "runs an earlier release" : Silent;
        }
    }
}
