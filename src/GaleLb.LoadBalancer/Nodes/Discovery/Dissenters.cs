using System.Collections.Immutable;
using GaleLb.LoadBalancer.Peers;
using GaleLb.Rpc.V1;
using GaleLb.State.Log;
using GaleLb.State.Nodes;

namespace GaleLb.LoadBalancer.Nodes.Discovery;

/// <summary>
/// Asks all replicas about a source, and remembers the members that have disagreed. Without that, the restart of one would move the nodes
/// to the addresses of the others. Each query passes them on to the next leader.
/// </summary>
/// <param name="warning">Returns the present warning about the source, for the status of the other replicas.</param>
internal sealed class Dissenters(string group, NodeSource source, HostResolver resolver, Func<string?> warning)
{
    private ulong[] _members = [.. resolver.FindLastQuery(group, source)?.Disagreeing ?? []];

    /// <summary>Returns the replicas that answer, and the members that have disagreed and do not answer now.</summary>
    public async Task<(ReplicaAnswer<HostAddresses>[] Answers, Member[] Awaited)> AskAsync(CancellationToken stop)
    {
        HostQuery query = new()
        {
            Group = group,
            Source = source.Name,
            Host = source.Location,
            IsFile = source.IsFile,
            Family = (uint)source.Family,
            Warning = warning() ?? "",
            Disagreeing = { _members },
        };
        ILookup<bool, ReplicaAnswer<HostAddresses>> all = (await resolver.AskAllAsync(query, stop)).ToLookup(one => one.Answer is not null);
        return ([.. all[true]], [.. all[false].Select(one => one.Replica).Where(member => _members.Contains(member.Id.Value))]);
    }

    public void Set(IEnumerable<Member> members) => _members = [.. members.Select(member => member.Id.Value)];

    /// <summary>Refuses to change the nodes while a member that has disagreed does not answer.</summary>
    /// <param name="disagreement">The beginning of the message.</param>
    /// <exception cref="SourceException">The nodes have to stay.</exception>
    public void Await(Member[] awaited, IEnumerable<NodeDefinition> agreed, ImmutableArray<NodeDefinition> present, string disagreement)
    {
        if (awaited.Length > 0 && !agreed.Select(Disputed).ToHashSet().SetEquals(present.Select(Disputed)))
            throw new SourceException($"{disagreement}, so its nodes stay until {awaited[0].Address} answers again or is removed");

        (string Name, int Weight) Disputed(NodeDefinition node) => (node.Name, source.IsFile ? node.Weight : 0);
    }
}
