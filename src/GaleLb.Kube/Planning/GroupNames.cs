using System.Net.Sockets;
using System.Security.Cryptography;
using System.Text;
using GaleLb.Kube.Model;
using GaleLb.State;

namespace GaleLb.Kube.Planning;

/// <summary>The names that objects of Kubernetes have in GaleLB. They begin with the group, so that clusters do not collide.</summary>
internal sealed class GroupNames(string group)
{
    public static string WordOf(AddressFamily family) => family == AddressFamily.InterNetwork ? "ipv4" : "ipv6";

    /// <summary>Returns a name such as "prod.default.web.80-tcp".</summary>
    public string Of(ObjectKey service, ServicePort port) =>
        $"{group}.{service.Namespace}.{service.Name}.{port.Port}-{port.Protocol.ToLowerInvariant()}";

    /// <summary>Returns a name such as "prod.ipv4.worker-1". The end of one that would be too long is replaced by a hash.</summary>
    public string Of(string node, AddressFamily family)
    {
        string name = $"{group}.{WordOf(family)}.{node}";
        if (name.Length <= NameRules.NodeNameMax)
            return name;
        string hash = Convert.ToHexStringLower(SHA256.HashData(Encoding.UTF8.GetBytes(node)).AsSpan(0, 8));
        return $"{name[..(NameRules.NodeNameMax - hash.Length - 1)]}_{hash}";
    }

    public string AllNodes(AddressFamily family) => $"{group}.{WordOf(family)}.*";

    /// <summary>Returns the Service that a service of the group stands for; null if it has another kind of name.</summary>
    public ObjectKey? ServiceOf(string name) =>
        name.Split('.') is [var owner, var space, var service, _] && owner == group ? new ObjectKey(space, service) : null;
}
