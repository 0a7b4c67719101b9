namespace GaleLb.Bpf.Tests.Fuzz;

/// <summary>The result of a packet, derived from the packet itself. The counters of the programs must show the same result.</summary>
internal enum FuzzOutcome
{
    Passed,
    Dropped,
    ForwardedL4,
    ForwardedL3,
    ForwardedL2,
    ReturnedL4,
    ForwardedIcmp,
    ReturnedIcmp,
    AnsweredEcho,
    AnsweredTooBig,
    AnsweredTimeWait,
    AnsweredRefusal,
    ResetSent,
    UnreachableSent,

    /// <summary>XDP has passed it on to be fragmented, and has not counted it.</summary>
    LeftToTc,
}
