using System.Buffers.Binary;
using System.Runtime.CompilerServices;
using System.Runtime.InteropServices;
using GaleLb.DataPlane.Layout;

namespace GaleLb.DataPlane.Flows;

/// <summary>
/// Puts flows into the kernel's flow table, and finds them as packets of nodes do. Only the packet programs do that otherwise.
/// </summary>
internal static class FlowTableWriting
{
    private const int PortCandidates = 6;
    private const int PortShift = 8;
    private const int PortTagShift = 32;
    private const int PortMarkShift = 48;
    private const int SlotBits = 5;
    private const int SlotMask = (1 << SlotBits) - 1;
    private const ushort GivesWayRank = 0x8000;

    /// <summary>The key of packets in the other direction.</summary>
    public static GaleFlowKey OtherDirection(this in GaleFlow flow, byte protocol) => new()
    {
        Source = flow.Destination,
        Destination = flow.Source,
        SourcePort = flow.DestinationPort,
        DestinationPort = flow.SourcePort,
        Protocol = protocol,
    };

    /// <summary>Finds the flow of a node's packet, also as the client's packets see it.</summary>
    public static bool TryLookUpReverse(this FlowTable table, in GaleFlowKey key, out GaleFlowKey client, out GaleFlow flow)
    {
        foreach ((uint index, ulong tag) in table.CandidatesOf(key))
        {
            ulong word = Volatile.Read(ref table.Port(index));
            if (word >> PortMarkShift != 0 && TagOf(word) == tag
                && table.TryCopy((int)((uint)word >> SlotBits), (int)(word & SlotMask), out client, out flow)
                && flow.OtherDirection(client.Protocol) == key)
            {
                return true;
            }
        }

        client = default;
        flow = default;
        return false;
    }

    /// <summary>Adds a flow, or replaces that with the same key. No program may write at the same time.</summary>
    /// <exception cref="InvalidOperationException">Its bucket is full, or its port taken.</exception>
    public static void Put(this FlowTable table, in GaleFlowKey key, in GaleFlow flow)
    {
        table.Remove(key);
        (int number, ushort tag) = FlowTable.Position(key, table.Sets, table.Seed);
        ref GaleFlowSet set = ref table.At(number);
        int index = ((ReadOnlySpan<ushort>)set.Tag)[..GaleLimit.FlowSlots].IndexOf((ushort)0);
        if (index < 0)
            throw new InvalidOperationException($"bucket {number} is full");
        ref GaleFlowSlot slot = ref set.Slot[index];
        slot.PortIndex = table.TakePort(flow, key.Protocol, (uint)((number << SlotBits) | index));
        Write(ref slot, key, flow);
        table.SetHigh(number, index, FlowTable.End.Client, key.Source);
        table.SetHigh(number, index, FlowTable.End.Service, key.Destination);
        table.SetHigh(number, index, FlowTable.End.Node, flow.Destination);
        table.SetHigh(number, index, FlowTable.End.Source, flow.Source);
        slot.Version += 2;
        set.Rank[index] = GivesWay(flow.State) ? (ushort)(GivesWayRank | ((flow.LastSeenMs >> 5) & 0x7fff)) : (ushort)0;
        set.Tag[index] = tag;
    }

    /// <summary>Removes a flow. No program may write at the same time. Returns false if there is none.</summary>
    public static bool Remove(this FlowTable table, in GaleFlowKey key)
    {
        int number = FlowTable.Position(key, table.Sets, table.Seed).Set;
        ref GaleFlowSet set = ref table.At(number);
        for (int index = 0; index < GaleLimit.FlowSlots; index++)
        {
            if (set.Tag[index] == 0 || !table.TryCopy(number, index, out GaleFlowKey has, out GaleFlow flow) || has != key
                || flow.Direction != GaleFlowDirection.Forward)
            {
                continue;
            }

            ref GaleFlowSlot slot = ref set.Slot[index];
            if ((uint)table.Port(slot.PortIndex) == (uint)((number << SlotBits) | index))
                table.Port(slot.PortIndex) = 0;
            set.Tag[index] = 0;
            slot.Protocol = 0;
            slot.Version += 2;
            return true;
        }

        return false;
    }

