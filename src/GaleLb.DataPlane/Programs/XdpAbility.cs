using System.Collections.Frozen;
using System.Globalization;
using GaleLb.DataPlane.Native;
using GaleLb.DataPlane.Netlink;

namespace GaleLb.DataPlane.Programs;

/// <summary>The XDP features of a NIC's driver.</summary>
/// <param name="Driver">The name of the driver.</param>
/// <param name="Redirects">The driver runs XDP programs and redirects frames to other interfaces.</param>
/// <param name="Transmits">The driver transmits frames that XDP redirects to the NIC, at least while the NIC has an XDP program. The kernel
/// reports this reliably only then.</param>
internal readonly record struct XdpAbility(string Driver, bool Redirects, bool Transmits)
{
    /// <summary>A frame must fit one buffer. Intel's have 3,072 bytes, with the Ethernet header, two tags and the CRC.</summary>
    private const uint MtuMax = 3046;

    private const string OnlineCpus = "/sys/devices/system/cpu/online";

    /// <summary>
    /// Drivers with both features, for kernels that do not report them, and the first kernel version in which the driver has them. Any
    /// other driver is assumed to have neither, because TC works on every NIC.
    /// </summary>
    private static readonly FrozenDictionary<string, Version> Known = new Dictionary<string, Version>
    {
        ["bnxt_en"] = HostRequirements.KernelFloor,
        ["i40e"] = HostRequirements.KernelFloor,
        ["ice"] = HostRequirements.KernelFloor,
        ["igb"] = HostRequirements.KernelFloor,
        ["ixgbe"] = HostRequirements.KernelFloor,
        ["mlx5_core"] = HostRequirements.KernelFloor,
        ["qede"] = HostRequirements.KernelFloor,
        ["sfc"] = HostRequirements.KernelFloor,
        ["virtio_net"] = HostRequirements.KernelFloor,
        ["ena"] = new(5, 11),
        ["igc"] = new(5, 13),
    }.ToFrozenDictionary();

    /// <summary>Drivers that redirect frames, but never transmit redirected ones.</summary>
    private static readonly FrozenSet<string> RedirectOnly = new[] { "mlx4_en" }.ToFrozenSet();

    /// <summary>
    /// The drivers for which <c>xdp_mode = "auto"</c> chooses native XDP. They replace a program without resetting the link, leave headroom
    /// in frames, and report their true length. Others have faults although the kernel reports all features.
    /// </summary>
    private static readonly FrozenSet<string> Trusted = new[] { "virtio_net", "igb", "ixgbe", "ice", "mlx5_core", "i40e" }.ToFrozenSet();

    /// <summary>Drivers that take the number of the CPU as that of the queue, and refuse a frame if they have no such queue.</summary>
    private static readonly FrozenSet<string> WithQueueByCpu = new[] { "mlx5_core", "i40e" }.ToFrozenSet();

    /// <summary>The NIC's queues for sending.</summary>
    public int Queues { get; init; }

    /// <summary>The highest number of a CPU that is online, plus 1.</summary>
    public int Cpus { get; init; }

    public static XdpAbility Read(Link card)
    {
        string driver = NetworkDriver.ReadName(card.Name) ?? "unknown";
        XdpAbility ability = Of(driver, XdpFeaturesReader.Read(card.Ifindex), Environment.OSVersion.Version);
        return WithQueueByCpu.Contains(driver)
            ? ability with { Queues = NetworkDriver.CountQueues(card.Name), Cpus = CountCpus(File.ReadAllText(OnlineCpus)) }
            : ability;
    }

    /// <param name="list">The kernel's list of CPUs, such as <c>0-3,8-11</c>.</param>
    public static int CountCpus(string list) => int.Parse(list.Split(',', '-')[^1], CultureInfo.InvariantCulture) + 1;

    /// <summary>Why native XDP may harm the NIC or lose its packets; null if no reason is known. Pure.</summary>
    public string? FindRisk(Link card)
    {
        if (!Trusted.Contains(Driver))
            return $"the driver of {card.Name}, {Driver}, is not among those for which \"auto\" chooses native XDP";
        if (WithQueueByCpu.Contains(Driver) && Queues < Cpus)
            return $"{card.Name} has {Queues} queues for {Cpus} CPUs, and {Driver} needs one for each to transmit what XDP redirects";
        return card.Mtu > MtuMax ? $"{card.Name} has the MTU {card.Mtu}, and native XDP takes at most {MtuMax}" : null;
    }

    /// <summary>Determines the features from what is known. Pure.</summary>
    /// <param name="features">Null if the kernel does not report them.</param>
    public static XdpAbility Of(string driver, XdpFeatures? features, Version kernel)
    {
        bool transmits = !RedirectOnly.Contains(driver);
        if (features is { } reported)
        {
            bool redirects = reported.HasFlag(XdpFeatures.Basic | XdpFeatures.Redirect);
            return new XdpAbility(driver, redirects, redirects && transmits);
        }

        bool known = Known.TryGetValue(driver, out Version? since) && kernel >= since;
        return new XdpAbility(driver, known || !transmits, known);
    }
}
