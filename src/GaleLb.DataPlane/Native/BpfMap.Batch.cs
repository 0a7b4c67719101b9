namespace GaleLb.DataPlane.Native;

/// <summary>Operations on many elements at once (since kernel 5.6).</summary>
public sealed partial class BpfMap
{
    /// <summary>Inserts or replaces many elements. They become visible one after the other.</summary>
    public unsafe void UpdateBatch<TKey, TValue>(ReadOnlySpan<TKey> keys, ReadOnlySpan<TValue> values)
        where TKey : unmanaged
        where TValue : unmanaged
    {
        CheckSizes(sizeof(TKey), sizeof(TValue), UserValueSize);
        if (values.Length != keys.Length)
            throw new ArgumentException($"{keys.Length} keys, {values.Length} values", nameof(values));
        if (keys.IsEmpty)
            return;
        MapBatchOpts opts = new() { Size = (nuint)sizeof(MapBatchOpts) };
        uint count = (uint)keys.Length;
        fixed (TKey* k = keys)
        fixed (TValue* v = values)
            BpfException.ThrowIfNegative(LibBpf.bpf_map_update_batch(Fd, k, v, &count, &opts), $"update {keys.Length} in {Info.Name}");
    }

    /// <summary>Deletes many elements and skips missing ones. Returns the number of deleted elements.</summary>
    public unsafe int DeleteBatch<TKey>(ReadOnlySpan<TKey> keys)
        where TKey : unmanaged
    {
        CheckSizes(sizeof(TKey), UserValueSize, UserValueSize);
        MapBatchOpts opts = new() { Size = (nuint)sizeof(MapBatchOpts) };
        int deleted = 0;
        fixed (TKey* k = keys)
        {
            int at = 0;
            while (at < keys.Length)
            {
                uint count = (uint)(keys.Length - at);
                int result = LibBpf.bpf_map_delete_batch(Fd, k + at, &count, &opts);
                if (result >= 0)
                {
                    deleted += (int)count;
                    break;
                }

                // The kernel stops at a missing key and returns how many elements it deleted before.
                if (result != -Errno.ENOENT)
                    BpfException.ThrowIfNegative(result, $"delete {keys.Length} from {Info.Name}");
                deleted += (int)count;
                at += (int)count + 1;
            }
        }

        return deleted;
    }

    /// <summary>
    /// Reads up to <c>keys.Length</c> elements from the position of <paramref name="cursor"/> and advances it. If the map changes
    /// meanwhile, elements may be missed or returned twice.
    /// </summary>
    /// <param name="cursor">Opaque; begin with a new one.</param>
    /// <returns>The number of elements read. <see cref="BpfBatchCursor.AtEnd"/> is true after the last one.</returns>
    public unsafe int LookUpBatch<TKey, TValue>(BpfBatchCursor cursor, Span<TKey> keys, Span<TValue> values)
        where TKey : unmanaged
        where TValue : unmanaged
    {
        CheckSizes(sizeof(TKey), sizeof(TValue), UserValueSize);
        if (values.Length != keys.Length)
            throw new ArgumentException($"{keys.Length} keys, {values.Length} values", nameof(values));
        if (cursor.AtEnd || keys.IsEmpty)
            return 0;

        MapBatchOpts opts = new() { Size = (nuint)sizeof(MapBatchOpts) };
        cursor.EnsureSize(Math.Max(Info.KeySize, sizeof(uint)));
        uint count = (uint)keys.Length;
        int result;
        fixed (byte* position = cursor.Position)
        fixed (TKey* k = keys)
        fixed (TValue* v = values)
            result = LibBpf.bpf_map_lookup_batch(Fd, cursor.Started ? position : null, position, k, v, &count, &opts);

        cursor.Started = true;
        if (result == -Errno.ENOENT)
        {
            cursor.AtEnd = true;
            return (int)count;
        }

        BpfException.ThrowIfNegative(result, $"read a batch of {keys.Length} from {Info.Name}");
        return (int)count;
    }
}

/// <summary>The position of a batched read of a map.</summary>
public sealed class BpfBatchCursor
{
    internal byte[] Position { get; private set; } = [];

    internal bool Started { get; set; }

    /// <summary>True after the whole map has been read.</summary>
    public bool AtEnd { get; internal set; }

    internal void EnsureSize(int size)
    {
        if (Position.Length < size)
            Position = new byte[size];
    }
}
