using System.Collections.Immutable;
using System.Net;
using GaleLb.Api;
using GaleLb.Kube.Model;

namespace GaleLb.Kube.Planning;

/// <summary>How GaleLB serves one Service.</summary>
/// <param name="Verdict">What holds as soon as the nodes answer.</param>
internal sealed record ServicePlan(Service Service, ImmutableArray<IPAddress> Addresses, Verdict Verdict)
{
    /// <summary>One service for each port that is served.</summary>
    public ImmutableArray<ServiceRequest> Services { get; init; } = [];

    /// <summary>Those of <see cref="Services"/> that have pods and nodes.</summary>
    public ImmutableArray<ServiceRequest> WithNodes { get; init; } = [];

    /// <summary>Whether nodes get packets for the service address, which they accept only once it is in the status.</summary>
    public bool WantsVip { get; init; }

    /// <summary>Whether L2 has to wait until kube-proxy has read the status.</summary>
    public bool AwaitsStatus { get; init; }

    /// <summary>Node ports at which connections show whether kube-proxy knows the Service. Empty without TCP, pods or L4.</summary>
    public ImmutableArray<IPEndPoint> NodePorts { get; init; } = [];

    /// <summary>As <see cref="ForwardingTexts.AdviceFor"/>.</summary>
    public string? Advice { get; init; }

    /// <summary>Those of the addresses that belong to another Service. With the ipMode VIP, kube-proxy would divert its traffic.</summary>
    public ImmutableArray<IPAddress> Taken { get; init; } = [];

    /// <summary>Whether kube-proxy is to serve the clients in the cluster also with L4.</summary>
    public bool PrefersVip { get; init; }

    public IReadOnlyList<Ingress> Ingress =>
        [.. Addresses.SelectMany(address => IngressOf(Service, [address], (WantsVip || PrefersVip) && !Taken.Contains(address)))];

    /// <summary>Before Kubernetes 1.30, the API server drops ipMode, and kube-proxy treats each address as with "VIP".</summary>
    public static IReadOnlyList<Ingress> IngressOf(Service service, IEnumerable<IPAddress> addresses, bool isVip)
    {
        bool isDropped = ServiceStatusPatch.FindCondition(service) is not null
            && service.Status.LoadBalancer.Ingress.Any(ingress => ingress is { Ip: not null, IpMode: null });
        string mode = isVip ? "VIP" : "Proxy";
        return [.. addresses.Select(address => new Ingress(address.ToString(), isDropped ? null : mode))];
    }

    public Verdict WithAdvice(Verdict verdict) =>
        Advice is null ? verdict : new(verdict.Reason, $"{ShortText.Of(verdict.Message, Verdict.MessageMax - Advice.Length - 1)} {Advice}");
}
