namespace GaleLb.Consensus;

/// <summary>Why a member is a poor leader. These values rank the members: the lowest sum is the best.</summary>
[Flags]
public enum Handicaps
{
    None = 0,

    /// <summary>It only votes. While a balancer leads, the loss of the witness disturbs nobody.</summary>
    Witness = 1,

    /// <summary>It would refuse changes.</summary>
    FullDisk = 2,

    /// <summary>It exchanges heartbeats, but its other calls reach no quorum, as when its link loses large packets.</summary>
    FailingCalls = 4,

    /// <summary>It lacks committed entries, or has not applied them. Until it has, it would renew no lease of an address.</summary>
    Behind = 8,
}
