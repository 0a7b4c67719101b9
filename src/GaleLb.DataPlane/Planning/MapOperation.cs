using System.Collections.Immutable;
using GaleLb.DataPlane.Layout;
using GaleLb.State.Forwarding;

namespace GaleLb.DataPlane.Planning;

/// <summary>
/// One step of a plan. Each step is atomic for packets, and their order ensures that no packet sees a mixture of two tables.
/// </summary>
public abstract record MapOperation;

/// <summary>Blocks clients in this range. Takes effect only while <see cref="EnforceBlocks"/> is on.</summary>
/// <param name="Index">The index of the packet counter, which restarts at 0.</param>
public sealed record WriteBlock(GaleBlockKey Key, BlockIndex Index) : MapOperation;

public sealed record RemoveBlock(GaleBlockKey Key) : MapOperation;

/// <summary>Tells the programs whether there are blocked ranges. Without any, packets skip the look-up.</summary>
public sealed record EnforceBlocks(bool On) : MapOperation;

/// <summary>Allows the clients of a network to use a service that has <see cref="GaleServiceFlag.Allow"/>.</summary>
public sealed record WriteAllowed(GaleAllowedKey Key) : MapOperation;

public sealed record RemoveAllowed(GaleAllowedKey Key) : MapOperation;

/// <summary>Sets the seed of the hash that selects the slot for a new flow, or for a packet of a service without flows.</summary>
public sealed record WriteHashSeed(uint Seed) : MapOperation;

/// <summary>Creates an inner map and stores it at an index that no service uses.</summary>
public sealed record WriteRing(RingSlot Slot, ImmutableArray<NodeIndex> Nodes) : MapOperation;

/// <summary>Writes a node. A value of zeros removes it.</summary>
public sealed record WriteNode(NodeIndex Index, GaleNode Value) : MapOperation;

/// <summary>Sets the services whose flows leave a node with <see cref="GaleNodeFlag.Departed"/>. None removes the entry.</summary>
public sealed record WriteDepartures(Generation Node, ImmutableArray<ServiceId> Services) : MapOperation;

/// <summary>Sets the services whose persistent clients stay with a drained node. None removes the entry.</summary>
public sealed record WriteDrains(Generation Node, ImmutableArray<ServiceId> Services) : MapOperation;

/// <summary>Writes the policy of a service's address. A value of zeros removes it.</summary>
public sealed record WritePolicy(ServiceId Service, GaleServicePolicy Value) : MapOperation;

/// <summary>Writes a node of a service with least_connections. A value of zeros removes it.</summary>
public sealed record WriteMember(MemberKey Key, GaleMember Value) : MapOperation;

/// <summary>Clears the next hop of an index before another node gets it.</summary>
public sealed record ClearNextHop(NodeIndex Index) : MapOperation;

public sealed record WriteService(GaleServiceKey Key, GaleService Value) : MapOperation;

public sealed record RemoveServiceEntry(GaleServiceKey Key) : MapOperation;

/// <summary>Assigns a block of ports to the range that begins at <paramref name="First"/>. The service must exist already.</summary>
public sealed record WriteRange(GaleRangeKey Key, ushort First) : MapOperation;

public sealed record RemoveRange(GaleRangeKey Key) : MapOperation;

/// <summary>Tells the programs whether there are port ranges. Without any, packets skip the look-up.</summary>
public sealed record LookIntoRanges(bool On) : MapOperation;

/// <summary>Marks a ring as unused. Packets that are being processed may still use it for a moment.</summary>
public sealed record RetireRing(RingSlot Slot) : MapOperation;
