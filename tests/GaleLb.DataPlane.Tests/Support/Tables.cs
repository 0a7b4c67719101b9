using System.Collections.Immutable;
using System.Net;
using GaleLb.State.Forwarding;
using GaleLb.State.Log;

namespace GaleLb.DataPlane.Tests.Support;

/// <summary>Creates forwarding tables for tests.</summary>
internal static class Tables
{
    public static ForwardingTable Of(
        ulong index, IEnumerable<ServiceRow> services, IEnumerable<RingRow> rings, IEnumerable<NodeRow> nodes) =>
        new(new LogIndex(index), [.. services], [.. rings], [.. nodes]) { Digest = $"digest-{index}" };

    public static NodeRow Node(int index, IPAddress address, uint generation = 1, NodeFlows flows = NodeFlows.Keep, ushort port = 0) =>
        new(new NodeIndex((ushort)index), new Generation(generation), $"node-{index}", address, port, flows);

    public static ServiceRow Service(int id, IPAddress? address, ushort port, uint? ring, ushort targetPort = Lab.TargetPort) =>
        ServiceRows.Tcp(id, $"service-{id}", address, port, targetPort, ring);

    /// <summary>Creates a ring whose slots repeat the given nodes in turn.</summary>
    public static RingRow Ring(uint id, params int[] nodes)
    {
        NodeIndex[] slots = new NodeIndex[ForwardingTable.RingSlots];
        for (int i = 0; i < slots.Length; i++)
            slots[i] = new NodeIndex((ushort)nodes[i % nodes.Length]);
        return new RingRow(new RingId(id), ImmutableArray.Create(slots));
    }

    /// <summary>Creates a table with one service at "self" and both nodes of the test network.</summary>
    public static ForwardingTable TwoNodes(ulong index = 1) =>
        Of(index, [Service(0, null, Lab.ServicePort, 0)], [Ring(0, 0, 1)], [Node(0, Lab.NodeOne), Node(1, Lab.NodeTwo)]) with
        {
            HashSeed = 42,
        };
}
