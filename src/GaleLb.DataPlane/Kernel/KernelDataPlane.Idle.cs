using GaleLb.DataPlane.Flows;

namespace GaleLb.DataPlane.Kernel;

/// <content>Connections whose idle timeout has passed.</content>
public sealed partial class KernelDataPlane
{
    public IIdleFlows Idle { get; }

    /// <summary>Tests stop it, so that old flows stay.</summary>
    internal FlowSweeper Sweeper => _sweeper;

    private IdleFlows FollowIdleFlows(uint sets)
    {
        IdleFlows idle = new(sets, OpenFlows, _ender, () => _copier?.Sources, _options.Timeouts.Established, _time)
        {
            Services = () => Volatile.Read(ref _table)?.Services ?? [],
            IsInherited = _programs.Former is not null,
        };
        _sweeper.FoundIdle = idle.Mark;
        return idle;
    }
}
