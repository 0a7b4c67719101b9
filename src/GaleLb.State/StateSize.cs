using System.Collections.Immutable;
using GaleLb.State.Formats;
using GaleLb.State.Nodes;
using GaleLb.State.Services;

namespace GaleLb.State;

/// <summary>
/// The bytes of the definitions of services and nodes. They are limited, so that a backup holds all of them and one log entry holds those
/// of one owner. The numbers are part of the rules: a change of how they are counted needs a new state version.
/// </summary>
public sealed record StateSize
{
    public const long TotalBytesMax = 256 << 20;

    /// <summary>For a group, and for all that belongs to no group.</summary>
    public const long OwnerBytesMax = 16 << 20;

    public static readonly StateSize Empty = new();

    /// <summary>More than the encoding of a node's definition takes without its names.</summary>
    private const int NodeBytes = 40;

    /// <summary>The tag and the value of second_ip.</summary>
    private const int SecondAddressBytes = 18;

    /// <summary>The same for a source, with its name servers.</summary>
    private const int SourceBytes = 256;

    /// <summary>A short name in a list counts as this much, which limits the number of values in a file.</summary>
    private const int ListedNameBytesMin = 8;

    /// <summary>Of all services and nodes, also those that register themselves.</summary>
    public long TotalBytes { get; private init; }

    /// <summary>Of the services and defined nodes of each group; the empty name stands for no group.</summary>
    internal ImmutableSortedDictionary<string, long> OwnerBytes { get; private init; } =
        ImmutableSortedDictionary.Create<string, long>(StringComparer.Ordinal);

    /// <summary>Returns the bytes of an owner's services, defined nodes and sources.</summary>
    /// <param name="group">Empty for what belongs to no group.</param>
    public static long OfOwner(ClusterState state, string group) => state.Size.OwnerBytes.GetValueOrDefault(group)
        + state.SourcesOf(group).Sum(source => SourceBytes + source.Name.Length + source.Location.Length + BytesOf(source.Services));

    /// <summary>Returns why a node cannot register with this description; null if it can.</summary>
    internal static string? FindExcess(ClusterState state, string node, NodeDescription description)
    {
        long former = state.FindNode(node) is { } record ? BytesOf(node, record.Services) : 0;
        long total = state.Size.TotalBytes;
        return state.StateVersion < StateVersions.SizeLimits
            ? null
            : FindTotalExcess(total, total - former + BytesOf(node, description.Services));
    }

    /// <summary>Returns why a state must not follow another one; null if it may. What is too large already may stay or shrink.</summary>
    /// <param name="group">The owner whose definitions have changed.</param>
    internal static string? FindExcess(ClusterState before, ClusterState after, string group)
    {
        long bytes = OfOwner(after, group);
        if (bytes <= OwnerBytesMax || bytes <= OfOwner(before, group))
            return FindTotalExcess(before.Size.TotalBytes, after.Size.TotalBytes);
        string owner = group.Length == 0 ? "outside of groups" : $"of group '{group}'";
        return $"the services and nodes {owner} would take {bytes} bytes, and their export could not be applied; expected at most "
            + $"{OwnerBytesMax}. Shorten their lists of nodes and services, or move some to another group";
    }

    internal static StateSize Of(ClusterState state)
    {
        StateSize size = state.Nodes.Values.Aggregate(Empty, (sum, node) => sum.With(null, node));
        return state.Services.Values.Aggregate(size, (sum, service) => sum.With(null, service.Definition));
    }

    internal StateSize With(NodeRecord? removed, NodeRecord? added)
    {
        // Most changes are about health.
        bool isSame = removed is not null && added is not null && removed.Services == added.Services;
        isSame &= OwnerOf(removed) == OwnerOf(added) && SecondBytesOf(removed) == SecondBytesOf(added);
        return isSame ? this : Add(removed, -1).Add(added, 1);
    }

    internal StateSize With(ServiceDefinition? removed, ServiceDefinition? added) =>
        ReferenceEquals(removed, added) ? this : Add(removed, -1).Add(added, 1);

    private static string? FindTotalExcess(long before, long after) => after > TotalBytesMax && after > before
        ? $"the services and nodes of the cluster would take more than {TotalBytesMax} bytes, which is the maximum for a backup. Remove "
            + "some, or shorten their lists of nodes and services"
        : null;

    private static string? OwnerOf(NodeRecord? node) => node is { IsStatic: true } ? node.Group : null;

    private static long BytesOf(string node, ImmutableArray<string> services) => NodeBytes + node.Length + BytesOf(services);

    private static long BytesOf(ImmutableArray<string> names) =>
        names.Sum(name => (long)Math.Max(ListedNameBytesMin, sizeof(ushort) + name.Length));

    private static int SecondBytesOf(NodeRecord? node) => node is { IsStatic: true, SecondPlace: not null } ? SecondAddressBytes : 0;

    private StateSize Add(NodeRecord? node, int sign) =>
        node is null ? this : Add(OwnerOf(node), sign * (BytesOf(node.Name, node.Services) + SecondBytesOf(node)));

    private StateSize Add(ServiceDefinition? service, int sign)
    {
        if (service is null)
            return this;
        CanonicalWriter writer = new();
        FieldCodec codec = new(writer, StateVersions.SizeLimits);
        codec.Service(service);
        return Add(service.Group, sign * writer.Written.Length);
    }

    private StateSize Add(string? owner, long bytes)
    {
        if (owner is null)
            return this with { TotalBytes = TotalBytes + bytes };
        long owned = OwnerBytes.GetValueOrDefault(owner) + bytes;
        return new StateSize
        {
            TotalBytes = TotalBytes + bytes,
            OwnerBytes = owned == 0 ? OwnerBytes.Remove(owner) : OwnerBytes.SetItem(owner, owned),
        };
    }
}
