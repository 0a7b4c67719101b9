using GaleLb.Rpc.V1;
using GaleLb.State.Log;
using LeaderRank = GaleLb.Decisions.Leases.LeaderRank;

namespace GaleLb.LoadBalancer.Peers;

/// <summary>
/// The reports of other replicas about their fitness and findings. When the link between two replicas fails, a third one passes their
/// reports on with its introductions. So any two replicas that each reach a majority still know of each other.
/// </summary>
internal static class PeerReports
{
    /// <summary>Returns the last report of each accepted replica that runs. One of its own goes before one that was passed on.</summary>
    public static IEnumerable<Introduction> Read(PeerNetwork network)
    {
        Introduction[] direct = [.. network.Accepted];
        IEnumerable<Introduction> relayed = direct.SelectMany(theirs => theirs.Relayed)
            .Where(report => report.MemberId != network.Self.Value && network.Directory.Find(report.Address)?.Refusal is null);
        return direct.Concat(relayed).DistinctBy(report => report.MemberId);
    }

    /// <summary>Returns the accepted replicas to which this one's calls get through.</summary>
    public static IEnumerable<MemberId> FindCalled(PeerNetwork network) =>
        network.Directory.All.Where(peer => network.IsAvailable(peer) && !peer.HasCallFailed).Select(peer => peer.Id);

    /// <summary>Returns how well a member would lead. One that does not say is not known to be better than this replica.</summary>
    public static LeaderRank RankOf(Introduction member, PeerNetwork network)
    {
        if (member.Fitness is { HasLeaderRank: true } fitness)
            return (LeaderRank)fitness.LeaderRank;
        bool isMissed = network.Accepted.Any(
            other => other is { Witness: false, Fitness.HasLeaderRank: true } && !other.Fitness.Calls.Contains(member.MemberId));
        return isMissed && network.OwnRank == LeaderRank.Best ? LeaderRank.MissesBalancer : network.OwnRank;
    }

    /// <summary>Returns the reports that the replica at an address lacks. There are none while all links work.</summary>
    public static IEnumerable<Introduction> RelayTo(string address, PeerNetwork network)
    {
        if (network.Directory.Find(address) is not { Refusal: null, Introduction.Fitness: { HasLeaderRank: true } receiver })
            yield break;
        foreach (PeerRecord peer in network.Directory.All.Where(network.IsAvailable))
        {
            bool isLacking = peer.Address != address && !receiver.Calls.Contains(peer.Id.Value);
            if (isLacking && peer.Introduction is { Fitness: not null } report && network.SinceMet(peer.Address) is { } age)
                yield return Shorten(report, age);
        }
    }

    /// <param name="age">Replicas compare when their probes were sent, so the time that the report has waited here counts.</param>
    private static Introduction Shorten(Introduction report, TimeSpan age)
    {
        Fitness fitness = report.Fitness.Clone();
        foreach (ServiceReach reach in fitness.Services.Where(reach => reach.SinceMs > 0))
            (reach.SinceMs, reach.LastMs) = (reach.SinceMs + (ulong)age.TotalMilliseconds, reach.LastMs + (ulong)age.TotalMilliseconds);
        return new Introduction
        {
            MemberId = report.MemberId,
            Address = report.Address,
            Witness = report.Witness,
            KernelIndex = report.KernelIndex,
            Fitness = fitness,
        };
    }
}
