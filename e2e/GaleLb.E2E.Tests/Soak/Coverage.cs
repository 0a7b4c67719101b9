namespace GaleLb.E2E.Tests.Soak;

/// <summary>The pairs of values that have met: those of a set-up, of one of its services, and the kind of an event.</summary>
internal sealed class Coverage
{
    private const int SeedsForAllPairs = 500;
    private readonly HashSet<(string, string)> _pairs = [];
    private readonly List<Step> _steps = [];
    private int _stalled;

    public int Events => _steps.Count;

    /// <summary>The events that prove little, because the machine stood still for long.</summary>
    public int Stalled => _stalled;

    public void AddStalled(int events) => Interlocked.Add(ref _stalled, events);

    public void Add(Definitions definitions, IReadOnlyList<Step> steps)
    {
        lock (_pairs)
        {
            _steps.AddRange(steps);
            var (common, events) = (definitions.SetUp.Values, steps.Select(step => $"event={step.Kind}").ToList());
            foreach (var values in definitions.Targets.Select(service => common.AddRange(service.Values)))
            {
                _pairs.UnionWith(values.SelectMany((first, n) => values.Skip(n + 1).Concat(events).Select(second => (first, second))));
            }
        }
    }

    /// <summary>Writes each pair that seeds give to a file, and returns a summary. Some pairs with events are never valid.</summary>
    public string Report(string path)
    {
        var all = new Coverage();
        all._pairs.UnionWith(_pairs);
        foreach (var plan in Enumerable.Range(0, SeedsForAllPairs).Select(seed => Plan.Draw(seed)))
        {
            all.Add(plan.Definitions, plan.Steps);
        }

        File.WriteAllLines(path, all._pairs.Select(pair => $"{(_pairs.Contains(pair) ? "covered" : "missing")}\t{pair.Item1}\t{pair.Item2}")
            .Order(StringComparer.Ordinal));
        return $"{Events} events: {string.Join(", ", Step.Kinds.Select(kind => $"{kind} {_steps.Count(s => s.Kind.Equals(kind))}"))}\n"
            + $"{Stalled} of them had a long stall of the machine\n"
            + $"{_pairs.Count} of {all._pairs.Count} pairs of values are covered; {path} lists them\n";
    }
}
