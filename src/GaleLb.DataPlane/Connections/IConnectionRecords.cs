namespace GaleLb.DataPlane.Connections;

/// <summary>
/// The records of services that log their connections. They wait in a buffer of the kernel, also while no process runs. Nothing wakes the
/// reader, so it should poll about every 100 ms. All members are thread-safe.
/// </summary>
public interface IConnectionRecords
{
    /// <summary>The records that are missing, since the packet programs were first attached.</summary>
    LostRecords Lost { get; }

    /// <summary>
    /// Takes waiting records, without allocations. Returns how many; fewer than fit if no more are waiting. Returns 0 before the first
    /// table, which has the names, and after the data plane was disposed of.
    /// </summary>
    int Read(Span<ConnectionRecord> records);
}

/// <param name="BufferFull">Records for which the kernel had no room.</param>
/// <param name="Flood">Records of refusals and incomplete handshakes that were left out because there were too many.</param>
public readonly record struct LostRecords(ulong BufferFull, ulong Flood);
