using System.Net;
using GaleLb.Api;
using GaleLb.LoadBalancer.Peers;
using GaleLb.Rpc.V1;
using GaleLb.State.Log;

namespace GaleLb.LoadBalancer.Traffic;

/// <summary>The connections through all replicas.</summary>
internal sealed class ClusterConnections(PeerSurvey survey, LocalConnections local)
{
    /// <summary>Less than the 5 s that galectl waits, so that it gets the answers of the others.</summary>
    private static readonly TimeSpan Timeout = TimeSpan.FromSeconds(3);

    public Task<ReplicaAnswer<ConnectionCounts>[]> CountAsync(ConnectionQuery query, CancellationToken cancellation) =>
        CountAsync(query, Timeout, cancellation);

    public Task<ReplicaAnswer<ConnectionCounts>[]> CountAsync(ConnectionQuery query, TimeSpan timeout, CancellationToken cancellation) =>
        survey.AskAlikeAsync(
            ended => local.CountAsync(query, ended), (peer, options) => peer.CountConnectionsAsync(query, options), timeout, cancellation);

    /// <summary>Ends connections, and returns how many were open on each replica.</summary>
    /// <param name="origin">Who has asked for it, for the log.</param>
    public async Task<ReplicaAnswer<ConnectionCounts>[]> EndAsync(ConnectionQuery query, string origin, CancellationToken cancellation)
    {
        // A replica also ends its copies, and tells their owners. So only a count beforehand has each connection once.
        ReplicaAnswer<ConnectionCounts>[] open = await CountAsync(query, cancellation);
        ReplicaAnswer<ConnectionCounts>[] ended = await survey.AskAsync(
            () => local.EndAsync(query, origin, CancellationToken.None), (peer, options) => peer.EndConnectionsAsync(query, options),
            Timeout, CancellationToken.None);
        return [.. ended.Select(one => one.Answer is null ? one
            : open.FirstOrDefault(count => count.Replica.Id == one.Replica.Id && count.Answer is not null) ?? one)];
    }

    /// <summary>Ends the oldest connections that each replica counts as its own, and returns how many have ended.</summary>
    public Task<ReplicaAnswer<ConnectionCounts>[]> EndOldestAsync(Func<MemberId, ConnectionQuotas> quotasOf) =>
        survey.AskEachAsync<ConnectionCounts>(
            self => ended => local.EndOldestAsync(quotasOf(self.Id), ended),
            member => (peer, options) => peer.EndOldestConnectionsAsync(quotasOf(member.Id), options), Timeout, CancellationToken.None);

    /// <summary>Asks each replica which of these NAT source addresses its flows and copies use.</summary>
    public Task<ReplicaAnswer<SourceList>[]> FindUsedSourcesAsync(IEnumerable<IPAddress> sources, CancellationToken cancellation)
    {
        SourceList asked = new() { Addresses = { sources.Select(source => source.ToString()) } };
        return survey.AskAlikeAsync(
            ended => local.FindUsedSourcesAsync(asked, ended), (peer, options) => peer.FindUsedSourcesAsync(asked, options), Timeout,
            cancellation);
    }

    public static ReplicaConnectionsDocument Describe(ReplicaAnswer<ConnectionCounts> answer) => new()
    {
        Id = answer.Replica.Id.ToString(),
        Address = answer.Replica.Address,
        Connections = (long?)answer.Answer?.Total,
        Missing = answer.Missing,
    };

    /// <summary>Adds one kind of counts of all replicas, by name.</summary>
    public static Dictionary<string, long> Sum(
        IEnumerable<ReplicaAnswer<ConnectionCounts>> answers, Func<ConnectionCounts, IEnumerable<KeyValuePair<string, ulong>>> kind) =>
        answers.SelectMany(answer => answer.Answer is { } counts ? kind(counts) : [])
            .AggregateBy(count => count.Key, 0L, (sum, count) => sum + (long)count.Value, StringComparer.Ordinal)
            .ToDictionary(StringComparer.Ordinal);
}
