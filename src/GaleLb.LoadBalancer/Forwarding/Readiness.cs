using GaleLb.Consensus;
using GaleLb.State.Log;

namespace GaleLb.LoadBalancer.Forwarding;

/// <summary>
/// Decides whether this replica is ready for clients: the packet programs are attached, and the kernel's table contains
/// everything that was committed when this replica first found a leader. Losing the quorum later does not change that, since
/// forwarding continues.
/// </summary>
internal sealed class Readiness(bool forwards)
{
    private LogIndex? _target;
    private bool _reached;

    /// <summary>Sets the index that was committed when this replica first found a leader. Later calls are ignored.</summary>
    public void CaughtUp(LogIndex index) => _target ??= index;

    /// <summary>Checks whether the kernel's table has reached that index. Called after every change of the table.</summary>
    public void Follow(TableView table)
    {
        if (_target is { } target && table.InKernel && table.Index >= target)
            _reached = true;
    }

    /// <summary>Returns null if this replica is ready, otherwise the reason why not.</summary>
    /// <param name="obstacle">Why no packet reaches a node although the programs are attached; null if there is no such reason.</param>
    public string? Missing(BootstrapStatus bootstrap, bool attached, string? obstacle)
    {
        if (forwards && !attached)
            return "the packet programs are not attached";
        if (obstacle is not null)
            return obstacle;
        if (_reached)
            return null;
        if (bootstrap.Waiting)
            return bootstrap.Reason;
        return _target is { } target
            ? $"the table of index {target} is not in the kernel yet"
            : "since the start, no leader has confirmed the committed index";
    }
}
