using System.Collections.Immutable;
using System.Net;
using GaleLb.State.Addresses;
using GaleLb.State.Log;

namespace GaleLb.Decisions.Leases;

/// <summary>An address in one epoch of its assignment.</summary>
public readonly record struct AddressEpoch(IPAddress Address, LogIndex Epoch);

/// <summary>A replica asks the leader for leases of the addresses that the log assigns to it.</summary>
/// <param name="Instance">The process: a restarted replica must not end the leases that its successor got.</param>
/// <param name="TakesAddresses">False: the replica is not ready, or about to stop. It keeps what nobody else can take.</param>
/// <param name="Returned">Addresses that it does not use any more, and will not in these epochs.</param>
/// <param name="Term">The requester's term.</param>
/// <param name="SinceEarlierLeader">
/// How long ago the requester last confirmed a leader of an earlier term than <paramref name="Term"/>; null: unknown.
/// </param>
/// <param name="OnlySources">
/// The requester takes only NAT source addresses, because routers bring it the clients of all service addresses.
/// </param>
public sealed record LeaseRequest(
    MemberId From, ulong Instance, bool TakesAddresses, ImmutableArray<AddressEpoch> Returned, Term Term, TimeSpan? SinceEarlierLeader,
    bool OnlySources = false)
{
    /// <summary>Differs between a machine and its copy, and changes with each boot. Zero if it is unknown.</summary>
    public ulong Machine { get; init; }

    /// <summary>The requester's public interfaces; null unless it knows that some replica has several.</summary>
    public PublicNetworks? Networks { get; init; }

    /// <summary>That of the requester's file.</summary>
    public FailoverTime FailoverTime { get; init; } = FailoverTime.Default;

    public ImmutableSortedDictionary<string, FloatingOffer> Floating { get; init; } = FloatingOffer.None;
}

/// <summary>The leader's answer.</summary>
/// <param name="Granted">The requester may use these until <see cref="Duration"/> after it asked.</param>
/// <param name="Recalled">The requester is to stop using these, and to return them with its next request.</param>
public sealed record LeaseAnswer(ImmutableArray<AddressEpoch> Granted, ImmutableArray<AddressEpoch> Recalled)
{
    public TimeSpan Duration { get; init; } = FailoverTime.Default.Lease;

    /// <summary>How long before the request arrived a quorum last confirmed the leader. The leases are shorter by that.</summary>
    public TimeSpan ConfirmedBefore { get; init; }
}
