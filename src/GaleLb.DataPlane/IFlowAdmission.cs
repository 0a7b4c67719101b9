namespace GaleLb.DataPlane;

/// <summary>Controls whether this replica accepts new connections. Thread-safe.</summary>
public interface IFlowAdmission
{
    /// <summary>False while new connections are refused, because of <see cref="RefuseNewFlows"/> or dead_man.</summary>
    bool TakesNewFlows { get; }

    /// <summary>Reports that the control plane works, which restarts the timeout of dead_man. Does nothing if dead_man is off.</summary>
    void ConfirmControl();

    /// <summary>Lets services with one writer open connections for this time from now on; null for no limit.</summary>
    void AdmitWriters(TimeSpan? time);

    /// <summary>Refuses new connections or accepts them again. Established ones continue.</summary>
    void RefuseNewFlows(bool on);
}
