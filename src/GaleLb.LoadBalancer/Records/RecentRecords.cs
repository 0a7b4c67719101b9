using GaleLb.DataPlane.Connections;

namespace GaleLb.LoadBalancer.Records;

/// <summary>
/// The newest records of this replica, numbered from 0. Each reader has its own position, so none can hold up new records. It takes no
/// memory before the first record.
/// </summary>
internal sealed class RecentRecords(int capacity, TimeProvider time)
{
    private readonly Lock _gate = new();
    private readonly DateTimeOffset _createdAt = time.GetUtcNow();
    private (ConnectionRecord Record, long AddedAt)[]? _ring;
    private long _end;

    /// <summary>The number of the next record.</summary>
    public long End => Volatile.Read(ref _end);

    /// <summary>The number of the oldest record.</summary>
    public long First => Math.Max(0, End - capacity);

    /// <summary>The time after which all added records are still here.</summary>
    public DateTimeOffset Since
    {
        get
        {
            lock (_gate)
                return First == 0 ? _createdAt : new DateTimeOffset(_ring![First % capacity].AddedAt, TimeSpan.Zero);
        }
    }

    public void Add(ReadOnlySpan<ConnectionRecord> records)
    {
        long now = time.GetUtcNow().UtcTicks;
        lock (_gate)
        {
            _ring ??= new (ConnectionRecord, long)[capacity];
            foreach (ref readonly ConnectionRecord record in records)
                _ring[_end++ % capacity] = (record, now);
        }
    }

    /// <summary>Copies the records from a position on, and advances it. Returns how many it has copied.</summary>
    /// <param name="skipped">How many records after the position were already replaced.</param>
    public int Read(ref long position, Span<ConnectionRecord> records, out long skipped)
    {
        lock (_gate)
        {
            skipped = Math.Max(0, First - position);
            position += skipped;
            int count = (int)Math.Min(records.Length, _end - position);
            for (int i = 0; i < count; i++)
                records[i] = _ring![position++ % capacity].Record;
            return count;
        }
    }
}
