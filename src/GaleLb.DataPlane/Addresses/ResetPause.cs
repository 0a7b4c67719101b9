using GaleLb.DataPlane.Maps;

namespace GaleLb.DataPlane.Addresses;

/// <summary>
/// Lets the packet programs drop segments without a flow for some seconds, so that clients repeat them. Otherwise they would be refused.
/// Thread-safe.
/// </summary>
internal sealed class ResetPause(KernelMaps maps)
{
    /// <summary>
    /// After an address has come here, or routers have spread connections anew, the last copies may still be on their way. After a crash,
    /// they come from the next process of that machine.
    /// </summary>
    private static readonly TimeSpan Length = TimeSpan.FromSeconds(5);

    private readonly Lock _gate = new();
    private TimeSpan? _since;

    /// <summary>Begins the pause, or lets its time begin again.</summary>
    public void Begin(TimeSpan now)
    {
        lock (_gate)
        {
            if (_since is null)
                maps.ExpectFlows(true);
            _since = now;
        }
    }

    public void EndIfDue(TimeSpan now)
    {
        lock (_gate)
        {
            if (!(now >= _since + Length))
                return;
            maps.ExpectFlows(false);
            _since = null;
        }
    }
}
