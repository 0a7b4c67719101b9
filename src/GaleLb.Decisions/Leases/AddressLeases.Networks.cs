using System.Net;
using GaleLb.State.Addresses;
using GaleLb.State.Log;

namespace GaleLb.Decisions.Leases;

/// <content>The public networks of the replicas. They decide only which replica gets an address, never when a lease is over.</content>
public sealed partial class AddressLeases
{
    /// <summary>By then, the introductions say the same as a replica's last request, or it is no member any more.</summary>
    private static readonly TimeSpan ReportLifetime = TimeSpan.FromSeconds(5);

    private readonly SortedDictionary<MemberId, PublicNetworks> _reported = [];
    private ClusterNetworks _networks = ClusterNetworks.None;

    /// <summary>The interfaces in the last introductions of all members, also of failed ones. Requests have newer ones.</summary>
    public required Func<ClusterNetworks> IntroducedNetworks { get; init; }

    private void FollowNetworks(LeaseRequest request, TimeSpan now)
    {
        if (request.Networks is { } networks)
            _reported[request.From] = networks;
        else
            _reported.Remove(request.From);
        foreach (MemberId member in _reported.Keys.ToArray())
        {
            if (!_asked.TryGetValue(member, out (TimeSpan At, bool, bool) asked) || now > asked.At + ReportLifetime)
                _reported.Remove(member);
        }

        _networks = _reported.Count == 0 ? IntroducedNetworks() : IntroducedNetworks().With(_reported);
    }

    /// <summary>Whether the requester is to give up a service address that only some replicas may be able to serve.</summary>
    private bool GivesWay(LeaseRequest request, IPAddress address, TimeSpan now) =>
        request.TakesAddresses && _networks.Serves(request.From, address)
            ? IsRelieved(request.From, isSource: false, now, address)
            : CanAnotherTake(request.From, isSource: false, now, address);

    /// <summary>Whether a replica serves an address that none of those serves which are ready and not drained.</summary>
    private bool IsLastInANetwork(MemberId member)
    {
        if (!_networks.AreSeveral)
            return false;
        MemberId[] undrained = [.. _asked.Keys.Where(m => !_drained.Contains(m) && IsReady(m, isSource: true, _answeredAt))];
        return ServedBy(member).Any(address => !undrained.Any(other => _networks.Serves(other, address)));
    }

    /// <summary>A source address gets the answers for all service addresses, so it is best on the replica that serves most.</summary>
    private int CountUnserved(MemberId member, AddressAssignment? assigned) =>
        _networks.AreSeveral && assigned is { IsSource: true } ? _servicesAt.Count - ServedBy(member).Count() : 0;

    private IEnumerable<IPAddress> ServedBy(MemberId member) =>
        _servicesAt.Select(services => _addresses[services.Key]).Where(address => _networks.Serves(member, address));
}
