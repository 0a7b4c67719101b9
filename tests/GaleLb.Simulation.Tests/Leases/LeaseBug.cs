using System.ComponentModel;

namespace GaleLb.Simulation.Tests.Leases;

/// <summary>Bugs that show whether the simulator finds such ones. They are planted around the production code, never in it.</summary>
internal enum LeaseBug
{
    None,

    [Description("a leader grants addresses without asking whether it still leads")]
    GrantWithoutBarrier,

    [Description("a leader reassigns an address before its lease is over")]
    ReassignEarly,

    [Description("a new leader does not wait for the leases that earlier ones granted")]
    ForgetEarlierLeaders,

    [Description("an assignment counts in a later term than it was decided in")]
    DecideInAnyTerm,

    [Description("a lease counts from the answer, however late that comes")]
    LeaseFromAnswer,

    [Description("a replica returns an address and still uses it")]
    UseAfterReturn,

    [Description("a holder takes the length of its lease from its own file")]
    LeaseByOwnFile,

    [Description("a leader waits for the failover time of its own file")]
    WaitByOwnFile,

    [Description("a shorter failover time is in force while longer leases still run")]
    ShortenAtOnce,
}
