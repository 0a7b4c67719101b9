using GaleLb.Configuration.Options;
using GaleLb.DataPlane.Connections;

namespace GaleLb.LoadBalancer.Records;

/// <param name="Waiting">Records that are in memory and not yet written.</param>
/// <param name="Lost">Records that have left the memory before they were written.</param>
internal readonly record struct OutputCounts(long Written, long Waiting, long Lost);

/// <summary>Writes the recent records to a sink, in their order. One thread writes; any thread can read the properties.</summary>
internal sealed class RecordWriter(RecentRecords recent, IRecordSink sink, RecordFormat format) : IDisposable
{
    /// <summary>PIPE_BUF: the kernel does not mix a write of this size with the replica's messages.</summary>
    private const int WriteBytesMax = 4096;
    private const int BatchRecords = 64;

    /// <summary>Guards the counts. It is not held during a write.</summary>
    private readonly Lock _gate = new();
    private readonly ConnectionRecord[] _batch = new ConnectionRecord[BatchRecords];
    private byte[]? _buffer;
    private ReadOnlyMemory<byte> _unwritten;
    private long _position, _written, _skipped;
    private volatile string? _failure;

    public string SinkName => sink.Name;

    /// <summary>Why the last write has failed; null if it has not.</summary>
    public string? Failure => _failure;

    public OutputCounts Counts
    {
        get
        {
            lock (_gate)
            {
                long lost = _skipped + Math.Max(0, recent.First - _position);
                return new OutputCounts(_written, recent.End - _written - lost, lost);
            }
        }
    }

    /// <summary>Writes until no record waits or the sink fails. The next call continues at the same byte.</summary>
    public void Flush()
    {
        try
        {
            while (!_unwritten.IsEmpty || FormatBatch())
            {
                ReadOnlySpan<byte> lines = _unwritten.Span[..Math.Min(WriteBytesMax, _unwritten.Length)];
                int taken = sink.Write(lines[..(lines.LastIndexOf((byte)'\n') + 1)]);
                (_unwritten, _failure) = (_unwritten[taken..], null);
                lock (_gate)
                    _written += lines[..taken].Count((byte)'\n');
            }
        }
        catch (IOException error)
        {
            _failure = error.Message;
        }
    }

    public void Dispose() => sink.Dispose();

    private bool FormatBatch()
    {
        int count, length = 0;
        lock (_gate)
        {
            count = recent.Read(ref _position, _batch, out long skipped);
            _skipped += skipped;
        }
        _buffer ??= new byte[BatchRecords * RecordLine.BytesMax];
        foreach (ref readonly ConnectionRecord record in _batch.AsSpan(0, count))
            length += RecordLine.Write(record, format, _buffer.AsSpan(length));
        _unwritten = _buffer.AsMemory(0, length);
        return count > 0;
    }
}
