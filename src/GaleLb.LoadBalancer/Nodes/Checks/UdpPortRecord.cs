namespace GaleLb.LoadBalancer.Nodes.Checks;

/// <summary>What the default check of a UDP service has found at the port of one node.</summary>
/// <param name="isInUse">Whether the node was in use when the check began.</param>
internal sealed class UdpPortRecord(bool isInUse)
{
    /// <summary>How many datagrams of clients the node had refused at the last check; null before the first one.</summary>
    private long? _refusedClients;

    /// <summary>Whether the node was in use when the check began, and its port has not been open since.</summary>
    public bool IsUnproven { get; private set; } = isInUse;

    /// <summary>Whether the last check has found a machine that lives, and does not refuse datagrams.</summary>
    public bool IsOpen { get; private set; }

    /// <summary>Whether the last check has found the port closed.</summary>
    public bool IsClosed { get; private set; }

    /// <summary>The refusal of the last check, if it has not counted; otherwise null.</summary>
    public string? IgnoredRefusal { get; private set; }

    /// <summary>Records a check that has passed without an error. That shows little if the machine gives no sign of life.</summary>
    public void NoteOpen(LifeRecord life) => (IsOpen, IsClosed, IgnoredRefusal, IsUnproven) = (!life.LacksSigns, false, null, false);

    /// <summary>Records any other check.</summary>
    public void NoteNotOpen(bool isClosed) => (IsOpen, IsClosed, IgnoredRefusal) = (false, isClosed, null);

    /// <summary>Records that the check is right about this port, because the node refuses clients too.</summary>
    public void Prove() => IsUnproven = false;

    public void IgnoreRefusal(string detail) => IgnoredRefusal = detail;

    /// <summary>Records the number of refused datagrams of clients. Returns whether it has grown since the last check.</summary>
    public bool TakeRefusedClients(long count)
    {
        (long? before, _refusedClients) = (_refusedClients, count);
        return count > before;
    }
}
