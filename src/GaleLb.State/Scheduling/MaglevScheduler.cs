namespace GaleLb.State.Scheduling;

/// <summary>A Maglev ring with the configured weights.</summary>
public sealed class MaglevScheduler : SchedulerKind
{
    public override string Name => "maglev";

    public override string Help => "by weight";

    public override uint StateVersionMin => 1;
}
