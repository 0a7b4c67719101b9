using System.Buffers.Binary;
using System.Net;
using System.Net.Sockets;
using System.Text;

namespace GaleLb.State.Formats;

/// <summary>
/// Writes the only valid encoding of a value: little-endian integers, UTF-8 text, and lists after their length.
/// <see cref="CanonicalReader"/> accepts nothing else.
/// </summary>
internal sealed class CanonicalWriter(int capacity = 256)
{
    private static readonly UTF8Encoding StrictUtf8 = new(encoderShouldEmitUTF8Identifier: false, throwOnInvalidBytes: true);

    private const int Utf8BytesPerCharMax = 3;
    private byte[] _buffer = new byte[capacity];
    private int _length;

    public ReadOnlySpan<byte> Written => _buffer.AsSpan(0, _length);
    public byte[] ToArray() => Written.ToArray();

    public byte U8(byte value) => Take(1)[0] = value;

    public bool Bool(bool value)
    {
        U8(value ? (byte)1 : (byte)0);
        return value;
    }

    public ushort U16(ushort value)
    {
        BinaryPrimitives.WriteUInt16LittleEndian(Take(2), value);
        return value;
    }

    public uint U32(uint value)
    {
        BinaryPrimitives.WriteUInt32LittleEndian(Take(4), value);
        return value;
    }

    public ulong U64(ulong value)
    {
        BinaryPrimitives.WriteUInt64LittleEndian(Take(8), value);
        return value;
    }

    /// <summary>Writes seven bits a byte, the lowest first. The highest bit says that another byte follows (LEB128).</summary>
    public long Varint(long value)
    {
        ulong rest = (ulong)value;
        for (; rest >= 0x80; rest >>= 7)
            U8((byte)(rest | 0x80));
        U8((byte)rest);
        return value;
    }

    public int I32(int value) => (int)U32((uint)value);
    public long I64(long value) => (long)U64((ulong)value);
    public int Count(int value) => I32(value);
    public void Bytes(ReadOnlySpan<byte> value) => value.CopyTo(Take(value.Length));

    /// <summary>
    /// Truncates a message to the length that <see cref="Text"/> accepts. Messages can contain names of any length from requests.
    /// </summary>
    public static string Fit(string text)
    {
        if (StrictUtf8.GetByteCount(text) <= CanonicalReader.TextBytesMax)
            return text;
        int length = (CanonicalReader.TextBytesMax / Utf8BytesPerCharMax) - 1;
        if (char.IsHighSurrogate(text[length - 1]))
            length--;
        return string.Concat(text.AsSpan(0, length), "…");
    }

    /// <exception cref="ArgumentException">The text is longer than <see cref="CanonicalReader.TextBytesMax"/>, or not valid
    /// Unicode.</exception>
    public string Text(string value)
    {
        int length = StrictUtf8.GetByteCount(value);
        if (length > CanonicalReader.TextBytesMax)
        {
            throw new ArgumentException(
                $"A text of {length} bytes is longer than the {CanonicalReader.TextBytesMax} that fit.", nameof(value));
        }

        U16((ushort)length);
        StrictUtf8.GetBytes(value, Take(length));
        return value;
    }

    public IPAddress Address(IPAddress value)
    {
        bool v4 = value.AddressFamily == AddressFamily.InterNetwork;
        U8(v4 ? (byte)4 : (byte)6);
        value.TryWriteBytes(Take(v4 ? 4 : 16), out _);
        return value;
    }

    public void OptionalAddress(IPAddress? value)
    {
        Bool(value is not null);
        if (value is not null)
            Address(value);
    }

    private Span<byte> Take(int count)
    {
        if (_buffer.Length - _length < count)
            Array.Resize(ref _buffer, Math.Max(_buffer.Length * 2, _length + count));
        Span<byte> span = _buffer.AsSpan(_length, count);
        _length += count;
        return span;
    }
}
