using System.Collections.Immutable;
using GaleLb.LoadBalancer.Peers;
using GaleLb.Platform;
using GaleLb.Rpc.V1;
using GaleLb.State;
using GaleLb.State.Log;
using GaleLb.State.Nodes;

namespace GaleLb.LoadBalancer.Nodes.Discovery;

/// <summary>Gives the nodes of a file only if all balancers that answer have the same ones. It then does not matter who leads.</summary>
/// <param name="stateVersion">Replicas of 0.5.0 would take the path for a host name.</param>
internal sealed class FileCopies(NodeSource source, FileReader own, Dissenters dissenters, Func<uint> stateVersion) : ISourceReader
{
    public async Task<SourceAnswer?> ReadAsync(ImmutableArray<NodeDefinition> present, CancellationToken stop)
    {
        if (await own.ReadAsync(stop) is not var (nodes, digest))
            return null;
        if (stateVersion() < StateVersions.EditsOnce)
            return new SourceAnswer(nodes, TimeSpan.Zero);

        (ReplicaAnswer<HostAddresses>[] answers, Member[] awaited) = await dissenters.AskAsync(stop);
        // A witness has neither.
        ReplicaAnswer<HostAddresses>[] counted = [.. answers.Where(one => one.Answer is not { FileDigest: "", Failure: "" })];
        if (counted.Any(one => one.Answer!.FileDigest != digest))
        {
            ReplicaAnswer<HostAddresses>[] readable = [.. counted.Where(one => one.Answer!.Failure.Length == 0)];
            if (readable.Any(one => one.Answer!.FileDigest != digest))
                dissenters.Set(readable.Select(one => one.Replica).Concat(awaited));
            throw new SourceException($"the replicas' copies of {source.Location} differ, so its nodes stay: {Describe(counted)}");
        }

        dissenters.Await(awaited, nodes.Where(node => node.Weight > 0), present, $"the copies of {source.Location} have differed");
        dissenters.Set([]);
        return new SourceAnswer(nodes, TimeSpan.Zero);
    }

    private static string Describe(ReplicaAnswer<HostAddresses>[] answers) => string.Join("; ", answers
        .GroupBy(one => (one.Answer!.FileDigest, one.Answer.Failure), one => one.Replica.Address)
        .Select((same, at) => $"{DescribeCopy(same.Key.Failure, at)} at {string.Join(" and ", same.Order(NaturalOrder.Instance))}"));

    private static string DescribeCopy(string failure, int number) => failure.Length > 0 ? $"\"{failure}\"" : $"list {number + 1}";
}
