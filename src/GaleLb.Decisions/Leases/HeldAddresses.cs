using System.Collections.Immutable;
using GaleLb.State.Log;
using GaleLb.State.Nodes;

namespace GaleLb.Decisions.Leases;

/// <summary>An address that this replica may use until a moment on its own clock.</summary>
public readonly record struct HeldAddress(AddressEpoch Address, TimeSpan Until);

/// <summary>
/// A replica's side of address leases. The caller puts <see cref="All"/> into effect before it makes the next request: that one returns
/// what is not used any more. Not thread-safe.
/// </summary>
/// <param name="instance">Distinguishes this process from earlier ones of the same replica.</param>
public sealed class HeldAddresses(MemberId self, ulong instance)
{
    private readonly SortedList<IpKey, HeldAddress> _held = [];

    /// <summary>The last epoch that was given up for each address. A late answer must not bring it back.</summary>
    private readonly Dictionary<IpKey, LogIndex> _givenUp = [];
    private ImmutableArray<AddressEpoch> _returned = [];
    private TimeSpan _askedAt = TimeSpan.MinValue;

    /// <summary>In order of addresses. Some may have expired.</summary>
    public ImmutableArray<HeldAddress> All => [.. _held.Values];

    public bool IsEmpty => _held.Count == 0;

    /// <summary>Until when this replica may use an address; null if it may not.</summary>
    public TimeSpan? Until(IpKey address) => _held.TryGetValue(address, out HeldAddress held) ? held.Until : null;

    /// <summary>Everything that was returned has reached a leader.</summary>
    public bool IsSettled => _returned.IsEmpty;

    /// <param name="takesAddresses">False if this replica is not ready or about to stop.</param>
    /// <param name="sinceEarlierLeader">As <see cref="LeaseRequest.SinceEarlierLeader"/>.</param>
    public LeaseRequest Ask(bool takesAddresses, Term term, TimeSpan? sinceEarlierLeader) =>
        new(self, instance, takesAddresses, _returned, term, sinceEarlierLeader);

    /// <param name="askedAt">Read from this replica's clock before the request was made.</param>
    public void Answered(LeaseRequest request, LeaseAnswer answer, TimeSpan askedAt)
    {
        // Requests that come with heartbeats can overtake others. What the earlier one lacks was granted since.
        if (askedAt < _askedAt)
            return;
        _askedAt = askedAt;
        _returned = [.. _returned.Except(request.Returned)];
        // By this replica's clock, which may run faster than the leader's.
        TimeSpan until = askedAt - new TimeSpan(answer.ConfirmedBefore.Ticks * 11 / 10) + answer.Duration;
        SortedList<IpKey, HeldAddress> before = new(_held);
        _held.Clear();
        foreach (AddressEpoch granted in answer.Granted)
        {
            IpKey key = IpKey.Of(granted.Address);
            if (_givenUp.GetValueOrDefault(key) >= granted.Epoch)
            {
                // The leader that was told is not the leader any more.
                if (!_returned.Contains(granted))
                    _returned = _returned.Add(granted);
                continue;
            }

            bool isLonger = before.TryGetValue(key, out HeldAddress held) && held.Address.Epoch == granted.Epoch && held.Until > until;
            _held[key] = isLonger ? held : new HeldAddress(granted, until);
        }

        foreach (AddressEpoch recalled in answer.Recalled)
            GiveUp(recalled);
    }

    /// <summary>Stops using an address. The next request returns it.</summary>
    private void GiveUp(AddressEpoch address)
    {
        IpKey key = IpKey.Of(address.Address);
        if (!_held.Remove(key))
            return;
        _givenUp[key] = address.Epoch;
        _returned = _returned.Add(address);
    }
}
