using System.Collections.Immutable;
using GaleLb.State.Addresses;
using GaleLb.State.Keys;
using GaleLb.State.Nodes;
using GaleLb.State.Pools;
using GaleLb.State.Services;

namespace GaleLb.State.Settings;

/// <summary>The edits of a file, carried over to other settings key by key. The rules check whether the result is valid.</summary>
/// <param name="Edited">The sections that the edits add or alter, and the health settings.</param>
/// <param name="Whole">The other settings with all edits.</param>
public sealed record SettingsMerge(ClusterSettings Edited, ClusterSettings Whole)
{
    /// <summary>The number of the table with the keys that nodes and sources share.</summary>
    private const byte ParametersTable = byte.MaxValue;

    private static readonly KeyKind<long> Number = new(static (scoped ref codec, number) => codec.I64(number));

    private static readonly KeyTable<NodeHealthSettings> HealthKeys = new KeyTable<NodeHealthSettings>(new())
        .Field(tag: 1, Number, h => h.ChecksBeforeRouting, (h, v) => h with { ChecksBeforeRouting = (int)v })
        .Field(tag: 2, Number, h => h.ChecksTimeoutMs, (h, v) => h with { ChecksTimeoutMs = v })
        .Field(tag: 3, Number, h => h.BlackListAfterFails, (h, v) => h with { BlackListAfterFails = (int)v })
        .Field(tag: 4, Number, h => h.BlackListExpiryMs, (h, v) => h with { BlackListExpiryMs = v })
        .Field(tag: 5, Number, h => h.MinRoutable, (h, v) => h with { MinRoutable = (int)v })
        .Field(tag: 6, Number, h => h.MaxEjectSharePermille, (h, v) => h with { MaxEjectSharePermille = (int)v })
        .Field(tag: 7, Number, h => h.FlowGraceMs, (h, v) => h with { FlowGraceMs = v })
        .Field(tag: 8, Number, h => h.ForgetAfterMs, (h, v) => h with { ForgetAfterMs = v });

    private static readonly SectionKind<NodeHealthSettings> Health =
        new(id: 1, all => [all.NodeHealth], _ => "", HealthKeys.Blank, [.. SectionKeys.Of(HealthKeys.Stored)]);

    private static readonly SectionKind<ServiceDefinition> Services =
        new(id: 2, all => all.Services, one => one.Name, ServiceKeys.All.Blank, [.. SectionKeys.Of(ServiceKeys.All.Keys)]);

    private static readonly SectionKind<NodeDefinition> Nodes =
        new(id: 3, all => all.Nodes, one => one.Name, NodeKeys.Defined.Blank, WithParameters(NodeKeys.Defined));

    private static readonly SectionKind<NodeSource> Sources =
        new(id: 4, all => all.Sources, one => one.Name, NodeKeys.Source.Blank, WithParameters(NodeKeys.Source))
        {
            AreOfOtherForms = (one, other) => (one.IsHost, one.IsDns) != (other.IsHost, other.IsDns),
        };

    private static readonly SectionKind<AddressPool> Pools =
        new(id: 5, all => all.Pools, one => one.Name, PoolKeys.All.Blank, [.. SectionKeys.Of(PoolKeys.All.Keys)]);

    private static readonly SectionKind<FloatingDefinition> Floating =
        new(id: 6, all => all.Floating, one => one.Name, FloatingKeys.All.Blank, [.. SectionKeys.Of(FloatingKeys.All.Keys)]);

    /// <summary>Returns the keys in which two files differ, with the values of the second.</summary>
    public static ImmutableArray<KeyEdit> EditsBetween(ClusterSettings before, ClusterSettings after) => ReferenceEquals(before, after)
        ? []
        :
        [
            .. Health.Compare(before, after), .. Services.Compare(before, after), .. Nodes.Compare(before, after),
            .. Sources.Compare(before, after), .. Pools.Compare(before, after), .. Floating.Compare(before, after),
        ];

    /// <param name="file">Has the values of the edits.</param>
    public static SettingsMerge Of(ImmutableArray<KeyEdit> edits, ClusterSettings file, ClusterSettings target)
    {
        NodeHealthSettings health = Health.Merge(edits, file, target).Whole[0];
        (ImmutableArray<ServiceDefinition> services, ImmutableArray<ServiceDefinition> allServices) = Services.Merge(edits, file, target);
        (ImmutableArray<NodeDefinition> nodes, ImmutableArray<NodeDefinition> allNodes) = Nodes.Merge(edits, file, target);
        (ImmutableArray<NodeSource> sources, ImmutableArray<NodeSource> allSources) = Sources.Merge(edits, file, target);
        (ImmutableArray<AddressPool> pools, ImmutableArray<AddressPool> allPools) = Pools.Merge(edits, file, target);
        (ImmutableArray<FloatingDefinition> floating, ImmutableArray<FloatingDefinition> allFloating) = Floating.Merge(edits, file, target);
        return new SettingsMerge(
            new(health, services) { Nodes = nodes, Sources = sources, Pools = pools, Floating = floating },
            new(health, allServices) { Nodes = allNodes, Sources = allSources, Pools = allPools, Floating = allFloating });
    }

    private static ImmutableArray<SectionKey<T>> WithParameters<T>(KeyTable<T> own)
        where T : NodeParameters =>
    [
        .. SectionKeys.Of(own.Stored),
        .. NodeKeys.Parameters.Keys.Select(
            key => SectionKeys.Of<T, NodeParameters>(ParametersTable, key, node => node, (_, set) => (T)set)),
    ];
}
