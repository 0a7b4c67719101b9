using GaleLb.Decisions.Leases;
using GaleLb.State;

namespace GaleLb.LoadBalancer.Paths;

/// <summary>All that one round of the <see cref="PathWatcher"/> knows.</summary>
/// <param name="Samples">See <see cref="PathSamples"/>.</param>
/// <param name="Others">The other replicas that can be reached.</param>
internal sealed record PathRound(
    ClusterState State, PathTable Table, TrafficRecord Traffic, Dictionary<string, ClientPath[]> Samples, ReplicaFitness[] Others,
    TimeSpan Now)
{
    /// <summary>With fewer clients, ufw limit leaves room for the probes in turn.</summary>
    private static readonly TimeSpan ConfirmedFor = TimeSpan.FromSeconds(15);

    public NodeFault[] Faults { get; init; } = [];

    /// <summary>All that the packet programs have seen since the last round.</summary>
    public ulong Packets { get; init; }

    public ClientPath[] SampleOf(string service) => Samples.GetValueOrDefault(service, []);

    public bool IsConfirmed(ClientPath path) => Now - Traffic.SucceededAt(path, State) < ConfirmedFor;

    /// <summary>Returns the paths from the same address to the sampled nodes.</summary>
    public IEnumerable<ClientPath> Beside(ClientPath path) => SampleOf(path.Service).Select(other => path with { Node = other.Node });

    public bool HasReplacement(ClientPath path) => Beside(path).Any(other =>
        Table[other] is { Health: PathHealth.Works } known && known.ProbedAt >= Table[path].Since.At && IsInUse(other));

    private bool IsInUse(ClientPath path) =>
        !State.Nodes[path.Node].Bypassed.Contains(path.Service) && Traffic.FindFailing(path, State) is null;
}