    /// <summary>
    /// Takes the source port from a flow, as a new flow may do. key is that of a node's packet. Returns false if there is none.
    /// </summary>
    public static bool RemovePort(this FlowTable table, in GaleFlowKey key)
    {
        foreach ((uint index, ulong tag) in table.CandidatesOf(key))
        {
            if (table.Port(index) == 0 || TagOf(table.Port(index)) != tag)
                continue;
            table.Port(index) = 0;
            return true;
        }

        return false;
    }

    /// <summary>Whether a new flow may evict one in this state.</summary>
    private static bool GivesWay(GaleFlowState state) => FlowTable.IsHalfOpen(state) || state == GaleFlowState.TimeWait;

    private static void Write(ref GaleFlowSlot slot, in GaleFlowKey key, in GaleFlow flow)
    {
        slot.Client = key.Source.Word[3];
        slot.Service = key.Destination.Word[3];
        slot.Node = flow.Destination.Word[3];
        slot.Source = flow.Source.Word[3];
        slot.ClientPort = key.SourcePort;
        slot.ServicePort = key.DestinationPort;
        slot.NodePort = flow.DestinationPort;
        slot.SourcePort = flow.SourcePort;
        slot.Protocol = key.Protocol;
        slot.Traits = key.Source.IsIPv4 ? GaleFlowTrait.None : GaleFlowTrait.Ipv6;
        slot.State = flow.State;
        slot.FinClient = flow.FinClient;
        slot.FinNode = flow.FinNode;
        slot.NodeGeneration = flow.NodeGeneration;
        slot.NodeIndex = flow.NodeIndex;
        slot.ServiceId = flow.ServiceId;
        slot.LastSeenMs = flow.LastSeenMs;
        slot.CreatedMs = flow.CreatedMs;
        slot.AddressCsumDiff = flow.AddressCsumDiff;
        slot.PortCsumDiff = flow.PortCsumDiff;
    }

    private static ulong TagOf(ulong word) => (word >> PortTagShift) & 0xffff;

    /// <summary>Where a node's packet may find the slot of its flow, and the tag there.</summary>
    private static (uint Index, ulong Tag)[] CandidatesOf(this FlowTable table, in GaleFlowKey key)
    {
        ulong hash = FlowTable.Hash(
            key, table.Seed, ((ulong)key.Protocol << 32) | BinaryPrimitives.ReadUInt16LittleEndian(FlowTable.Bytes(key)[32..]));
        uint port = key.DestinationPort.Host, mask = (uint)table.PortMemory.Count - 1;
        ulong tag = ((hash >> 44) ^ (port * 0x9e37)) & 0xffff;
        (uint, ulong)[] candidates = new (uint, ulong)[PortCandidates];
        for (int number = 0; number < PortCandidates; number++)
            candidates[number] = ((uint)((hash >> (number * PortShift)) + port) & mask, tag);
        return candidates;
    }

    private static uint TakePort(this FlowTable table, in GaleFlow flow, byte protocol, uint slot)
    {
        GalePortMark mark = FlowTable.IsHalfOpen(flow.State)
            ? GalePortMark.HalfOpen
            : flow.State == GaleFlowState.TimeWait
            ? GalePortMark.Ended
            : GalePortMark.Held;
        foreach ((uint index, ulong tag) in table.CandidatesOf(flow.OtherDirection(protocol)))
        {
            if (table.Port(index) != 0)
                continue;
            table.Port(index) = slot | (tag << PortTagShift) | ((ulong)mark << PortMarkShift);
            return index;
        }

        throw new InvalidOperationException($"port {flow.SourcePort} is taken");
    }

    private static void SetHigh(this FlowTable table, int set, int slot, FlowTable.End end, in GaleAddress address) =>
        MemoryMarshal.AsBytes(new ReadOnlySpan<GaleAddress>(in address))[..FlowTable.HighBytes].CopyTo(table.High(set, slot, end));

    private static ref ulong Port(this FlowTable table, uint index) =>
        ref Unsafe.As<byte, ulong>(ref MemoryMarshal.GetReference(table.PortMemory.Element((int)index)));
}
