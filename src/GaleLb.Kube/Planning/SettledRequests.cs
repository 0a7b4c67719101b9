using System.Net;
using System.Net.Sockets;
using GaleLb.Kube.Model;

namespace GaleLb.Kube.Planning;

/// <summary>
/// The values of annotations that need no further change of a Service's addresses. Only another value is a request to move. They are kept
/// in a condition of the Service, so that they outlast a restart and are the same for all instances. A missing annotation is empty.
/// </summary>
internal sealed record SettledRequests(string Pool, string ShareKey, string MetalLbAddresses, string MetalLbPool)
{
    /// <summary>Marks a request that is not met yet. It differs from every valid value.</summary>
    public const string Open = "?";

    private const string PoolName = "pool", ShareKeyName = "share-address", AssignedName = "assigned";

    /// <summary>The addresses that these values have led to, separated by commas. They outlast the restore of a backup.</summary>
    public string Assigned { get; init; } = "";

    /// <summary>The message of the condition. Other releases read its words of the form name=value.</summary>
    public string Message
    {
        get
        {
            (string Name, string Value)[] all =
            [
                (AssignedName, Assigned), (PoolName, Pool), (ShareKeyName, ShareKey),
                (KnownKeys.MetalLbAddresses, MetalLbAddresses), (KnownKeys.MetalLbPool, MetalLbPool),
            ];
            IEnumerable<string> words = all.Where(one => one.Value.Length > 0).Select(one => $"{one.Name}={one.Value}");
            return $"The addresses, and annotations that cause no further change: {string.Join(' ', words.DefaultIfEmpty("none"))}";
        }
    }

    public static SettledRequests Of(ServiceAnnotations annotations) => new(
        annotations.Pool ?? "", annotations.ShareKey ?? "",
        string.Join(',', annotations.MetalLb.Addresses.OrderBy(address => address.AddressFamily)), annotations.MetalLb.Pool ?? "");

    /// <summary>A Service that has an address but no such condition is not moved by its key, nor by the annotations of MetalLB.</summary>
    public static SettledRequests Read(Service service, ServiceAnnotations annotations)
    {
        if (ServiceStatusPatch.FindCondition(service) is null || ServiceStatusPatch.FindRequests(service) is not { } condition)
            return service.Status.LoadBalancer.Ingress.Count == 0 ? new("", "", "", "") : Of(annotations) with { Pool = "" };
        string[] words = condition.Message.Split(' ');
        return new(ValueOf(PoolName), ValueOf(ShareKeyName), ValueOf(KnownKeys.MetalLbAddresses), ValueOf(KnownKeys.MetalLbPool))
        {
            Assigned = ValueOf(AssignedName),
        };

        string ValueOf(string name) =>
            words.FirstOrDefault(word => word.StartsWith($"{name}=", StringComparison.Ordinal))?[(name.Length + 1)..] ?? "";
    }

    public IPAddress? AssignedOf(AddressFamily family) =>
        Assigned.Split(',').Select(KubeAddress.Parse).FirstOrDefault(address => address?.AddressFamily == family);

    public bool HasMetalLbAddress(string address) => MetalLbAddresses.Split(',').Contains(address);

    /// <summary>Marks the values that differ as open, so that a return to the former value is a request too.</summary>
    public SettledRequests Awaiting(SettledRequests asked)
    {
        string addresses = string.Join(',', asked.MetalLbAddresses.Split(',').Select(one => HasMetalLbAddress(one) ? one : Open));
        return new(Compare(Pool, asked.Pool), Compare(ShareKey, asked.ShareKey), addresses, Compare(MetalLbPool, asked.MetalLbPool));

        static string Compare(string settled, string now) => settled == now ? settled : Open;
    }
}
