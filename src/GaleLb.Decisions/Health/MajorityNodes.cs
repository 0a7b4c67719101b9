using System.Net;
using GaleLb.State;
using GaleLb.State.Nodes;
using GaleLb.State.Services;

namespace GaleLb.Decisions.Health;

/// <summary>
/// Finds out whether a service has a node that can take its clients, and that a majority of the forwarding replicas reaches. A node with
/// gale-node counts as reached.
/// </summary>
/// <param name="votesOf">Returns the results for a static node; null if there are none.</param>
internal sealed class MajorityNodes(Func<NodeRecord, CheckVotes?> votesOf)
{
    /// <summary>A search through all nodes that found none is repeated after this time.</summary>
    private static readonly TimeSpan SearchInterval = TimeSpan.FromMilliseconds(500);

    private readonly Dictionary<(string Service, bool IsIPv6), (string? Node, TimeSpan At)> _found = [];

    /// <param name="like">An address of the IP version in which the node must be reached.</param>
    public bool Exists(ServiceRecord service, IPAddress like, VoteCount count)
    {
        ClusterState state = count.State;
        bool isIPv6 = IsIPv6(like);
        if (_found.TryGetValue((service.Name, isIPv6), out (string? Node, TimeSpan At) last))
        {
            if (last.Node is null && count.Now - last.At < SearchInterval)
                return false;
            if (last.Node is { } name && state.FindNode(name) is { } known && IsReached(known))
                return true;
        }

        if (_found.Count > 2 * state.Services.Count)
            _found.Clear();
        string? found = state.Nodes.Values.FirstOrDefault(IsReached)?.Name;
        _found[(service.Name, isIPv6)] = (found, count.Now);
        return found is not null;

        bool IsReached(NodeRecord node)
        {
            if (node.IsSuspect || !(service.HasAsRegular(node) || service.HasAsBackup(node)))
                return false;
            bool isAtSecond = IsIPv6(node.Place!.Address) != isIPv6;
            if (isAtSecond && !service.UsesSecondOf(node))
                return false;
            if (!node.IsStatic)
                return true;
            CheckVote[] votes = votesOf(node)?.Recent(node, isAtSecond, count.Since) ?? [];
            CheckVote[] forwarders = CheckVote.OfForwarders(votes);
            return votes.Length >= count.Quorum && 2 * forwarders.Count(vote => vote.Reaches(service.Name)) > forwarders.Length;
        }
    }

    private static bool IsIPv6(IPAddress address) => address.GetAddressBytes().Length == 16;
}
