using System.Runtime.CompilerServices;
using GaleLb.State.Log;

namespace GaleLb.LoadBalancer.Facts;

/// <summary>
/// Says whether this process has applied the log as far as it was committed at the start. Until then, its state may be old, and must
/// not replace the kernel's table, decide alone about a token or judge a node. Only ReplicaStatusMonitor publishes it.
/// </summary>
internal sealed class CatchUp
{
    private volatile StrongBox<LogIndex?> _index = new();

    /// <summary>The entry that was committed when this process first reached a leader; null until that is applied.</summary>
    public LogIndex? Index => _index.Value;

    public bool IsDone => Index is not null;

    public void Publish(LogIndex? index) => _index = new(index);
}
