using System.Collections.Immutable;
using GaleLb.State;
using GaleLb.State.Commands;
using GaleLb.State.Log;

namespace GaleLb.Decisions.Health;

/// <summary>
/// Proposes the removal of expired items of one collection of the state. It enumerates the collection only if that has changed or an item
/// is due, and repeats a proposal only if it seems lost.
/// </summary>
internal sealed class ExpirySweep<T>
    where T : class
{
    // Compared by reference: an unchanged item is the same object in the next collection. Never enumerated.
    private Dictionary<T, InFlight> _inFlight = new(ReferenceEqualityComparer.Instance);
    private object? _walked;
    private LogTime _nearest;
    private TimeSpan _retryAt = TimeSpan.MaxValue;

    /// <param name="collection">Compared by reference.</param>
    /// <param name="items">Its items, in order.</param>
    /// <param name="until">When an item expires; null for never.</param>
    /// <param name="end">The command that removes it.</param>
    /// <param name="commands">Receives the commands.</param>
    /// <param name="logTimeNow">Determines which items have expired.</param>
    /// <param name="now">Determines when proposals are repeated.</param>
    public void Collect(
        object collection, IEnumerable<T> items, Func<T, LogTime?> until, Func<T, Command> end,
        ImmutableArray<Command>.Builder commands, LogTime logTimeNow, TimeSpan now)
    {
        if (ReferenceEquals(collection, _walked) && logTimeNow < _nearest && now < _retryAt)
            return;
        _walked = collection;
        _nearest = new LogTime(long.MaxValue);
        _retryAt = TimeSpan.MaxValue;
        Dictionary<T, InFlight> last = _inFlight;
        _inFlight = new Dictionary<T, InFlight>(ReferenceEqualityComparer.Instance);
        foreach (T item in items)
        {
            if (until(item) is not { } due)
                continue;
            if (logTimeNow < due)
            {
                _nearest = due < _nearest ? due : _nearest;
                continue;
            }

            InFlight? inFlight = last.GetValueOrDefault(item);
            if (inFlight is null || now >= inFlight.RetryAt)
            {
                inFlight = InFlight.After(inFlight, LogIndex.Zero, now);
                commands.Add(end(item));
            }

            _inFlight.Add(item, inFlight);
            _retryAt = inFlight.RetryAt < _retryAt ? inFlight.RetryAt : _retryAt;
        }
    }
}
