using System.Security.Cryptography;
using GaleLb.DataPlane.Flows;
using GaleLb.DataPlane.Layout;
using GaleLb.DataPlane.Maps;
using GaleLb.DataPlane.Pins;
using GaleLb.DataPlane.Programs;

namespace GaleLb.DataPlane.Kernel;

/// <summary>Holds what the start has chosen and loaded. None of it is replaced while the data plane runs.</summary>
/// <param name="Options">The options with the chosen mode, and with the properties of the private interface.</param>
internal sealed record KernelSetup(
    DataPlaneOptions Options, ForwardingLinks Links, ModeChoice Choice, PinDirectory Pins, ProgramSet Programs, TimeProvider Time)
{
    public KernelMaps Maps => Programs.Maps;

    /// <summary>The seed of the flow table. That of an earlier process stays, because its flows can be found only with it.</summary>
    public uint FlowSeed { get; } = Programs.Former?.FlowSeed ?? (uint)RandomNumberGenerator.GetInt32(int.MaxValue);

    /// <summary>Whether the options or an earlier process let nodes and containers be on this machine.</summary>
    public bool IsSharedAtStart => Options.SharedMachines || Programs.Former.GetValueOrDefault().Flags.HasFlag(GaleConfigFlag.Shared);

    /// <summary>Returns the time on the clock by which rings are retired.</summary>
    public long NowMs() => (long)(MonotonicClock.Nanoseconds(Time) / 1_000_000);
}
