namespace GaleLb.Storage;

/// <summary>Disk operations that are executed in order. The lists of a batch are reused after it is reported.</summary>
public sealed class DiskBatch
{
    private long _since;

    public List<DiskOperation> Operations { get; } = [];

    /// <summary>The next operation to execute. Those before it were done by an earlier attempt, which ran out of disk space.</summary>
    public int Next { get; set; }

    /// <summary>When the current operation began, by <see cref="Environment.TickCount64"/>.</summary>
    public long Since => Volatile.Read(ref _since);

    public void Begin() => Volatile.Write(ref _since, Environment.TickCount64);

    /// <summary>
    /// Executes the remaining operations and advances <see cref="Next"/>. Returns null when all are done, otherwise why it stopped.
    /// </summary>
    public StorageException? Execute(IDisk disk)
    {
        try
        {
            for (; Next < Operations.Count; Next++)
            {
                Begin();
                disk.Execute(Operations[Next]);
            }

            return null;
        }
        catch (StorageException failure)
        {
            return failure;
        }
    }
}
