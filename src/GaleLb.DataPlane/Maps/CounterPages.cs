using System.Runtime.CompilerServices;
using GaleLb.DataPlane.Native;
using GaleLb.DataPlane.Pins;

namespace GaleLb.DataPlane.Maps;

/// <summary>
/// Per-CPU counters that take memory only for the pages in use. Each page has its own pin, because opening an inner map by its id needs
/// CAP_SYS_ADMIN. Any thread may read; only one may write.
/// </summary>
internal sealed class CounterPages<T> : IDisposable
    where T : unmanaged
{
    /// <summary>The kernel waits some milliseconds for running programs with each page that is removed.</summary>
    private const int ReleasedAtOnce = 4;

    /// <summary>Keeps a page open while it is read.</summary>
    private readonly Lock _reading = new();
    private readonly BpfMap _directory;
    private readonly BpfMap?[] _pages;
    private readonly string _pin;
    private readonly uint _pageSize;

    public CounterPages(BpfObject obj, PinDirectory pins, string name, uint pageSize)
    {
        (_directory, _pin, _pageSize) = (obj.OpenMap(name), pins.Path(name), pageSize);
        _pages = new BpfMap?[_directory.Info.MaxEntries];
        for (uint page = 0; page < _pages.Length; page++)
        {
            // A process may have ended after it pinned a page, and before the programs got it.
            if (!_directory.TryLookUp(page, out uint _))
                PinDirectory.Remove(PinOf(page));
            else if (PinDirectory.Has(PinOf(page)))
                _pages[page] = BpfMap.OpenPinned(PinOf(page));
        }
    }

    /// <summary>Why the last call of <see cref="Provide"/> has failed; null if it has not. Packets are forwarded all the same.</summary>
    public string? Failure { get; private set; }

    /// <summary>Adds the pages that these counters lack.</summary>
    public void Provide(IEnumerable<uint> counters)
    {
        uint[] missing = [.. PagesOf(counters).Where(page => _pages[page] is null)];
        try
        {
            if (missing.Length > 0)
                Add(missing);
            Failure = null;
        }
        catch (BpfException e)
        {
            Failure = $"some packets are not counted until the next table is applied: {e.Message}";
        }
    }

    /// <summary>Frees some of the pages that have none of these counters.</summary>
    public void ReleaseOthers(IEnumerable<uint> counters)
    {
        HashSet<uint> used = PagesOf(counters);
        for (uint page = 0, released = 0; page < _pages.Length && released < ReleasedAtOnce; page++)
        {
            if (used.Contains(page) || _pages[page] is not { } map)
                continue;
            _directory.Delete(page);
            lock (_reading)
                _pages[page] = null;
            map.Dispose();
            PinDirectory.Remove(PinOf(page));
            released++;
        }
    }

    public bool Counts(uint counter) => _pages[counter / _pageSize] is not null;

    /// <summary>Returns the values of all processors, which are zero without a page.</summary>
    public T[] Read(uint counter)
    {
        T[] values = new T[BpfObject.PossibleCpus];
        lock (_reading)
            _pages[counter / _pageSize]?.TryLookUpPerCpu(counter % _pageSize, values.AsSpan());
        return values;
    }

    public void Clear(uint counter)
    {
        if (_pages[counter / _pageSize] is { } page)
            page.UpdateBytes(BitConverter.GetBytes(counter % _pageSize), new byte[page.UserValueSize]);
    }

    public void Dispose()
    {
        _directory.Dispose();
        Array.ForEach(_pages, page => page?.Dispose());
    }

    private HashSet<uint> PagesOf(IEnumerable<uint> counters) => [.. counters.Select(counter => counter / _pageSize)];

    private string PinOf(uint page) => $"{_pin}-{page}";

    private void Add(uint[] pages)
    {
        using Rollback rollback = new();
        BpfMap[] created = [.. pages.Select(page => Create(page, rollback))];
        _directory.UpdateInners(pages, created);
        rollback.Keep();
        foreach ((uint page, BpfMap map) in pages.Zip(created))
            Volatile.Write(ref _pages[page], map);
    }

    private BpfMap Create(uint page, Rollback rollback)
    {
        BpfMap map = BpfMap.Create(BpfMapType.PerCpuArray, "counter_page", sizeof(uint), Unsafe.SizeOf<T>(), _pageSize, flags: 0);
        rollback.OnFailure(map.Dispose);
        map.Pin(PinOf(page));
        rollback.OnFailure(() => PinDirectory.Remove(PinOf(page)));
        return map;
    }
}
