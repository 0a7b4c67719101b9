using System.Net;
using GaleLb.State.Services;

namespace GaleLb.Checks;

/// <summary>One run of a check. Equal targets have equal results, so one run serves them all.</summary>
public sealed record CheckTarget(ServiceCheck Check, IPEndPoint EndPoint)
{
    /// <summary>Whether the server expects a PROXY protocol header. A check that only connects sends none.</summary>
    public bool ExpectsHeader { get; init; }

    /// <summary>Whether a DNS query is sent by TCP, as the clients of a TCP service do.</summary>
    public bool AsksByTcp { get; init; }

    /// <summary>Whether it is the default check of a UDP service. Of the network's errors, only a closed port fails that.</summary>
    public bool IsDefaultUdp { get; init; }

    public bool UsesUdp => Check.SpeaksUdp && !(Check.Type == CheckType.Dns && AsksByTcp);

    /// <summary>Whether the check expects no answer, so that a dead machine passes it too.</summary>
    public bool PassesOnSilence => Check is { Type: CheckType.Udp, Expect: "" } && Check.Steps.All(step => step.Sends);
}
