using System.Net;
using GaleLb.DataPlane;
using GaleLb.LoadBalancer.Peers;
using GaleLb.LoadBalancer.Runtime;
using GaleLb.Rpc.V1;
using GaleLb.State.Blocks;

namespace GaleLb.LoadBalancer.Traffic;

/// <summary>What all replicas have dropped from blocked clients. Each replica is asked directly, so this needs no leader.</summary>
internal sealed class ClusterBlocks(PeerSurvey survey, ITrafficCounters counters)
{
    private static readonly TimeSpan Timeout = TimeSpan.FromSeconds(1);

    /// <summary>Returns the answer of one replica.</summary>
    /// <exception cref="FormatException">The query has a text that is no range.</exception>
    public static async Task<BlockCounts> CountHereAsync(BlockQuery query, ITrafficCounters counters)
    {
        await Work.Background.Enter();
        BlockCounts counts = new();
        foreach (string range in query.Ranges)
        {
            IPNetwork network = IPNetwork.Parse(range);
            if (counters.ReadBlock(new ClientPrefix(network.BaseAddress, (byte)network.PrefixLength)) is { Packets: > 0 } dropped)
                counts.Ranges[range] = new DroppedTraffic { Packets = dropped.Packets, Bytes = dropped.Bytes };
        }

        return counts;
    }

    public async Task<ReplicaAnswer<BlockCounts>[]> CountAsync(IEnumerable<ClientPrefix> ranges, CancellationToken cancellation)
    {
        BlockQuery query = new() { Ranges = { ranges.Select(range => range.ToString()) } };
        if (query.Ranges.Count == 0)
            return [];
        return await survey.AskAsync(
            () => CountHereAsync(query, counters), (peer, options) => peer.CountBlockedAsync(query, options), Timeout, cancellation);
    }
}
