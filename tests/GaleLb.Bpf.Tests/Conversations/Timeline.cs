namespace GaleLb.Bpf.Tests.Conversations;

/// <summary>The simulated time, with what is to happen and what has happened.</summary>
internal sealed class Timeline
{
    private readonly PriorityQueue<Action, (long AtMs, long Order)> _due = new();
    private long _order;

    public long NowMs { get; private set; }

    /// <summary>The subject is the client of a conversation, or null for events that concern all.</summary>
    public List<(long AtMs, object? Subject, string Text)> Events { get; } = [];

    public void Note(object? subject, string text) => Events.Add((NowMs, subject, text));

    public void After(long delayMs, Action action) => _due.Enqueue(action, (NowMs + delayMs, _order++));

    public void Every(long intervalMs, long firstMs, Action action) => After(firstMs, () =>
    {
        action();
        Every(intervalMs, intervalMs, action);
    });

    public void Pass(long milliseconds)
    {
        long endMs = NowMs + milliseconds;
        while (_due.TryPeek(out Action? action, out (long AtMs, long Order) due) && due.AtMs <= endMs)
        {
            _due.Dequeue();
            NowMs = due.AtMs;
            action();
        }

        NowMs = endMs;
    }
}
