using System.Runtime.InteropServices;
using System.Security.Cryptography;
using System.Text;

namespace GaleLb.DataPlane.Native;

/// <summary>
/// A compiled BPF object. Open it, configure its maps and read-only variables, then load it. Nothing reaches the kernel before <see
/// cref="Load"/>, so opening needs no privilege. Not thread-safe.
/// </summary>
public sealed class BpfObject : IDisposable
{
    private readonly BpfObjectHandle _handle;

    private BpfObject(BpfObjectHandle handle, byte[] digest) => (_handle, Digest) = (handle, digest);

    internal BpfObjectHandle Handle => _handle;

    /// <summary>The SHA-256 of the ELF object.</summary>
    public byte[] Digest { get; }

    /// <summary>The number of CPUs for which per-CPU maps hold a value.</summary>
    public static int PossibleCpus { get; } = BpfException.ThrowIfNegative(LibBpf.libbpf_num_possible_cpus(), "count possible CPUs");

    /// <summary>Whether XDP programs can call a helper on this kernel. libbpf tests this by loading a tiny program.</summary>
    public static unsafe bool HasHelper(BpfFunction helper)
    {
        const int Xdp = 6;
        return BpfException.ThrowIfNegative(LibBpf.libbpf_probe_bpf_helper(Xdp, (int)helper, null), $"probe for helper {helper}") == 1;
    }

    /// <summary>Opens an ELF object in memory. The bytes are copied.</summary>
    /// <exception cref="BpfException">The bytes are not an object that libbpf can read.</exception>
    public static unsafe BpfObject Open(ReadOnlySpan<byte> elf, string name)
    {
        using LibBpfLog.Scope log = LibBpfLog.Begin();
        fixed (byte* bytes = elf)
        fixed (byte* objectName = Encoding.UTF8.GetBytes(name + '\0'))
        {
            ObjectOpenOpts opts = new() { Size = (nuint)sizeof(ObjectOpenOpts), ObjectName = objectName };
            nint obj = LibBpf.bpf_object__open_mem(bytes, (nuint)elf.Length, &opts);
            if (obj == 0)
                throw BpfException.Create($"open BPF object {name}", Marshal.GetLastPInvokeError(), log.Text);
            BpfObject opened = new(new BpfObjectHandle(obj), SHA256.HashData(elf));
            opened.AllowAnyAlignment();
            return opened;
        }
    }

    /// <summary>The definitions of all maps, including the compiler's own (.rodata, .bss).</summary>
    public IReadOnlyList<BpfMapDefinition> Maps
    {
        get
        {
            List<BpfMapDefinition> maps = [];
            for (nint map = LibBpf.bpf_object__next_map(_handle, 0); map != 0; map = LibBpf.bpf_object__next_map(_handle, map))
                maps.Add(new BpfMapDefinition(map));
            return maps;
        }
    }

    /// <summary>The names of all programs, in the object's order.</summary>
    public unsafe IReadOnlyList<string> Programs
    {
        get
        {
            List<string> programs = [];
            for (nint p = LibBpf.bpf_object__next_program(_handle, 0); p != 0; p = LibBpf.bpf_object__next_program(_handle, p))
                programs.Add(Marshal.PtrToStringUTF8(LibBpf.bpf_program__name(p)) ?? "");
            return programs;
        }
    }

    /// <exception cref="BpfException">The object has no map of this name.</exception>
    public BpfMapDefinition Map(string name)
    {
        nint map = LibBpf.bpf_object__find_map_by_name(_handle, name);
        return map == 0 ? throw BpfException.Create($"map {name} in the BPF object", Errno.ENOENT) : new BpfMapDefinition(map);
    }

    /// <summary>
    /// Sets the <c>const volatile</c> variable of a section such as <c>.rodata.options</c>. Must be called before <see cref="Load"/>.
    /// </summary>
    /// <exception cref="BpfException">The section does not exist, or its size differs from that of <typeparamref name="T"/>.</exception>
    public unsafe void SetSection<T>(string section, T value)
        where T : unmanaged
    {
        Span<byte> image = Map(section).InitialValue;
        if (image.Length != sizeof(T))
            throw BpfException.Create($"section {section} has {image.Length} bytes, {typeof(T).Name} has {sizeof(T)}", Errno.EINVAL);
        MemoryMarshal.Write(image, in value);
    }

    /// <summary>Excludes a program from <see cref="Load"/>.</summary>
    public void SkipProgram(string name) =>
        BpfException.ThrowIfNegative(LibBpf.bpf_program__set_autoload(FindProgram(name), autoload: false), $"leave out {name}");

    /// <summary>Creates the maps or opens the pinned ones, loads the programs, and pins maps that have a pin path.</summary>
    /// <exception cref="BpfException">The message contains the logs of libbpf and the verifier.</exception>
    public void Load()
    {
        using LibBpfLog.Scope log = LibBpfLog.Begin();
        int result = LibBpf.bpf_object__load(_handle);
        if (result < 0)
            throw BpfException.Create("load BPF object", -result, log.Text);
    }

    /// <summary>Opens a separate handle to a loaded map. It stays valid after this object is disposed of.</summary>
    public BpfMap OpenMap(string name)
    {
        BpfMapDefinition map = Map(name);
        return new BpfMap(BpfFd.Duplicate(LibBpf.bpf_map__fd(map.Pointer), $"open map {name}"));
    }

    /// <summary>Opens a separate handle to a loaded program. It stays valid after this object is disposed of.</summary>
    public BpfProgram OpenProgram(string name) =>
        new(BpfFd.Duplicate(LibBpf.bpf_program__fd(FindProgram(name)), $"open program {name}"));

    public void Dispose() => _handle.Dispose();

    /// <summary>
    /// Permits unaligned access. After VLAN tags and options, headers begin at any even offset, which the verifier rejects by default on
    /// some architectures, such as user-mode Linux.
    /// </summary>
    private void AllowAnyAlignment()
    {
        const uint AnyAlignment = 2;
        for (nint p = LibBpf.bpf_object__next_program(_handle, 0); p != 0; p = LibBpf.bpf_object__next_program(_handle, p))
        {
            BpfException.ThrowIfNegative(
                LibBpf.bpf_program__set_flags(p, LibBpf.bpf_program__flags(p) | AnyAlignment), "allow any alignment");
        }
    }

    private nint FindProgram(string name)
    {
        nint program = LibBpf.bpf_object__find_program_by_name(_handle, name);
        return program == 0 ? throw BpfException.Create($"program {name} in the BPF object", Errno.ENOENT) : program;
    }
}
