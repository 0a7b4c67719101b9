using System.Collections.Immutable;
using System.Net;
using System.Net.Sockets;
using GaleLb.Configuration.Options;
using GaleLb.Kube.Model;

namespace GaleLb.Kube.Planning;

/// <summary>What a Service of type LoadBalancer asks for, and what of it is possible. Each step of the plan can narrow it.</summary>
internal sealed record DesiredService
{
    /// <summary>Separates the namespace from the key of a shared address. The name of a Service has no colon.</summary>
    public const string ShareMark = "/share:";

    private const int DescribedPortsMax = 10;

    public required Service Service { get; init; }
    public required ImmutableArray<AddressFamily> Families { get; init; }
    public required ServiceAnnotations Annotations { get; init; }

    /// <summary>The addresses in the status.</summary>
    public required ImmutableArray<IPAddress> Published { get; init; }

    public required ImmutableArray<string> Allow { get; init; }

    /// <summary>The ports to serve; empty if the Service cannot be served.</summary>
    public required ImmutableArray<ServicePort> Ports { get; init; }

    /// <summary>Why the Service is not served, or not as it asks.</summary>
    public Verdict? Fault { get; private init; }

    public ObjectKey Key => Service.Metadata.Key;
    public bool IsLocal => Service.Spec.ExternalTrafficPolicy == "Local";
    public bool HasAffinity => Service.Spec.SessionAffinity == "ClientIP";
    public bool HasNodePorts => Ports.All(port => port.NodePort != 0);

    public bool WantsL2 => Annotations.WantsL2 ?? (!Annotations.ProxyProtocol && SpecNeedsL2);

    /// <summary>L2 keeps the client's address, which the policy Local promises and affinity needs, and it uses no node port.</summary>
    private bool SpecNeedsL2 => IsLocal || HasAffinity || !HasNodePorts;

    /// <summary>Identifies the Service's addresses in the log of GaleLB.</summary>
    public string ClaimKey => Annotations.ShareKey is { } share ? $"{Key.Namespace}{ShareMark}{share}" : Key.ToString();

    public static bool HasClass(Service service, KubeOptions options) =>
        service.Spec.LoadBalancerClass is { } named ? named == options.Class : options.WithoutClass;

    public static bool IsWanted(Service service, KubeOptions options) =>
        service is { Fault: null, Spec.Type: "LoadBalancer", Metadata.DeletionTimestamp: null } && HasClass(service, options);

    public static DesiredService Read(Service service)
    {
        ImmutableArray<AddressFamily> families = service.Spec.IpFamilies.Count == 0 ? [AddressFamily.InterNetwork]
            : [.. service.Spec.IpFamilies.Select(f => f == "IPv6" ? AddressFamily.InterNetworkV6 : AddressFamily.InterNetwork)];
        (ImmutableArray<string> allow, Verdict? rangesFault) = SourceRanges.Read(service);
        DesiredService desired = new()
        {
            Service = service,
            Families = families,
            Annotations = new ServiceAnnotations(service, families),
            Published = [.. service.Status.LoadBalancer.Ingress.Select(ingress => AddressText.Parse(ingress.Ip)).OfType<IPAddress>()],
            Allow = allow,
            Ports = [.. service.Spec.Ports],
        };
        if (rangesFault is not null)
            return desired.Refuse(rangesFault);

        // A mistake must not end a Service that works, nor give a new one an address that it did not mean.
        if (desired.Annotations.Fault is { } fault)
            desired = desired.Published.IsEmpty ? desired.Refuse(fault) : desired.Note(fault);
        ServicePort[] others = [.. desired.Ports.Where(port => port.Protocol is not ("TCP" or "UDP"))];
        return others.Length == 0 ? desired : desired.Without(
            others, new(Reason.UnsupportedProtocol, $"GaleLB forwards only TCP and UDP, so it does not serve {Describe(others)}."));
    }

    public static string Describe(IReadOnlyCollection<ServicePort> ports) =>
        string.Join(", ", ports.Take(DescribedPortsMax).Select(port => $"{port.Port}/{port.Protocol}"))
        + (ports.Count > DescribedPortsMax ? $" and {ports.Count - DescribedPortsMax} more" : "");

    /// <summary>Returns a copy with a fault. The first one counts.</summary>
    public DesiredService Note(Verdict fault) => this with { Fault = Fault ?? fault };

    /// <summary>Returns a copy without some ports. If no port is left, this fault counts more than earlier ones.</summary>
    /// <param name="ports">Some of <see cref="Ports"/>.</param>
    public DesiredService Without(IReadOnlyCollection<ServicePort> ports, Verdict fault) => ports.Count == Ports.Length
        ? Refuse(fault)
        : Note(fault) with { Ports = Ports.RemoveAll(new HashSet<ServicePort>(ports, ReferenceEqualityComparer.Instance).Contains) };

    public DesiredService Refuse(Verdict fault) => Ports.IsEmpty ? Note(fault) : this with { Ports = [], Fault = fault };
}
