using GaleLb.Api;
using GaleLb.Kube.Model;

namespace GaleLb.Kube.Planning;

/// <summary>
/// What the condition of a Service says about its forwarding. Releases up to 0.4.0 record their decision only in these texts, so the texts
/// never change, and they are read for services without a note.
/// </summary>
internal static class ForwardingTexts
{
    /// <summary>At the end of a condition, this text says that the Service has L2.</summary>
    public const string ServedWithL2 = ", with L2.";

    private const string Advice = "To ask for L2 again, set the annotation galelb.io/forwarding to ";
    private const string PlainAdvice = Advice + "\"l2\".";
    private const string AdviceWithAnnotation = Advice + "\"l4\", wait for the reason Served, and set it to \"l2\".";

    /// <summary>Returns the end of each message while the Service has L4 in place of L2; otherwise null.</summary>
    public static string? AdviceFor(ForwardingDecision decision) => decision switch
    {
        ForwardingDecision.Fallback => PlainAdvice,
        ForwardingDecision.FallbackDespiteAnnotation => AdviceWithAnnotation,
        _ => null,
    };

    /// <summary>Returns the decision of an earlier release.</summary>
    /// <param name="present">A service with L4 and without a note.</param>
    public static ForwardingDecision Read(DesiredService desired, ServiceDocument present, bool wantsL2)
    {
        if (desired.Published.IsEmpty || ServiceStatusPatch.FindCondition(desired.Service) is not { } condition)
            return ForwardingDecision.L4;
        if (condition.Message.Contains(AdviceWithAnnotation, StringComparison.Ordinal))
            return ForwardingDecision.FallbackDespiteAnnotation;
        if (condition.Message.Contains(Advice, StringComparison.Ordinal))
            return ForwardingDecision.Fallback;
        return wantsL2 && ShowsFallback(desired, present, condition) ? ForwardingChoice.FallbackOf(desired) : ForwardingDecision.L4;
    }

    private static bool ShowsFallback(DesiredService desired, ServiceDocument present, Condition condition)
    {
        // The group is written before the status, which may not tell of the fallback yet.
        if (condition.Reason is nameof(Reason.Served) or nameof(Reason.AddressKept) or nameof(Reason.Outage))
            return condition.Message.EndsWith(ServedWithL2, StringComparison.Ordinal);
        if (condition.Reason is nameof(Reason.ServedWithL4) or nameof(Reason.Unreadable))
            return true;
        // The condition is about something else. The service shows whether the fields that ask for L2 are new.
        bool hadFields = present.Hash == "source" || present.Check?.Port == desired.Service.Spec.HealthCheckNodePort;
        bool isChanging = desired.Service.Status.LoadBalancer.Ingress.Any(ingress => ingress.IpMode == "VIP");
        return hadFields && !isChanging && desired.Annotations.WantsL2 != true;
    }
}
