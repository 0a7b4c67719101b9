using System.Globalization;
using System.Runtime.InteropServices;
using GaleLb.DataPlane.Layout;
using GaleLb.DataPlane.Native;

namespace GaleLb.DataPlane.Programs;

/// <summary>Checks whether this kernel and this process can load the packet programs.</summary>
public static class HostRequirements
{
    /// <summary>Ends the errors of a replica whose machine cannot forward.</summary>
    internal const string WithoutForwarding = "To try GaleLB without forwarding, set xdp_mode = \"off\" in [data_plane]";

    /// <summary>The oldest supported kernel (docs/decisions/0003): bpf_redirect_neigh was added in 5.10.</summary>
    public static readonly Version KernelFloor = new(5, 10);

    /// <summary>The first long-term kernel that compiles the fences of bpf/maps/atomic.h for ARM64.</summary>
    public static readonly Version Arm64Floor = new(6, 1);

    /// <summary>The first kernel with bpf_link for TC, which removes a program when its process ends.</summary>
    public static readonly Version TcLinkFloor = new(6, 6);

    private static readonly (int Bit, string Name) NetAdmin = (12, "CAP_NET_ADMIN");
    private static readonly (int Bit, string Name) SysAdmin = (21, "CAP_SYS_ADMIN");
    private static readonly (int Bit, string Name) PerfMon = (38, "CAP_PERFMON");
    private static readonly (int Bit, string Name) Bpf = (39, "CAP_BPF");

    /// <summary>Loads a small program, because capabilities do not show what a container forbids.</summary>
    /// <param name="needsBtf">False for the program of nodes.</param>
    /// <exception cref="DataPlaneException">Names what is missing, and the remedy.</exception>
    public static void Check(bool needsBtf) => LoadTrial(needsBtf).Dispose();

    /// <summary>Checks the machine of a replica, which can also run without packet programs.</summary>
    public static void CheckForReplica()
    {
        try
        {
            Check(needsBtf: true);
        }
        catch (DataPlaneException e)
        {
            throw new DataPlaneException($"{e.Message}. {WithoutForwarding}", e);
        }
    }

    /// <summary>
    /// Checks the machine like the start of a balancer, and prints the result. Returns the exit code. The start tries the qdisc and the
    /// filter on its interfaces, and this method in a network namespace of its own.
    /// </summary>
    public static int Report(TextWriter output, TextWriter errors)
    {
        string? obstacle = null;
        Thread thread = new(() => obstacle = FindObstacleInNewNamespace());
        thread.Start();
        thread.Join();
        (obstacle is null ? output : errors).WriteLine(obstacle ?? "this machine can forward packets");
        return obstacle is null ? 0 : 1;
    }

    /// <summary>Returns why the kernel has refused a program although the process has the capabilities.</summary>
    /// <param name="userMap">The text of /proc/self/uid_map; null if the kernel has no user namespaces.</param>
    internal static string ExplainRefusal(BpfException error, string? userMap, bool lacksBtf)
    {
        bool hasAllUsers = userMap is null || userMap.Contains("4294967295", StringComparison.Ordinal);
        return error.Errno switch
        {
            Errno.EPERM when !hasAllUsers =>
                "this is an unprivileged container (user namespace); use a privileged one or a virtual machine. "
                + "A witness, and gale-node with L4, can run here",
            Errno.ENOSYS => "there is no system call bpf; use a kernel with CONFIG_BPF_SYSCALL, and allow the call in a container",
            not Errno.EPERM when lacksBtf => "the kernel has no BTF; use one that was built with CONFIG_DEBUG_INFO_BTF",
            Errno.EPERM or Errno.EACCES =>
                "the system call bpf is forbidden; allow it in seccomp, AppArmor or SELinux, or use a privileged container. "
                + "Linux 5.10 also needs ulimit -l unlimited",
            _ => error.Message,
        };
    }

