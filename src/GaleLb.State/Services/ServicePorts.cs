using System.Collections.Immutable;
using System.Globalization;
using GaleLb.State.Formats;

namespace GaleLb.State.Services;

/// <summary>The ports of a service: one, a range such as "10000-10999", or a list such as [80, 443].</summary>
/// <param name="Last">The last port of a range; equal to <paramref name="First"/> for one port and for a list.</param>
public readonly record struct ServicePorts(ushort First, ushort Last)
{
    public const int ListMax = 64;

    /// <summary>Describes a valid range or list in error messages, with an article.</summary>
    public const string Expected = "a range of ports as \"10000-10999\", or a list as [80, 443]";

    /// <summary>Stored in place of <see cref="Last"/> if the further ports of a list follow.</summary>
    private const ushort ListMark = 0;

    /// <summary>The ports of a list after the first one, in the order of the list; otherwise empty.</summary>
    public ImmutableArray<ushort> Further
    {
        get => field.IsDefault ? [] : field;
        init;
    }

    public bool IsList => !Further.IsEmpty;

    public bool IsSingle => First == Last && !IsList;

    /// <summary>All ports of a list in its order; null for one port and for a range.</summary>
    public IReadOnlyList<int>? Listed => IsList ? [First, .. Further.Select(port => (int)port)] : null;

    /// <summary>The range, or each port as a range of its own.</summary>
    public IEnumerable<(ushort First, ushort Last)> Spans => [(First, Last), .. Further.Select(port => (port, port))];

    /// <summary>Returns a list, or the one port if there is no other.</summary>
    public static ServicePorts Of(params IReadOnlyList<ushort> ports) => new(ports[0], ports[0]) { Further = [.. ports.Skip(1)] };

    /// <summary>Parses a range. A single port is a number in files and requests, so it is not accepted here.</summary>
    public static bool TryParseRange(string text, out ServicePorts ports)
    {
        ports = default;
        if (ParseAll(text, '-') is not [var first, var last])
            return false;
        ports = new ServicePorts(first, last);
        return first <= last;
    }

    /// <summary>Parses a range, or ports with commas between them. <see cref="FindListFault"/> checks the list.</summary>
    public static bool TryParse(string text, out ServicePorts ports)
    {
        if (ParseAll(text, ',') is not { } listed)
            return TryParseRange(text, out ports);
        ports = Of(listed);
        return true;
    }

    /// <summary>Whether a target port that nobody has set changes with the port. Only a single port with NAT keeps its target.</summary>
    public static bool MovesTargetPort(ServicePorts before, ServicePorts after, bool usesNat) =>
        !before.IsSingle || !after.IsSingle || !usesNat;

    public bool Has(int port) => IsList
        ? port == First || Further.Any(listed => listed == port)
        : port >= First && port <= Last;

    /// <summary>Returns the lowest port that both have; null if there is none.</summary>
    public ushort? FindShared(ServicePorts other)
    {
        if (IsList)
            return Further.Prepend(First).Where(port => other.Has(port)).Min(port => (ushort?)port);
        if (other.IsList)
            return other.FindShared(this);
        return First <= other.Last && other.First <= Last ? Math.Max(First, other.First) : null;
    }

    /// <summary>Returns why this is no valid list; null if it is one, or if it is no list.</summary>
    public string? FindListFault()
    {
        if (Listed is not { } all)
            return null;
        if (all.Count > ListMax)
            return $"a list has at most {ListMax} ports, not {all.Count}";
        if (First != Last || all.Contains(0))
            return "a list has only single ports from 1 to 65535";
        return all.CountBy(port => port).FirstOrDefault(port => port.Value > 1) is { Value: > 1 } twice
            ? $"{twice.Key} is listed twice"
            : null;
    }

    public bool Equals(ServicePorts other) => (First, Last) == (other.First, other.Last) && Further.SequenceEqual(other.Further);

    public override int GetHashCode() => HashCode.Combine(First, Last);

    public override string ToString() => Listed is { } all ? string.Join(',', all) : PortText.Of(First, Last);

    /// <summary>One port and a range keep the four bytes that they were released with.</summary>
    internal static ServicePorts Fields(scoped ref FieldCodec codec, ServicePorts value)
    {
        ServicePorts ports = new(codec.U16(value.First), codec.U16(value.IsList ? ListMark : value.Last));
        bool hasList = value.IsList || (ports.Last == ListMark && codec.StateVersion >= StateVersions.PortLists);
        if (!hasList)
            return ports;
        ImmutableArray<ushort> further = codec.List<ushort>(
            codec.IsWriting ? value.Further : null, ListMax - 1, elementBytesMin: 2, static (scoped ref c, port) => c.U16(port));
        return further.IsEmpty ? ports : ports with { Last = ports.First, Further = further };
    }

    private static ushort[]? ParseAll(string text, char separator)
    {
        ushort[] ports =
        [
            .. text.Split(separator)
                .Select(part => ushort.TryParse(part, NumberStyles.None, CultureInfo.InvariantCulture, out ushort port) ? port : default),
        ];
        return ports.Contains(default) ? null : ports;
    }
}
