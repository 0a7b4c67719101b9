using GaleLb.Consensus;
using GaleLb.DataPlane;
using GaleLb.LoadBalancer.Forwarding;
using GaleLb.LoadBalancer.Local;
using GaleLb.LoadBalancer.Peers;
using GaleLb.LoadBalancer.Runtime;
using GaleLb.Rpc.V1;
using GaleLb.State.Forwarding;
using GaleLb.State.Log;
using GaleLb.State.Nodes;
using Grpc.Core;

namespace GaleLb.LoadBalancer.Nodes.Discovery;

/// <summary>What the replicas still forward to removed nodes and those with the weight 0.</summary>
/// <param name="Replicas">The nodes of each replica that has answered, by name.</param>
/// <param name="IsIncomplete">A replica has not answered.</param>
internal sealed record UseSurvey(IReadOnlyList<Dictionary<string, NodeUse>> Replicas, bool IsIncomplete);

/// <summary>Asks all replicas what they still forward to removed nodes and those with the weight 0, and answers for this one.</summary>
internal sealed class NodeUseSurveyor(
    IReplica replica, PeerNetwork network, StateStore store, IDataPlane dataPlane, ITableSource tables, TimeProvider time)
{
    private static readonly TimeSpan ReadTimeout = TimeSpan.FromSeconds(3);

    /// <summary>Sources that ask within this time get the same survey.</summary>
    private static readonly TimeSpan SharedFor = TimeSpan.FromSeconds(1);

    private readonly Lock _gate = new();
    private (Task<UseSurvey> Survey, long At)? _last;

    public NodeUseList ReadHere()
    {
        LogIndex inKernel = tables.View.KernelIndex;
        HashSet<string> drained = [.. store.State.Nodes.Values
            .Where(node => node is { IsStatic: true, EffectiveWeight: 0 } && node.LastChange.Value <= inKernel.Value)
            .Select(node => node.Name)];
        HashSet<string> unreachable = [.. dataPlane.Status.NextHops.Where(hop => !hop.Resolved).Select(hop => hop.Name)];
        HashSet<NodeIndex> unresolved = [.. dataPlane.Status.NextHops.Where(hop => !hop.Resolved).Select(hop => hop.Node)];
        foreach (LingeringPlace place in store.State.Lingering.Where(place => place.Since.Value <= inKernel.Value))
        {
            drained.Add(place.Key);
            if (unresolved.Contains(place.Place.Index))
                unreachable.Add(place.Key);
        }
        IReadOnlyDictionary<string, NodeActivity> activity = dataPlane.ReadActivity(drained);
        NodeUseList list = new();
        foreach (string node in drained)
        {
            NodeActivity found = activity.GetValueOrDefault(node);
            list.Nodes.Add(new NodeUse
            {
                Node = node,
                Connections = found.HasConnections,
                DatagramFlows = found.HasDatagramFlows,
                Packets = found.Packets,
                Unreachable = unreachable.Contains(node),
            });
        }
        return list;
    }

    public Task<UseSurvey> SurveyAsync(CancellationToken stop)
    {
        lock (_gate)
        {
            if (_last is not { } last || time.GetElapsedTime(last.At) >= SharedFor)
                _last = last = (AskAllAsync(stop), time.GetTimestamp());
            return last.Survey;
        }
    }

    private async Task<UseSurvey> AskAllAsync(CancellationToken stop)
    {
        await Work.Background.Enter();
        NodeUseList?[] others = await Task.WhenAll(replica.Status.Membership.Members
            .Where(member => !member.Vacant && member.Id != replica.Self && !network.Directory.IsWitness(member.Id))
            .Select(member => AskAsync(member.Id, stop)));
        IEnumerable<NodeUseList> lists = others.OfType<NodeUseList>().Append(ReadHere());
        IEnumerable<Dictionary<string, NodeUse>> byReplica =
            lists.Select(list => list.Nodes.DistinctBy(use => use.Node).ToDictionary(use => use.Node));
        return new UseSurvey([.. byReplica], IsIncomplete: others.Contains(null));
    }

    /// <summary>Returns null if the replica does not answer.</summary>
    private async Task<NodeUseList?> AskAsync(MemberId member, CancellationToken stop)
    {
        if (network.LinkIfReachable(member) is not { } link)
            return null;
        try
        {
            NodeUseRequest request = new();
            return await link.CallAsync((peer, options) => peer.ReadNodeUseAsync(request, options), ReadTimeout, time, stop);
        }
        catch (RpcException)
        {
            return null;
        }
    }
}
