using GaleLb.DataPlane.Native;

namespace GaleLb.DataPlane.Machine;

/// <summary>The programs of bpf/machine, for clients and nodes on the replica's own machine.</summary>
internal sealed record MachinePrograms(BpfProgram Loopback, BpfProgram Turn, BpfProgram Held, BpfProgram FenceIn, BpfProgram FenceOut)
    : IDisposable
{
    public void Dispose()
    {
        Loopback.Dispose();
        Turn.Dispose();
        Held.Dispose();
        FenceIn.Dispose();
        FenceOut.Dispose();
    }
}
