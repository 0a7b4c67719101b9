using System.Buffers.Binary;
using System.Runtime.InteropServices;
using GaleLb.DataPlane.Layout;

namespace GaleLb.DataPlane.Copies;

/// <summary>
/// What the flows of a service to the same node have in common. A stream defines each one once, and then names it by a number.
/// </summary>
/// <param name="Source">What the node sees instead of the client's address.</param>
internal readonly record struct FlowRoute(
    GaleAddress Service, Be16 ServicePort, byte Protocol, GaleAddress Node, Be16 NodePort, GaleAddress Source, uint NodeGeneration,
    ushort NodeIndex,
    ushort ServiceId)
{
    public const int Size = 61;
    public const byte Tcp = 6;
    private const byte Udp = 17;

    public bool IsIPv4 => Service.IsIPv4;

    public static FlowRoute Of(in FlowRecord record) => new(
        record.Key.Destination, record.Key.DestinationPort, record.Key.Protocol, record.Flow.Destination, record.Flow.DestinationPort,
        record.Flow.Source,
        record.Flow.NodeGeneration, record.Flow.NodeIndex, record.Flow.ServiceId);

    public void Write(Span<byte> to)
    {
        to[0] = Protocol;
        Copy(Service, to[1..]);
        Copy(Node, to[17..]);
        Copy(Source, to[33..]);
        BinaryPrimitives.WriteUInt16LittleEndian(to[49..], ServicePort.Host);
        BinaryPrimitives.WriteUInt16LittleEndian(to[51..], NodePort.Host);
        BinaryPrimitives.WriteUInt32LittleEndian(to[53..], NodeGeneration);
        BinaryPrimitives.WriteUInt16LittleEndian(to[57..], NodeIndex);
        BinaryPrimitives.WriteUInt16LittleEndian(to[59..], ServiceId);
    }

    /// <exception cref="InvalidDataException">These bytes are no route.</exception>
    public static FlowRoute Read(ReadOnlySpan<byte> from)
    {
        FlowRoute route = new(
            MemoryMarshal.Read<GaleAddress>(from[1..]), Port(from[49..]), from[0], MemoryMarshal.Read<GaleAddress>(from[17..]),
            Port(from[51..]), MemoryMarshal.Read<GaleAddress>(from[33..]), BinaryPrimitives.ReadUInt32LittleEndian(from[53..]),
            BinaryPrimitives.ReadUInt16LittleEndian(from[57..]), BinaryPrimitives.ReadUInt16LittleEndian(from[59..]));
        if (route.Protocol is not (Tcp or Udp))
            throw new InvalidDataException($"protocol {route.Protocol} of a route; expected 6 or 17");
        if (route.Node.IsIPv4 != route.IsIPv4 || route.Source.IsIPv4 != route.IsIPv4)
        {
            throw new InvalidDataException(
                $"a route from {route.Service} to {route.Node} with the source {route.Source}; expected one IP version");
        }

        if (route.NodeIndex >= GaleLimit.NodesMax || route.ServiceId >= GaleLimit.ServicesMax)
        {
            throw new InvalidDataException(
                $"a route with node {route.NodeIndex} and service {route.ServiceId}; expected less than {GaleLimit.NodesMax} and "
                + $"{GaleLimit.ServicesMax}");
        }

        return route;
    }

    private static Be16 Port(ReadOnlySpan<byte> from) => new(BinaryPrimitives.ReadUInt16LittleEndian(from));

    private static void Copy(GaleAddress address, Span<byte> to) => MemoryMarshal.Write(to, in address);
}
