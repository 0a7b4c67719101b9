using System.Net;
using GaleLb.State.Nodes;
using GaleLb.State.Texts;

namespace GaleLb.State.Formats;

/// <summary>The encoding of a source of nodes.</summary>
internal static class SourceFormat
{
    /// <summary>Set in the weight of a source if its options for DNS follow. From state version 7 on.</summary>
    private const ushort HasDnsOptions = 0x4000;

    public static NodeSource Source(this scoped ref FieldCodec codec, NodeSource? value)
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
        if ((source.Weight & HasDnsOptions) == 0 || codec.StateVersion < NodeSource.DnsOptionsVersionMin)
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
