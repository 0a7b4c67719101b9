namespace GaleLb.State.Services;

/// <summary>How far the change of a check or port has got. The values are part of the format of snapshots.</summary>
public enum ChangeStage : byte
{
    /// <summary>The nodes are checked in the new way for the first time.</summary>
    Checking = 0,

    /// <summary>None has passed. The former check decides about the nodes, and the new one runs on trial.</summary>
    Held = 1,

    /// <summary>A node may pass now, so all are checked in the new way again.</summary>
    Retrying = 2,
}

/// <summary>The check that a changed service keeps, with its former port, as long as no node passes the new ones.</summary>
/// <param name="Check">Null for the default.</param>
public sealed record FormerCheck(ServiceCheck? Check, ChangeStage Stage);
