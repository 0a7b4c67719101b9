using System.Collections.Immutable;
using System.Net;
using System.Runtime.InteropServices;
using GaleLb.State.Log;
using GaleLb.State.Texts;

namespace GaleLb.State.Formats;

/// <summary>
/// Writes or reads the fields of a record, in the order of the calls. When it writes, each method returns the value that it gets. When it
/// reads, it ignores the value and returns the stored one. So one expression describes a record in both directions.
/// </summary>
internal ref struct FieldCodec
{
    private readonly CanonicalWriter? _writer;
    private CanonicalReader _reader;

    public FieldCodec(CanonicalWriter writer, uint stateVersion)
    {
        _writer = writer;
        StateVersion = stateVersion;
    }

    public FieldCodec(CanonicalReader reader, uint stateVersion)
    {
        _reader = reader;
        StateVersion = stateVersion;
    }

    public delegate T Element<T>(scoped ref FieldCodec codec, T? value);

    public readonly bool IsWriting => _writer is not null;

    /// <summary>
    /// The version of the state. Features of later versions are rejected with the same message as by programs that do not know them,
    /// because both read the same log.
    /// </summary>
    public uint StateVersion { get; set; }

    /// <summary>Set for a command that was encoded before the cluster had <see cref="StateVersions.TaggedFields"/>.</summary>
    public bool IsFormerCommand { get; set; }

    /// <summary>Whether services, nodes and settings have the encoding of <see cref="TaggedFormat"/>.</summary>
    public readonly bool IsTagged => StateVersion >= StateVersions.TaggedFields && !IsFormerCommand;

    /// <summary>If it is set, writing notes in <see cref="LaterKey"/> the first key that needs a later state version.</summary>
    public uint? KeyVersionMax { get; init; }

    public string? LaterKey { get; set; }

    /// <summary>Read in place of each log index but zero; null to read them as they are.</summary>
    public LogIndex? IndexInstead { get; init; }

    /// <summary>Added to each replicated time that is read.</summary>
    public long TimeShiftMs { get; init; }

    /// <summary>The error that was found last; null if there was none.</summary>
    public readonly StateText? Error => _reader.Error;

    public byte U8(byte? value) => _writer?.U8(value!.Value) ?? _reader.U8();
    public bool Bool(bool? value) => _writer?.Bool(value!.Value) ?? _reader.Bool();
    public ushort U16(ushort? value) => _writer?.U16(value!.Value) ?? _reader.U16();
    public uint U32(uint? value) => _writer?.U32(value!.Value) ?? _reader.U32();
    public int I32(int? value) => _writer?.I32(value!.Value) ?? _reader.I32();
    public ulong U64(ulong? value) => _writer?.U64(value!.Value) ?? _reader.U64();
    public long I64(long? value) => _writer?.I64(value!.Value) ?? _reader.I64();
    public long Varint(long? value) => _writer?.Varint(value!.Value) ?? _reader.Varint();
    public string Text(string? value) => _writer?.Text(value!) ?? _reader.Text();
    public IPAddress Address(IPAddress? value) => _writer?.Address(value!) ?? _reader.Address();

    public ushort? OptionalU16(ushort? value) => Bool(value is not null) ? U16(value) : null;
    public long? OptionalI64(long? value) => Bool(value is not null) ? I64(value) : null;
    public string? OptionalText(string? value) => Bool(value is not null) ? Text(value) : null;
    public IPAddress? OptionalAddress(IPAddress? value) => Bool(value is not null) ? Address(value) : null;

    /// <summary>An enum without gaps. Values above <paramref name="max"/> are rejected.</summary>
    public byte Choice(byte? value, byte max, StateText what)
    {
        byte found = U8(value);
        return found <= max ? found : throw Bad(new(TextCode.OutOfRange, what, max, found));
    }

    /// <summary>The length of a list whose elements have at least <paramref name="elementBytesMin"/> bytes each.</summary>
    public int Count(int? value, int countMax, int elementBytesMin) =>
        _writer?.Count(value!.Value) ?? _reader.Count(countMax, elementBytesMin);

    public ImmutableArray<string> Texts(ImmutableArray<string>? values, int countMax) =>
        List(values, countMax, elementBytesMin: 2, static (scoped ref codec, text) => codec.Text(text));

    public ImmutableArray<T> List<T>(ImmutableArray<T>? values, int countMax, int elementBytesMin, Element<T> element)
    {
        T[] elements = new T[Count(values?.Length, countMax, elementBytesMin)];
        for (int i = 0; i < elements.Length; i++)
            elements[i] = element(ref this, values is null ? default : values.Value[i]);
        return ImmutableCollectionsMarshal.AsImmutableArray(elements);
    }

    /// <summary>A list of thousands of elements, which the state changes one by one.</summary>
    public ImmutableList<T> Sequence<T>(ImmutableList<T>? values, int countMax, int elementBytesMin, Element<T> element)
    {
        int count = Count(values?.Count, countMax, elementBytesMin);
        if (values is not null)
        {
            foreach (T value in values)
                element(ref this, value);
            return values;
        }

        ImmutableList<T>.Builder elements = ImmutableList.CreateBuilder<T>();
        for (int i = 0; i < count; i++)
            elements.Add(element(ref this, default));
        return elements.ToImmutable();
    }

    /// <summary>A map as a list in the order of its keys, so that it has only one valid encoding.</summary>
    public ImmutableSortedDictionary<TKey, T> Map<TKey, T>(
        ImmutableSortedDictionary<TKey, T>? values, int countMax, int elementBytesMin, Element<T> element, Func<T, TKey> keyOf,
        IComparer<TKey>? comparer = null)
        where TKey : notnull
    {
        int count = Count(values?.Count, countMax, elementBytesMin);
        if (values is not null)
        {
            foreach (T value in values.Values)
                element(ref this, value);
            return values;
        }

        ImmutableSortedDictionary<TKey, T>.Builder elements = ImmutableSortedDictionary.CreateBuilder<TKey, T>(comparer);
        TKey? last = default;
        for (int i = 0; i < count; i++)
        {
            T read = element(ref this, default);
            TKey key = keyOf(read);
            if (i > 0 && elements.KeyComparer.Compare(last!, key) >= 0)
                throw Bad($"'{key}' is out of order");
            last = key;
            elements.Add(key, read);
        }

        return elements.ToImmutable();
    }

    /// <summary>Checks that nothing is left to read.</summary>
    public void End()
    {
        if (_writer is null)
            _reader.End();
    }

    public InvalidDataException Bad(StateText what) => _reader.Bad(what);
}
