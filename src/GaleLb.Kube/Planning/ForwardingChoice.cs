using GaleLb.Api;
using GaleLb.Configuration.Options;

namespace GaleLb.Kube.Planning;

/// <summary>Why a Service has the forwarding that GaleLB shows.</summary>
internal enum ForwardingDecision
{
    /// <summary>Its fields and annotations ask for L4, or GaleLB does not serve it yet.</summary>
    L4,
    L2,

    /// <summary>It has L4 only until kube-proxy knows its address.</summary>
    ChangingToL2,

    /// <summary>It has L4 in place of L2. The annotation "l2" asks for L2 again.</summary>
    Fallback,

    /// <summary>It has L4 although its annotation is "l2", so only a change to "l4" and back asks for L2 again.</summary>
    FallbackDespiteAnnotation,
}

/// <summary>
/// Chooses between L4 and L2. A change ends all connections, so a Service that has fallen back to L4 keeps it until its owner asks for L2.
/// The decision is in the note of its services. It is written together with them, so it cannot lag as the status of the Service does.
/// </summary>
internal static class ForwardingChoice
{
    /// <summary>The notes of services with L4. Later releases read them, so they never change.</summary>
    private static readonly Dictionary<ForwardingDecision, string> Notes = new()
    {
        [ForwardingDecision.L4] = "l4=wanted",
        [ForwardingDecision.ChangingToL2] = "l4=until-l2",
        [ForwardingDecision.Fallback] = "l4=fallback",
        [ForwardingDecision.FallbackDespiteAnnotation] = "l4=fallback-despite-annotation",
    };

    public static bool WantsL2(DesiredService desired, KubeOptions options)
    {
        if (desired.Annotations is not { WantsL2: null, ProxyProtocol: false } || !desired.HasNodePorts)
            return desired.WantsL2;
        return options.Forwarding == KubeForwarding.Auto ? desired.WantsL2 : options.Forwarding == KubeForwarding.L2;
    }

    public static string? NoteOf(ForwardingDecision decision) => Notes.GetValueOrDefault(decision);

    /// <summary>Returns the decision that a service was written with; null if an earlier release has written it with L4.</summary>
    public static ForwardingDecision? FindRecorded(ServiceDocument service) => service.Forwarding == "l2"
        ? ForwardingDecision.L2
        : Notes.Where(note => note.Value == service.Note).Select(note => (ForwardingDecision?)note.Key).SingleOrDefault();

    /// <summary>Returns the last decision about a Service.</summary>
    /// <param name="present">One of its services in GaleLB.</param>
    public static ForwardingDecision Recall(DesiredService desired, ServiceDocument? present, bool wantsL2) =>
        present is null ? ForwardingDecision.L4 : FindRecorded(present) ?? ForwardingTexts.Read(desired, present, wantsL2);

    public static bool IsForL2(ForwardingDecision? decision) => decision is ForwardingDecision.L2 or ForwardingDecision.ChangingToL2;

    public static bool IsFallback(ForwardingDecision decision) =>
        decision is ForwardingDecision.Fallback or ForwardingDecision.FallbackDespiteAnnotation;

    /// <summary>Whether a Service that wants L2 has got L4 in its place, and has not asked again since.</summary>
    public static bool KeepsL4(DesiredService desired, ForwardingDecision last)
    {
        bool asksAgain = last == ForwardingDecision.Fallback && desired.Annotations.WantsL2 == true;
        return IsFallback(last) && !asksAgain && desired.HasNodePorts;
    }

    public static ForwardingDecision FallbackOf(DesiredService desired) =>
        desired.Annotations.WantsL2 == true ? ForwardingDecision.FallbackDespiteAnnotation : ForwardingDecision.Fallback;

    /// <summary>Returns the decision about a Service that does not get L2.</summary>
    public static ForwardingDecision WithoutL2(DesiredService desired, ForwardingDecision last, bool wantsL2)
    {
        if (wantsL2)
            return FallbackOf(desired);
        // A wrong annotation may hide that the Service still wants L2.
        return desired.Annotations.Fault is not null && IsFallback(last) ? last : ForwardingDecision.L4;
    }
}
