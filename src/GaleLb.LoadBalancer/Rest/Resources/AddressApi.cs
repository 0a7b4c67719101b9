using System.Net;
using GaleLb.Api;
using GaleLb.Consensus;
using GaleLb.DataPlane;
using GaleLb.Decisions.Leases;
using GaleLb.Decisions.Serving;
using GaleLb.LoadBalancer.Addresses;
using GaleLb.LoadBalancer.Facts;
using GaleLb.LoadBalancer.Findings;
using GaleLb.LoadBalancer.Local;
using GaleLb.LoadBalancer.Peers;
using GaleLb.LoadBalancer.Rest.Requests;
using GaleLb.LoadBalancer.Rest.Server;
using GaleLb.Platform;
using GaleLb.State;
using GaleLb.State.Addresses;
using GaleLb.State.Commands;
using GaleLb.State.Log;
using GaleLb.State.Nodes;
using static GaleLb.LoadBalancer.Documents.StateDocuments;

namespace GaleLb.LoadBalancer.Rest.Resources;

/// <summary>Service addresses and the replicas that hold them.</summary>
internal sealed class AddressApi(
    ReplicaIdentity identity, IReplica replica, PeerNetwork network, IServiceAddresses dataPlane, StateReader states, CommandRunner runner,
    LatestFitness fitness, LatestFindings findings)
{
    /// <summary>Whether all replicas serve all service addresses. The log may still name holders from a time with ARP.</summary>
    public bool IsRouted { get; init; }

    public void Map(ApiRoutes routes)
    {
        routes.Map(ApiEndpoints.Addresses, request => states.ReadAsync(request, Addresses));
        routes.Map(ApiEndpoints.MoveAddress, (request, address) => runner.RunAsync(
            request, RestJson.Default.HolderRequest, (body, _) => Move(Uri.UnescapeDataString(address), body)));
    }

    private IResult Addresses()
    {
        ClusterState state = states.State;
        Membership members = replica.Status.Membership;
        HashSet<IPAddress> here = [.. dataPlane.HeldAddresses];
        ReplicaFitness[] all = [fitness.View.Own, .. fitness.View.Others.Values];
        ILookup<IpKey, string> services = ServiceAddresses.ServicesAt(state);
        Func<IPAddress, bool> isUnserved = UnservedAddresses.In(findings.View);
        Dictionary<MemberId, (ulong Index, IReadOnlySet<IPAddress>? Served)> reports = PeerReports.Read(network).ToDictionary(
            report => new MemberId(report.MemberId), report => (report.KernelIndex, FindingCodec.Read(report).Served));
        reports[replica.Self] = (state.AppliedIndex.Value, here);
        return Results.Json(
            states.Describe(state, new AddressesDocument
            {
                Addresses = [.. ServiceAddresses.Moving(state).Select(a => Describe(a.Value, FindAssignment(a.Key)))],
                FailoverTimeMs = state.FailoverTimes.InForce.Milliseconds,
            }),
            RestJson.Answers.AddressesDocument);

        AddressAssignment? FindAssignment(IpKey address) =>
            state.Addresses.GetValueOrDefault(address) is { } assigned && (assigned.IsSource || !IsRouted) ? assigned : null;

        // The last report of a replica that has fallen silent can still name an address that it held earlier.
        bool IsTaken(AddressAssignment assigned) => reports.GetValueOrDefault(assigned.Holder) is (var index, { } served)
            && index >= assigned.Epoch.Value && served.Contains(assigned.Address);

        AddressDocument Describe(IPAddress address, AddressAssignment? assigned) => new()
        {
            Address = address.ToString(),
            Services = [.. services[IpKey.Of(address)]],
            Floating = state.FindFloating(address)?.Name,
            Checks = state.FindFloating(address) is { } floating ? [.. DescribeChecks(floating, members, assigned?.Holder)] : null,
            Holder = assigned is null or { Holder.IsNone: true } ? null : assigned.Holder.ToString(),
            SourceOf = assigned is { IsSource: true } ? assigned.Home.ToString() : null,
            HolderAddress = assigned is null ? null : members.Find(assigned.Holder)?.Address,
            // A drained replica has asked for its source addresses, but gets them only when its drain ends.
            Next = assigned is { Next: { IsNone: false } next } && !state.DrainedMembers.Contains(next) ? next.ToString() : null,
            Epoch = assigned?.Epoch.Value,
            Reason = assigned is null or { Holder.IsNone: true, IsSource: false } ? null : Word(assigned.Reason),
            IsTaken = assigned is null or { Holder.IsNone: true } ? null : IsTaken(assigned),
            IsHere = here.Contains(address),
            Unserved = assigned is not { IsSource: true } && isUnserved(address),
            LastClientAgoMs = (long?)all.Min(one => one.Addresses.GetValueOrDefault(address).Idle)?.TotalMilliseconds,
            Index = assigned?.LastChange.Value,
        };
    }

    private IEnumerable<FloatingCheckDocument> DescribeChecks(FloatingDefinition floating, Membership members, MemberId? holder)
    {
        foreach (Member member in members.Members.OrderBy(member => member.Address, NaturalOrder.Instance))
        {
            if (!fitness.View.Reported(member.Id).Floating.TryGetValue(floating.Name, out FloatingOffer offer))
                continue;
            if (offer.IsRising)
            {
                string rising = $"it takes the address from a working holder after {floating.CheckInForce.Rise} passed checks (rise)";
                offer = new(Suitability.Passes, offer.Position, rising);
            }

            string result = offer.Suitability switch
            {
                Suitability.Passes => floating.StartsWithAddress && member.Id != holder ? "standby" : "passes",
                Suitability.Unknown or Suitability.Yields => "unknown",
                _ => "fails",
            };
            string? detail = offer.Detail.Length > 0 ? offer.Detail : null;
            yield return new() { Replica = member.Address, Result = result, Detail = detail, Mentions = Mentions.In(detail) };
        }
    }

    private MoveAddress Move(string text, HolderRequest body)
    {
        if (RequestValues.ReadAddress(text) is not { } address)
            throw Problem.NotFound("service address", text);
        if (ClusterApi.FindMember(replica.Status.Membership.Members, body.Replica ?? "", "replica") is not { } member)
            throw Problem.Invalid("replica", $"the id or the address of a replica expected; not \"{body.Replica}\"");
        if (member.Id == replica.Self ? identity.IsWitness : network.Directory.IsWitness(member.Id))
            throw Problem.Invalid("replica", $"a replica that can hold addresses expected; {member.Id} at {member.Address} is a witness");
        if (states.State.DrainedMembers.Contains(member.Id))
            throw Problem.Invalid("replica", $"a replica that is not drained expected; first: `galectl cluster undrain {member.Id}`");
        FloatingDefinition? floating = states.State.FindFloating(address);
        bool isPublic = floating is not null || ServiceAddresses.Has(states.State, address);
        if (isPublic && NetworkWarnings.FindObstacle(fitness.View.Networks, member.Id, address) is { } lack)
            throw Problem.Invalid("replica", $"a replica in the network of {address} expected; {member.Id} at {member.Address} {lack}");
        if (floating is not null && FindFailure(floating, member.Id) is { } failure)
            throw Problem.Invalid("replica", $"a replica that passes the checks of {floating.Name} expected; {member.Address}: {failure}");
        if (floating is null && IsServedWorse(IpKey.Of(address), member.Id))
        {
            throw Problem.Invalid(
                "replica",
                $"a replica that serves {address} as well as its holder expected; `galectl status` on {member.Address} says why not");
        }

        return member.Id == replica.Self || network.Directory.Find(member.Id) is { } peer && network.IsReachable(peer)
            ? new MoveAddress(address, member.Id)
            : throw Problem.Invalid("replica", $"a replica that responds expected; {member.Id} at {member.Address} does not");
    }

    /// <summary>Returns why the leader would not give floating addresses to a replica; null if it would.</summary>
    private string? FindFailure(FloatingDefinition floating, MemberId member)
    {
        FitnessView view = fitness.View;
        FloatingOffer offer = view.OfferOf(member, floating);
        Suitability best = view.Others.Keys.Append(view.Self).Max(one => view.OfferOf(one, floating).Suitability);
        if (offer.Suitability >= Suitability.Retries || (offer.Suitability, best) is (Suitability.LastResort, Suitability.LastResort))
            return null;
        return offer.Detail.Length > 0 ? offer.Detail : "it has reported no result";
    }

    /// <summary>Whether the leader would move a service address back from this replica.</summary>
    private bool IsServedWorse(IpKey address, MemberId by)
    {
        (ClusterState state, FitnessView view) = (states.State, fitness.View);
        return state.Addresses.GetValueOrDefault(address) is { IsSource: false } assigned
            && view.Of(assigned.Holder).Replaces(view.Of(by), ServiceAddresses.ServicesAt(state)[address], assigned.Address);
    }
}
