using System.Net;
using GaleLb.Api;
using GaleLb.Consensus;
using GaleLb.DataPlane;
using GaleLb.LoadBalancer.Local;
using GaleLb.LoadBalancer.Peers;
using GaleLb.State;
using GaleLb.State.Addresses;
using GaleLb.State.Commands;
using GaleLb.State.Log;
using GaleLb.State.Nodes;
using static GaleLb.LoadBalancer.Rest.StateDocuments;

namespace GaleLb.LoadBalancer.Rest;

/// <summary>Service addresses and the replicas that hold them.</summary>
internal sealed class AddressApi(
    ReplicaIdentity identity, IReplica replica, PeerNetwork network, IDataPlane dataPlane, StateReader states, CommandRunner orders)
{
    public void Map(ApiRoutes routes)
    {
        routes.Map(ApiEndpoints.Addresses, request => states.ReadAsync(request, Addresses));
        routes.Map(ApiEndpoints.MoveAddress, (request, address) => orders.RunAsync(
            request, RestJson.Default.HolderRequest, (body, _) => Move(Uri.UnescapeDataString(address), body)));
    }

    private IResult Addresses()
    {
        ClusterState state = states.State;
        Membership members = replica.Status.Membership;
        HashSet<IPAddress> here = [.. dataPlane.HeldAddresses];
        ILookup<IpKey, string> services = state.Services.Values
            .SelectMany(s => s.Definition.Addresses.Select(a => (Key: IpKey.Of(a), s.Name))).ToLookup(s => s.Key, s => s.Name);
        return Results.Json(
            states.Describe(state, new AddressesDocument
            {
                Addresses = [.. ServiceAddresses.AndSources(state).Select(
                    a => Describe(a.Value, state.Addresses.GetValueOrDefault(a.Key)))],
            }),
            RestJson.Answers.AddressesDocument);

        AddressDocument Describe(IPAddress address, AddressAssignment? assigned) => new()
        {
            Address = address.ToString(),
            Services = [.. services[IpKey.Of(address)]],
            Holder = assigned is null or { Holder.IsNone: true } ? null : assigned.Holder.ToString(),
            SourceOf = assigned is { IsSource: true } ? assigned.Home.ToString() : null,
            HolderAddress = assigned is null ? null : members.Find(assigned.Holder)?.Address,
            Next = assigned is null or { Next.IsNone: true } ? null : assigned.Next.ToString(),
            Epoch = assigned?.Epoch.Value,
            Reason = assigned is null ? null : Word(assigned.Reason),
            IsHere = here.Contains(address),
            Index = assigned?.LastChange.Value,
        };
    }

    private MoveAddress Move(string text, HolderRequest body)
    {
        if (RequestValues.ReadAddress(text) is not { } address)
            throw Problem.NotFound("service address", text);
        if (FindMember(body.Replica) is not { } member)
            throw Problem.Invalid("replica", $"the id or the address of a replica expected; not \"{body.Replica}\"");
        if (member.Id == replica.Self ? identity.IsWitness : network.Directory.IsWitness(member.Id))
            throw Problem.Invalid("replica", $"a replica that can hold addresses expected; {member.Id} at {member.Address} is a witness");
        return member.Id == replica.Self || network.Directory.Find(member.Id) is { } peer && network.IsReachable(peer)
            ? new MoveAddress(address, member.Id)
            : throw Problem.Invalid("replica", $"a replica that responds expected; {member.Id} at {member.Address} does not");
    }

    /// <summary>By its id, its IP:PORT, or its IP if no other replica has that.</summary>
    private Member? FindMember(string? text)
    {
        Membership members = replica.Status.Membership;
        if (MemberId.TryParse(text, out MemberId id) && members.Find(id) is { } byId)
            return byId;
        Member[] found = [.. members.Members.Where(
            m => m.Address == text || (IPEndPoint.TryParse(m.Address, out IPEndPoint? at) && at.Address.ToString() == text))];
        return found is [{ } only] ? only : null;
    }
}
