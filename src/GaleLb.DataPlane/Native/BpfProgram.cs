using System.Runtime.InteropServices;

namespace GaleLb.DataPlane.Native;

public sealed class BpfProgram : IDisposable
{
    internal BpfProgram(BpfFd fd)
    {
        Fd = fd;
        Info = ReadInfo(fd);
    }

    public BpfFd Fd { get; }

    public BpfProgramInfo Info { get; }

    public static BpfProgram OpenPinned(string path) => new(BpfFd.Own(LibBpf.bpf_obj_get(path), $"open pinned program {path}"));

    /// <summary>Returns null if the program is gone, or if this process lacks CAP_SYS_ADMIN.</summary>
    internal static BpfProgram? TryOpenById(uint id)
    {
        int fd = LibBpf.bpf_prog_get_fd_by_id(id);
        return fd is -Errno.EPERM or -Errno.EACCES or -Errno.ENOENT ? null : new(BpfFd.Own(fd, $"open program id {id}"));
    }

    internal static string Describe(uint id)
    {
        using BpfProgram? program = TryOpenById(id);
        return program is null ? $"{id} (see `bpftool prog show id {id}`)" : $"{program.Info.Name} (id {id})";
    }

    /// <summary>Loads a program for TC that drops all packets, or passes them all to the next program.</summary>
    internal static BpfProgram LoadConstant(string name, bool drops)
    {
        const int SchedCls = 3, SetResult = 0xb7, Exit = 0x95, Shot = 2, Next = -1;
        int fd = LibBpf.bpf_prog_load(SchedCls, name, "Dual BSD/GPL", [SetResult, drops ? Shot : Next, Exit, 0], count: 2, opts: 0);
        return new BpfProgram(BpfFd.Own(fd, $"load {name}"));
    }

    public void Pin(string path) => BpfException.ThrowIfNegative(LibBpf.bpf_obj_pin(Fd, path), $"pin program {Info.Name} at {path}");

    /// <summary>
    /// Runs the program on a packet without a network (BPF_PROG_TEST_RUN). If <paramref name="repeat"/> is above 1, each run gets the
    /// packet as the previous one left it.
    /// </summary>
    /// <param name="data">The frame, beginning with the Ethernet header; at least 14 bytes.</param>
    /// <param name="dataOut">Receives the resulting frame. May be larger than <paramref name="data"/>, for programs that extend it.</param>
    /// <param name="context">A <c>struct xdp_md</c> (24 bytes) or <c>struct __sk_buff</c>, or empty.</param>
    /// <param name="contextOut">Receives the resulting context; may be empty.</param>
    /// <exception cref="BpfException">ENOSPC: <paramref name="dataOut"/> is too small.</exception>
    public unsafe TestRunResult TestRun(
        ReadOnlySpan<byte> data, Span<byte> dataOut, ReadOnlySpan<byte> context = default, Span<byte> contextOut = default, int repeat = 1,
        uint flags = 0)
    {
        fixed (byte* dataIn = data)
        fixed (byte* dataAfter = dataOut)
        fixed (byte* contextIn = context)
        fixed (byte* contextAfter = contextOut)
        {
            TestRunOpts opts = new()
            {
                Size = (nuint)sizeof(TestRunOpts),
                DataIn = dataIn,
                DataSizeIn = (uint)data.Length,
                DataOut = dataAfter,
                DataSizeOut = (uint)dataOut.Length,
                ContextIn = contextIn,
                ContextSizeIn = (uint)context.Length,
                ContextOut = contextAfter,
                ContextSizeOut = (uint)contextOut.Length,
                Repeat = repeat,
                Flags = flags,
            };
            BpfException.ThrowIfNegative(LibBpf.bpf_prog_test_run_opts(Fd, &opts), $"test-run {Info.Name}");
            return new TestRunResult(opts.ReturnValue, (int)opts.DataSizeOut, (int)opts.ContextSizeOut, opts.Duration);
        }
    }

    /// <summary>Runs the program for its effects on maps: <paramref name="repeat"/> times, or at least once if a signal arrives.</summary>
    public void RunUpTo(int repeat, ReadOnlySpan<byte> data, Span<byte> dataOut)
    {
        try
        {
            TestRun(data, dataOut, repeat: repeat);
        }
        catch (BpfException e) when (e.Errno == Errno.EINTR)
        {
            // The kernel looks for signals after each run, and 5.10 also after the last one.
        }
    }

    public void Dispose() => Fd.Dispose();

    private static unsafe BpfProgramInfo ReadInfo(BpfFd fd)
    {
        ProgramInfoStruct info = default;
        uint length = (uint)sizeof(ProgramInfoStruct);
        BpfException.ThrowIfNegative(LibBpf.bpf_obj_get_info_by_fd(fd, &info, &length), "read program properties");
        return new BpfProgramInfo(info.Id, Marshal.PtrToStringUTF8((nint)info.Name) ?? "");
    }

    /// <summary>The head of struct bpf_prog_info (linux/bpf.h).</summary>
    [StructLayout(LayoutKind.Explicit, Size = 80)]
    private unsafe struct ProgramInfoStruct
    {
        [FieldOffset(0)] public uint Type;
        [FieldOffset(4)] public uint Id;
        [FieldOffset(64)] public fixed byte Name[16];
    }
}

/// <summary>The kernel's description of a program. It truncates names to 15 characters.</summary>
public sealed record BpfProgramInfo(uint Id, string Name);

/// <summary>
/// The result of BPF_PROG_TEST_RUN: the program's return value, the lengths of its output, and the mean run time in whole ns.
/// </summary>
public readonly record struct TestRunResult(uint ReturnValue, int DataLength, int ContextLength, uint DurationNanoseconds);
