using GaleLb.Kube.Model;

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
    Unreadable,
    AddressKept,
    Outage,
}

/// <summary>What gale-kube says about a Service.</summary>
internal sealed record Verdict(Reason Reason, string Message)
{
    /// <summary>What Kubernetes allows in an event of its newer API. A condition can be longer.</summary>
    public const int MessageMax = 1024;

    public string Message { get; } = ShortText.Of(Message, MessageMax);

    public bool IsReady => Reason is Reason.Served or Reason.ServedWithL4 or Reason.AddressKept;

    /// <summary>Whether somebody should act.</summary>
    public bool IsWarning => Reason is not (Reason.Served or Reason.Pending or Reason.NoPods);
}
