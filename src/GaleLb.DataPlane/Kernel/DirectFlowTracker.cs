using System.Collections.Immutable;
using System.Net;
using System.Net.Sockets;
using System.Runtime.InteropServices;
using GaleLb.DataPlane.Copies;
using GaleLb.DataPlane.Flows;
using GaleLb.DataPlane.Layout;
using GaleLb.DataPlane.Native;
using GaleLb.DataPlane.Planning;
using GaleLb.State.Forwarding;

namespace GaleLb.DataPlane.Kernel;

/// <summary>Tracks the open connections of L2 and L3, and the clients of services with persistence.</summary>
internal sealed class DirectFlowTracker(
    KernelSetup setup, DataPlaneState state, LocalAddresses local, LeasedAddresses leased, DirectConnections connections,
    DirectCopier copier)
{
    private long _expiredAt;

    /// <summary>Returns whether a service forwards TCP in L2 or L3.</summary>
    public static bool IsDirect(ServiceRow row) => row is { Forwarding: not ForwardingMode.L4, Protocol: Protocol.Tcp };

    /// <inheritdoc cref="IFlowAccess.CountDirectConnections"/>
    public IReadOnlyDictionary<string, long> CountDirectConnections()
    {
        ForwardingTable? table;
        BpfMappedArray memory;
        lock (state.Gate)
        {
            state.ThrowIfDisposed();
            table = state.Table;
            if (table is null || !table.Services.Any(IsDirect))
                return ImmutableDictionary<string, long>.Empty;
            memory = setup.Maps.FlowNodes.MapMemory();
        }

        using (memory)
            return connections.Count(WordsOf(memory), table.Nodes);
    }

    /// <inheritdoc cref="IFlowAccess.FindClient"/>
    public KeptClient? FindClient(string service, IPAddress client)
    {
        ForwardingTable? table = state.Table;
        if (table?.Services.FirstOrDefault(row => row.Name == service) is not { Persistence: { } persistence })
            return null;
        ushort bits = persistence.BitsOf(isIPv4: client.AddressFamily == AddressFamily.InterNetwork);
        return copier.FindClient(FlowHash.OfClient(client, bits, FirstIds.Of(table)[service], table.HashSeed));
    }

    /// <summary>Prepares the copier for the services that an earlier process has left in the maps.</summary>
    public void Resume(MapImage image) => UseCopier(
        hasDirectFlows: image.Services.Values.Any(service => service.Forwarding != ForwardingMode.L4),
        hasPersistence: image.Services.Values.Any(service => service.Extras.HasFlag(GaleServiceExtra.Persistence)),
        hasDirectTurns: false);

    /// <summary>Tells the copier and the programs which kinds of entries the services need.</summary>
    public void UseCopier(bool hasDirectFlows, bool hasPersistence, bool hasDirectTurns)
    {
        copier.Use(hasDirectFlows, hasClientWords: hasPersistence || hasDirectTurns);
        setup.Maps.SetFlag(GaleConfigFlag.Persistence, hasPersistence);
    }

    /// <summary>Stops counting the connections whose end this replica will not see. The sweeper calls it after each step.</summary>
    public void Expire()
    {
        if (setup.Time.GetElapsedTime(_expiredAt) < TimeSpan.FromMilliseconds(500))
            return;
        _expiredAt = setup.Time.GetTimestamp();
        IPAddress?[] addresses = [.. (state.Table?.Services ?? []).Where(IsDirect).Select(row => row.Address)];
        HashSet<IPAddress> held = addresses.Length > 0 ? [.. leased.Held] : [];
        bool hasLost = connections.HasLostAddress(
            addresses.OfType<IPAddress>().Where(one => held.Contains(one) || local.Binding.IsOwn(one)), copier.IsShared ? addresses : []);
        if (!hasLost && !connections.IsRoundDue)
            return;
        using BpfMappedArray memory = setup.Maps.FlowNodes.MapMemory();
        if (hasLost)
            connections.Reset(WordsOf(memory));
        else
            connections.RunRound(WordsOf(memory));
    }

    private static Span<ulong> WordsOf(BpfMappedArray memory) => MemoryMarshal.Cast<byte, ulong>(memory.Bytes);
}
