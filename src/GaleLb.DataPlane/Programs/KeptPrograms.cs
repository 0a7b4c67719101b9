using System.Collections.Immutable;
using System.Runtime.InteropServices;
using System.Security.Cryptography;
using GaleLb.DataPlane.Layout;
using GaleLb.DataPlane.Native;
using GaleLb.DataPlane.Pins;

namespace GaleLb.DataPlane.Programs;

/// <summary>
/// Loads the packet programs, and pins them. The kernel takes about a quarter of a second to check them. So the next process takes them
/// over if it would load the same object with the same options on the same maps.
/// </summary>
internal sealed class KeptPrograms(PinDirectory pins, Rollback rollback)
{
    public const string Prefix = "loaded-";

    private readonly List<string> _used = [];

    /// <summary>Loads an object whose maps have their pin paths. Returns its programs in the order of <paramref name="names"/>.</summary>
    public ImmutableArray<BpfProgram> Load(BpfObject obj, params string[] names)
    {
        byte[] options = obj.Map(GaleObject.Options).InitialValue.ToArray();
        if (Paths(obj, options, names) is { } kept && kept.All(PinDirectory.Has))
        {
            _used.AddRange(kept);
            foreach (string name in obj.Programs)
                obj.SkipProgram(name);
            ProgramSet.Load(obj);
            return [.. kept.Select(BpfProgram.OpenPinned)];
        }

        ProgramSet.Load(obj);
        ImmutableArray<BpfProgram> loaded = [.. names.Select(obj.OpenProgram)];
        foreach ((BpfProgram program, string path) in loaded.Zip(Paths(obj, options, names)!))
        {
            PinDirectory.Remove(path);
            program.Pin(path);
            rollback.OnFailure(() => PinDirectory.Remove(path));
            _used.Add(path);
        }

        return loaded;
    }

    /// <summary>Removes the pins of all other programs.</summary>
    public void RemoveOthers()
    {
        string[] links = Directory.GetFiles(pins.Root, TcSlot.LinkPrefix + "*");
        foreach (string path in Directory.GetFiles(pins.Root, Prefix + "*").Except([.. _used, .. links]))
            PinDirectory.Remove(path);
    }

    /// <summary>Returns null if a map is yet to be created.</summary>
    private string[]? Paths(BpfObject obj, byte[] options, string[] names)
    {
        using IncrementalHash hash = IncrementalHash.CreateHash(HashAlgorithmName.SHA256);
        hash.AppendData(obj.Digest);
        hash.AppendData(options);
        foreach (string? pin in obj.Maps.Select(m => m.PinPath).Where(p => p is not null))
        {
            if (!PinDirectory.Has(pin!))
                return null;
            using BpfMap map = BpfMap.OpenPinned(pin!);
            hash.AppendData(MemoryMarshal.AsBytes([map.Info.Id]));
        }

        string key = Convert.ToHexStringLower(hash.GetHashAndReset().AsSpan(0, 8));
        return [.. names.Select(name => pins.Path($"{Prefix}{key}-{name}"))];
    }
}
