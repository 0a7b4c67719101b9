using GaleLb.State.Commands;
using GaleLb.State.Log;
using GaleLb.State.Texts;

namespace GaleLb.State.Events;

/// <summary>The type of an event. The values are part of the snapshot format.</summary>
public enum EventKind : byte
{
    ClusterFounded = 0,
    LeaderElected = 1,
    MembershipChanged = 2,
    StateVersionRaised = 3,
    SettingsChanged = 4,
    EntryUnreadable = 5,
    MemberOrdered = 6,
    StateRestored = 9,
    NodeRegistered = 10,
    NodeChanged = 11,
    NodeReturned = 12,
    NodeRoutable = 13,
    NodeDown = 14,
    NodeSuspect = 15,
    NodeSuspectCleared = 16,
    NodeBlacklisted = 17,
    NodeBlacklistEnded = 18,
    NodeFailsReset = 19,
    NodeFlowsRefused = 20,
    NodeForgotten = 21,
    NodeRemoved = 22,
    NodeDrained = 23,
    NodeUndrained = 24,
    NodeAddressLost = 25,
    PlaceReleased = 26,
    NodeBypassed = 27,
    NodeBypassEnded = 28,
    ServiceAdded = 40,
    ServiceChanged = 41,
    ServiceRemoved = 42,
    ClientsBlocked = 50,
    ClientsUnblocked = 51,
    AddressAssigned = 60,
    AddressMoveRequested = 61,
    AddressReleased = 62,
    PoolAddressAssigned = 63,
    PoolAddressReleased = 64,
    MemberDrained = 65,
    MemberUndrained = 66,
    FindingRaised = 70,
    FindingEnded = 71,
}

/// <summary>
/// A committed change, for display. <paramref name="WallTimeMs"/> is the leader's wall-clock time in Unix milliseconds.
/// <paramref name="Origin"/> is the source of the change, and <paramref name="Text"/> the reason for it.
/// </summary>
public sealed record StateEvent(
    LogIndex Index, LogTime LogTime, long WallTimeMs, EventKind Kind, string Subject, EventOrigin Origin, StateText Text)
{
    public string Cause => Text.ToString();

    /// <summary>The type of request in a <see cref="EventKind.MemberOrdered"/> event, from state version 5 on.</summary>
    public MemberRequestKind MemberRequest { get; init; }
}
