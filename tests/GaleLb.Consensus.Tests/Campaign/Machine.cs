namespace GaleLb.Consensus.Tests.Campaign;

/// <summary>A machine of a storm: its disk outlives the replica's process.</summary>
internal sealed class Machine(int number, MemoryDisk disk)
{
    public int Number => number;

    public MemoryDisk Disk { get; set; } = disk;

    /// <summary>The state machine of its last process; null in a run without the production state.</summary>
    public ListAndState? State { get; set; }

    /// <summary>The number of current faults that keep the replica from running. It runs when there are none.</summary>
    public int Stops { get; set; }

    /// <summary>The number of current faults that slow its disk down or fill it.</summary>
    public int DiskFaults { get; set; }

    public bool HadPowerFailure { get; set; }

    /// <summary>Whether the administrator wants it in the cluster.</summary>
    public bool IsMember { get; set; } = true;
}
