using System.Collections.Immutable;
using System.Net;
using System.Net.Sockets;
using GaleLb.Api;
using GaleLb.Configuration.Options;
using GaleLb.Kube.Model;

namespace GaleLb.Kube.Planning;

/// <summary>What speaks against a node. Those with the lowest value get new connections, and the others are backup nodes.</summary>
[Flags]
internal enum Standing
{
    None = 0,
    Labelled = 1,
    Cordoned = 2,
    WithoutNetwork = 4,
}

/// <summary>One address of a Node, which is one node of GaleLB.</summary>
/// <param name="Name">Its name in GaleLB.</param>
/// <param name="IsExcluded">Whether it gets no new connections.</param>
internal sealed record Worker(string Name, string Node, IPAddress Address, bool IsExcluded)
{
    /// <summary>For Services with the traffic policy Cluster.</summary>
    public Standing ForCluster { get; init; }

    /// <summary>For those with Local. A cordon does not count, because the pods decide.</summary>
    public Standing ForLocal { get; init; }

    /// <inheritdoc cref="NodeCondition.Silent"/>
    public bool IsSilent { get; init; }

    public Standing For(DesiredService service) => service.IsLocal ? ForLocal : ForCluster;

    public NodeRequest Request => new(Name, Address.ToString()) { Weight = IsExcluded ? 0 : null };
}

/// <summary>The Nodes of a cluster as nodes of GaleLB.</summary>
internal sealed class Workers
{
    private const string AutoscalerTaint = "ToBeDeletedByClusterAutoscaler";

    private readonly Dictionary<(string Node, AddressFamily Family), Worker> _byNode;
    private readonly ILookup<AddressFamily, Worker> _usable;
    private readonly string? _firstRejection;
    private readonly bool _hasLabelled;

    public Workers(IEnumerable<KubeNode> nodes, KubeOptions options, PlanFacts facts)
    {
        // Services use only the nodes that GaleLB has, so that one which it then refuses does not change them for a moment.
        (IReadOnlySet<string> defined, Rejections rejections) = (facts.Nodes, facts.Rejections);
        GroupNames names = new(options.Group);
        // A machine that has joined again under another name leaves its former Node behind, with the same address.
        KubeNode[] newestFirst = [.. nodes.OrderByDescending(node => node.Metadata.CreationTimestamp)
            .ThenBy(node => node.Metadata.Name, StringComparer.Ordinal)];
        IEnumerable<Worker> ofNodes = newestFirst
            .SelectMany(node => AddressesOf(node).Select(address => new Worker(
                names.Of(node.Metadata.Name, address.AddressFamily), node.Metadata.Name, address, IsExcluded(node, options))
            {
                ForCluster = StandingOf(node, options, isLocal: false),
                ForLocal = StandingOf(node, options, isLocal: true),
                IsSilent = node.Status.Has(NodeCondition.Silent),
            }));
        IEnumerable<Worker> withKept = ofNodes.Concat(facts.Kept.Nodes).DistinctBy(worker => worker.Address);
        Worker[] all = [.. withKept.OrderBy(worker => worker.Name, StringComparer.Ordinal)];
        All = [.. all.Where(worker => rejections.Of(worker.Request) is null)];
        _byNode = All.Where(worker => defined.Contains(worker.Name)).ToDictionary(worker => (worker.Node, worker.Address.AddressFamily));
        _usable = All.Where(worker => defined.Contains(worker.Name) && !worker.IsExcluded)
            .ToLookup(worker => worker.Address.AddressFamily);
        _firstRejection = all.Select(w => rejections.Of(w.Request) is { } why ? $"GaleLB refuses the node {w.Node}: {why}." : null)
            .FirstOrDefault(text => text is not null);
        _hasLabelled = options.IgnoreExcludeLabel == false && newestFirst.Any(HasLabel);
    }

    /// <summary>In the order of their names, without those that GaleLB has rejected.</summary>
    public ImmutableArray<Worker> All { get; }

    /// <summary>Returns <see cref="ControllerRequest.Nodes"/>. If there are too many, the silent ones come first.</summary>
    public static Dictionary<string, string> Report(IEnumerable<KubeNode> nodes, GroupNames names)
    {
        IEnumerable<(string Name, string Word)> all =
            from node in nodes
            let isSilent = node.Status.Has(NodeCondition.Silent)
            where isSilent || node.Spec.Unschedulable == true
            from address in AddressesOf(node)
            select (names.Of(node.Metadata.Name, address.AddressFamily), isSilent ? ControllerRequest.Silent : ControllerRequest.Cordoned);
        return all.OrderBy(node => node.Word != ControllerRequest.Silent).ThenBy(node => node.Name, StringComparer.Ordinal)
            .Take(ControllerRequest.NodesMax).ToDictionary(node => node.Name, node => node.Word);
    }

    /// <summary>Returns the nodes that can get new connections.</summary>
    public IEnumerable<Worker> Usable(AddressFamily family) => _usable[family];

    public Worker? Find(string node, AddressFamily family) => _byNode.GetValueOrDefault((node, family));

    /// <summary>Adds to a sentence about missing nodes what the cause may be.</summary>
    public Verdict Explain(string lack) => new(Reason.NoNodes, string.Join(' ', new[]
    {
        lack,
        _hasLabelled ? $"Nodes with the label {KnownKeys.ExcludeNode} get none, since gale-kube has ignore_exclude_label = false." : null,
        _firstRejection,
    }.OfType<string>()));

    /// <summary>Returns the first address of each family; internal ones come first.</summary>
    private static IEnumerable<IPAddress> AddressesOf(KubeNode node)
    {
        IEnumerable<NodeAddress> internalFirst = node.Status.Addresses.Where(address => address.Type is "InternalIP" or "ExternalIP")
            .OrderBy(address => address.Type != "InternalIP");
        IEnumerable<IPAddress> parsed = internalFirst.Select(address => KubeAddress.Parse(address.Address)).OfType<IPAddress>();
        return parsed.Select(address => address.IsIPv4MappedToIPv6 ? address.MapToIPv4() : address)
            .DistinctBy(address => address.AddressFamily);
    }

    private static bool IsExcluded(KubeNode node, KubeOptions options) =>
        IsBeingDeleted(node) || (options.IgnoreExcludeLabel == false && HasLabel(node));

    private static Standing StandingOf(KubeNode node, KubeOptions options, bool isLocal)
    {
        bool ignoresLabel = options.IgnoreExcludeLabel ?? (isLocal && options.LocalIgnoresExcludeLabel);
        return (HasLabel(node) && !ignoresLabel ? Standing.Labelled : Standing.None)
            | (node.Spec.Unschedulable == true && !isLocal ? Standing.Cordoned : Standing.None)
            | (node.Status.Has(NodeCondition.WithoutNetwork) ? Standing.WithoutNetwork : Standing.None);
    }

    private static bool IsBeingDeleted(KubeNode node) =>
        node.Metadata.DeletionTimestamp is not null || node.Spec.Taints.Any(taint => taint.Key == AutoscalerTaint);

    private static bool HasLabel(KubeNode node) =>
        node.Metadata.Labels.GetValueOrDefault(KnownKeys.ExcludeNode) is { } value
        && !value.Equals("false", StringComparison.OrdinalIgnoreCase);
}
