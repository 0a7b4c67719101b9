using System.Collections.Immutable;
using GaleLb.Api;

namespace GaleLb.Kube.Planning;

/// <summary>
/// The services and nodes that GaleLB has not taken, with its reasons. GaleLB keeps the former definition of these, which may admit more
/// clients. So the plan leaves them out, until they change or are tried again.
/// </summary>
internal sealed class Rejections
{
    private readonly ImmutableDictionary<string, string> _byDefinition;

    private Rejections(ImmutableDictionary<string, string> byDefinition) => _byDefinition = byDefinition;

    public static Rejections None { get; } = new(ImmutableDictionary<string, string>.Empty);

    public bool IsEmpty => _byDefinition.IsEmpty;

    public string? Of(ServiceRequest service) => IsEmpty ? null : _byDefinition.GetValueOrDefault(KeyOf(service));

    public string? Of(NodeRequest node) => IsEmpty ? null : _byDefinition.GetValueOrDefault(KeyOf(node));

    /// <summary>Adds the rejections in the answer to a request.</summary>
    public Rejections With(GroupRequest request, IEnumerable<RejectionDocument> rejected)
    {
        (string Path, string Key)[] definitions =
        [
            .. request.Services!.Select(service => ($"services.{service.Name}.", KeyOf(service))),
            .. request.Nodes!.Select(node => ($"nodes.{node.Name}.", KeyOf(node))),
        ];
        ImmutableDictionary<string, string> all = _byDefinition;
        foreach (RejectionDocument rejection in rejected)
        {
            // Names have dots, so that of one node can begin with that of another.
            IEnumerable<(string Path, string Key)> enclosing =
                definitions.Where(d => $"{rejection.Field}.".StartsWith(d.Path, StringComparison.Ordinal));
            if (enclosing.OrderByDescending(d => d.Path.Length).Select(d => d.Key).FirstOrDefault() is { } key)
            {
                all = all.SetItem(key, rejection.Detail.TrimEnd('.'));
            }
        }

        return new Rejections(all);
    }

    /// <summary>Leaves out the nodes of the service, which change with its pods.</summary>
    private static string KeyOf(ServiceRequest service) =>
        $"service {service.Name} {service.Forwarding} {string.Join(',', service.Addresses!)} {string.Join(',', service.Allow!)}";

    private static string KeyOf(NodeRequest node) => $"node {node.Name} {node.Address}";
}
