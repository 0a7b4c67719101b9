using GaleLb.DataPlane;
using GaleLb.DataPlane.Layout;
using GaleLb.DataPlane.Native;
using GaleLb.DataPlane.Programs;

namespace GaleLb.Bpf.Tests.Support;

/// <summary>The programs of gale-node, loaded with one node address and one service address of each family. Needs root.</summary>
public sealed class UnwrapRig : IDisposable
{
    private readonly Dictionary<PublicHook, BpfProgram> _programs = [];
    private readonly BpfMap? _outcomes;

    /// <summary>Creates the rig as a class fixture. Without root, it remains empty, because the tests are skipped.</summary>
    public UnwrapRig()
    {
        if (!RootFactAttribute.CanRun)
            return;
        using BpfObject loading = GaleNodeObject.Open();
        loading.Load();
        _programs[PublicHook.Xdp] = loading.OpenProgram(GaleNodeObject.XdpUnwrap);
        _programs[PublicHook.Tc] = loading.OpenProgram(GaleNodeObject.TcUnwrap);
        _outcomes = loading.OpenMap(GaleNodeObject.Outcomes);
        using BpfMap addresses = loading.OpenMap(GaleNodeObject.Addresses);
        foreach (bool ipv4 in (bool[])[true, false])
        {
            addresses.Update(GaleAddress.From(World.Node(ipv4, 0)), GaleNodeRole.TunnelEnd);
            addresses.Update(GaleAddress.From(World.Vip(ipv4).Address), GaleNodeRole.Service);
        }
    }

    /// <summary>The hooks that this kernel supports for the program.</summary>
    public static PublicHook[] Hooks =>
        Environment.OSVersion.Version < HostRequirements.TcLinkFloor ? [PublicHook.Xdp] : [PublicHook.Xdp, PublicHook.Tc];

    /// <summary>
    /// Runs a program once. Returns the verdict as the name of an XDP action, the resulting frame, and the one outcome that was counted.
    /// </summary>
    public (string Verdict, byte[] Frame, GaleNodeOutcome Outcome) Run(PublicHook hook, ReadOnlySpan<byte> frame, uint flags = 0)
    {
        Dictionary<GaleNodeOutcome, ulong> before = Counts();
        byte[] after = new byte[frame.Length + 64];
        TestRunResult result = _programs[hook].TestRun(frame, after, flags: flags);
        GaleNodeOutcome counted = Counts().Single(count => count.Value != before[count.Key]).Key;
        uint verdict = hook == PublicHook.Xdp ? result.ReturnValue : Verdict.AsXdp(result.ReturnValue);
        return (Verdict.Name("_xdp_", verdict), after[..result.DataLength], counted);
    }

    public void Dispose()
    {
        foreach (BpfProgram program in _programs.Values)
            program.Dispose();
        _outcomes?.Dispose();
    }

    private Dictionary<GaleNodeOutcome, ulong> Counts()
    {
        Dictionary<GaleNodeOutcome, ulong> counts = [];
        GaleCounter[] perCpu = new GaleCounter[BpfObject.PossibleCpus];
        foreach (GaleNodeOutcome outcome in Enum.GetValues<GaleNodeOutcome>())
        {
            _outcomes!.TryLookUpPerCpu((uint)outcome, perCpu.AsSpan()).Should().BeTrue();
            counts[outcome] = perCpu.Aggregate(0ul, (sum, one) => sum + one.Packets);
        }

        return counts;
    }
}
