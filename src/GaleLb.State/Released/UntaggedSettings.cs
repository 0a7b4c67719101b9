using GaleLb.State.Formats;
using GaleLb.State.Forwarding;
using GaleLb.State.Nodes;
using GaleLb.State.Settings;
using GaleLb.State.Texts;

namespace GaleLb.State.Released;

/// <summary>The encoding of settings in state versions 1 to 7. It never changes.</summary>
internal static class UntaggedSettings
{
    public static ClusterSettings Settings(scoped ref FieldCodec codec, ClusterSettings? value)
    {
        // Pools come last if flow_grace is stored as its complement, which is negative.
        ClusterSettings settings = WithoutPools(ref codec, value is { Pools.IsEmpty: false } ? Complement(value) : value);
        if (value?.Pools.IsEmpty ?? (settings.NodeHealth.FlowGraceMs >= 0 || codec.StateVersion < StateVersions.Pools))
            return settings;
        settings = Complement(settings) with { Pools = codec.Pools(value?.Pools) };
        return settings.Pools.IsEmpty ? throw codec.Bad(TextCode.RedundantFlags) : settings;

        static ClusterSettings Complement(ClusterSettings of) =>
            of with { NodeHealth = of.NodeHealth with { FlowGraceMs = ~of.NodeHealth.FlowGraceMs } };
    }

    private static ClusterSettings WithoutPools(scoped ref FieldCodec codec, ClusterSettings? value)
    {
        // Defined nodes and their sources follow the services if forget_after is stored as its complement, which is negative.
        NodeHealthSettings? written = value is { HasNodes: true }
            ? value.NodeHealth with { ForgetAfterMs = ~value.NodeHealth.ForgetAfterMs } : value?.NodeHealth;
        NodeHealthSettings health = codec.Health(written);
        ClusterSettings settings = new(
            health, codec.List(value?.Services, ForwardingTable.ServicesMax, 15, static (scoped ref c, service) => c.Service(service)));
        if (health.ForgetAfterMs >= 0 || codec.StateVersion < StateVersions.DefinedNodes)
            return settings;
        settings = settings with
        {
            NodeHealth = health with { ForgetAfterMs = ~health.ForgetAfterMs },
            Nodes = codec.List(value?.Nodes, ForwardingTable.NodesMax, 15, static (scoped ref c, node) => c.Definition(node)),
            Sources = codec.List(value?.Sources, NodeSource.SourcesMax, 16, static (scoped ref c, source) => c.Source(source)),
        };
        return settings.HasNodes ? settings : throw codec.Bad(TextCode.RedundantFlags);
    }

    public static NodeHealthSettings Health(scoped ref FieldCodec codec, NodeHealthSettings? value) => new()
    {
        ChecksBeforeRouting = codec.I32(value?.ChecksBeforeRouting),
        ChecksTimeoutMs = codec.I64(value?.ChecksTimeoutMs),
        BlackListAfterFails = codec.I32(value?.BlackListAfterFails),
        BlackListExpiryMs = codec.I64(value?.BlackListExpiryMs),
        MinRoutable = codec.I32(value?.MinRoutable),
        MaxEjectSharePermille = codec.I32(value?.MaxEjectSharePermille),
        FlowGraceMs = codec.I64(value?.FlowGraceMs),
        ForgetAfterMs = codec.I64(value?.ForgetAfterMs),
    };
}
