namespace GaleLb.Consensus;

/// <summary>Why a member is a poor leader. These values rank the members: the lowest sum is the best.</summary>
[Flags]
public enum Handicaps
{
    None = 0,

    /// <summary>It only votes. While a balancer leads, the loss of the witness disturbs nobody.</summary>
    Witness = 1,

    /// <summary>It does not reach a balancer that runs. That one would get neither leases nor changes.</summary>
    MissesBalancer = 2,

    /// <summary>It would refuse changes.</summary>
    FullDisk = 4,

    /// <summary>It does not reach the only balancer that can serve some clients.</summary>
    MissesOnlyServer = 8,

    /// <summary>It exchanges calls with no quorum, as when its link loses large packets, or a firewall admits one direction.</summary>
    FailingCalls = 16,

    /// <summary>It lacks committed entries, or has not applied them. Until it has, it would renew no lease of an address.</summary>
    Behind = 32,
}
