using System.Collections.Immutable;
using System.Net;
using GaleLb.State;
using GaleLb.State.Addresses;
using GaleLb.State.Log;
using GaleLb.State.Nodes;

namespace GaleLb.Decisions.Leases;

/// <content>
/// The holders of floating addresses. Each address has its own assignment and lease, so checks and preferences decide only which replica
/// gets it, never when a lease is over.
/// </content>
public sealed partial class AddressLeases
{
    private readonly Dictionary<MemberId, ImmutableSortedDictionary<string, FloatingOffer>> _offers = [];
    private readonly Dictionary<IpKey, FloatingDefinition> _floatingAt = [];

    /// <summary>The choice for each section during one answer or decision, so that all its addresses get the same.</summary>
    private readonly Dictionary<string, FloatingChoice> _choices = new(StringComparer.Ordinal);
    private ImmutableArray<FloatingDefinition> _floating = [];

    /// <summary>Whether a quorum could write at the last comparison. Otherwise an address that fails back would get no holder.</summary>
    private bool _canWrite;

    /// <param name="IsReady">No other replica can still have an address of the section, and no preferred one is about to report.</param>
    private readonly record struct FloatingChoice(MemberId To, bool IsReady);

    private void FollowFloating(ClusterState state)
    {
        _choices.Clear();
        if (state.Floating == _floating)
            return;
        (_floating, _addressesOf) = (state.Floating, null);
        _floatingAt.Clear();
        foreach (FloatingDefinition one in _floating)
        {
            foreach (IPAddress address in one.Addresses)
                _floatingAt[IpKey.Of(address)] = one;
        }
    }

    /// <summary>Returns who gets a free floating address, which can be no replica; null if it is not assigned now.</summary>
    private MemberId? ChooseFloatingHolder(ClusterState state, IpKey key, AddressAssignment? present, TimeSpan now)
    {
        FloatingChoice choice = ChoiceFor(state, _floatingAt[key], now);
        if (!choice.To.IsNone)
            return choice.IsReady ? choice.To : null;
        // A silent holder may come back, and then continues in its epoch.
        return present is { Holder.IsNone: false } && IsClosed(key, present.Epoch) ? MemberId.None : null;
    }

    private FloatingChoice ChoiceFor(ClusterState state, FloatingDefinition floating, TimeSpan now)
    {
        if (_choices.TryGetValue(floating.Name, out FloatingChoice known))
            return known;
        IpKey[] assigned = [.. floating.Addresses.Select(IpKey.Of).Where(state.Addresses.ContainsKey)];
        AddressAssignment? oldest = assigned.Select(key => state.Addresses[key]).Where(a => !a.Holder.IsNone).MinBy(a => a.Epoch.Value);
        MemberId[] present = [.. _asked.Keys.Where(member => CanHold(member, isSource: false, now))];
        MemberId to = BestOf(present, floating, oldest, isNew: assigned.Length == 0);
        bool isTogether = assigned.All(key => state.Addresses[key].Holder == to || IsFree(key, now));
        bool awaitsPreferred = assigned.Length == 0 && !to.IsNone && present.Any(member => IsAwaited(member, to, floating));
        return _choices[floating.Name] = new(to, isTogether && !awaitsPreferred);
    }

    private bool IsAwaited(MemberId member, MemberId chosen, FloatingDefinition floating)
    {
        // A replica that has not applied the section yet has no offer, which counts as the first position.
        FloatingOffer offer = OfferOf(member, floating);
        bool isReporting = _asked[member].Takes && offer.Suitability == Suitability.Unknown && !FitnessOf(member).IsOutdated;
        return isReporting && offer.Position < OfferOf(chosen, floating).Position;
    }

    /// <param name="isNew">The section has never had a holder, so the preferred replica need not wait for rise.</param>
    private MemberId BestOf(MemberId[] present, FloatingDefinition floating, AddressAssignment? assigned, bool isNew)
    {
        (MemberId holder, MemberId next) = (assigned?.Holder ?? MemberId.None, assigned?.Next ?? MemberId.None);
        bool failsBack = floating.Failback && _canWrite && assigned?.Reason != AssignmentReason.Moved;
        MemberId[] candidates = [.. present.Where(m => Rate(m) >= (m == holder ? Suitability.Yields : Suitability.LastResort))];
        return candidates.Length == 0 ? MemberId.None : candidates.MaxBy(
            m => (Rate(m), !_drained.Contains(m), m == next, Stays(m), -OfferOf(m, floating).Position, m == holder));

        bool Stays(MemberId member) => member == holder && (!failsBack || Rate(member) != Suitability.Passes);

        Suitability Rate(MemberId member)
        {
            Suitability offered = OfferOf(member, floating).Suitability;
            if (offered != Suitability.Refuses && !floating.Addresses.All(address => _networks.Serves(member, address)))
                return Suitability.Yields;
            return offered switch
            {
                Suitability.Unknown when member == holder => Suitability.Passes,
                Suitability.Retries when isNew || member == holder || member == next => Suitability.Passes,
                _ => offered,
            };
        }
    }

    private FloatingOffer OfferOf(MemberId member, FloatingDefinition floating) => _offers[member].GetValueOrDefault(floating.Name);
}
