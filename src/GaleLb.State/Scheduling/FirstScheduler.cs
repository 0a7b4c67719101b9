using GaleLb.State.Services;

namespace GaleLb.State.Scheduling;

/// <summary>A ring with one node, which <see cref="NodeChoice"/> selects.</summary>
public sealed class FirstScheduler : SchedulerKind
{
    /// <summary>How long a replica opens connections to the chosen node after it last had the cluster's newest table.</summary>
    public static readonly TimeSpan Lease = TimeSpan.FromSeconds(5);

    public override string Name => "first";

    public override string Help => "all to the first node of the list that can take them";

    public override uint StateVersionMin => StateVersions.ServicePolicy;

    internal override bool AllowsPerDatagram => false;

    private protected override (string Field, string Message)? CheckKeys(ServiceDefinition service)
    {
        const string reason = "the scheduler \"first\" gives all connections to one node";
        if (service.Nodes.Items.FirstOrDefault(node => node.Weight > 0) is { } weighted)
            return ("nodes", $"{reason}; expected no weight for '{weighted.Name}', or 0");
        if (service.SlowStartMs != 0)
            return ("slow_start", $"{reason}; expected another scheduler, or nothing");
        if (service.MinNodes != 1)
            return ("min_nodes", $"{reason}; expected another scheduler, or nothing");
        return service.Persistence.TimeMs != 0
            ? ("persistence", "the scheduler \"first\" gives all clients to one node; expected another scheduler, or nothing")
            : null;
    }
}
