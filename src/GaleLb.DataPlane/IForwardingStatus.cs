namespace GaleLb.DataPlane;

/// <summary>Reports whether this replica can forward. Thread-safe.</summary>
public interface IForwardingStatus
{
    /// <summary>Describes the programs, interfaces, next hops and warnings. It waits while a table is applied.</summary>
    DataPlaneStatus Status { get; }

    /// <summary>Says as <see cref="Status"/> does whether all programs are attached, but never waits for a table.</summary>
    bool IsAttached { get; }

    /// <summary>Why this replica cannot forward in L2 mode; null if it can.</summary>
    string? L2Obstacle { get; }

    /// <summary>
    /// Completes with an error message if only a restart can restore forwarding of all packets. Attached programs continue.
    /// </summary>
    Task<string> Fatal { get; }
}
