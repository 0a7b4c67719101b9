using System.Net.Sockets;
using GaleLb.DataPlane.Layout;

namespace GaleLb.DataPlane.Kernel;

/// <summary>
/// Tells the programs whether service and source addresses refuse their ports without a service. The filter for that is attached from the
/// start, so a change is only one of flags.
/// </summary>
internal sealed class OtherPorts(KernelSetup setup, DataPlaneState state)
{
    private const GaleConfigFlag Both = GaleConfigFlag.OnlyServices | GaleConfigFlag.NotePorts;

    private volatile GaleConfigFlag _flag = FlagAtStart(setup);

    public static GaleConfigFlag FlagAtStart(KernelSetup setup) => setup.Options.RefusesOtherPorts switch
    {
        true => GaleConfigFlag.OnlyServices,
        false => GaleConfigFlag.None,
        null => DefaultFlag(setup.Programs.Former.GetValueOrDefault().Flags.HasFlag(GaleConfigFlag.OnlyServices)),
    };

    /// <inheritdoc cref="IForwardingControl.RefuseOtherPortsByDefault"/>
    public void RefuseByDefault(bool refuses)
    {
        GaleConfigFlag wanted = DefaultFlag(refuses);
        if (setup.Options.RefusesOtherPorts is not null || wanted == _flag)
            return;
        lock (state.Gate)
        {
            state.ThrowIfDisposed();
            setup.Maps.ChangeConfig(config => config with { Flags = (config.Flags & ~Both) | wanted });
            _flag = wanted;
        }
    }

    /// <summary>Names the ports that were used since the start and will be closed, or null. The caller holds the main lock.</summary>
    public string? ReadWarning()
    {
        if (_flag != GaleConfigFlag.NotePorts || state.IsDisposed)
            return null;
        ReadOnlySpan<uint> entries = setup.Maps.Small.Value.UsedPorts;
        string[] used = [.. entries.ToArray().Where(entry => entry != 0).Distinct().Order().Select(Describe)];
        return used.Length == 0
            ? null
            : $"clients use {string.Join(", ", used)} of this machine at a service or source address, which offer only services once the "
            + "upgrade is finished; let these clients use the machine's own or a floating address, or set refuse_other_ports = false";
    }

    private static GaleConfigFlag DefaultFlag(bool refuses) => refuses ? GaleConfigFlag.OnlyServices : GaleConfigFlag.NotePorts;

    private static string Describe(uint entry) => (ProtocolType)(byte)(entry >> 16) switch
    {
        ProtocolType.Tcp => $"TCP port {(ushort)entry}",
        ProtocolType.Udp => $"UDP port {(ushort)entry}",
        var other => $"IP protocol {(int)other}",
    };
}
