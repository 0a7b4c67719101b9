using System.Collections.Immutable;
using System.Net;
using GaleLb.Consensus;
using GaleLb.LoadBalancer.Cluster;
using GaleLb.LoadBalancer.Local;
using GaleLb.LoadBalancer.Peers;
using GaleLb.LoadBalancer.Runtime;
using GaleLb.LoadBalancer.Traffic;
using GaleLb.Rpc.V1;
using GaleLb.State.Addresses;
using GaleLb.State.Commands;
using GaleLb.State.Log;

namespace GaleLb.LoadBalancer.Addresses;

/// <summary>
/// Releases the NAT source addresses of removed replicas when their connections have ended. Nobody opens new ones from such an address. In
/// two successive surveys of one leader, every balancer must answer that it has neither a flow nor a copy with it.
/// </summary>
internal sealed class RemovedSources(
    IReplica replica, StateStore store, CommandProposer proposer, ClusterConnections connections, PeerDirectory directory,
    TimeProvider time, ILogger<RemovedSources> log) : PeriodicWork(Interval, time, log)
{
    /// <summary>A survey reads all flow tables. The pause also lets copies arrive that were on their way during the first one.</summary>
    public static readonly TimeSpan Interval = TimeSpan.FromSeconds(10);

    private static readonly DecisionTexts Texts =
        new("The release of a source address was not committed", "the release of a source address had no effect");

    /// <summary>What the last survey has found for each assignment: why it must stay, or null. Another holder begins anew.</summary>
    private Dictionary<AddressAssignment, string?> _obstacles = [];
    private Term _surveyedIn;

    protected override async ValueTask RoundAsync(CancellationToken stop)
    {
        Dictionary<AddressAssignment, string?> last = _obstacles;
        _obstacles = [];
        ReplicaStatus status = replica.Status;
        if (status.Role != RaftRole.Leader)
            return;
        if (status.Term != _surveyedIn)
            last.Clear();
        _surveyedIn = status.Term;
        AddressAssignment[] removed = [.. store.State.Addresses.Values.Where(a => a.IsSource && status.Membership.Find(a.Home) is null)];
        if (removed.Length == 0)
            return;

        ReplicaAnswer<SourceList>[] answers = await connections.FindUsedSourcesAsync(removed.Select(source => source.Address), stop);
        _obstacles = removed.ToDictionary(source => source, source => FindObstacle(source, status.Membership, answers));
        foreach ((AddressAssignment source, string? obstacle) in _obstacles)
        {
            bool isKnown = last.TryGetValue(source, out string? former) && former == obstacle;
            if (obstacle is not null && !isKnown)
                Log.LogInformation("Source address {Address} of a removed replica stays, because {Reason}", source.Address, obstacle);
            else if (obstacle is null && isKnown && replica.Status.Term == status.Term)
                await ReleaseAsync(source, stop);
        }
    }

    private string? FindObstacle(AddressAssignment source, Membership members, ReplicaAnswer<SourceList>[] answers)
    {
        // The removed replica may still run, and nobody asks it.
        if (!source.Holder.IsNone && members.Find(source.Holder) is null)
            return "no member has taken it over yet";
        if (answers.Any(one => one.Answer?.Addresses.Contains(source.Address.ToString()) == true))
            return "connections still use it";
        // The kernel of a silent replica may forward, and may have the only copy of a connection.
        return answers.FirstOrDefault(one => one.Answer is null && !directory.IsWitness(one.Replica.Id)) is { } unknown
            ? $"replica {unknown.Replica.Address} may have connections, and {unknown.Missing}"
            : null;
    }

    /// <summary>The command names the removed replica, so a member that has inherited the address meanwhile keeps it.</summary>
    private async Task ReleaseAsync(AddressAssignment source, CancellationToken stop)
    {
        ImmutableArray<IPAddress> remaining =
            [.. store.State.Addresses.Values.Where(a => a.Home == source.Home && !a.Address.Equals(source.Address)).Select(a => a.Address)];
        CommandEnvelope release = new(new SetSourceAddresses(source.Home, remaining));
        if (await proposer.ProposeDecisionAsync(release, Texts, Log, stop) is { IsOk: true })
            Log.LogInformation("Source address {Address} of a removed replica is released: its connections have ended", source.Address);
    }
}
