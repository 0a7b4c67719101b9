using System.Collections.Concurrent;
using System.Runtime.InteropServices;
using GaleLb.DataPlane.Native;

namespace GaleLb.DataPlane.Tests.Support;

/// <summary>
/// The programs and maps of an earlier <see cref="Lab"/>. Loading them is the most costly part of a test. So the next lab pins them with
/// empty maps, and its data plane takes them over if it would load the same programs.
/// </summary>
internal sealed class SparePrograms : IDisposable
{
    private const uint ReadOnlyForPrograms = 1 << 7;
    private static readonly ConcurrentDictionary<object, ConcurrentQueue<SparePrograms>> Unused = new();

    private readonly object _kind;
    private readonly Dictionary<string, BpfProgram> _programs = new(StringComparer.Ordinal);
    private readonly Dictionary<string, BpfMap> _maps = new(StringComparer.Ordinal);

    /// <summary>Opens what a data plane has just pinned. The test may then change or remove the pins.</summary>
    /// <param name="kind">Equal for labs whose maps have the same sizes, and which probably load the same programs.</param>
    public SparePrograms(object kind, string directory)
    {
        _kind = kind;
        foreach (FileInfo pin in new DirectoryInfo(directory).GetFiles())
        {
            if (pin.Name.StartsWith(DataPlane.Programs.TcSlot.LinkPrefix, StringComparison.Ordinal))
                continue;
            if (pin.Name.StartsWith("loaded-", StringComparison.Ordinal))
                _programs[pin.Name] = BpfProgram.OpenPinned(pin.FullName);
            else if (MapNames.Value.Contains(pin.Name))
                _maps[pin.Name] = BpfMap.OpenPinned(pin.FullName);
        }
    }

    private static Lazy<HashSet<string>> MapNames { get; } = new(() =>
    {
        using BpfObject programs = DataPlane.Layout.GaleObject.Open(PublicHook.Tc);
        return [.. programs.Maps.Select(map => map.Name)];
    });

    /// <summary>Does nothing if all programs of this kind are in use.</summary>
    public static void PinUnused(object kind, string directory)
    {
        if (!Unused.TryGetValue(kind, out ConcurrentQueue<SparePrograms>? unused) || !unused.TryDequeue(out SparePrograms? spare))
            return;
        using (spare)
        {
            // The programs also have maps without a pin.
            foreach (uint id in spare._programs.Values.SelectMany(MapIdsOf).Union(spare._maps.Values.Select(map => map.Info.Id)))
            {
                using BpfMap map = BpfMap.OpenById(id);
                if ((map.Info.Flags & ReadOnlyForPrograms) == 0)
                    Empty(map);
            }

            Directory.CreateDirectory(directory);
            foreach ((string name, BpfMap map) in spare._maps)
                map.Pin(Path.Combine(directory, name));
            foreach ((string name, BpfProgram program) in spare._programs)
                program.Pin(Path.Combine(directory, name));
        }
    }

    /// <summary>Call this when no packet and no thread can reach the maps any more.</summary>
    public void Release() => Unused.GetOrAdd(_kind, _ => []).Enqueue(this);

    public void Dispose()
    {
        foreach (IDisposable handle in _programs.Values.Concat<IDisposable>(_maps.Values))
            handle.Dispose();
    }

    private static unsafe uint[] MapIdsOf(BpfProgram program)
    {
        uint[] ids = new uint[64]; // the limit of the kernel
        fixed (uint* first = ids)
        {
            ProgramInfo info = new() { MapCount = ids.Length, MapIds = (nint)first };
            uint length = (uint)sizeof(ProgramInfo);
            BpfException.ThrowIfNegative(LibBpf.bpf_obj_get_info_by_fd(program.Fd, &info, &length), "list the maps of a program");
            return ids[..info.MapCount];
        }
    }

    private static void Empty(BpfMap map)
    {
        switch (map.Info.Type)
        {
            case BpfMapType.Array or BpfMapType.PerCpuArray:
                WriteZeros(map);
                break;
            case BpfMapType.Hash or BpfMapType.PerCpuHash or BpfMapType.LruHash or BpfMapType.LruPerCpuHash or BpfMapType.LpmTrie:
                DeleteKeys(map);
                break;
            case BpfMapType.ArrayOfMaps:
                for (uint index = 0; index < map.Info.MaxEntries; index++)
                {
                    if (map.TryLookUp(index, out uint _))
                        map.Delete(index);
                }

                break;
            default:
                throw new NotSupportedException($"{map.Info.Name}: a map of type {map.Info.Type} cannot be emptied.");
        }
    }

    private static unsafe void WriteZeros(BpfMap map)
    {
        if ((map.Info.Flags & BpfMap.Mmapable) != 0)
        {
            using BpfMappedArray memory = map.MapMemory();
            memory.Bytes.Clear();
            return;
        }

        uint count = map.Info.MaxEntries;
        fixed (int* keys = Enumerable.Range(0, (int)count).ToArray())
        fixed (byte* zeros = new byte[count * map.UserValueSize])
        {
            // Older kernels have no batches for arrays with a value for each processor.
            if (LibBpf.bpf_map_update_batch(map.Fd, keys, zeros, &count, null) == 0)
                return;
            for (uint index = 0; index < map.Info.MaxEntries; index++)
                BpfException.ThrowIfNegative(LibBpf.bpf_map_update_elem(map.Fd, &index, zeros, 0), $"empty {map.Info.Name}");
        }
    }

    private static unsafe void DeleteKeys(BpfMap map)
    {
        byte* key = stackalloc byte[map.Info.KeySize];
        while (LibBpf.bpf_map_get_next_key(map.Fd, null, key) == 0)
            BpfException.ThrowIfNegative(LibBpf.bpf_map_delete_elem(map.Fd, key), $"empty {map.Info.Name}");
    }

    /// <summary>The beginning of struct bpf_prog_info.</summary>
    [StructLayout(LayoutKind.Explicit)]
    private struct ProgramInfo
    {
        [FieldOffset(52)] public int MapCount;
        [FieldOffset(56)] public nint MapIds;
    }
}
