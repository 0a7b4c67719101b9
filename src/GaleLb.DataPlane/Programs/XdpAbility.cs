using System.Collections.Frozen;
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

    public static XdpAbility Read(Link card) =>
        Of(NetworkDriver.ReadName(card.Name) ?? "unknown", XdpFeaturesReader.Read(card.Ifindex), Environment.OSVersion.Version);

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
