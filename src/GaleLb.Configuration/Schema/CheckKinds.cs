using System.Collections.Immutable;
using System.Globalization;
using System.Net;
using System.Net.Sockets;
using GaleLb.Configuration.Options;
using GaleLb.Configuration.Toml;
using GaleLb.State.Services;

namespace GaleLb.Configuration.Schema;

/// <summary>Value types for the health checks of gale-node.</summary>
internal static class CheckKinds
{
    /// <summary>A port or an endpoint: <c>8080</c>, <c>"127.0.0.1:8080"</c> or <c>"[::1]:8080"</c>.</summary>
    public static readonly ValueKind<TcpCheckTarget?> Tcp = new(
        "a port such as 8080, or an address and port such as \"127.0.0.1:8080\"", ReadTcp)
    { Shape = new ValueShape.AnyOf(ValueKinds.Port.Shape, new ValueShape.Text()) };

    /// <summary><c>200</c> or <c>"200-399"</c></summary>
    public static readonly ValueKind<StatusRange> Status =
        new(StatusRange.Expected, ReadStatus) { Shape = new ValueShape.AnyOf(new ValueShape.Number(100, 599), new ValueShape.Text()) };

    public static readonly ValueKind<Uri?> Http = ValueKinds.Text(
        "an address such as \"http://127.0.0.1:8080/health\"",
        (string text, out Uri? result) =>
            Uri.TryCreate(text, UriKind.Absolute, out result) && result.Scheme is "http" or "https" && result.Host.Length > 0);

    public static readonly ValueKind<ImmutableArray<string>> Exec =
        new("a program and its arguments such as [\"/usr/bin/check\", \"--quick\"]", ReadExec)
        {
            Empty = [],
            Shape = new ValueShape.List(new ValueShape.Text(), MayBeEmpty: false),
        };

    private static bool ReadStatus(TomlValue value, string path, ConfigurationReport report, out StatusRange result)
    {
        result = default;
        if (value is not (TomlString or TomlInteger))
        {
            return ValueKinds.Fail(value, path, report, Status.Name);
        }

        return StatusRange.TryParse(value is TomlString text ? text.Value : value.Display, out result)
            || ValueKinds.Fail(value, path, report, Status.Name, "is not one");
    }

    private static bool ReadTcp(TomlValue value, string path, ConfigurationReport report, out TcpCheckTarget? result)
    {
        result = null;
        if (value is TomlInteger)
        {
            bool isPort = ValueKinds.Port.TryRead(value, path, report, out ushort port);
            result = new TcpCheckTarget(null, port);
            return isPort;
        }

        if (value is not TomlString text)
        {
            return ValueKinds.Fail(value, path, report, Tcp.Name);
        }

        int colon = text.Value.LastIndexOf(':');
        string host = colon < 0 ? "" : text.Value[..colon];
        bool isBracketed = host is ['[', .., ']'];
        bool hasPort = ushort.TryParse(text.Value.AsSpan(colon + 1), NumberStyles.None, CultureInfo.InvariantCulture, out ushort number)
            && number != 0;
        if (!NetworkKinds.TryParseAddress(isBracketed ? host[1..^1] : host, out IPAddress? address)
            || isBracketed != (address.AddressFamily == AddressFamily.InterNetworkV6)
            || !hasPort)
        {
            return ValueKinds.Fail(value, path, report, Tcp.Name, "is not one");
        }

        result = new TcpCheckTarget(address, number);
        return true;
    }

    /// <summary>Does not use <see cref="ValueKinds.ListOf{T}"/>, because arguments can be repeated.</summary>
    private static bool ReadExec(TomlValue value, string path, ConfigurationReport report, out ImmutableArray<string> result)
    {
        result = [];
        if (value is not TomlArray array)
        {
            return ValueKinds.Fail(value, path, report, Exec.Name);
        }

        if (array.Items.Count == 0 || array.Items[0] is TomlString { Value: "" })
        {
            return ValueKinds.Fail(value, path, report, Exec.Name, "names no program");
        }

        bool complete = true;
        ImmutableArray<string>.Builder arguments = ImmutableArray.CreateBuilder<string>(array.Items.Count);
        for (int i = 0; i < array.Items.Count; i++)
        {
            string itemPath = string.Create(CultureInfo.InvariantCulture, $"{path}[{i}]");
            complete &= TextKinds.Argument.TryRead(array.Items[i], itemPath, report, out string? argument);
            arguments.Add(argument ?? "");
        }

        result = arguments.MoveToImmutable();
        return complete;
    }
}
