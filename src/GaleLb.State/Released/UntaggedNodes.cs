using System.Net;
using GaleLb.State.Formats;
using GaleLb.State.Nodes;
using GaleLb.State.Texts;

namespace GaleLb.State.Released;

/// <summary>The encoding of nodes and their sources in state versions 1 to 7. It never changes.</summary>
internal static class UntaggedNodes
{
    /// <summary>Set in the weight of a node if its limit of connections follows. From state version 6 on.</summary>
    private const ushort HasMaxConnections = 0x8000;

    /// <summary>Set in the weight of a source if its options for DNS follow. From state version 7 on.</summary>
    private const ushort HasDnsOptions = 0x4000;

    /// <summary>A node's weight, and its limit of connections if it has one.</summary>
    private static ushort Weight(this scoped ref FieldCodec codec, ushort? weight, uint? limit, out uint maxConnections)
    {
        ushort stored = codec.U16((ushort?)(limit > 0 ? weight | HasMaxConnections : weight));
        maxConnections = 0;
        if ((stored & HasMaxConnections) == 0 || codec.StateVersion < StateVersions.MaxConnections)
            return stored;
        maxConnections = codec.U32(limit);
        return maxConnections > 0 ? (ushort)(stored & ~HasMaxConnections) : throw codec.Bad(TextCode.RedundantFlags);
    }

    public static NodeDescription Description(scoped ref FieldCodec codec, NodeDescription? value) => new(
        codec.U64(value?.Instance), codec.Address(value?.Address), codec.U16(value?.Port),
        codec.Weight(value?.Weight, value?.MaxConnections, out uint maxConnections),
        codec.Texts(value?.Services, NodeDescription.ServicesMax))
    {
        MaxConnections = maxConnections,
    };

    public static NodeDefinition Definition(scoped ref FieldCodec codec, NodeDefinition? value) => new(
        codec.Text(value?.Name), codec.Address(value?.Address), codec.U16(value?.Port),
        codec.Weight(value?.Weight, value?.MaxConnections, out uint maxConnections),
        codec.Texts(value?.Services, NodeDescription.ServicesMax))
    {
        MaxConnections = maxConnections,
    };

    public static (NodeParameters Parameters, ushort? WeightOverride) Parameters(scoped ref FieldCodec codec, NodeRecord? value)
    {
        ushort port = codec.U16(value?.Port), weight = codec.Weight(value?.Weight, value?.MaxConnections, out uint maxConnections);
        ushort? weightOverride = codec.OptionalU16(value?.WeightOverride);
        NodeParameters parameters = new(port, weight, codec.Texts(value?.Services, NodeDescription.ServicesMax));
        return (parameters with { MaxConnections = maxConnections }, weightOverride);
    }

    public static NodeSource Source(scoped ref FieldCodec codec, NodeSource? value)
    {
        ushort? weight = value is { HasDnsOptions: true } ? (ushort)(value.Weight | HasDnsOptions) : value?.Weight;
        NodeSource source = new(
            codec.Text(value?.Name), codec.Text(value?.Location),
            codec.List(
                value?.NameServers, NodeSource.NameServersMax, 7,
                static (scoped ref c, server) => new IPEndPoint(c.Address(server?.Address), c.U16((ushort?)server?.Port))),
            codec.U16(value?.Port), codec.Weight(weight, value?.MaxConnections, out uint maxConnections),
            codec.Texts(value?.Services, NodeDescription.ServicesMax))
        {
            MaxConnections = maxConnections,
        };
        return WithDnsOptions(ref codec, source, value);
    }

    private static NodeSource WithDnsOptions(scoped ref FieldCodec codec, NodeSource source, NodeSource? value)
    {
        if ((source.Weight & HasDnsOptions) == 0 || codec.StateVersion < StateVersions.DnsOptions)
            return source;
        source = source with
        {
            Weight = (ushort)(source.Weight & ~HasDnsOptions),
            UsesMachineServers = codec.Bool(value?.UsesMachineServers),
            Family = (SourceFamily)codec.Choice((byte?)value?.Family, (byte)SourceFamily.IPv6, "a family of addresses"),
            HoldMs = codec.I64(value?.HoldMs),
        };
        return source.HasDnsOptions ? source : throw codec.Bad(TextCode.RedundantFlags);
    }
}
