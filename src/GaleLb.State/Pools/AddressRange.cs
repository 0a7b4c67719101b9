using System.Diagnostics.CodeAnalysis;
using System.Globalization;
using System.Net;
using System.Net.Sockets;
using GaleLb.State.Nodes;

namespace GaleLb.State.Pools;

/// <summary>An item of a pool as a file has it: one address, a range of addresses, or a prefix.</summary>
public sealed record AddressRange(IpKey Low, IpKey High, bool IsPrefix)
{
    public const string Expected =
        "an address, a range such as \"203.0.113.10-203.0.113.50\", or a prefix such as \"2001:db8::100/120\"";

    private static readonly (AddressRange Block, string Kind)[] Unusable =
    [
        (Parse("0.0.0.0/8"), "unspecified"), (Parse("127.0.0.0/8"), "loopback"), (Parse("224.0.0.0/3"), "multicast or reserved"),
        (Parse("::"), "unspecified"), (Parse("::1"), "loopback"), (Parse("::ffff:0:0/96"), "IPv4-mapped"),
        (Parse("fe80::/10"), "link-local"), (Parse("ff00::/8"), "multicast"),
    ];

    /// <summary>The first address that can be assigned. That of a prefix names the network, or with IPv6 its routers (RFC 4291).</summary>
    public IpKey First => IsSubnet ? Low with { Bits = Low.Bits + 1 } : Low;

    /// <summary>The last address that can be assigned. That of an IPv4 prefix is for broadcasts.</summary>
    public IpKey Last => IsSubnet && !High.V6 ? High with { Bits = High.Bits - 1 } : High;

    public UInt128 Size => Last.Bits - First.Bits + 1;

    /// <summary>Prefixes of one or two addresses reserve none (RFC 3021 and RFC 6164).</summary>
    private bool IsSubnet => IsPrefix && HostMask > 1;

    private UInt128 HostMask => High.Bits - Low.Bits;

    private int PrefixLength => (Low.V6 ? 128 : 32) - (int)UInt128.PopCount(HostMask);

    /// <exception cref="FormatException">The text has none of the three forms.</exception>
    public static AddressRange Parse(string text) =>
        TryParse(text, out AddressRange? range) ? range : throw new FormatException($"{Expected} expected, not \"{text}\"");

    /// <summary>Reads the form only. <see cref="Check"/> says whether a pool can have the result.</summary>
    public static bool TryParse(string text, [NotNullWhen(true)] out AddressRange? range)
    {
        range = null;
        if (text.Split('/') is [var network, var bits])
        {
            if (Read(network) is { } low && byte.TryParse(bits, NumberStyles.None, CultureInfo.InvariantCulture, out byte length)
                && (low.V6 ? 128 : 32) - length is >= 0 and var host)
            {
                UInt128 mask = host == 0 ? 0 : UInt128.MaxValue >> (128 - host);
                range = new AddressRange(low, low with { Bits = low.Bits + mask }, IsPrefix: true);
            }
        }
        else if (text.Split('-', StringSplitOptions.TrimEntries) is { Length: <= 2 } ends && Read(ends[0]) is { } first
            && Read(ends[^1]) is { } last)
        {
            range = new AddressRange(first, last, IsPrefix: false);
        }

        return range is not null;

        static IpKey? Read(string part)
        {
            if (!IPAddress.TryParse(part, out IPAddress? address))
                return null;
            // .NET also reads "10.1" and "010.0.0.1", zones and brackets.
            bool isPlainForm = address.AddressFamily == AddressFamily.InterNetwork
                ? address.ToString() == part
                : !part.AsSpan().ContainsAny('%', '[');
            return isPlainForm ? IpKey.Of(address) : null;
        }
    }

    /// <summary>Returns why no pool can have this range, as the rest of a sentence about it; null if one can.</summary>
    public string? Check()
    {
        if (Low.V6 != High.V6)
            return "mixes IPv4 and IPv6";
        if (IsPrefix && ((Low.Bits & HostMask) != 0 || (HostMask & (HostMask + 1)) != 0))
            return "has bits set beyond its prefix length";
        if (Low.Bits > High.Bits)
            return "ends before it begins";
        return Unusable.Where(u => u.Block.Low.CompareTo(High) <= 0 && Low.CompareTo(u.Block.High) <= 0)
            .Select(u => $"includes {u.Kind} addresses ({u.Block})").FirstOrDefault();
    }

    public bool Contains(IpKey address) => First.CompareTo(address) <= 0 && address.CompareTo(Last) <= 0;

    public bool Overlaps(AddressRange other) => First.CompareTo(other.Last) <= 0 && other.First.CompareTo(Last) <= 0;

    /// <summary>Returns the addresses one by one. There can be 2^100 of them, so callers must stop early.</summary>
    public IEnumerable<IpKey> Addresses()
    {
        for (IpKey address = First, last = Last; address.Bits <= last.Bits; address = address with { Bits = address.Bits + 1 })
            yield return address;
    }

    public override string ToString()
    {
        if (IsPrefix)
            return $"{Low.ToAddress()}/{PrefixLength}";
        return Low == High ? $"{Low.ToAddress()}" : $"{Low.ToAddress()}-{High.ToAddress()}";
    }
}
