using System.Collections;
using System.Runtime.CompilerServices;

namespace GaleLb.State.Events;

/// <summary>The last <see cref="ClusterState.EventsMax"/> events, oldest first. Immutable.</summary>
/// <remarks>
/// Each state of the history has its own list. Here, an event adds two objects to it. With ImmutableList it would add about thirty, which
/// all survive a garbage collection.
/// </remarks>
[CollectionBuilder(typeof(EventList), nameof(Create))]
public sealed class EventList : IReadOnlyList<StateEvent>
{
    private const int PageSize = 32;

    private readonly StateEvent[][] _fullPages;
    private readonly StateEvent[] _lastPage;

    /// <summary>So many events of the first page have left the list.</summary>
    private readonly int _dropped;

    private EventList(StateEvent[][] fullPages, StateEvent[] lastPage, int dropped) =>
        (_fullPages, _lastPage, _dropped) = (fullPages, lastPage, dropped);

    public int Count => (_fullPages.Length * PageSize) + _lastPage.Length - _dropped;

    public StateEvent this[int index]
    {
        get
        {
            ArgumentOutOfRangeException.ThrowIfGreaterThanOrEqual((uint)index, (uint)Count, nameof(index));
            (int page, int place) = Math.DivRem(index + _dropped, PageSize);
            return (page < _fullPages.Length ? _fullPages[page] : _lastPage)[place];
        }
    }

    public static EventList Create(ReadOnlySpan<StateEvent> events)
    {
        int rest = events.Length % PageSize;
        return new([.. events[..^rest].ToArray().Chunk(PageSize)], [.. events[^rest..]], dropped: 0);
    }

    /// <summary>A full list drops its oldest event.</summary>
    public EventList Add(StateEvent added)
    {
        (StateEvent[][] full, int dropped) = (_fullPages, Count < ClusterState.EventsMax ? _dropped : _dropped + 1);
        if (dropped == PageSize)
            (full, dropped) = (full[1..], 0);
        return _lastPage.Length < PageSize ? new(full, [.. _lastPage, added], dropped) : new([.. full, _lastPage], [added], dropped);
    }

    public StateEvent? FindLast(Func<StateEvent, bool> matches)
    {
        for (int i = Count - 1; i >= 0; i--)
        {
            if (matches(this[i]))
                return this[i];
        }

        return null;
    }

    public IEnumerator<StateEvent> GetEnumerator() => _fullPages.Append(_lastPage).SelectMany(page => page).Skip(_dropped).GetEnumerator();

    IEnumerator IEnumerable.GetEnumerator() => GetEnumerator();
}
