namespace GaleLb.Storage;

/// <summary>Disk operations that are executed in order. The lists of a batch are reused after it is reported.</summary>
public sealed class DiskBatch
{
    public List<DiskOperation> Operations { get; } = [];

    /// <summary>The next operation to execute. Those before it were done by an earlier attempt, which ran out of disk space.</summary>
    public int Next { get; set; }

    /// <summary>
    /// Executes the remaining operations and advances <see cref="Next"/>. Returns null when all are done, otherwise why it stopped.
    /// </summary>
    /// <param name="beginning">Called before each operation.</param>
    public StorageException? Execute(IDisk disk, Action? beginning = null)
    {
        try
        {
            for (; Next < Operations.Count; Next++)
            {
                beginning?.Invoke();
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
