using System.Collections.Immutable;
using System.Net;
using GaleLb.LoadBalancer.Peers;
using GaleLb.Platform;
using GaleLb.Rpc.V1;
using GaleLb.State.Log;
using GaleLb.State.Nodes;

namespace GaleLb.LoadBalancer.Nodes.Discovery;

/// <summary>
/// Finds the nodes of a host name, on which the replicas must agree. Witnesses and replicas that are down do not count. Nor does one that
/// finds only loopback addresses, as Debian gives them for the machine's own name. Other resolvers give the addresses of all interfaces for
/// that name, so these need only include what the others find.
/// </summary>
internal sealed class HostReader(NodeSource source, Dissenters dissenters) : ISourceReader
{
    private const int ShownMax = 4;

    /// <summary>The resolver gives no time to live.</summary>
    private static readonly TimeSpan ValidFor = TimeSpan.FromSeconds(5);

    public async Task<SourceAnswer?> ReadAsync(ImmutableArray<NodeDefinition> present, CancellationToken stop)
    {
        (ReplicaAnswer<HostAddresses>[] answers, Member[] awaited) = await dissenters.AskAsync(stop);
        Found[] all = [.. answers.Select(one => new Found(one.Replica, one.Answer!))];
        string? loopback = DescribeLoopback([.. all.Where(one => one.Loopback.Length > 0)]);
        Found[] counted = [.. all.Where(one => one.Addresses.Length > 0 || one.Failure.Length > 0)];
        if (counted.Length == 0)
            throw new SourceException(loopback ?? DescribeLack(all));

        IPAddress[] agreed = Agree(counted, awaited);
        ImmutableArray<NodeDefinition> nodes = [.. agreed.Select(at => source.Define(at, source.Port, source.Weight))];
        dissenters.Await(awaited, nodes, present, $"the replicas have resolved {source.Location} differently");
        // Alone, the replica that finds more would turn all addresses of its machine into nodes.
        bool findsMore = counted.Any(one => one.Addresses.Length > agreed.Length);
        dissenters.Set(findsMore ? counted.Where(one => !one.IsOwnName).Select(one => one.Replica) : []);
        return new SourceAnswer(nodes, ValidFor) { Remark = loopback };
    }

    /// <summary>Returns the addresses that all have found.</summary>
    /// <exception cref="SourceException">The replicas disagree, or all have failed.</exception>
    private IPAddress[] Agree(Found[] counted, Member[] awaited)
    {
        Found[] resolved = [.. counted.Where(one => one.Addresses.Length > 0)];
        if (resolved.Length == 0)
            throw new SourceException($"{source.Location} cannot be resolved: {Describe(counted)}");
        IPAddress[] usual = resolved.MinBy(one => one.IsOwnName)!.Addresses;
        if (counted.All(one => one.Confirms(usual)))
            return usual;
        if (!resolved.All(one => one.Confirms(usual)))
            dissenters.Set(resolved.Select(one => one.Replica).Concat(awaited));
        throw new SourceException($"the replicas resolve {source.Location} differently, so its nodes stay: {Describe(counted)}");
    }

    private string DescribeLack(Found[] all) => all.Any(one => one.HasLinkLocal)
        ? $"{source.Location} has only link-local addresses, which are not unique; expected another address of the node"
        : $"no balancer is there to resolve {source.Location}";

    private string? DescribeLoopback(Found[] found) => found.Length == 0
        ? null
        : $"{source.Location} is {List([.. found.SelectMany(one => one.Loopback).Distinct()])} at {Replicas(found)}; loopback addresses "
        + "are left out, so give the name the server's own address in /etc/hosts there";

    private static string Describe(Found[] found) => string.Join("; ", found
        .GroupBy(one => one.Failure + string.Join<IPAddress>(' ', one.Addresses))
        .Select(same => $"{same.First().Text} at {Replicas(same)}"));

    private static string Replicas(IEnumerable<Found> found) =>
        string.Join(" and ", found.Select(one => one.Replica.Address).Order(NaturalOrder.Instance));

    private static string List(IPAddress[] addresses) =>
        string.Join(", ", addresses.Take(ShownMax)) + (addresses.Length > ShownMax ? $" and {addresses.Length - ShownMax} more" : "");

    /// <summary>The answer of a replica, in a fixed order.</summary>
    private sealed class Found(Member replica, HostAddresses answer)
    {
        public Member Replica => replica;

        public string Failure { get; } = answer.Failure;

        public bool IsOwnName { get; } = answer.IsOwnName;

        public IPAddress[] Addresses { get; } = [.. Parse(answer).Where(at => !IPAddress.IsLoopback(at) && !at.IsIPv6LinkLocal)];

        public bool HasLinkLocal { get; } = Parse(answer).Any(address => address.IsIPv6LinkLocal);

        public IPAddress[] Loopback { get; } = [.. Parse(answer).Where(IPAddress.IsLoopback)];

        public string Text => Failure.Length > 0 ? $"\"{Failure}\"" : List(Addresses);

        public bool Confirms(IPAddress[] addresses) => IsOwnName ? addresses.All(Addresses.Contains) : Addresses.SequenceEqual(addresses);

        private static IEnumerable<IPAddress> Parse(HostAddresses answer) =>
            answer.Addresses.Distinct().Order(StringComparer.Ordinal).Select(IPAddress.Parse);
    }
}
