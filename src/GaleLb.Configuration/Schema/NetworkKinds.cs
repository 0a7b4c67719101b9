using System.Collections.Immutable;
using System.Diagnostics.CodeAnalysis;
using System.Globalization;
using System.Net;
using System.Net.Sockets;
using GaleLb.Configuration.Options;
using GaleLb.Configuration.Toml;
using GaleLb.State.Blocks;
using GaleLb.State.Pools;

namespace GaleLb.Configuration.Schema;

/// <summary>Value types for network addresses and names.</summary>
internal static class NetworkKinds
{
    public static readonly ValueKind<IPAddress> Address = new("an IP address such as \"192.168.1.2\" or \"2001:db8::2\"", ReadAddress);

    public static readonly ValueKind<IPAddress?> OptionalAddress = new(Address.Name,
        (TomlValue value, string path, ConfigurationReport report, out IPAddress? result) => ReadAddress(value, path, report, out result));

    public static readonly ValueKind<(IPAddress? Address, bool IsAutomatic)> SecondAddress = new("\"auto\", \"none\" or an IP address",
        (TomlValue value, string path, ConfigurationReport report, out (IPAddress? Address, bool IsAutomatic) result) =>
        {
            result = (null, value is TomlString { Value: "auto" });
            if (value is TomlString text && IPAddress.TryParse(text.Value, out _))
            {
                return ReadAddress(value, path, report, out result.Address);
            }

            return value is TomlString { Value: "auto" or "none" } || ValueKinds.Fail(value, path, report, SecondAddress!.Name);
        });

    public static readonly ValueKind<ImmutableArray<IPAddress>> SourceAddresses =
        ValueKinds.ListOf(Address, "a list of IP addresses such as [\"10.0.0.2\"]");

    public static readonly ValueKind<IPNetwork> Network = new("a network such as \"10.0.0.0/8\" or \"2001:db8::/32\"", ReadNetwork);

    public static readonly ValueKind<AddressRange> Range = new(AddressRange.Expected, ReadRange);

    /// <summary>A network of clients, which reach services by IPv4 or IPv6, never by mapped addresses.</summary>
    public static readonly ValueKind<ClientPrefix> Clients = new(Network.Name, ReadClients);

    public static readonly ValueKind<string> DnsName =
        TextKinds.Text("a name in DNS such as \"db.example.com\"", t => TextKinds.IsHostName(t) && !IPAddress.TryParse(t, out _));

    public static readonly ValueKind<string> HostName = new("a host name such as \"db1\"",
        (TomlValue value, string path, ConfigurationReport report, [MaybeNullWhen(false)] out string result) =>
            ReadHostName(value, path, report, HostName!.Name, out result));

    /// <summary>The ip of a node, where users also try a name.</summary>
    public static readonly ValueKind<IPAddress> NodeAddress = new(Address.Name,
        (TomlValue value, string path, ConfigurationReport report, [MaybeNullWhen(false)] out IPAddress result) =>
        {
            result = null;
            return value is TomlString { Value: var text } && TextKinds.IsHostName(text) && char.IsAsciiLetter(text[0])
                ? ValueKinds.Fail(value, path, report, $"an address, or host = \"{text}\" in place of ip", "is not an IP address")
                : ReadAddress(value, path, report, out result);
        });

    /// <summary>An address, with a port if it is not that of DNS.</summary>
    public static readonly ValueKind<IPEndPoint> NameServer =
        ValueKinds.Text<IPEndPoint>("an address such as \"10.0.0.53\" or \"127.0.0.1:8600\"", TryParseNameServer);

    /// <summary><c>{ ip = "192.168.1.2" }</c> or <c>{ ip = "192.168.1.2", port = 9091 }</c></summary>
    public static readonly ValueKind<ReplicaAddress> Replica =
        new("a table such as { ip = \"192.168.1.2\", port = 9090 }", ReadReplica) { Shape = ReplicaTable };

    /// <summary><c>{ ip = "192.168.1.2", port = 7070 }</c> or <c>{ hostname = "lb-0.local", port = 7070 }</c></summary>
    public static readonly ValueKind<LoadBalancerAddress> LoadBalancer =
        new("a table such as { ip = \"192.168.1.2\", port = 7070 } or { hostname = \"lb-0.local\", port = 7070 }", ReadLoadBalancer)
        {
            Shape = LoadBalancerTable,
        };

