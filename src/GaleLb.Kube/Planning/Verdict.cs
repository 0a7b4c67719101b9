namespace GaleLb.Kube.Planning;

/// <summary>The reasons of the condition galelb.io/Ready and of events. Users and their scripts see these names.</summary>
internal enum Reason
{
    Served,
    ServedWithL4,
    Pending,
    NoPods,
    NoNodes,
    AddressUnavailable,
    InvalidAnnotation,
    UnsupportedProtocol,
    TooManySourceRanges,
    NoNodePorts,
    PortInUse,
    LimitReached,
    Rejected,
}

/// <summary>What gale-kube says about a Service.</summary>
internal sealed record Verdict(Reason Reason, string Message)
{
    public bool IsReady => Reason is Reason.Served or Reason.ServedWithL4;

    /// <summary>Whether somebody should act.</summary>
    public bool IsWarning => Reason is not (Reason.Served or Reason.Pending or Reason.NoPods);
}
