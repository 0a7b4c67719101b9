using GaleLb.Rpc.V1;

namespace GaleLb.LoadBalancer.Peers;

/// <summary>What a handshake needs to know about the cluster beyond the applied state.</summary>
internal interface IHandshakeEvidence
{
    /// <summary>The id of the cluster in a log that is not applied yet; zero if it has none.</summary>
    ulong LoggedClusterId { get; }

    /// <summary>The last introductions of the replicas that can be reached, also of refused ones.</summary>
    IEnumerable<Introduction> Heard { get; }

    /// <summary>How to go on if this replica has no quorum; otherwise null.</summary>
    string? AdviceWithoutQuorum { get; }
}
