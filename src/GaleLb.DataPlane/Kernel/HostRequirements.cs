using System.Globalization;

namespace GaleLb.DataPlane.Kernel;

/// <summary>Checks whether this kernel and this process can load the packet programs. Pure except for <see cref="Check()"/>.</summary>
public static class HostRequirements
{
    /// <summary>The oldest supported kernel (docs/decisions/0003): bpf_redirect_neigh was added in 5.10.</summary>
    public static readonly Version KernelFloor = new(5, 10);

    /// <summary>The first kernel with bpf_link for TC, which removes a program when its process ends.</summary>
    public static readonly Version TcLinkFloor = new(6, 6);

    private static readonly (int Bit, string Name) NetAdmin = (12, "CAP_NET_ADMIN");
    private static readonly (int Bit, string Name) SysAdmin = (21, "CAP_SYS_ADMIN");
    private static readonly (int Bit, string Name) PerfMon = (38, "CAP_PERFMON");
    private static readonly (int Bit, string Name) Bpf = (39, "CAP_BPF");

    /// <exception cref="DataPlaneException">The kernel is too old, or a capability is missing.</exception>
    public static void Check()
    {
        Check(File.ReadAllText("/proc/sys/kernel/osrelease").Trim(), File.ReadAllText("/proc/self/status"));
    }

    /// <param name="release">As uname -r prints it.</param>
    /// <param name="processStatus">The text of /proc/self/status.</param>
    public static void Check(string release, string processStatus)
    {
        Version version = ParseRelease(release);
        if (version < KernelFloor)
        {
            throw new DataPlaneException(
                $"the kernel version is {release}; the data plane needs {KernelFloor} or newer (or xdp_mode = \"off\")");
        }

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
                + "service");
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
