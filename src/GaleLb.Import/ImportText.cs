using System.Diagnostics.CodeAnalysis;
using System.Globalization;
using System.Net;
using GaleLb.Configuration;
using GaleLb.State.Blocks;
using GaleLb.State.Services;

namespace GaleLb.Import;

/// <summary>Parses values that several formats have in common.</summary>
internal static class ImportText
{
    public const string NoAddress = "is not an IP address: replace it with one and import again";
    public const string NotUnderstood = "this value was not understood, so the default applies";
    public const string LogsAll = "GaleLB logs every connection of a service with log_connections";
    public const string LogsLocally = "GaleLB logs to the journal or standard output; let your syslog daemon forward the records";

    public static bool TryPort(string text, out ushort port) =>
        ushort.TryParse(text, NumberStyles.None, CultureInfo.InvariantCulture, out port) && port > 0;

    /// <summary>Parses a number, or the registered name of a common port. Returns 0 for no port, and null for other text.</summary>
    public static ushort? Port(string? text) => text switch
    {
        null or "" or "0" => 0,
        "ftp" => 21,
        "ssh" => 22,
        "smtp" => 25,
        "domain" => 53,
        "http" or "www" => 80,
        "pop3" => 110,
        "ntp" => 123,
        "imap" or "imap2" => 143,
        "ldap" => 389,
        "https" => 443,
        "submission" => 587,
        "ldaps" => 636,
        "imaps" => 993,
        "pop3s" => 995,
        "mysql" => 3306,
        "postgres" or "postgresql" => 5432,
        "redis" => 6379,
        _ => TryPort(text, out ushort port) ? port : null,
    };

    /// <summary>Returns a parsed value; null if it is missing, or wrong and reported.</summary>
    public static T? Parse<T>(string name, string? text, Func<string, T?> parse, SourceLine at, ImportedSetup setup)
        where T : struct
    {
        T? value = text is null ? null : parse(text);
        if (text is not null && value is null)
            setup.Block(at, $"{name} {text}: {NotUnderstood}");
        return value;
    }

    /// <summary>Returns the port of a server; 0 if it has none, or a wrong one that is reported.</summary>
    public static ushort ServerPort(string? text, SourceLine at, ImportedSetup setup)
    {
        if (Port(text) is null)
            setup.Block(at, $"port {text}: expected a number; the server gets the port of the service");
        return Port(text) ?? 0;
    }

    /// <summary>Parses a port or a range of ports, such as <c>443</c> or <c>10000-10999</c>.</summary>
    public static bool TryPorts(string text, out ushort first, out ushort last)
    {
        int dash = text.IndexOf('-', StringComparison.Ordinal);
        last = 0;
        return TryPort(dash < 0 ? text : text[..dash], out first) && TryPort(text[(dash + 1)..], out last) && first <= last;
    }

    /// <summary>Parses an address without brackets, prefix length and zone.</summary>
    public static bool TryAddress(string text, [NotNullWhen(true)] out IPAddress? address) =>
        AddressText.TryParse(text.Split('/')[0].Trim('[', ']'), out address) && !text.Contains('%', StringComparison.Ordinal);

    /// <summary>Splits <c>host:port</c>, where an IPv6 address can be in brackets. The port is empty if there is none.</summary>
    public static (string Host, string Port) SplitPort(string text)
    {
        int colon = text.LastIndexOf(':');
        return colon < text.LastIndexOf(']') || colon < 0 ? (text.Trim('[', ']'), "") : (text[..colon].Trim('[', ']'), text[(colon + 1)..]);
    }

    /// <summary>Parses a number of seconds, which can have a fraction.</summary>
    public static TimeSpan? Seconds(string? text) =>
        double.TryParse(text, NumberStyles.AllowDecimalPoint, CultureInfo.InvariantCulture, out double seconds)
        && seconds >= 0 && seconds <= TimeSpan.FromDays(1).TotalSeconds
            ? TimeSpan.FromSeconds(seconds)
            : null;

    /// <summary>Parses a whole number with a unit from us to d. A number alone has <paramref name="usualUnit"/>.</summary>
    public static TimeSpan? Time(string? text, string usualUnit)
    {
        int end = text.AsSpan().IndexOfAnyExceptInRange('0', '9');
        double? milliseconds = (end < 0 ? usualUnit : text![end..]) switch
        {
            "us" => 0.001,
            "ms" => 1,
            "s" => 1_000,
            "m" => 60_000,
            "h" => 3_600_000,
            "d" => 86_400_000,
            _ => null,
        };
        string? digits = end < 0 ? text : text![..end];
        return Number(digits) * milliseconds is double total ? TimeSpan.FromMilliseconds(Math.Min(total, 1e12)) : null;
    }

    /// <summary>Returns an idle timeout within GaleLB's limits. Null and zero stand for none.</summary>
    public static long IdleTimeout(TimeSpan? timeout, SourceLine at, ImportedSetup setup)
    {
        if (timeout?.TotalMilliseconds > ServiceDefinition.IdleTimeoutMsMax)
            setup.Note(at, "GaleLB forgets a connection after at most 7 days without a packet");
        return timeout is not { Ticks: > 0 } given ? ServiceDefinition.IdleTimeoutMsMax
            : (long)Math.Clamp(given.TotalMilliseconds, ServiceDefinition.IdleTimeoutMsMin, ServiceDefinition.IdleTimeoutMsMax);
    }

    /// <summary>Parses a network of clients, whose address may have more bits than its length. Returns null for other text.</summary>
    public static ClientPrefix? Network(string text)
    {
        if (!TryAddress(text, out IPAddress? address))
            return null;
        byte[] bytes = address.GetAddressBytes();
        if ((text.Split('/', 2) is [_, string given] ? Number(given) : bytes.Length * 8) is not int length || length > bytes.Length * 8)
            return null;
        for (int bit = length; bit < bytes.Length * 8; bit++)
            bytes[bit / 8] &= (byte)~(0x80 >> (bit % 8));
        return new ClientPrefix(new IPAddress(bytes), (byte)length);
    }

    /// <summary>Returns an address in its usual spelling, and other text as it is.</summary>
    public static string Host(string text) => TryAddress(text, out IPAddress? address) ? address.ToString() : text;

    public static int? Number(string? text) =>
        int.TryParse(text, NumberStyles.None, CultureInfo.InvariantCulture, out int number) ? number : null;

    /// <summary>Parses the address on which a proxy listens; null stands for all. Returns false if no client could use it.</summary>
    public static bool TryListening(string host, SourceLine at, ImportedSetup setup, out IPAddress? address)
    {
        address = null;
        if (Host(host) is "" or "*" or "0.0.0.0" or "::")
            return true;
        if (!TryAddress(host, out address))
            setup.Block(at, $"{host} {NoAddress}");
        else if (IPAddress.IsLoopback(address))
            setup.Block(at, $"{address} serves programs on the load balancer itself: give them a service address, which works there too");
        return address is not null && !IPAddress.IsLoopback(address);
    }
}
