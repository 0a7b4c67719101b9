using System.Buffers.Binary;
using System.Net;
using System.Text;
using GaleLb.State.Texts;

namespace GaleLb.State.Formats;

/// <summary>
/// Reads data written by <see cref="CanonicalWriter"/>. For other data, throws an <see cref="InvalidDataException"/> with the format, the
/// offset and what was expected.
/// </summary>
internal ref struct CanonicalReader(string format, ReadOnlySpan<byte> bytes)
{
    public const int TextBytesMax = 4096;

    private static readonly UTF8Encoding StrictUtf8 = new(encoderShouldEmitUTF8Identifier: false, throwOnInvalidBytes: true);

    private readonly ReadOnlySpan<byte> _bytes = bytes;
    private int _offset;

    /// <summary>The error that was found last; null if there was none.</summary>
    public StateText? Error { get; private set; }

    public byte U8() => Take(1, TextCode.Byte)[0];
    public ushort U16() => BinaryPrimitives.ReadUInt16LittleEndian(Take(2, TextCode.Number16));
    public uint U32() => BinaryPrimitives.ReadUInt32LittleEndian(Take(4, TextCode.Number32));
    public int I32() => BinaryPrimitives.ReadInt32LittleEndian(Take(4, TextCode.Number32));
    public ulong U64() => BinaryPrimitives.ReadUInt64LittleEndian(Take(8, TextCode.Number64));
    public long I64() => BinaryPrimitives.ReadInt64LittleEndian(Take(8, TextCode.Number64));

    public long Varint()
    {
        long value = 0;
        for (int shift = 0; ; shift += 7)
        {
            byte part = U8();
            bool isPadding = part == 0 && shift > 0, overflows = shift == 63 && part > 1;
            if (isPadding || overflows)
                throw Bad(TextCode.BadVarint);
            value |= (long)(part & 0x7F) << shift;
            if (part < 0x80)
                return value;
        }
    }

    public bool Bool() => U8() switch
    {
        0 => false,
        1 => true,
        byte other => throw Bad(new(TextCode.BadBoolean, other)),
    };

    /// <summary>Reads the length of a list whose elements have at least <paramref name="elementBytesMin"/> bytes each.</summary>
    public int Count(int countMax, int elementBytesMin)
    {
        uint count = U32();
        if (count > countMax)
            throw Bad(new(TextCode.ListTooLong, countMax, count));
        if ((long)count * elementBytesMin > _bytes.Length - _offset)
            throw Bad(new(TextCode.ListCut, count, _bytes.Length - _offset));
        return (int)count;
    }

    public string Text()
    {
        int length = U16();
        if (length > TextBytesMax)
            throw Bad(new(TextCode.TextTooLong, TextBytesMax, length));
        ReadOnlySpan<byte> text = Take(length, TextCode.Text);
        try
        {
            return StrictUtf8.GetString(text);
        }
        catch (DecoderFallbackException)
        {
            throw Bad(TextCode.NotUtf8);
        }
    }

    public IPAddress Address() => U8() switch
    {
        4 => new IPAddress(Take(4, TextCode.IPv4Address)),
        6 => new IPAddress(Take(16, TextCode.IPv6Address)),
        byte other => throw Bad(new(TextCode.BadAddressFamily, other)),
    };

    public void End()
    {
        if (_offset != _bytes.Length)
            throw Bad(new(TextCode.BytesLeft, _bytes.Length - _offset));
    }

    /// <summary>Returns the exception for an error at the current offset.</summary>
    /// <param name="what">What was expected. Errors in commands are part of the state, so they need a code.</param>
    public InvalidDataException Bad(StateText what)
    {
        Error = new StateText(TextCode.Undecodable, format, _offset, what);
        return new InvalidDataException(Error.ToString());
    }

    private ReadOnlySpan<byte> Take(int count, TextCode what)
    {
        if (_bytes.Length - _offset < count)
            throw Bad(new(TextCode.BytesEnd, what));
        ReadOnlySpan<byte> span = _bytes.Slice(_offset, count);
        _offset += count;
        return span;
    }
}
