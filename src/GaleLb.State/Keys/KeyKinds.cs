using System.Net;
using GaleLb.State.Blocks;
using GaleLb.State.Formats;
using GaleLb.State.Services;

namespace GaleLb.State.Keys;

/// <summary>The kinds that have no limits to choose.</summary>
public static class KeyKinds
{
    /// <summary>Stands for the null of an optional number.</summary>
    internal const long Unset = long.MinValue;

    internal static readonly KeyKind<long> Number = new(static (scoped ref c, number) => c.Varint(number));

    public static readonly FlagKind Flag = new();
    public static readonly NumberKind Port = new(1, ushort.MaxValue) { Placeholder = "PORT" };
    public static readonly TextKind Text = new(TextForm.Free);
    public static readonly TextKind SecretFile = new(TextForm.SecretFile);

    internal static readonly KeyKind<IPAddress> Address = new(static (scoped ref c, address) => c.Address(address));
    internal static readonly KeyKind<ClientPrefix> Network = new(static (scoped ref c, network) => c.Prefix(network));

    internal static readonly KeyKind<IPEndPoint> Endpoint =
        new(static (scoped ref c, server) => new(c.Address(server?.Address), c.U16((ushort?)server?.Port)));

    internal static readonly KeyKind<ServicePorts> Ports = new(ServicePorts.Fields) { Placeholder = "PORT[-PORT|,PORT...]" };

    internal static readonly KeyKind<StatusRange> Statuses =
        new(static (scoped ref c, range) => new(c.U16(range.First), c.U16(range.Last)));

    internal static readonly KeyKind<ListedNode> ListedNode =
        new(static (scoped ref c, node) => new(c.Text(node?.Name), c.OptionalU16(node?.Weight)));

    internal static readonly KeyKind<CheckHeader> Header =
        new(static (scoped ref c, header) => new(c.Text(header?.Name), c.Text(header?.Value)));

    internal static readonly KeyKind<CheckStep> Step = new(static (scoped ref c, step) =>
        new((CheckStepKind)c.Choice((byte?)step?.Kind, (byte)CheckStepKind.ExpectHex, "a kind of step"), c.Text(step?.Text)));

    /// <summary>A number that equals <see cref="Unset"/> becomes the next one, so that it is refused instead of omitted.</summary>
    internal static long OrUnset(long? number) => number is { } value ? Math.Max(value, Unset + 1) : Unset;

    internal static ListKind<ClientPrefix> Networks(int countMax) =>
        new(Network, countMax, "a list of networks such as [\"198.51.100.0/24\"]") { Placeholder = "CIDR" };
}
