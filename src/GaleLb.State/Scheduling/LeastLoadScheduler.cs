namespace GaleLb.State.Scheduling;

/// <summary>A Maglev ring in which slow nodes get a part of their weight. <c>LoadShares</c> on the leader decides which part.</summary>
public sealed class LeastLoadScheduler : SchedulerKind
{
    public override string Name => "least_load";

    public override string Help => "by weight, with fewer connections for busy nodes";

    public override uint StateVersionMin => StateVersions.LeastLoad;

    public override bool UsesLoad => true;
}
