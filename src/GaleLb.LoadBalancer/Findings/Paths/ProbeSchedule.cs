using GaleLb.State;

namespace GaleLb.LoadBalancer.Findings.Paths;

/// <summary>Goes through all paths in turn, with bounded work in each round. Not thread-safe.</summary>
internal sealed class ProbeSchedule
{
    public const int PathsMax = 64;

    /// <summary>Of services and nodes, most of which may not belong together.</summary>
    private const int PairsMax = 20_000;

    private static readonly TimeSpan Period = TimeSpan.FromSeconds(9);

    private IEnumerator<IEnumerable<ClientPath>>? _pairs;
    private TimeSpan? _begunAt;

    /// <summary>Returns the next paths. They are from the state with which the turn began.</summary>
    public List<ClientPath> Next(ClusterState state, TimeSpan now)
    {
        if (_pairs is null)
        {
            if (now - _begunAt < Period)
                return [];
            _pairs = state.Nodes.Values.SelectMany(_ => state.Services.Values, (node, service) => ClientPath.Probed(service, node))
                .GetEnumerator();
            _begunAt = now;
        }

        List<ClientPath> paths = [];
        for (int pairs = 0; pairs < PairsMax && paths.Count < PathsMax; pairs++)
        {
            if (!_pairs.MoveNext())
            {
                _pairs = null;
                break;
            }

            paths.AddRange(_pairs.Current);
        }

        return paths;
    }
}
