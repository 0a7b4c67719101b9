using GaleLb.State;

namespace GaleLb.Kube.Model;

/// <summary>
/// What the plan takes for granted, because API servers validate it. The methods return how an object differs from that; null if it does
/// not.
/// </summary>
internal static class ObjectRules
{
    public static string? Check(Service service)
    {
        if (service.Spec.Type != "LoadBalancer")
            return FindNull(service.Status.Conditions, "status.conditions");
        return FindNull(service.Spec.Ports, "spec.ports")
            ?? FindNull(service.Spec.LoadBalancerSourceRanges, "spec.loadBalancerSourceRanges")
            ?? FindNull(service.Status.LoadBalancer.Ingress, "status.loadBalancer.ingress")
            ?? FindNull(service.Status.Conditions, "status.conditions")
            ?? CheckPorts(service.Spec.Ports) ?? CheckFamilies(service.Spec.IpFamilies);
    }

    public static string? Check(EndpointSlice slice) => FindNull(slice.Endpoints, "endpoints") ?? FindNull(slice.Ports, "ports");

    public static string? Check(KubeNode node) =>
        FindNull(node.Spec.Taints, "spec.taints") ?? FindNull(node.Status.Addresses, "status.addresses");

    /// <summary>Whether the parts of a key can be in a URL, and be told apart in the name of a service of GaleLB.</summary>
    public static bool IsServiceKey(ObjectKey key) => IsLabel(key.Namespace) && IsLabel(key.Name);

    private static bool IsLabel(string name) => NameRules.CheckService(name) is null && !name.Contains('.', StringComparison.Ordinal);

    private static string? FindNull<T>(IReadOnlyList<T>? items, string path) =>
        items?.Any(item => item is null) == true ? $"{path} has an item that is null" : null;

    private static string? CheckPorts(IReadOnlyList<ServicePort> ports)
    {
        if (ports.Count == 0)
            return "spec.ports is empty";
        HashSet<(int, string)> seen = [];
        foreach (ServicePort port in ports)
        {
            if (port.Port is < 1 or > ushort.MaxValue)
                return $"spec.ports has the port {port.Port}; expected 1 to 65535";
            if (port.NodePort is < 0 or > ushort.MaxValue)
                return $"spec.ports has the node port {port.NodePort}; expected 1 to 65535";
            if (!seen.Add((port.Port, port.Protocol)))
                return $"spec.ports has the port {port.Port} twice with one protocol";
        }

        return null;
    }

    private static string? CheckFamilies(IReadOnlyList<string> families) =>
        families is [] or ["IPv4"] or ["IPv6"] or ["IPv4", "IPv6"] or ["IPv6", "IPv4"] ? null
        : "spec.ipFamilies has other items than IPv4 and IPv6, or one of them twice";
}
