using System.Runtime.InteropServices;
using System.Security.Cryptography;
using GaleLb.DataPlane.Addresses;
using GaleLb.DataPlane.Layout;
using GaleLb.DataPlane.Native;
using GaleLb.DataPlane.Tracing;

namespace GaleLb.DataPlane.Probes;

/// <summary>
/// Sends SYNs past the kernel's TCP, so that nothing can complete their handshakes, and resets those that are accepted. The answers are in
/// the map probes (bpf/sides/private_probe.h). Thread-safe.
/// </summary>
/// <remarks>
/// The source ports must not be those of flows. The first SYN comes from a control port, which suits firewalls that admit only high
/// ports. The second one comes from a changing low port, in case the node has stale state for the first.
/// </remarks>
internal sealed class ProbeSender(FrameSocket socket, BpfMappedArray answers, ushort controlPort, TimeProvider time) : IDisposable
{
    private const int LowPortFirst = 256, LowPorts = 128;

    /// <summary>The waits before each look at the answers. The first is short, because the node keeps the handshake until then.</summary>
    private static readonly int[] WaitsMs = [10, 90, 600];

    private readonly Lock _gate = new();
    private readonly Dictionary<ProbeRoute, Task<ProbeResult>> _running = [];
    private readonly Queue<int> _freeSlots = new(Enumerable.Range(0, GaleLimit.ProbesMax));
    private bool _disposed;

    /// <summary>Equal probes at the same time are one: a node would take their SYNs for those of one connection.</summary>
    public Task<ProbeResult> SendAsync(ProbeRoute route)
    {
        lock (_gate)
        {
            if (_running.TryGetValue(route, out Task<ProbeResult>? running))
                return running;
            if (_disposed || _freeSlots.Count < 2)
                return Task.FromResult(new ProbeResult(ProbeAnswer.Unknown));
            Syn[] syns = [NewSyn(controlPort), NewSyn((ushort)(LowPortFirst + RandomNumberGenerator.GetInt32(LowPorts)))];
            return _running[route] = RunAsync(route, syns);
        }
    }

    public void Dispose()
    {
        lock (_gate)
        {
            _disposed = true;
            socket.Dispose();
            answers.Dispose();
        }
    }

    private Syn NewSyn(ushort port) =>
        new(port, (uint)((RandomNumberGenerator.GetInt32(int.MaxValue) & -GaleLimit.ProbesMax) + _freeSlots.Dequeue()));

    private async Task<ProbeResult> RunAsync(ProbeRoute route, Syn[] syns)
    {
        // The caller holds the lock, and has yet to store this task.
        await Task.Yield();
        try
        {
            for (int sent = 1; sent <= syns.Length; sent++)
            {
                Send(route, syns[sent - 1]);
                foreach (int waitMs in WaitsMs)
                {
                    await Task.Delay(TimeSpan.FromMilliseconds(waitMs), time);
                    if (Finish(route, syns[..sent]) is { } result)
                        return result;
                }
            }

            return new ProbeResult(ProbeAnswer.Silent, Length: route.PaddedLength);
        }
        finally
        {
            lock (_gate)
            {
                _running.Remove(route);
                foreach (Syn syn in syns)
                    _freeSlots.Enqueue(syn.Slot);
            }
        }
    }

    private void Send(ProbeRoute route, Syn syn)
    {
        GaleAddress destination = GaleAddress.From(route.Destination.Address);
        GaleProbe awaited = new()
        {
            Sequence = syn.Sequence,
            Destination = destination.Word[3],
            DestinationPort = new Be16((ushort)route.Destination.Port),
            SourcePort = new Be16(syn.Port),
        };
        lock (_gate)
        {
            if (_disposed)
                return;
            MemoryMarshal.Write(answers.Element(syn.Slot), in awaited);
            socket.Offer(route.Syn(syn.Port, syn.Sequence));
        }
    }

    /// <summary>Returns null while there is no answer.</summary>
    private ProbeResult? Finish(ProbeRoute route, Syn[] sent)
    {
        lock (_gate)
        {
            if (_disposed)
                return new ProbeResult(ProbeAnswer.Unknown);
            GaleProbe answer = sent.Where(IsAnswered).Select(syn => MemoryMarshal.Read<GaleProbe>(answers.Element(syn.Slot)))
                .FirstOrDefault();
            if (answer.AnswerFlags == 0)
                return null;
            if ((answer.AnswerFlags & ProbeFrame.TcpReset) != 0)
                return new ProbeResult(ProbeAnswer.Refused);
            foreach (Syn syn in sent)
                socket.Offer(route.Reset(syn.Port, syn.Sequence));
            return new ProbeResult(ProbeAnswer.Accepted, answer.Mss.Host);
        }
    }

    /// <summary>The program writes the flags last, so they are read first.</summary>
    private bool IsAnswered(Syn syn) => Volatile.Read(ref MemoryMarshal.AsRef<GaleProbe>(answers.Element(syn.Slot)).AnswerFlags) != 0;

    private readonly record struct Syn(ushort Port, uint Sequence)
    {
        public int Slot => (int)(Sequence % GaleLimit.ProbesMax);
    }
}
