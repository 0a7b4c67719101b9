using System.Collections.Immutable;
using System.Net;
using System.Net.Sockets;
using GaleLb.Api;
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

    /// <summary>The addresses of its services in GaleLB.</summary>
    public ImmutableArray<IPAddress> Served { get; private init; } = [];

    public required SettledRequests Settled { get; init; }

    /// <summary>What <see cref="Settled"/> becomes when all requests are met.</summary>
    public required SettledRequests Asked { get; init; }

    /// <summary>One for each family, after <see cref="Admission"/>.</summary>
    public ImmutableArray<Placement> Placements { get; init; } = [];

    /// <summary>Says that the Service keeps an address which differs from its annotations.</summary>
    public string? Notice { get; init; }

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

    /// <summary>The usual key of the Service's addresses in the log of GaleLB.</summary>
    public string ClaimKey => Annotations.ShareKey is { } share ? $"{Key.Namespace}{ShareMark}{share}" : Key.ToString();

    public bool HasAddress => !Served.IsEmpty || !Published.IsEmpty;

    /// <summary>A Service that is closed or has a wrong annotation keeps its addresses, and gets no others.</summary>
    public bool CanMove => !Ports.IsEmpty && Annotations.AnyFault is null;

    public bool HasNewKey => Annotations.ShareKey is { } key && key != Settled.ShareKey;

    public static bool HasClass(Service service, KubeOptions options) =>
        service.Spec.LoadBalancerClass is { } named ? named == options.Class : options.WithoutClass;

    public static bool IsWanted(Service service, KubeOptions options) =>
        service is { Fault: null, Spec.Type: "LoadBalancer", Metadata.DeletionTimestamp: null } && HasClass(service, options);

    public static DesiredService Read(Service service)
    {
        ImmutableArray<AddressFamily> families = service.Spec.IpFamilies.Count == 0 ? [AddressFamily.InterNetwork]
            : [.. service.Spec.IpFamilies.Select(f => f == "IPv6" ? AddressFamily.InterNetworkV6 : AddressFamily.InterNetwork)];
        (ImmutableArray<string> allow, Verdict? rangesFault) = SourceRanges.Read(service);
        ServiceAnnotations annotations = new(service, families);
        DesiredService desired = new()
        {
            Service = service,
            Families = families,
            Annotations = annotations,
            Settled = SettledRequests.Read(service, annotations),
            Asked = SettledRequests.Of(annotations),
            Published = [.. service.Status.LoadBalancer.Ingress.Select(ingress => KubeAddress.Parse(ingress.Ip)).OfType<IPAddress>()],
            Allow = allow,
            Ports = [.. service.Spec.Ports],
        };
        if (rangesFault is not null)
            return desired.Refuse(rangesFault);

        if (annotations.Fault is not null)
            desired = desired.Note(annotations.Fault);
        else if (annotations.AnyFault is not null)
            desired = desired with { Notice = $"{annotations.AnyFault.Message} The Service keeps its address." };
        ServicePort[] others = [.. desired.Ports.Where(port => port.Protocol is not ("TCP" or "UDP"))];
        return others.Length == 0 ? desired : desired.Without(
            others, new(Reason.UnsupportedProtocol, $"GaleLB forwards only TCP and UDP, so it does not serve {Describe(others)}."));
    }

    public static string Describe(IReadOnlyCollection<ServicePort> ports) =>
        string.Join(", ", ports.Take(DescribedPortsMax).Select(port => $"{port.Port}/{port.Protocol}"))
        + (ports.Count > DescribedPortsMax ? $" and {ports.Count - DescribedPortsMax} more" : "");

    /// <summary>Returns a copy that knows the services which GaleLB has for the Service.</summary>
    public DesiredService ServedBy(IReadOnlyList<ServiceDocument> present)
    {
        IEnumerable<string> addresses = present.SelectMany(service => service.Addresses).Distinct();
        DesiredService known = this with
        {
            Served = [.. addresses.Select(KubeAddress.Parse).OfType<IPAddress>()],
            Annotations = Annotations.Keeping(present, Settled, HasNodePorts),
        };
        // A mistake must not end a Service that works, nor give a new one an address that it did not mean.
        return Annotations.AnyFault is { } fault && !known.HasAddress ? known.Refuse(fault) with { Notice = null } : known;
    }

    /// <summary>Whether the address or the pool that the Service names can take it from the address that it has.</summary>
    public bool HasOpenWish(AddressFamily family)
    {
        if (Annotations.HasOwnWish(family))
            return Asked.Pool != Settled.Pool || (Annotations.AddressOf(family) is { } named && !Served.Contains(named));
        return Annotations.MetalLb.AddressOf(family) is { } listed
            ? !Settled.HasMetalLbAddress(listed.ToString()) : Asked.MetalLbPool != Settled.MetalLbPool;
    }

    /// <summary>Whether both Services permit that they have one address.</summary>
    public bool AgreesWith(DesiredService other)
    {
        return Annotations.AnyShareKey is { } key && key == other.Annotations.AnyShareKey && BothInvite();

        bool BothInvite() => Key.Namespace == other.Key.Namespace || (Invites(other) && other.Invites(this));
    }

    /// <summary>Whether the Service permits Services of the guest's namespace at its address.</summary>
    public bool Invites(DesiredService guest) =>
        Annotations is { ShareKey: null, AnyShareKey: not null, ShareNamespaces.IsEmpty: true, Fault: null }
        || Annotations.ShareNamespaces.Contains(guest.Key.Namespace);

    /// <summary>Returns a copy with a fault. The first one counts.</summary>
    public DesiredService Note(Verdict fault) => this with { Fault = Fault ?? fault };

    /// <summary>Returns a copy without some ports. If no port is left, this fault counts more than earlier ones.</summary>
    /// <param name="ports">Some of <see cref="Ports"/>.</param>
    public DesiredService Without(IReadOnlyCollection<ServicePort> ports, Verdict fault) => ports.Count == Ports.Length
        ? Refuse(fault)
        : Note(fault) with { Ports = Ports.RemoveAll(new HashSet<ServicePort>(ports, ReferenceEqualityComparer.Instance).Contains) };

    public DesiredService Refuse(Verdict fault) => Ports.IsEmpty ? Note(fault) : this with { Ports = [], Fault = fault };
}
