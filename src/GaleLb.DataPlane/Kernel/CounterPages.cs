using System.Runtime.CompilerServices;
using GaleLb.DataPlane.Layout;
using GaleLb.DataPlane.Native;

namespace GaleLb.DataPlane.Kernel;

/// <summary>
/// Per-CPU counters that take memory only for the pages in use. Each page has its own pin, because opening an inner map by its id needs
/// CAP_SYS_ADMIN. Any thread may read; only one may write.
/// </summary>
internal sealed class CounterPages<T> : IDisposable
    where T : unmanaged
{
    private const uint PageSize = GaleLimit.PageCounters;

    private readonly BpfMap _directory;
    private readonly BpfMap?[] _pages;
    private readonly string _pin;

    public CounterPages(BpfObject obj, PinDirectory pins, string name)
    {
        (_directory, _pin) = (obj.OpenMap(name), pins.Path(name));
        _pages = new BpfMap?[_directory.Info.MaxEntries];
        for (uint page = 0; page < _pages.Length; page++)
        {
            if (_directory.TryLookUp(page, out uint _) && PinDirectory.Has(PinOf(page)))
                _pages[page] = BpfMap.OpenPinned(PinOf(page));
        }
    }

    /// <summary>Adds the pages that these counters lack.</summary>
    public void Provide(IEnumerable<uint> counters)
    {
        uint[] missing = [.. counters.Select(counter => counter / PageSize).Where(page => _pages[page] is null).Distinct()];
        if (missing.Length == 0)
            return;
        using Rollback rollback = new();
        BpfMap[] created = [.. missing.Select(page => Create(page, rollback))];
        _directory.UpdateInners(missing, created);
        rollback.Keep();
        foreach ((uint page, BpfMap map) in missing.Zip(created))
            Volatile.Write(ref _pages[page], map);
    }

    /// <summary>Returns the values of all processors, which are zero without a page.</summary>
    public T[] Read(uint counter)
    {
        T[] values = new T[BpfObject.PossibleCpus];
        Volatile.Read(ref _pages[counter / PageSize])?.TryLookUpPerCpu(counter % PageSize, values.AsSpan());
        return values;
    }

    public void Clear(uint counter)
    {
        if (_pages[counter / PageSize] is { } page)
            page.UpdateBytes(BitConverter.GetBytes(counter % PageSize), new byte[page.UserValueSize]);
    }

    public void Dispose()
    {
        _directory.Dispose();
        Array.ForEach(_pages, page => page?.Dispose());
    }

    private string PinOf(uint page) => $"{_pin}-{page}";

    private BpfMap Create(uint page, Rollback rollback)
    {
        BpfMap map = BpfMap.Create(BpfMapType.PerCpuArray, "counter_page", sizeof(uint), Unsafe.SizeOf<T>(), PageSize, flags: 0);
        rollback.OnFailure(map.Dispose);
        // A process may have ended after it pinned a page, and before the programs got it.
        PinDirectory.Remove(PinOf(page));
        map.Pin(PinOf(page));
        return map;
    }
}
