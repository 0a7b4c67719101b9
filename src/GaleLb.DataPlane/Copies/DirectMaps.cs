using System.Runtime.InteropServices;
using GaleLb.DataPlane.Native;

namespace GaleLb.DataPlane.Copies;

/// <summary>The memory of the maps of L2 and L3 flows (bpf/flows/flow_nodes.h, bpf/maps/node_copies.h).</summary>
internal sealed class DirectMaps(Func<string, BpfMappedArray> map) : IDisposable
{
    public const int Ways = 8, TcpSets = DirectFlow.Sets / 2;

    private readonly BpfMappedArray _tcp = map("flow_nodes"), _udp = map("datagram_nodes");
    private readonly BpfMappedArray _copies = map("node_copies");
    private readonly uint[] _changedAt = new uint[DirectFlow.Sets * Ways];

    /// <summary>For each bucket, a bit for each word that has changed, and then one for each copy that a packet has used.</summary>
    public Span<ushort> Marks => MemoryMarshal.Cast<byte, ushort>(Changes)[..DirectFlow.Sets];

    public Span<uint> UnknownEnds => MemoryMarshal.Cast<byte, uint>(Changes[(DirectFlow.Sets * sizeof(ushort))..]);

    private Span<byte> Changes => _copies.Bytes[(DirectFlow.Sets * Ways * sizeof(ulong))..];

    public Span<ulong> Own(int set) => Words(set < TcpSets ? _tcp : _udp).Slice(set % TcpSets * Ways, Ways);

    public Span<ulong> Copies(int set, int count = 1) => Words(_copies).Slice(set * Ways, count * Ways);

    /// <summary>When this process has last noticed a change of an own word. Zero: never.</summary>
    public ref uint ChangedAt(int set, int way) => ref _changedAt[(set * Ways) + way];

    public void Dispose()
    {
        _tcp.Dispose();
        _udp.Dispose();
        _copies.Dispose();
    }

    private static Span<ulong> Words(BpfMappedArray memory) => MemoryMarshal.Cast<byte, ulong>(memory.Bytes);
}
