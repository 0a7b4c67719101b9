using System.Collections.Immutable;
using System.Net;
using System.Net.Sockets;
using System.Runtime.InteropServices;
using GaleLb.DataPlane.Copies;
using GaleLb.DataPlane.Flows;
using GaleLb.DataPlane.Layout;
using GaleLb.DataPlane.Native;
using GaleLb.State.Forwarding;

namespace GaleLb.DataPlane.Kernel;

/// <content>The open connections of L2 and L3, and the clients of services with persistence.</content>
public sealed partial class KernelDataPlane
{
    private readonly DirectConnections _direct;
    private readonly DirectCopier _directCopier;
    private long _directFollowed;

    public IDirectCopier DirectCopier => _directCopier;

    public IReadOnlyDictionary<string, long> CountDirectConnections()
    {
        ForwardingTable? table;
        BpfMappedArray memory;
        lock (_gate)
        {
            ObjectDisposedException.ThrowIf(_disposed, this);
            table = _table;
            if (table is null || !table.Services.Any(IsDirect))
                return ImmutableDictionary<string, long>.Empty;
            memory = _programs.Maps.FlowNodes.MapMemory();
        }

        using (memory)
            return _direct.Count(WordsOf(memory), table.Nodes);
    }

    public KeptClient? FindClient(string service, IPAddress client)
    {
        ForwardingTable? table = Volatile.Read(ref _table);
        return table?.Services.FirstOrDefault(row => row.Name == service) is { Persistence: { } persistence } first
            ? _directCopier.FindClient(FlowHash.OfClient(
                client, persistence.BitsOf(isIPv4: client.AddressFamily == AddressFamily.InterNetwork), first.Id.Value, table.HashSeed))
            : null;
    }

    private void UseDirectCopier(bool hasDirectFlows, bool hasPersistence, bool hasDirectTurns = false)
    {
        _directCopier.Use(hasDirectFlows, hasClientWords: hasPersistence || hasDirectTurns);
        _programs.Maps.SetFlag(GaleConfigFlag.Persistence, hasPersistence);
    }

    private static bool IsDirect(ServiceRow row) => row is { Forwarding: not ForwardingMode.L4, Protocol: Protocol.Tcp };

    private static Span<ulong> WordsOf(BpfMappedArray memory) => MemoryMarshal.Cast<byte, ulong>(memory.Bytes);

    private BpfMappedArray MapPinned(string name)
    {
        using BpfMap map = BpfMap.OpenPinned(_pins.Path(name));
        return map.MapMemory();
    }

    /// <summary>Stops counting the connections whose end this replica will not see. The sweeper calls it after each step.</summary>
    private void FollowDirectConnections()
    {
        if (_time.GetElapsedTime(_directFollowed) < TimeSpan.FromMilliseconds(500))
            return;
        _directFollowed = _time.GetTimestamp();
        IPAddress?[] addresses = [.. (Volatile.Read(ref _table)?.Services ?? []).Where(IsDirect).Select(row => row.Address)];
        HashSet<IPAddress> held = addresses.Length > 0 ? [.. HeldAddresses] : [];
        bool hasLost = _direct.HasLostAddress(
            addresses.OfType<IPAddress>().Where(one => held.Contains(one) || IsOwnAddress(one)), _directCopier.IsShared ? addresses : []);
        if (!hasLost && !_direct.IsRoundDue)
            return;
        using BpfMappedArray memory = _programs.Maps.FlowNodes.MapMemory();
        if (hasLost)
            _direct.Reset(WordsOf(memory));
        else
            _direct.RunRound(WordsOf(memory));
    }
}