    private static ValueShape.Table ReplicaTable => new(
        ("ip", Address.Shape), ("port", ValueKinds.Port.Shape), ("source_addresses", SourceAddresses.Shape),
        ("role", LoadBalancerKinds.IsWitness.Shape));

    private static ValueShape.Table LoadBalancerTable =>
        new(("ip", Address.Shape), ("hostname", HostName.Shape), ("port", ValueKinds.Port.Shape));

    /// <summary>
    /// Parses an address in its usual form: four decimal numbers, or IPv6 without a zone. .NET would also accept "1", "0x7f.1" and
    /// "010.0.0.1".
    /// </summary>
    public static bool TryParseAddress(string text, [NotNullWhen(true)] out IPAddress? address)
    {
        bool isAddress = IPAddress.TryParse(text, out address);
        if (!isAddress || text.Contains('%', StringComparison.Ordinal) || text.Contains('[', StringComparison.Ordinal))
        {
            return false;
        }

        return address!.AddressFamily == AddressFamily.InterNetworkV6 || string.Equals(address.ToString(), text, StringComparison.Ordinal);
    }

    private static bool TryParseNameServer(string text, [MaybeNullWhen(false)] out IPEndPoint server)
    {
        const int dns = 53;
        if (!IPEndPoint.TryParse(text, out server))
        {
            return false;
        }

        if (server.Port == 0)
        {
            server.Port = dns;
        }

        string address = server.Address.ToString();
        bool hasStandardNotation = server.AddressFamily == AddressFamily.InterNetworkV6 || text.Split(':')[0] == address;
        bool isUnspecified = server.Address.Equals(IPAddress.Any) || server.Address.Equals(IPAddress.IPv6Any);
        return TryParseAddress(address, out _) && hasStandardNotation && !isUnspecified;
    }

    private static bool TryParsePrefixLength(string text, AddressFamily family, out int length) =>
        int.TryParse(text, NumberStyles.None, CultureInfo.InvariantCulture, out length)
        && text.Length <= 3
        && length <= (family == AddressFamily.InterNetwork ? 32 : 128);

    private static bool ReadAddress(
        TomlValue value, string path, ConfigurationReport report, [MaybeNullWhen(false)] out IPAddress result)
    {
        result = null;
        if (value is not TomlString text)
        {
            return ValueKinds.Fail(value, path, report, Address.Name);
        }

        if (!TryParseAddress(text.Value, out result))
        {
            return ValueKinds.Fail(value, path, report, Address.Name, "is not an IP address");
        }

        if (result.IsIPv4MappedToIPv6)
        {
            return ValueKinds.Fail(value, path, report, $"\"{result.MapToIPv4()}\"", "is an IPv4 address in IPv6 form");
        }

        bool isMulticast = result.IsIPv6Multicast
            || (result.AddressFamily == AddressFamily.InterNetwork && result.GetAddressBytes()[0] >= 224);
        bool isAny = result.Equals(IPAddress.Any) || result.Equals(IPAddress.IPv6Any);
        return !(isMulticast || isAny)
            || ValueKinds.Fail(
                value, path, report, "the address of one machine",
                isAny ? "stands for every address" : "is a multicast or broadcast address");
    }

    private static bool ReadNetwork(TomlValue value, string path, ConfigurationReport report, out IPNetwork result)
    {
        result = default;
        if (value is not TomlString text)
        {
            return ValueKinds.Fail(value, path, report, Network.Name);
        }

        string[] parts = text.Value.Split('/');
        if (parts.Length != 2
            || !TryParseAddress(parts[0], out IPAddress? address)
            || !TryParsePrefixLength(parts[1], address.AddressFamily, out int prefix))
        {
            return ValueKinds.Fail(value, path, report, Network.Name, "is not a network");
        }

        result = new IPNetwork(address, prefix);
        return result.BaseAddress.Equals(address)
            || ValueKinds.Fail(value, path, report, $"\"{result}\"", $"has bits set beyond /{prefix}");
    }

    private static bool ReadRange(
        TomlValue value, string path, ConfigurationReport report, [MaybeNullWhen(false)] out AddressRange result)
    {
        result = null;
        if (value is not TomlString text)
        {
            return ValueKinds.Fail(value, path, report, AddressRange.Expected);
        }

        string? fault = AddressRange.TryParse(text.Value, out result) ? result.Check() : "is not one";
        return fault is null || ValueKinds.Fail(value, path, report, AddressRange.Expected, fault);
    }

