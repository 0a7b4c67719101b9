using GaleLb.State.Forwarding;
using GaleLb.State.Keys;
using GaleLb.State.Nodes;
using GaleLb.State.Pools;
using GaleLb.State.Released;
using GaleLb.State.Services;
using GaleLb.State.Settings;

namespace GaleLb.State.Formats;

/// <summary>Encodes services, nodes and settings: with tags, or as the state versions before them did.</summary>
internal static class DefinitionFormats
{
    private static readonly KeyTable<NodeHealthSettings> HealthFields = new KeyTable<NodeHealthSettings>(new())
        .Field(tag: 1, KeyKinds.Number, h => h.ChecksBeforeRouting, (h, v) => h with { ChecksBeforeRouting = (int)v })
        .Field(tag: 2, KeyKinds.Number, h => h.ChecksTimeoutMs, (h, v) => h with { ChecksTimeoutMs = v })
        .Field(tag: 3, KeyKinds.Number, h => h.BlackListAfterFails, (h, v) => h with { BlackListAfterFails = (int)v })
        .Field(tag: 4, KeyKinds.Number, h => h.BlackListExpiryMs, (h, v) => h with { BlackListExpiryMs = v })
        .Field(tag: 5, KeyKinds.Number, h => h.MinRoutable, (h, v) => h with { MinRoutable = (int)v })
        .Field(tag: 6, KeyKinds.Number, h => h.MaxEjectSharePermille, (h, v) => h with { MaxEjectSharePermille = (int)v })
        .Field(tag: 7, KeyKinds.Number, h => h.FlowGraceMs, (h, v) => h with { FlowGraceMs = v })
        .Field(tag: 8, KeyKinds.Number, h => h.ForgetAfterMs, (h, v) => h with { ForgetAfterMs = v });

    private static readonly KeyTable<ClusterSettings> SettingsFields = new KeyTable<ClusterSettings>(new(new(), []))
        .Field(tag: 1, new KeyKind<NodeHealthSettings>(Health), s => s.NodeHealth, (s, v) => s with { NodeHealth = v })
        .Field(tag: 2, ListOf<ServiceDefinition>(Service, ForwardingTable.ServicesMax), s => s.Services, (s, v) => s with { Services = v })
        .Field(tag: 3, ListOf<NodeDefinition>(Definition, ForwardingTable.NodesMax), s => s.Nodes, (s, v) => s with { Nodes = v })
        .Field(tag: 4, ListOf<NodeSource>(Source, NodeSource.SourcesMax), s => s.Sources, (s, v) => s with { Sources = v })
        .Field(tag: 5, ListOf<AddressPool>(PoolFormat.Pool, AddressPool.PoolsMax), s => s.Pools, (s, v) => s with { Pools = v })
        .WithFloating(tag: 6, s => s.Floating, (s, v) => s with { Floating = v });

    public static ClusterSettings Settings(this scoped ref FieldCodec codec, ClusterSettings? value) =>
        codec.IsTagged ? codec.Tagged(SettingsFields, value) : UntaggedSettings.Settings(ref codec, value);

    public static NodeHealthSettings Health(this scoped ref FieldCodec codec, NodeHealthSettings? value) =>
        codec.IsTagged ? codec.Tagged(HealthFields, value) : UntaggedSettings.Health(ref codec, value);

    public static ServiceDefinition Service(this scoped ref FieldCodec codec, ServiceDefinition? value) =>
        codec.IsTagged ? codec.Tagged(ServiceKeys.All, value) : UntaggedService.Service(ref codec, value);

    public static NodeDefinition Definition(this scoped ref FieldCodec codec, NodeDefinition? value) => codec.IsTagged
        ? codec.WithParameters(codec.Tagged(NodeKeys.Defined, value), value)
        : UntaggedNodes.Definition(ref codec, value);

    public static NodeSource Source(this scoped ref FieldCodec codec, NodeSource? value) => codec.IsTagged
        ? codec.WithParameters(codec.Tagged(NodeKeys.Source, value), value)
        : UntaggedNodes.Source(ref codec, value);

    public static NodeDescription Description(this scoped ref FieldCodec codec, NodeDescription? value) => codec.IsTagged
        ? codec.WithParameters(new NodeDescription(codec.U64(value?.Instance), codec.Address(value?.Address), 0, 0, []), value)
        : UntaggedNodes.Description(ref codec, value);

    /// <summary>The parameters of a node in a snapshot, and the weight that an operator has set.</summary>
    public static (NodeParameters Parameters, ushort? WeightOverride) Parameters(this scoped ref FieldCodec codec, NodeRecord? value) =>
        codec.IsTagged
            ? (codec.Tagged(NodeKeys.Parameters, value), codec.OptionalU16(value?.WeightOverride))
            : UntaggedNodes.Parameters(ref codec, value);

    private static T WithParameters<T>(this scoped ref FieldCodec codec, T node, NodeParameters? value)
        where T : NodeParameters => codec.Tagged(NodeKeys.Parameters, value).CopyTo(node);

    private static ListKind<T> ListOf<T>(FieldCodec.Element<T> item, int countMax) => new(new KeyKind<T>(item), countMax);
}
