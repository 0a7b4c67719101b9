using GaleLb.Configuration.Options;
using GaleLb.Configuration.Schema;
using GaleLb.State.Addresses;
using Keys = GaleLb.Configuration.Schema.LoadBalancerSchema.Quorum;

namespace GaleLb.Configuration.Loading;

/// <summary>Derives the times of the consensus engine from failover_time, and checks those that the file sets.</summary>
internal sealed class QuorumTimes(SectionValues quorum)
{
    /// <summary>An election must not start just because one or two heartbeats are late (Raft thesis, section 3.9).</summary>
    private const int HeartbeatsAnElectionTimeoutMin = 3;

    private FailoverTime Failover => FailoverTime.Of(quorum.Get(Keys.FailoverTime));

    private TimeSpan Heartbeat => quorum.IsGiven(Keys.HeartbeatInterval) ? quorum.Get(Keys.HeartbeatInterval) : Failover.Interval;

    /// <summary>With lease_reads, a leader relies on the default election timeout of the others, whatever their failover_time is.</summary>
    private TimeSpan Promised => quorum.Get(Keys.LeaseReads) ? FailoverTime.Default.ElectionTimeout : TimeSpan.Zero;

    private TimeSpan Election => quorum.IsGiven(Keys.ElectionTimeout) || !quorum.IsGiven(Keys.FailoverTime)
        ? quorum.Get(Keys.ElectionTimeout)
        : new[] { Failover.ElectionTimeout, Heartbeat * HeartbeatsAnElectionTimeoutMin, Promised }.Max();

    public LoadBalancerQuorumOptions Complete(LoadBalancerQuorumOptions options) => options with
    {
        ElectionTimeout = Election,
        HeartbeatInterval = Heartbeat,
        HasElectionTimeout = quorum.IsGiven(Keys.ElectionTimeout),
        HasHeartbeatInterval = quorum.IsGiven(Keys.HeartbeatInterval),
    };

    public void Check(SectionValues dataPlane)
    {
        if (quorum.IsWrong(Keys.FailoverTime) || quorum.IsWrong(Keys.ElectionTimeout) || quorum.IsWrong(Keys.HeartbeatInterval))
            return;
        if (Heartbeat * HeartbeatsAnElectionTimeoutMin > Election)
        {
            quorum.Error(KeyOfElection(),
                $"election_timeout ({DurationText.Format(Election)}) is less than {HeartbeatsAnElectionTimeoutMin} times "
                + $"heartbeat_interval ({DurationText.Format(Heartbeat)}); expected room for late heartbeats");
        }

        if (!quorum.IsGiven(Keys.FailoverTime))
            return;
        string setting = $"failover_time ({DurationText.Format(Failover.Wait)})";
        // As with the defaults, most elections should end within a lease.
        if (Election * 5 > Failover.Lease * 3)
        {
            quorum.Warn(KeyOfElection(),
                $"makes elections wait {DurationText.Format(Election)} or more, which is too long for {setting}: if the leader fails, "
                + "all addresses may stop until there is a new one; remove the key, or raise failover_time");
        }

        if (dataPlane.Get(LoadBalancerSchema.DataPlane.DeadMan) < Failover.Wait)
        {
            dataPlane.Warn(LoadBalancerSchema.DataPlane.DeadMan,
                $"is shorter than {setting}: a replica that stalls refuses new connections while it still holds addresses; raise it");
        }
    }

    /// <summary>The key that decides the election timeout, if failover_time does not.</summary>
    private ConfigurationKey KeyOfElection()
    {
        if (quorum.IsGiven(Keys.ElectionTimeout))
            return Keys.ElectionTimeout;
        return Promised > Heartbeat * HeartbeatsAnElectionTimeoutMin ? Keys.LeaseReads : Keys.HeartbeatInterval;
    }
}