    private static bool ReadClients(
        TomlValue value, string path, ConfigurationReport report, [MaybeNullWhen(false)] out ClientPrefix result)
    {
        result = null;
        if (!ReadNetwork(value, path, report, out IPNetwork network))
        {
            return false;
        }

        result = new ClientPrefix(network.BaseAddress, (byte)network.PrefixLength);
        return !network.BaseAddress.IsIPv4MappedToIPv6
            || ValueKinds.Fail(
                value, path, report, $"\"{network.BaseAddress.MapToIPv4()}/{network.PrefixLength - 96}\"",
                "is an IPv4 network in IPv6 form");
    }

    private static bool ReadReplica(
        TomlValue value, string path, ConfigurationReport report, [MaybeNullWhen(false)] out ReplicaAddress result)
    {
        result = null;
        if (value is not TomlTable table)
        {
            return ValueKinds.Fail(value, path, report, Replica.Name);
        }

        bool complete = UnknownKey.Report(table, [.. Replica.Shape.InnerKeys], path, report);
        complete &= TryReadMember(table, "ip", path, Address, report, out IPAddress? ip);
        ushort port = AddressText.ReplicaPort;
        if (table.TryGet("port", out _))
        {
            complete &= TryReadMember(table, "port", path, ValueKinds.Port, report, out port);
        }

        ImmutableArray<IPAddress> sources = [];
        if (table.TryGet("source_addresses", out _))
        {
            complete &= TryReadMember(table, "source_addresses", path, SourceAddresses, report, out sources);
        }

        bool? isWitness = null;
        if (table.TryGet("role", out _))
        {
            complete &= TryReadMember(table, "role", path, LoadBalancerKinds.IsWitness, report, out bool given);
            isWitness = given;
        }

        result = complete ? new ReplicaAddress(ip!, port) { SourceAddresses = sources, IsWitness = isWitness } : null;
        return complete;
    }

    private static bool ReadLoadBalancer(
        TomlValue value, string path, ConfigurationReport report, [MaybeNullWhen(false)] out LoadBalancerAddress result)
    {
        result = null;
        if (value is not TomlTable table)
        {
            return ValueKinds.Fail(value, path, report, LoadBalancer.Name);
        }

        bool complete = UnknownKey.Report(table, [.. LoadBalancer.Shape.InnerKeys], path, report);
        string host = "";
        bool hasIp = table.TryGet("ip", out _);
        if (hasIp && table.TryGet("hostname", out TomlEntry? both))
        {
            report.Error(both.Position, path, "has both ip and hostname; expected one of them");
            complete = false;
        }
        else if (table.TryGet("hostname", out TomlEntry? hostname))
        {
            complete &= ReadHostName(hostname.Value, path + ".hostname", report, "a host name such as \"lb-0.local\"", out host);
        }
        else
        {
            complete &= TryReadMember(table, "ip", path, Address, report, out IPAddress? ip);
            host = ip?.ToString() ?? "";
        }

        ushort port = LoadBalancerAddress.DefaultPort;
        if (table.TryGet("port", out _))
        {
            complete &= TryReadMember(table, "port", path, ValueKinds.Port, report, out port);
        }

        result = complete ? new LoadBalancerAddress(host, port) : null;
        return complete;
    }

    private static bool ReadHostName(TomlValue value, string path, ConfigurationReport report, string expected, out string host)
    {
        host = "";
        if (value is not TomlString text)
        {
            return ValueKinds.Fail(value, path, report, expected);
        }

        host = text.Value;
        return IPAddress.TryParse(host, out _)
            ? ValueKinds.Fail(value, path, report, "it as ip, or a host name", "is an IP address")
            : TextKinds.IsHostName(host) || ValueKinds.Fail(value, path, report, expected, "is not a host name");
    }

    private static bool TryReadMember<T>(
        TomlTable table, string key, string path, ValueKind<T> kind, ConfigurationReport report, [MaybeNullWhen(false)] out T result)
    {
        if (table.TryGet(key, out TomlEntry? entry))
        {
            return kind.TryRead(entry.Value, $"{path}.{key}", report, out result);
        }

        result = default;
        report.Error(table.Position, $"{path}.{key}", $"is missing; expected {kind.Name}");
        return false;
    }
}
