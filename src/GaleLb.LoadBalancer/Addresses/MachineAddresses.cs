using System.Net;
using GaleLb.Consensus;
using GaleLb.LoadBalancer.FindingModel;
using GaleLb.LoadBalancer.Local;
using GaleLb.LoadBalancer.Peers;
using GaleLb.State;
using GaleLb.State.Nodes;
using GaleLb.State.Pools;
using GaleLb.State.Services;
using GaleLb.State.Settings;
using Google.Protobuf;

namespace GaleLb.LoadBalancer.Addresses;

/// <summary>Keeps pools and services away from the addresses of replicas, nodes and gateways.</summary>
/// <param name="movesAddresses">Whether a replica answers for each service address, and would so take it from its machine.</param>
internal sealed class MachineAddresses(
    ReplicaIdentity identity, IStatusSource replica, IMachineSource machine, PeerDirectory peers, bool movesAddresses)
{
    private const int ShownMax = 3;

    public AddressUsers UsersIn(ClusterState state) => new(state, Describe(withReplicas: true));

    /// <summary>Returns the known addresses of members and of listed replicas. Each replica reports its own in the handshake.</summary>
    public HashSet<IpKey> OfReplicas()
    {
        IEnumerable<IPAddress> ofOthers = peers.All.SelectMany(peer => Read(peer.Introduction?.OwnAddresses ?? []));
        IEnumerable<IPAddress> listening = Listeners().Select(at => at.Address);
        return [.. listening.Concat(machine.View.Own).Concat(ofOthers).Select(IpKey.Of)];
    }

    /// <summary>Returns the addresses that the other replicas have on interfaces that GaleLB does not use.</summary>
    public IEnumerable<IpKey> FurtherOfReplicas() =>
        peers.All.SelectMany(peer => Read(peer.Introduction?.FurtherAddresses ?? [])).Select(IpKey.Of);

    /// <summary>Returns the endpoints at which the replicas are known to take calls of replicas and REST requests.</summary>
    public IEnumerable<IPEndPoint> Listeners()
    {
        IEnumerable<string?> forPeers = replica.Status.Membership.Members.Select(member => member.Address).Concat(identity.Peers);
        IEnumerable<string?> forApi = peers.All.Select(peer => peer.Introduction?.ApiAddress).Append(identity.ApiAddress);
        return forPeers.Concat(forApi).Select(text => IPEndPoint.TryParse(text ?? "", out IPEndPoint? at) ? at : null).OfType<IPEndPoint>();
    }

    /// <summary>Returns the pool that settings would give a machine's address, and the reason; null if there is none.</summary>
    /// <remarks>An address that is already in a pool does not count, so that a node that came later blocks no other change.</remarks>
    public (string Pool, string Reason)? FindObstacle(ClusterState state, ClusterSettings settings)
    {
        foreach (AddressPool pool in settings.Pools)
        {
            AddressUsers users = UsersIn(state);
            IEnumerable<(IpKey Address, string? Machine)> ofMachines = users.MachinesIn(pool).Select(a => (a, users.FindMachine(a)));
            IEnumerable<(IpKey Address, string? Machine)> ofNodes = settings.Nodes.SelectMany(
                    n => n.Addresses, (n, at) => (Address: IpKey.Of(at), Machine: (string?)$"the address of node '{n.Name}'"))
                .Where(node => pool.Contains(node.Address));
            IEnumerable<(IpKey Address, string? Machine)> found = ofMachines.Concat(ofNodes);
            if (found.FirstOrDefault(item => state.Pools.FindContaining(item.Address) is null) is { Machine: not null } first)
                return (pool.Name, $"{first.Address.ToAddress()} is {first.Machine}; expected only addresses that no machine has");
        }

        return null;
    }

    /// <summary>Returns why a service cannot get an address that no service has yet; null if it can.</summary>
    public string? FindObstacle(ClusterState state, ServiceDefinition service)
    {
        if (!movesAddresses || service.Addresses.IsEmpty)
            return null;
        // A replica that has just given up a service address can still report it as its own.
        AddressUsers users = UsersIn(state);
        return service.Addresses.FirstOrDefault(a => users.FindMachine(a) is not null && !users.Moves(a)) is { } taken
            ? $"{taken} is {users.FindMachine(taken)}, and with failover a replica would answer for it; expected an address that no "
            + "machine has"
            : null;
    }

    /// <summary>Returns why a section cannot get an address that does not move yet; null if it can.</summary>
    public string? FindObstacle(ClusterState state, State.Addresses.FloatingDefinition floating)
    {
        AddressUsers users = UsersIn(state);
        return floating.Addresses.FirstOrDefault(a => !users.Moves(a) && users.FindMachine(a) is not null) is { } taken
            ? $"{taken} is {users.FindMachine(taken)}; expected an address that no machine has. If keepalived has it, stop that first"
            : null;
    }

    /// <summary>Says which machines have addresses of a pool; null if none has.</summary>
    public static string? WarningOf(ClusterState state, AddressUsers users, AddressPool pool) => Summary(users.MachinesIn(pool).Select(
        address => $"{address.ToAddress()} is {users.FindMachine(address)}, " + (state.Pools.Assigned.GetValueOrDefault(address) is { } held
            ? $"but {held.Key} of group '{held.Group}' had it before and keeps it" : "so it is never assigned")));

    /// <summary>Returns a finding for each such pool, and one for the services at addresses of machines.</summary>
    public IEnumerable<Finding> Findings(ClusterState state)
    {
        AddressUsers users = UsersIn(state);
        foreach (AddressPool pool in state.Pools.Defined)
        {
            if (WarningOf(state, users, pool) is { } warning)
                yield return new(FindingCode.PoolHasMachine, $"pool '{pool.Name}': {warning}") { Subject = pool.Name };
        }

        // Without failover, a service can be meant for the address of one replica, which can have a node too.
        HashSet<IpKey> meant = movesAddresses ? [] : OfReplicas();
        AddressUsers others = movesAddresses ? users : new(state, Describe(withReplicas: false));
        IEnumerable<string> clashes = state.Services.Values.SelectMany(service => service.Definition.Addresses
            .Where(address => others.FindMachine(address) is not null && !meant.Contains(IpKey.Of(address)))
            .Select(address => $"service '{service.Name}' is at {address}, which is {others.FindMachine(address)}"));
        if (Summary(clashes) is { } text)
            yield return new(FindingCode.AddressOfMachine, text);
    }

    private static string? Summary(IEnumerable<string> findings)
    {
        string[] first = [.. findings.Take(ShownMax + 1)];
        if (first.Length == 0)
            return null;
        return string.Join("; ", first.Take(ShownMax)) + (first.Length > ShownMax ? "; and more" : "");
    }

    private Dictionary<IpKey, string> Describe(bool withReplicas)
    {
        Dictionary<IpKey, string> known = [];
        foreach (string member in withReplicas ? replica.Status.Membership.Members.Select(member => member.Address) : [])
        {
            if (IPEndPoint.TryParse(member, out IPEndPoint? at))
                known.TryAdd(IpKey.Of(at.Address), $"an address of replica {member}");
        }

        Add(identity.Address, machine.View.Own, machine.View.Gateways);
        foreach (PeerRecord peer in peers.All)
        {
            if (peer is { Refusal: null, Introduction: { } theirs })
                Add(peer.Address, Read(theirs.OwnAddresses), Read(theirs.Gateways));
        }

        return known;

        void Add(string replica, IEnumerable<IPAddress> own, IEnumerable<IPAddress> gateways)
        {
            foreach (IPAddress address in withReplicas ? own : [])
                known.TryAdd(IpKey.Of(address), $"an address of replica {replica}");
            foreach (IPAddress address in gateways)
                known.TryAdd(IpKey.Of(address), $"a gateway of replica {replica}");
        }
    }

    private static IEnumerable<IPAddress> Read(IEnumerable<ByteString> addresses) =>
        addresses.Where(bytes => bytes.Length is 4 or 16).Select(bytes => new IPAddress(bytes.Span));
}
