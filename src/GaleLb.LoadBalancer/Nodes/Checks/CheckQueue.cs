namespace GaleLb.LoadBalancer.Nodes.Checks;

/// <summary>
/// The checks that are due. Services take turns, so a replica that is behind stretches the intervals of those with the most nodes. Checks
/// that choose a writer come first. Not thread-safe.
/// </summary>
internal sealed class CheckQueue<T>
    where T : class
{
    private readonly Queue<T> _ofWriters = [];
    private readonly Dictionary<string, Queue<T>> _byService = new(StringComparer.Ordinal);
    private readonly Queue<string> _turns = [];

    public void AddOfWriter(T check) => _ofWriters.Enqueue(check);

    public void Add(string service, T check)
    {
        if (!_byService.TryGetValue(service, out Queue<T>? waiting))
        {
            _byService[service] = waiting = [];
            _turns.Enqueue(service);
        }
        waiting.Enqueue(check);
    }

    /// <summary>Takes a few checks. Writers leave one place to the others, however many they are.</summary>
    public List<T> Take(int most)
    {
        List<T> taken = [];
        while (taken.Count < most - 1 && _ofWriters.TryDequeue(out T? check))
            taken.Add(check);
        while (taken.Count < most && _turns.TryDequeue(out string? service))
        {
            Queue<T> waiting = _byService[service];
            taken.Add(waiting.Dequeue());
            if (waiting.Count > 0)
                _turns.Enqueue(service);
            else
                _byService.Remove(service);
        }
        return taken;
    }
}
