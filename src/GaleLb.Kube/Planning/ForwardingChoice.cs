using GaleLb.Api;
using GaleLb.Configuration.Options;
using GaleLb.Kube.Model;

namespace GaleLb.Kube.Planning;

/// <summary>
/// Chooses between L4 and L2. A change ends all connections, so a Service that has fallen back to L4 keeps it until its owner asks for L2.
/// Its condition and its services in GaleLB show that, also to another instance and after a restart.
/// </summary>
internal static class ForwardingChoice
{
    /// <summary>At the end of a condition, this text records that the Service has L2. It must stay the same in all releases.</summary>
    public const string ServedWithL2 = ", with L2.";

    private const string Advice = "To ask for L2 again, set the annotation galelb.io/forwarding to ";
    private const string PlainAdvice = Advice + "\"l2\".";

    /// <summary>In a condition, this text records that the annotation was "l2" already. It must stay the same in all releases.</summary>
    private const string AdviceWithAnnotation = Advice + "\"l4\", wait for the reason Served, and set it to \"l2\".";

    public static bool WantsL2(DesiredService desired, KubeOptions options)
    {
        if (desired.Annotations is not { WantsL2: null, ProxyProtocol: false } || !desired.HasNodePorts)
            return desired.WantsL2;
        return options.Forwarding == KubeForwarding.Auto ? desired.WantsL2 : options.Forwarding == KubeForwarding.L2;
    }

    /// <summary>Whether a Service that wants L2 has got L4 in its place, and has not asked again since.</summary>
    /// <param name="present">One of its services in GaleLB.</param>
    public static bool KeepsL4(DesiredService desired, ServiceDocument? present)
    {
        bool canKeep = present?.Forwarding == "l4" && desired.HasNodePorts && !desired.Published.IsEmpty;
        if (!canKeep || ServiceStatusPatch.FindCondition(desired.Service) is not { } condition)
            return false;
        // The group is written before the status, which may not tell of the fallback yet.
        if (condition.Reason is nameof(Reason.Served) or nameof(Reason.AddressKept))
            return condition.Message.EndsWith(ServedWithL2, StringComparison.Ordinal);
        if (condition.Message.Contains(Advice, StringComparison.Ordinal))
            return desired.Annotations.WantsL2 != true || condition.Message.Contains(AdviceWithAnnotation, StringComparison.Ordinal);
        if (condition.Reason is nameof(Reason.Outage))
            return condition.Message.EndsWith(ServedWithL2, StringComparison.Ordinal);
        if (condition.Reason is nameof(Reason.ServedWithL4) or nameof(Reason.Unreadable))
            return true;
        // The condition is about something else. The service shows whether the fields that ask for L2 are new.
        bool hadFields = present!.Hash == "source" || present.Check?.Port == desired.Service.Spec.HealthCheckNodePort;
        bool isChanging = desired.Service.Status.LoadBalancer.Ingress.Any(ingress => ingress.IpMode == "VIP");
        return hadFields && !isChanging && desired.Annotations.WantsL2 != true;
    }

    public static string AdviceFor(DesiredService desired) => desired.Annotations.WantsL2 == true ? AdviceWithAnnotation : PlainAdvice;

    /// <summary>Returns the advice in the condition while a wrong annotation may hide that the Service wants L2; otherwise null.</summary>
    public static string? FindKeptAdvice(DesiredService desired, bool wantsL2)
    {
        string message = ServiceStatusPatch.FindCondition(desired.Service)?.Message ?? "";
        return wantsL2 || desired.Annotations.Fault is null ? null
            : Array.Find([AdviceWithAnnotation, PlainAdvice], advice => message.EndsWith(advice, StringComparison.Ordinal));
    }

    /// <summary>Returns what an instance that gives no advice has said of the fallback; otherwise null.</summary>
    public static Verdict? FindVerdictWithoutAdvice(Service service) =>
        ServiceStatusPatch.FindCondition(service) is { Reason: nameof(Reason.ServedWithL4), Message: var message }
        && !message.Contains(Advice, StringComparison.Ordinal) ? new(Reason.ServedWithL4, message) : null;
}