    /// <param name="release">As uname -r prints it.</param>
    /// <param name="processStatus">The text of /proc/self/status.</param>
    public static void Check(string release, string processStatus, Architecture processor = Architecture.X64)
    {
        Version version = ParseRelease(release);
        Version floor = processor == Architecture.Arm64 ? Arm64Floor : KernelFloor;
        if (version < floor)
            throw new DataPlaneException($"the kernel version is {release}; the data plane needs {floor} or newer");

        ulong effective = EffectiveCapabilities(processStatus);
        List<string> missing = [];
        if (!Has(NetAdmin))
            missing.Add(NetAdmin.Name);
        if (!Has(SysAdmin))
        {
            if (!Has(Bpf))
                missing.Add(Bpf.Name);
            if (!Has(PerfMon))
                missing.Add(PerfMon.Name);
        }

        if (missing.Count > 0)
        {
            throw new DataPlaneException(
                $"packet programs cannot be loaded: missing capabilities {string.Join(", ", missing)}; run as root, or grant them to the "
                + "service. A container needs them too, as with --privileged");
        }

        bool Has((int Bit, string Name) capability) => (effective & (1ul << capability.Bit)) != 0;
    }

    /// <summary>Whether a program in TC can be removed automatically when its process ends.</summary>
    /// <param name="instead">What works with an older kernel.</param>
    /// <exception cref="DataPlaneException">The kernel is too old.</exception>
    public static void CheckTcLink(Version kernel, string instead = "\"xdp\" does not")
    {
        if (kernel < TcLinkFloor)
            throw new DataPlaneException($"decapsulation in TC needs kernel {TcLinkFloor} or newer, this is {kernel}; {instead}");
    }

    private static BpfProgram LoadTrial(bool needsBtf)
    {
        const string UserMap = "/proc/self/uid_map";
        string release = File.ReadAllText("/proc/sys/kernel/osrelease").Trim();
        Check(release, File.ReadAllText("/proc/self/status"), RuntimeInformation.ProcessArchitecture);
        try
        {
            using BpfObject trial = EmbeddedObject.Open("machine_check");
            if (!needsBtf)
                trial.SkipProgram("gale_try_btf");
            trial.Load();
            return trial.OpenProgram("gale_try");
        }
        catch (Exception e) when (e.GetBaseException() is DllNotFoundException)
        {
            throw new DataPlaneException("this build needs libbpf.so.1; install the package libbpf1", e);
        }
        catch (BpfException e)
        {
            string reason = ExplainRefusal(
                e, File.Exists(UserMap) ? File.ReadAllText(UserMap) : null, needsBtf && !File.Exists("/sys/kernel/btf/vmlinux"));
            throw new DataPlaneException($"packet programs cannot be loaded: {reason}", e);
        }
    }

    /// <summary>Moves the calling thread into that namespace, which ends with the thread.</summary>
    private static string? FindObstacleInNewNamespace()
    {
        const int NewNetwork = 0x40000000, Loopback = 1;
        try
        {
            using BpfProgram program = LoadTrial(needsBtf: true);
            if (LibC.unshare(NewNetwork) != 0)
                return BpfException.LastError("programs load, but trying a qdisc needs root and a new network namespace").Message;
            TcHook hook = new(Loopback, TcAttachPoint.Ingress);
            hook.Create();
            hook.Attach(program, handle: 1, priority: 1);
            return null;
        }
        catch (Exception e) when (e is DataPlaneException or BpfException)
        {
            return e.Message;
        }
    }

    private static Version ParseRelease(string release)
    {
        string[] parts = release.Split('.', '-', '+');
        return parts.Length >= 2 && int.TryParse(parts[0], out int major) && int.TryParse(parts[1], out int minor)
            ? new Version(major, minor)
            : throw new DataPlaneException($"the kernel's version \"{release}\" cannot be read; {KernelFloor} or newer is needed");
    }

    private static ulong EffectiveCapabilities(string status)
    {
        const string Field = "CapEff:";
        string? line = status.Split('\n').FirstOrDefault(l => l.StartsWith(Field, StringComparison.Ordinal));
        return line is not null && ulong.TryParse(line[Field.Length..].Trim(), NumberStyles.HexNumber, null, out ulong bits) ? bits : 0;
    }
}
