using System.Buffers.Text;
using System.Collections.Frozen;
using System.Text;
using System.Text.Json;
using GaleLb.Configuration.Options;
using GaleLb.DataPlane.Connections;
using GaleLb.DataPlane.Flows;
using GaleLb.DataPlane.Layout;
using GaleLb.State.Forwarding;

namespace GaleLb.LoadBalancer.Records;

/// <summary>Formats a record as one line. No value needs escapes: <see cref="State.NameRules"/> allows no spaces or quotes.</summary>
internal ref struct RecordLine
{
    public const int BytesMax = 1536;

    private static readonly FrozenDictionary<ConnectionEnd, string> Ends = WordsOf<ConnectionEnd>();
    private static readonly FrozenDictionary<ConnectionReason, string> Reasons = WordsOf<ConnectionReason>();

    private readonly Span<byte> _line;
    private readonly bool _isJson;
    private int _length;

    private RecordLine(Span<byte> line, bool isJson)
    {
        _line = line;
        _isJson = isJson;
    }

    /// <summary>Returns the length of the line with its line feed.</summary>
    /// <param name="destination">Has at least <see cref="BytesMax"/> bytes.</param>
    public static int Write(in ConnectionRecord record, RecordFormat format, Span<byte> destination)
    {
        RecordLine line = new(destination, format == RecordFormat.Json);
        line.Append(line._isJson ? "{\"start\":"u8 : "start="u8);
        line.AppendTime(record.Start);
        line.AppendKey("duration_ms"u8);
        line.AppendNumber((long)record.Duration.TotalMilliseconds);
        line.AppendField("protocol"u8, record.Protocol == Protocol.Udp ? "udp" : "tcp");
        line.AppendField("client"u8, record.ClientAddress, record.ClientPort);
        line.AppendField("service"u8, record.Service);
        line.AppendField("service_address"u8, record.ServiceAddress, record.ServicePort);
        line.AppendField("node"u8, record.Node);
        line.AppendOptional("node_address"u8, record.NodeAddress, record.NodePort);
        line.AppendOptional("source"u8, record.SourceAddress, record.SourcePort);
        line.AppendField("end"u8, WordOf(record.End, Ends));
        line.AppendField("reason"u8, record.Reason == ConnectionReason.None ? null : WordOf(record.Reason, Reasons));
        line.Append(line._isJson ? "}\n"u8 : "\n"u8);
        return line._length;
    }

    private static FrozenDictionary<T, string> WordsOf<T>()
        where T : struct, Enum =>
        Enum.GetValues<T>().ToFrozenDictionary(value => value, value => JsonNamingPolicy.SnakeCaseLower.ConvertName(value.ToString()));

    /// <summary>The programs of another release can leave unknown values in the kernel's buffer. They appear as numbers.</summary>
    private static string WordOf<T>(T value, FrozenDictionary<T, string> words)
        where T : struct, Enum => words.TryGetValue(value, out string? word) ? word : value.ToString();

    private void AppendField(ReadOnlySpan<byte> key, string? word)
    {
        AppendKey(key);
        if (word is null)
        {
            Append(_isJson ? "null"u8 : "-"u8);
            return;
        }
        AppendQuote();
        _length += Encoding.UTF8.GetBytes(word, _line[_length..]);
        AppendQuote();
    }

    private void AppendField(ReadOnlySpan<byte> key, GaleAddress address, ushort port)
    {
        AppendKey(key);
        AppendQuote();
        if (address.IsIPv4)
        {
            for (int shift = 24; shift >= 0; shift -= 8)
            {
                AppendNumber((address.Word[3].Host >> shift) & 0xFF);
                Append(shift > 0 ? "."u8 : ":"u8);
            }
        }
        else
        {
            Append("["u8);
            address.ToIPAddress().TryFormat(_line[_length..], out int written);
            _length += written;
            Append("]:"u8);
        }
        AppendNumber(port);
        AppendQuote();
    }

    private void AppendOptional(ReadOnlySpan<byte> key, GaleAddress address, ushort port)
    {
        if (address.IsZero)
            AppendField(key, null);
        else
            AppendField(key, address, port);
    }

    private void AppendTime(DateTimeOffset time)
    {
        AppendQuote();
        // The round-trip format is much faster than a custom one. Its digits below a millisecond are cut off.
        Utf8Formatter.TryFormat(time.UtcDateTime, _line[_length..], out _, 'O');
        _length += "yyyy-MM-ddTHH:mm:ss.fff".Length;
        Append("Z"u8);
        AppendQuote();
    }

    private void AppendKey(ReadOnlySpan<byte> key)
    {
        Append(_isJson ? ",\""u8 : " "u8);
        Append(key);
        Append(_isJson ? "\":"u8 : "="u8);
    }

    private void AppendNumber(long number)
    {
        Utf8Formatter.TryFormat(number, _line[_length..], out int written);
        _length += written;
    }

    private void AppendQuote() => Append(_isJson ? "\""u8 : []);

    private void Append(ReadOnlySpan<byte> bytes)
    {
        bytes.CopyTo(_line[_length..]);
        _length += bytes.Length;
    }
}
