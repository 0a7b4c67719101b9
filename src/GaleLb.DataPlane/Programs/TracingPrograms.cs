using System.Runtime.InteropServices;
using GaleLb.DataPlane.Layout;
using GaleLb.DataPlane.Native;
using GaleLb.DataPlane.Pins;
using GaleLb.DataPlane.Tracing;
using GaleLb.State.Forwarding;

namespace GaleLb.DataPlane.Programs;

/// <summary>
/// The packet programs compiled with tracing, on the same maps. They are loaded only for a trace, so that tracing costs nothing
/// otherwise.
/// </summary>
internal sealed class TracingPrograms(BpfObject obj, PublicHook hook) : IDisposable
{
    private readonly BpfMap _scratch = obj.OpenMap("trace_scratch");
    private readonly BpfMap _traces = obj.OpenMap("traces");
    private readonly BpfMap _publicMac = obj.OpenMap("public_mac");
    private BpfRingBuffer? _ring;

    public BpfProgram Public { get; } = obj.OpenProgram(GaleObject.Public(hook));

    public BpfProgram TcPrivate { get; } = obj.OpenProgram(GaleObject.TcPrivate);

    public ulong Lost
    {
        get
        {
            ulong lost = 0;
            foreach (GaleTraceScratch cpu in ReadScratch())
                lost += cpu.Lost;
            return lost;
        }
    }

    /// <summary>Loads the programs that replace the attached ones during a trace.</summary>
    /// <exception cref="DataPlaneException">The kernel rejected the programs.</exception>
    public static TracingPrograms LoadForTrace(DataPlaneOptions options, PinDirectory pins, PacketFilter wanted)
    {
        using BpfObject obj = ProgramSet.LoadTraced(options, pins, explain: false);
        TracingPrograms loaded = new(obj, options.PublicHook);
        try
        {
            WriteFilter(loaded._scratch, TraceRecords.Encode(wanted));
            loaded._ring = new BpfRingBuffer(loaded._traces);
            return loaded;
        }
        catch
        {
            loaded.Dispose();
            throw;
        }
    }

    /// <summary>
    /// Loads the programs for <see cref="Explain"/>, which runs them with BPF_PROG_TEST_RUN. They do not write to shared maps.
    /// </summary>
    /// <exception cref="DataPlaneException">The kernel rejected the programs.</exception>
    public static TracingPrograms LoadForExplaining(DataPlaneOptions options, PinDirectory pins)
    {
        using BpfObject obj = ProgramSet.LoadTraced(options, pins, explain: true);
        return new TracingPrograms(obj, options.PublicHook);
    }

    /// <summary>Gives each processor the filter, and clears the rest of its <see cref="GaleTraceScratch"/>.</summary>
    public static void WriteFilter(BpfMap scratch, GaleTraceFilter filter)
    {
        GaleTraceScratch[] perCpu = [.. Enumerable.Repeat(new GaleTraceScratch { Filter = filter }, BpfObject.PossibleCpus)];
        scratch.UpdateBytes(new byte[sizeof(uint)], MemoryMarshal.AsBytes(perCpu.AsSpan()));
    }

    /// <summary>Returns the records of reported packets since the last call. Not thread-safe.</summary>
    public IReadOnlyList<byte[]> TakeTold() => _ring!.TakeAll();

    /// <summary>Returns the decision of the programs about one packet. Not thread-safe.</summary>
    /// <exception cref="BpfException">The kernel cannot run the program.</exception>
    public PacketDecision Explain(Protocol protocol, System.Net.IPEndPoint source, System.Net.IPEndPoint destination, bool opening)
    {
        const int Growth = 256;
        byte[] frame = ProbeFrame.Build(protocol, source, destination, opening);
        _publicMac.TryLookUp(0u, out ulong mac);
        MemoryMarshal.AsBytes(new ReadOnlySpan<ulong>(in mac))[..6].CopyTo(frame);
        _scratch.UpdateBytes(new byte[sizeof(uint)], new byte[_scratch.UserValueSize]);
        Public.RunUpTo(1, frame, new byte[frame.Length + Growth]);
        foreach (GaleTraceScratch cpu in ReadScratch())
        {
            if (cpu.Packet.AtNs != 0)
                return TraceRecords.Decision(cpu.Packet);
        }

        throw new InvalidOperationException("the program returned no explanation");
    }

    public void Dispose()
    {
        Public.Dispose();
        TcPrivate.Dispose();
        _ring?.Dispose();
        _scratch.Dispose();
        _traces.Dispose();
        _publicMac.Dispose();
    }

    private GaleTraceScratch[] ReadScratch()
    {
        GaleTraceScratch[] perCpu = new GaleTraceScratch[BpfObject.PossibleCpus];
        _scratch.TryLookUpPerCpu(0u, perCpu.AsSpan());
        return perCpu;
    }
}
