using GaleLb.LoadBalancer.Access;
using GaleLb.LoadBalancer.Facts;
using GaleLb.LoadBalancer.FindingModel;
using GaleLb.LoadBalancer.Findings;
using GaleLb.LoadBalancer.Local;
using GaleLb.LoadBalancer.Paths;

namespace GaleLb.LoadBalancer.Hosting;

/// <summary>
/// What many parts of a replica need to know. Each fact has one writer. They exist before all modules, so that a module can read what a
/// later one writes.
/// </summary>
internal sealed class ReplicaFacts(StateStore store, TimeProvider time)
{
    /// <summary>The consensus engine writes it.</summary>
    public StateStore Store => store;

    public CatchUp CatchUp { get; } = new();

    public LoggedTokens Tokens => field ??= new(store, CatchUp);

    /// <summary>The REST API notes their use.</summary>
    public FormerAccesses FormerAccesses => field ??= new(store, CatchUp);

    public StopNotice Stop { get; } = new();

    public LatestFitness Fitness { get; } = new();

    public LatestPaths Paths { get; } = new();

    public LatestFindings Findings { get; } = new(time);

    /// <summary>Where <see cref="Findings"/> come from.</summary>
    public FindingSources Sources { get; } = new();
}
