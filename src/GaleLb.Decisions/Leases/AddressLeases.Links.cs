using System.Collections.Immutable;
using System.Net;
using GaleLb.State.Log;

namespace GaleLb.Decisions.Leases;

/// <content>Replicas whose only link loses so many frames that just their requests for leases arrive.</content>
public sealed partial class AddressLeases
{
    /// <summary>The fitness that follows from the last request of such a replica, and the service addresses that it has.</summary>
    private readonly Dictionary<MemberId, (FrameSizes Loses, object Of, ReplicaFitness Fitness)> _unreported = [];

    private void FollowLinks(LeaseRequest request)
    {
        if (request.Loses == FrameSizes.None || FitnessOf(request.From).Rank is not null)
        {
            _unreported.Remove(request.From);
            return;
        }

        if (_unreported.TryGetValue(request.From, out var known) && known.Loses == request.Loses && ReferenceEquals(known.Of, _servicesAt))
            return;
        ImmutableSortedDictionary<IPAddress, AddressAccess> all = ReplicaFitness.Unknown.Addresses.SetItems(
            _servicesAt.Select(services => KeyValuePair.Create(_addresses[services.Key], new AddressAccess { Loses = request.Loses })));
        _unreported[request.From] = (request.Loses, _servicesAt, ReplicaFitness.Unknown with { Addresses = all });
    }

    private ReplicaFitness Fitness(MemberId member) =>
        _unreported.TryGetValue(member, out var known) ? known.Fitness : _losses.AddTo(member, FitnessOf(member));

    /// <summary>Without the reports of the others, a replica cannot find out itself that it should give up its source addresses.</summary>
    private bool IsOutdoneUnknowingly(MemberId holder, TimeSpan now) => _unreported.ContainsKey(holder) && !_needsSourcesAtHome
        && Takers(holder, isSource: true, now).Any(other => Replaces(Fitness(other), Fitness(holder)));

    private static bool Replaces(ReplicaFitness other, ReplicaFitness holder) =>
        other.Services.Keys.All(other.Reaches) && other.Replaces(holder, other.Services.Keys);
}
