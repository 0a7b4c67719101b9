namespace GaleLb.Decisions.Leases;

/// <summary>
/// How well a replica would lead, as far as clients are concerned. Less is better. The values are part of the protocol between replicas.
/// </summary>
public enum LeaderRank : byte
{
    /// <summary>It reaches every balancer that it knows to run.</summary>
    Best = 0,

    /// <summary>It does not reach a balancer that another replica reaches.</summary>
    MissesBalancer = 1,

    /// <summary>Such a balancer can serve a service, and none of those that it reaches can.</summary>
    MissesOnlyServer = 2,
}
