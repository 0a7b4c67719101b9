using System.Runtime.InteropServices;

namespace GaleLb.DataPlane.Native;

/// <summary>The chain of programs that runs before the filters of a hook (since Linux 6.6). libbpf 1.1 has no calls for it.</summary>
internal static unsafe class Tcx
{
    private const int ProgramQuery = 16, LinkCreate = 28, ProgramsMax = 64;
    private const uint Ingress = 46, Egress = 47, Before = 1 << 3, After = 1 << 4, ById = 1 << 5;

    /// <summary>Returns the ids of the programs in their order; none without TCX or without the interface. Needs CAP_NET_ADMIN.</summary>
    public static uint[] Query(TcHook hook)
    {
        const int Count = 6;
        uint* ids = stackalloc uint[ProgramsMax];
        uint[] fields = new uint[16];
        (fields[0], fields[1], fields[Count]) = ((uint)hook.Ifindex, TypeOf(hook), ProgramsMax);
        (fields[4], fields[5]) = unchecked(((uint)ids, (uint)((ulong)ids >> 32)));
        int result = Call(ProgramQuery, fields);
        if (result is -Errno.EINVAL or -Errno.ENODEV or -Errno.ENOENT)
            return [];
        BpfException.ThrowIfNegative(result, $"list the TCX programs of interface {hook.Ifindex}");
        return new ReadOnlySpan<uint>(ids, (int)fields[Count]).ToArray();
    }

    /// <param name="afterId">The program that it follows; 0 for the first place.</param>
    public static BpfLink Attach(TcHook hook, BpfProgram program, uint afterId = 0)
    {
        uint place = afterId == 0 ? Before : After | ById;
        int fd = Call(LinkCreate, [(uint)program.Fd.Number, (uint)hook.Ifindex, TypeOf(hook), place, afterId]);
        return new BpfLink(BpfFd.Own(fd, $"attach {program.Info.Name} to interface {hook.Ifindex} in TC"));
    }

    /// <summary>
    /// Moves a program to a new link, and leaves the former one idle. A chain cannot have a program twice, and changing the chain takes
    /// milliseconds, but updating a link does not. Packets between the updates are dropped, because the kernel would reset connections.
    /// </summary>
    public static BpfLink Move(TcHook hook, BpfLink former, BpfProgram program, uint afterId = 0)
    {
        using BpfProgram idle = BpfProgram.LoadConstant("gale_tc_idle", drops: false);
        using BpfProgram drop = BpfProgram.LoadConstant("gale_tc_drop", drops: true);
        BpfLink moved = Attach(hook, idle, afterId);
        try
        {
            moved.Update(drop);
            former.Update(idle);
            moved.Update(program);
            return moved;
        }
        catch
        {
            moved.Detach();
            moved.Dispose();
            former.Update(program);
            throw;
        }
    }

    private static uint TypeOf(TcHook hook) => hook.Point == TcAttachPoint.Ingress ? Ingress : Egress;

    /// <summary>Calls bpf(2) with the words of union bpf_attr. Returns its result, or a negative errno.</summary>
    private static int Call(int command, Span<uint> fields)
    {
        nint number = RuntimeInformation.ProcessArchitecture == Architecture.Arm64 ? 280 : 321;
        int result = (int)LibC.syscall(number, command, fields, fields.Length * sizeof(uint));
        return result < 0 ? -Marshal.GetLastPInvokeError() : result;
    }
}
