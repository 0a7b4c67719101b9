using System.Net;
using System.Net.Sockets;
using GaleLb.Api;
using GaleLb.Kube.Model;
using GaleLb.State.Forwarding;

namespace GaleLb.Kube.Planning;

/// <summary>The address and the pool that a Service names for one family. The default value accepts every address.</summary>
internal readonly record struct AddressWish(IPAddress? Address, string? Pool)
{
    public bool IsMetBy(IPAddress? address, string? pool) => (Address is null || Address.Equals(address)) && (Pool ?? pool) == pool;

    public bool LeadsToSame(AddressWish other) => Address is null ? this == other : Address.Equals(other.Address);

    public override string ToString() => Address?.ToString() ?? $"an address of the pool {Pool}";
}

/// <summary>One claim of the group, with the Services that have its address or are to get it.</summary>
/// <param name="name">The key that the claim gets if it has none, and if no other claim has it.</param>
internal sealed class AddressSlot(AddressFamily family, string name)
{
    private readonly List<DesiredService> _users = [];
    private readonly Dictionary<string, List<DesiredService>> _byNamespace = [];
    private readonly Dictionary<(int Port, string Protocol), ObjectKey> _ports = [];

    public string Family { get; } = GroupNames.WordOf(family);
    public string Key { get; set; } = name;

    /// <summary>The key that fits its Services better. It replaces <see cref="Key"/> only if the address would stay.</summary>
    public string? NewKey { get; set; }

    /// <summary>The address that is in use; null for a new claim.</summary>
    public IPAddress? Address { get; init; }

    /// <summary>Null unless the group has <see cref="Address"/>.</summary>
    public AssignmentDocument? Held { get; init; }

    /// <summary>Whether a Service that cannot be read may have the address.</summary>
    public bool IsKept { get; init; }

    /// <summary>What the claim asks for. That includes <see cref="Address"/> if there is one, so a claim in use never moves.</summary>
    public AddressWish Wish { get; set; }

    public IReadOnlyList<DesiredService> Users => _users;

    /// <summary>The Services that have or keep the address, and that GaleLB is not to serve.</summary>
    public List<ObjectKey> Foreign { get; } = [];

    /// <summary>A new claim is repeated for the other namespaces of its users, because a pool can be reserved for one of them.</summary>
    public List<AddressSlot> Alternatives { get; } = [];

    /// <summary>Only an address that is in use is preferred, because GaleLB adopts that from reserved pools too.</summary>
    public ClaimRequest Request => new(Key, Family, Wish.Pool, Wish.Address?.ToString(), Address?.ToString());

    public void Add(DesiredService desired)
    {
        // GaleLB cannot serve more, and each new Service is compared with all users.
        if (_users.Count >= ForwardingTable.ServicesMax && !desired.HasAddress)
            return;
        _users.Add(desired);
        if (!_byNamespace.TryAdd(desired.Key.Namespace, [desired]))
            _byNamespace[desired.Key.Namespace].Add(desired);
        foreach (ServicePort port in desired.Ports)
            _ports.TryAdd((port.Port, port.Protocol), desired.Key);
    }

    /// <summary>Whether a Service is invited, and agrees with a user of its own namespace, or else with one of each namespace.</summary>
    public bool Admits(DesiredService desired)
    {
        Predicate<DesiredService> agrees = desired.AgreesWith;
        if (_byNamespace.TryGetValue(desired.Key.Namespace, out List<DesiredService>? own))
            return own.Exists(agrees) && FindUninviting(desired) is null;
        return _users.Count > 0 && _byNamespace.Values.All(users => users.Exists(agrees));
    }

    /// <summary>Returns another namespace at the address in which no Service invites the namespace of this one.</summary>
    public string? FindUninviting(DesiredService desired)
    {
        Predicate<DesiredService> invites = user => user.Invites(desired);
        return _byNamespace.FirstOrDefault(users => users.Key != desired.Key.Namespace && !users.Value.Exists(invites)).Key;
    }

    public (ObjectKey Owner, ServicePort Port)? FindTakenPort(DesiredService desired) =>
        desired.Ports.FirstOrDefault(port => _ports.ContainsKey((port.Port, port.Protocol))) is { } taken
            ? (_ports[(taken.Port, taken.Protocol)], taken) : null;
}

/// <summary>Where a Service is, and where it is to go, in one family.</summary>
internal sealed class Placement(DesiredService desired, AddressFamily family)
{
    public DesiredService Desired => desired;
    public AddressFamily Family => family;
    public AddressWish Wish { get; } = desired.Annotations.WishOf(family);

    /// <summary>The address at which GaleLB serves the Service, or the one in its status if GaleLB has lost that.</summary>
    public IPAddress? Current { get; set; } = desired.Served.Concat(desired.Published).FirstOrDefault(one => one.AddressFamily == family);

    /// <summary>The address in <see cref="SettledRequests.Assigned"/>.</summary>
    public IPAddress? Assigned { get; } = desired.Settled.AssignedOf(family);

    /// <summary>Whether <see cref="Target"/> is the claim of <see cref="Assigned"/>, which the Service has left unasked.</summary>
    public bool Returns { get; set; }

    /// <summary>The claim of <see cref="Current"/>; null if there is none, or if the Service may not use it.</summary>
    public AddressSlot? Home { get; set; }

    /// <summary>The claim that is to meet a request. The Service keeps <see cref="Home"/> until it is served there.</summary>
    public AddressSlot? Target { get; set; }

    /// <summary>Whether a new key of the Service leads it to the address of other Services.</summary>
    public bool FollowsKey { get; set; }

    /// <summary>Why the Service cannot have the claim that it needs.</summary>
    public Verdict? Fault { get; set; }

    /// <summary>What the owner can do if other Services have the address that this one names.</summary>
    public string? Remedy { get; set; }

    /// <summary>Says how the sharing of the address differs from the keys.</summary>
    public string? Notice { get; set; }

    public IEnumerable<AddressSlot> Slots => new[] { Home, Target }.OfType<AddressSlot>().Distinct();

    /// <summary>Whether the owner has asked for an address or a pool that the Service is not known to have.</summary>
    public bool AsksToMove => desired.CanMove && desired.HasOpenWish(family) && !Wish.IsMetBy(Current, Home?.Held?.Pool);

    public Verdict Unavailable(string why) =>
        new(Reason.AddressUnavailable, $"The Service does not get its {GroupNames.WordOf(family)} address: {why.TrimEnd('.')}.");
}
