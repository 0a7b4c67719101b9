using System.Net;
using GaleLb.State.Nodes;
using GaleLb.State.Texts;

namespace GaleLb.State.Formats;

/// <summary>The encoding of a source of nodes.</summary>
internal static class SourceFormat
{
    /// <summary>Set in the weight of a source if its options for DNS follow. From state version 7 on.</summary>
    private const ushort HasDnsOptions = 0x4000;

    /// <summary>Set in the weight of a source if its limits follow. From state version 8 on.</summary>
    private const ushort HasLimits = 0x2000;

    public static NodeSource Source(this scoped ref FieldCodec codec, NodeSource? value)
    {
        ushort? weight = value is { HasDnsOptions: true } ? (ushort)(value.Weight | HasDnsOptions) : value?.Weight;
        if (value is not null && value.Limits != TargetLimits.Default)
            weight = (ushort?)(weight | HasLimits);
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
        source = WithDnsOptions(ref codec, source, value);
        return WithLimits(ref codec, source, value?.Limits);
    }

    private static NodeSource WithLimits(scoped ref FieldCodec codec, NodeSource source, TargetLimits? value)
    {
        if ((source.Weight & HasLimits) == 0 || codec.StateVersion < StateVersions.TargetLimits)
            return source;
        TargetLimits limits = new(
            codec.Bool(value?.AllowsLocal), codec.Bool(value?.AllowsOwnPorts),
            codec.List(value?.Networks, TargetLimits.NetworksMax, 6, static (scoped ref c, network) => c.Prefix(network)));
        return limits != TargetLimits.Default
            ? source with { Weight = (ushort)(source.Weight & ~HasLimits), Limits = limits }
            : throw codec.Bad(TextCode.RedundantFlags);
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
