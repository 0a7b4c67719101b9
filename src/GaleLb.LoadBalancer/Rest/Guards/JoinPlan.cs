using System.Net;
using GaleLb.Api;
using GaleLb.Configuration;
using GaleLb.LoadBalancer.Addresses;
using GaleLb.LoadBalancer.Findings;
using GaleLb.State;
using GaleLb.State.Access;
using GaleLb.State.Addresses;
using GaleLb.State.Log;
using GaleLb.State.Nodes;

namespace GaleLb.LoadBalancer.Rest.Guards;

/// <summary>The place that a machine would get in the cluster.</summary>
/// <param name="Replaced">Null if the cluster grows.</param>
/// <param name="FormerSource">A source address of that member; null if it has none.</param>
internal sealed record JoinPlan(Invitation Invitation, Member? Replaced, IPAddress? FormerSource)
{
    private const string SourceField = "source_address", ReplaceField = "replace";

    /// <exception cref="Problem">The machine cannot join in this way.</exception>
    public static JoinPlan Of(JoinRequest request, ReplicaParts parts, MachineAddresses machines)
    {
        IPAddress ip = ReadAddress("ip", request.Ip);
        IPAddress? source = request.SourceAddress is null ? null : ReadAddress(SourceField, request.SourceAddress);
        (ClusterState state, Membership members) = (parts.Store.State, parts.Replica.Status.Membership);
        if (state.Addresses.ContainsKey(IpKey.Of(ip)))
            throw Problem.Invalid("ip", $"{ip} is a service address or a source address; expected the machine's own address");
        string address = new IPEndPoint(ip, parts.Identity.Endpoint.Port).ToString();
        Member? replaced = FindReplaced(request.Replace, address, members);
        if (replaced is not null && Responds(replaced, parts))
        {
            throw new Problem(
                StatusCodes.Status409Conflict, "Refused",
                $"the member at {replaced.Address} responds, so it needs no replacement; if it is to go, stop it first");
        }

        IPAddress[] former = [.. state.Addresses.Values.Where(a => a.IsSource && a.Home == replaced?.Id).Select(a => a.Address)];
        if (source is not null && !former.Contains(source) && FindUser(source, ip, state, members, machines) is { } user)
            throw Problem.Invalid(SourceField, $"{source} is {user}; expected an address that nobody has");
        return new JoinPlan(
            new Invitation(address, replaced?.Id ?? MemberId.None, source), replaced,
            Array.Find(former, one => one.AddressFamily == ip.AddressFamily));
    }

    private static IPAddress ReadAddress(string field, string? text) => AddressText.TryParse(text ?? "", out IPAddress? address)
        ? address
        : throw Problem.Invalid(field, $"an IP address such as \"10.0.0.4\" expected; not \"{text}\"");

    private static bool Responds(Member member, ReplicaParts parts) =>
        member.Id == parts.Replica.Self || parts.Network.IsAvailable(parts.Network.Directory.Find(member.Id));

    private static Member? FindReplaced(string? name, string address, Membership members)
    {
        Member? atAddress = members.Find(address);
        if (name is null)
            return atAddress;
        Member named = ReplicaNames.Find(members.Members, name, m => ($"{m.Id}", m.Address), why => Problem.Invalid(ReplaceField, why))
            ?? throw Problem.Invalid(
                ReplaceField, $"{name} is no member; expected one of {string.Join(", ", members.Members.Select(m => m.Address).Order())}");
        return atAddress is null || atAddress == named
            ? named
            : throw Problem.Invalid(ReplaceField, $"this machine has the address of member '{atAddress.Id}', so it replaces only that one");
    }

    private static string? FindUser(IPAddress source, IPAddress own, ClusterState state, Membership members, MachineAddresses machines)
    {
        if (source.Equals(own))
            return "the machine's own address";
        if (state.Addresses.GetValueOrDefault(IpKey.Of(source)) is AddressAssignment { IsSource: true } taken)
        {
            return members.Find(taken.Home) is { } home
                ? $"the source address of replica {home.Address}"
                : "the source address of a removed replica, until its last connection has ended";
        }

        if (state.Services.Values.FirstOrDefault(service => service.Definition.Addresses.Contains(source)) is { } found)
            return $"an address of service '{found.Name}'";
        if (state.Floating.FirstOrDefault(floating => floating.Addresses.Contains(source)) is { } section)
            return $"an address of floating '{section.Name}'";
        return state.Pools.FindContaining(IpKey.Of(source)) is { } pool
            ? $"in pool '{pool.Name}'"
            : machines.UsersIn(state).FindMachine(source);
    }
}
