using System.Buffers;
using System.Text;
using System.Text.Unicode;

namespace GaleLb.Import;

/// <summary>Keeps bytes that are not UTF-8 in a text, as characters for private use, so that a check can send the same bytes.</summary>
internal static class FileBytes
{
    private const char Offset = '\uF700';

    public static char Of(byte value) => value < 0x80 ? (char)value : (char)(Offset + value);

    public static bool IsRaw(char c) => c - Offset is >= 0x80 and <= 0xFF;

    public static string Decode(ReadOnlySpan<byte> bytes)
    {
        char[] text = new char[bytes.Length];
        for (int length = 0; ;)
        {
            OperationStatus status = Utf8.ToUtf16(bytes, text.AsSpan(length), out int read, out int count, replaceInvalidSequences: false);
            length += count;
            if (status == OperationStatus.Done)
                return new string(text, 0, length);
            text[length++] = Of(bytes[read]);
            bytes = bytes[(read + 1)..];
        }
    }

    public static byte[] Encode(string text) =>
    [
        .. text.EnumerateRunes().SelectMany(
            rune => rune.IsBmp && IsRaw((char)rune.Value) ? [(byte)(rune.Value - Offset)] : Encoding.UTF8.GetBytes(rune.ToString())),
    ];

    /// <summary>Turns single bytes that form a letter together into that letter.</summary>
    public static string Combine(string text) => text.Any(IsRaw) ? Decode(Encode(text)) : text;
}
