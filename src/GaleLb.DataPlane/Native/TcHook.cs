using System.Diagnostics;

namespace GaleLb.DataPlane.Native;

/// <summary>One direction of the clsact qdisc of an interface (since kernel 4.5).</summary>
/// <param name="Ifindex">The interface.</param>
/// <param name="Point">Ingress or egress.</param>
public readonly record struct TcHook(int Ifindex, TcAttachPoint Point)
{
    private const uint Replace = 1;

    /// <summary>Long compared with the time that the kernel needs for a request.</summary>
    private static readonly TimeSpan BusyMax = TimeSpan.FromSeconds(5);

    /// <summary>Adds the clsact qdisc, which both directions share. Returns false if it already exists.</summary>
    public unsafe bool Create()
    {
        using LibBpfLog.Scope log = LibBpfLog.Begin();
        TcHookStruct hook = Native();
        int result = LibBpf.bpf_tc_hook_create(&hook);
        if (result is -Errno.ENOENT or -Errno.EOPNOTSUPP)
            throw new BpfException("the kernel lacks the qdisc clsact; run modprobe sch_ingress (CONFIG_NET_SCH_INGRESS)", -result);
        return result != -Errno.EEXIST
            && (result >= 0 ? true : throw BpfException.Create($"make clsact on interface {Ifindex}", -result, log.Text));
    }

    /// <summary>
    /// Removes the clsact qdisc with all filters of both directions. The kernel refuses that while any process waits for an answer about
    /// the filters, so the request is repeated.
    /// </summary>
    public unsafe void DestroyQdisc()
    {
        using LibBpfLog.Scope log = LibBpfLog.Begin();
        TcHookStruct hook = Native() with { AttachPoint = (int)(TcAttachPoint.Ingress | TcAttachPoint.Egress) };
        int result;
#pragma warning disable RS0030 // It waits for the kernel.
        long started = Stopwatch.GetTimestamp();
        while ((result = LibBpf.bpf_tc_hook_destroy(&hook)) == -Errno.EBUSY && Stopwatch.GetElapsedTime(started) < BusyMax)
            Thread.Sleep(1);
#pragma warning restore RS0030
        if (result < 0)
            throw BpfException.Create($"remove clsact from interface {Ifindex}", -result, log.Text);
    }

    /// <summary>Attaches a program as a direct-action filter. Replaces an existing filter with the same handle and priority.</summary>
    public unsafe void Attach(BpfProgram program, uint handle, uint priority)
    {
        using LibBpfLog.Scope log = LibBpfLog.Begin();
        TcHookStruct hook = Native();
        TcOpts opts = new()
        {
            Size = (nuint)sizeof(TcOpts),
            ProgramFd = program.Fd.Number,
            Flags = Replace,
            Handle = handle,
            Priority = priority,
        };
        int result = LibBpf.bpf_tc_attach(&hook, &opts);
        GC.KeepAlive(program);
        if (result == -Errno.ENOENT)
            throw new BpfException("the kernel lacks BPF filters for TC; run modprobe cls_bpf (CONFIG_NET_CLS_BPF)", -result, log.Text);
        if (result < 0)
            throw BpfException.Create($"attach {program.Info.Name} to clsact of interface {Ifindex}", -result, log.Text);
    }

    /// <summary>Removes the filter with this handle and priority. Returns false if there is none.</summary>
    public unsafe bool Detach(uint handle, uint priority)
    {
        using LibBpfLog.Scope log = LibBpfLog.Begin();
        TcHookStruct hook = Native();
        TcOpts opts = new() { Size = (nuint)sizeof(TcOpts), Handle = handle, Priority = priority };
        int result = LibBpf.bpf_tc_detach(&hook, &opts);
        return IsFound(result, "detach from", log.Text);
    }

    /// <summary>
    /// Returns the id of the program at this handle and priority. Returns null if there is no such filter, qdisc or interface.
    /// </summary>
    public unsafe uint? Query(uint handle, uint priority)
    {
        using LibBpfLog.Scope log = LibBpfLog.Begin();
        TcHookStruct hook = Native();
        TcOpts opts = new() { Size = (nuint)sizeof(TcOpts), Handle = handle, Priority = priority };
        int result = LibBpf.bpf_tc_query(&hook, &opts);
        return IsFound(result, "query", log.Text) ? opts.ProgramId : null;
    }

    private bool IsFound(int result, string verb, string log) => result switch
    {
        // The kernel returns EINVAL if the qdisc is missing, and ENODEV if the interface is.
        -Errno.ENOENT or -Errno.EINVAL or -Errno.ENODEV => false,
        < 0 => throw BpfException.Create($"{verb} clsact of interface {Ifindex}", -result, log),
        _ => true,
    };

    private unsafe TcHookStruct Native() =>
        new() { Size = (nuint)sizeof(TcHookStruct), Ifindex = Ifindex, AttachPoint = (int)Point };
}
