using GaleLb.Consensus;
using GaleLb.LoadBalancer.Facts;

namespace GaleLb.LoadBalancer.Forwarding;

/// <summary>
/// Decides whether this replica is ready for clients: the packet programs are attached, and the kernel's table contains
/// everything that was committed when this replica first found a leader. Losing the quorum later does not change that, since
/// forwarding continues.
/// </summary>
internal sealed class Readiness(bool forwards, CatchUp catchUp)
{
    private bool _reached;

    /// <summary>Checks whether the kernel's table has caught up. Called after every change of the table.</summary>
    public void NoteTable(TableView table)
    {
        if (catchUp.Index is { } target && table.InKernel && table.Index >= target)
            _reached = true;
    }

    /// <summary>Returns null if this replica is ready, otherwise the reason why not.</summary>
    public string? Missing(BootstrapStatus bootstrap, bool attached)
    {
        if (forwards && !attached)
            return "the packet programs are not attached";
        if (_reached)
            return null;
        if (bootstrap.Waiting)
            return bootstrap.Reason;
        return catchUp.Index is { } target
            ? $"the table of index {target} is not in the kernel yet"
            : "since the start, no leader has confirmed the committed index";
    }
}
