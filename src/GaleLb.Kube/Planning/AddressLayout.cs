using System.Net;
using System.Net.Sockets;
using GaleLb.Api;
using GaleLb.Kube.Model;

namespace GaleLb.Kube.Planning;

/// <summary>
/// Decides which Services have which claims in one family. It starts from the addresses that Services have, not from their annotations. So
/// a Service leaves its address only for a request of its own, whatever happens to keys, pools and other Services.
/// </summary>
internal sealed class AddressLayout
{
    private readonly AddressFamily _family;
    private readonly Dictionary<string, AssignmentDocument> _heldByKey;
    private readonly ILookup<IPAddress?, AssignmentDocument> _heldByAddress;
    private readonly List<AddressSlot> _slots = [];
    private readonly Dictionary<IPAddress, AddressSlot> _byAddress = [];

    /// <summary>By <see cref="DesiredService.ClaimKey"/>, the claim that a Service with galelb.io/share-address joins.</summary>
    private readonly Dictionary<string, AddressSlot> _byOwnKey = [];

    private readonly SharingIndex _byAnyKey = new();

    /// <param name="services">In the order of their precedence.</param>
    public AddressLayout(AddressFamily family, IEnumerable<DesiredService> services, ForeignServices foreign, GroupHoldings holdings)
    {
        _family = family;
        _heldByKey = holdings.Addresses.Where(held => held.Family == GroupNames.WordOf(family)).ToDictionary(held => held.Key);
        _heldByAddress = _heldByKey.Values.ToLookup(held => KubeAddress.Parse(held.Address));
        Placement[] all = [.. services.Where(one => one.Families.Contains(family)).Select(one => new Placement(one, family))];
        Placements = all.ToDictionary(one => one.Desired.Key);

        Placement[] displaced = FindDisplaced(all);
        foreach (Placement one in displaced.Where(one => one.Desired.Published.Contains(one.Assigned!)))
            one.Current = one.Assigned;
        foreach (ClaimRequest kept in holdings.Kept.Claims.Where(claim => claim.Family == GroupNames.WordOf(family)))
            Keep(_heldByKey[kept.Key!]);
        foreach (Placement one in all.Where(one => one.Current is not null).OrderBy(one => !IsOwner(one)).ThenBy(one => !IsHolder(one)))
            FindHome(one, one.Current!);
        Placement[] housed = [.. all.Where(one => one.Home is not null)];
        foreach (Placement one in housed.OrderBy(one => one.Desired.HasNewKey).ThenBy(one => one.Wish.Address is null))
            Register(one.Desired, one.Home!);
        foreach (Placement one in housed)
            one.Notice = DescribeSharing(one.Desired, one.Home!);
        Reserve(foreign);
        // Only GaleLB knows whether an address was assigned from a pool that no longer has it. A refusal leaves the claim as it is.
        foreach (Placement one in housed.Where(one => one.AsksToMove && one.Home!.Held is not null))
            one.Home!.Wish = new(one.Current, one.Home.Wish.Pool ?? one.Wish.Pool);
        foreach (Placement one in displaced.Where(one => !one.Assigned!.Equals(one.Current) && !one.AsksToMove))
            Return(one);
        foreach (Placement one in all.Where(one => one.Current is null))
            Arrive(one);
        foreach (Placement one in all.Where(one => one.Desired.CanMove && one.Target is null).OrderBy(TakesAnyAddress))
            FindTarget(one);
        AddAlternatives();
        ChooseKeys();
    }

    public IReadOnlyDictionary<ObjectKey, Placement> Placements { get; }

    /// <summary>The claims of addresses that are in use.</summary>
    public IEnumerable<AddressSlot> InUse => _slots.Where(slot => slot.IsKept || slot.Address is not null);

    private static bool IsOwner(Placement one) => one.Desired.Served.Contains(one.Current!) || one.Current!.Equals(one.Assigned);

    private static string WithoutNumber(string key) => key.Split('#')[0];

    private static bool TakesAnyAddress(Placement one) => one.Wish.Address is null && one.Desired.Annotations.ShareKey is null;

    /// <summary>Whether a Service that names no address is to join a claim. A key of MetalLB alone leads to no other pool.</summary>
    private static bool Suits(AddressSlot slot, Placement one)
    {
        DesiredService desired = one.Desired;
        if (one.Wish.Pool is { } pool && pool != (slot.Held?.Pool ?? slot.Wish.Pool))
            return false;
        if (desired.Annotations.ShareKey is not null)
            return true;
        return slot.FindTakenPort(desired) is null
            && slot.Users.Any(user => user.Key.Namespace == desired.Key.Namespace && user.Annotations.AnyPool == one.Wish.Pool);
    }

    private static string? FindRemedy(AddressSlot? taken) => taken switch
    {
        { Foreign: [var owner, ..] } => $"The Service {owner} has it from another load balancer; to share it, move that one too",
        { Address: not null, Users.Count: > 0 } => $"To share it, both need the same {KnownKeys.Prefix}share-address or allow-shared-ip",
        _ => null,
    };

    private bool IsHolder(Placement one) => _heldByAddress[one.Current].Any(held => held.Key == one.Desired.ClaimKey);

    private AddressSlot Add(AddressSlot slot)
    {
        _slots.Add(slot);
        if ((slot.Address ?? slot.Wish.Address) is { } address)
            _byAddress.TryAdd(address, slot);
        return slot;
    }

    private AddressSlot SlotAt(IPAddress address, string name) => _byAddress.GetValueOrDefault(address)
        ?? Add(new(_family, name) { Address = address, Wish = new(address, null), Held = _heldByAddress[address].FirstOrDefault() });

    private void Keep(AssignmentDocument held)
    {
        AddressSlot slot = Add(new(_family, held.Key) { Address = KubeAddress.Parse(held.Address), Held = held, IsKept = true });
        if (held.Key.Contains(DesiredService.ShareMark, StringComparison.Ordinal))
            _byOwnKey[held.Key] = slot;
    }

    private void FindHome(Placement one, IPAddress address)
    {
        DesiredService desired = one.Desired;
        AddressSlot slot = SlotAt(address, desired.ClaimKey);
        bool isOwn = IsOwner(one) || IsHolder(one) || slot is { Users.Count: 0, IsKept: false };
        if (isOwn || slot.Users.Any(user => user.Key.Namespace == desired.Key.Namespace) || slot.Admits(desired))
            (one.Home = slot).Add(desired);
        else
            one.Fault = one.Unavailable($"{address} is assigned to {slot.Key}");
    }

    /// <summary>Returns the Services that a restored backup or an older release serves at an address that nobody has asked for.</summary>
    private Placement[] FindDisplaced(Placement[] all)
    {
        Placement[] changed =
            [.. all.Where(one => one.Assigned?.Equals(one.Current) == false && one.Desired.Served.Contains(one.Current!))];
        // An older release moves all Services with one key if the first one asks, and moves a Service whose key is removed.
        HashSet<string> asked = [.. changed.Where(HasAsked).Select(one => one.Desired.ClaimKey)];
        return [.. changed.Where(one => !asked.Contains(one.Desired.ClaimKey))];

        bool HasAsked(Placement one)
        {
            DesiredService desired = one.Desired;
            if ((desired.Annotations.ShareKey ?? "") != desired.Settled.ShareKey || desired.Annotations.Addresses.Contains(one.Current!))
                return true;
            return desired.HasOpenWish(_family) && one.Wish.IsMetBy(one.Current, _heldByAddress[one.Current].FirstOrDefault()?.Pool);
        }
    }

    /// <summary>Leads a displaced Service back, unless another Service has got its address or a port there.</summary>
    private void Return(Placement one)
    {
        AddressSlot slot = SlotAt(one.Assigned!, one.Desired.ClaimKey);
        bool hasOnlyPartners = slot is { IsKept: false, Foreign.Count: 0 }
            && slot.Users.All(user => one.Assigned!.Equals(Placements[user.Key].Assigned));
        one.Returns = hasOnlyPartners && slot.FindTakenPort(one.Desired) is null;
        if (one.Returns)
            (one.Target = slot).Add(one.Desired);
    }

    /// <summary>Returns the address that a Service names for MetalLB, if the group has it under a key of that Service.</summary>
    private IPAddress? FindReserved(ObjectKey service, ServiceAnnotations annotations)
    {
        if (annotations.MetalLb.AddressOf(_family) is not { } named)
            return null;
        string[] keys = [service.ToString(), $"{service.Namespace}{DesiredService.ShareMark}{annotations.ShareKey}"];
        return _heldByAddress[named].Any(held => keys.Contains(WithoutNumber(held.Key))) ? named : null;
    }

    /// <summary>Claims the addresses of Services that GaleLB is not to serve, so that no Service of GaleLB gets them too.</summary>
    private void Reserve(ForeignServices foreign)
    {
        List<(ObjectKey Service, IPAddress Address)> wanted = [.. foreign.Published(_family)];
        foreach ((ObjectKey service, ServiceAnnotations annotations) in foreign.Moving)
        {
            if (FindReserved(service, annotations) is { } address)
                wanted.Add((service, address));
        }

        IEnumerable<(ObjectKey Service, IPAddress Address)> heldFirst =
            wanted.OrderBy(one => !_heldByAddress.Contains(one.Address)).ThenBy(one => one.Service.ToString(), StringComparer.Ordinal);
        foreach (IGrouping<IPAddress, ObjectKey> owners in heldFirst.GroupBy(one => one.Address, one => one.Service)
            .Take(ForeignServices.AddressesMax))
        {
            SlotAt(owners.Key, owners.First().ToString()).Foreign.AddRange(owners);
        }
    }

    /// <summary>Gives a Service the claim that was reserved during its move. A pool might refuse a new claim.</summary>
    private void Arrive(Placement one)
    {
        DesiredService desired = one.Desired;
        if (FindReserved(desired.Key, desired.Annotations) is not { } address || !address.Equals(one.Wish.Address))
            return;
        if (SlotAt(address, desired.ClaimKey) is { Users.Count: 0, Foreign.Count: 0, IsKept: false } slot && desired.CanMove)
            Join(one, slot);
    }

    private void Register(DesiredService desired, AddressSlot slot)
    {
        if (desired.Annotations.ShareKey is not null)
            _byOwnKey.TryAdd(desired.ClaimKey, slot);
        _byAnyKey.Add(desired, slot);
    }

    private string? DescribeSharing(DesiredService desired, AddressSlot home)
    {
        if (desired.Annotations.ShareKey is { } key
            && _byAnyKey.Find(desired).First(slot => slot == home || slot.Admits(desired)) is var first && first != home)
        {
            return $"other Services with the key {key} have {first.Address}";
        }

        IEnumerable<DesiredService> others = home.Users.Where(user => user.Key != desired.Key);
        bool isGuest = (home.Held?.Key ?? home.Key) != desired.ClaimKey;
        return isGuest && others.FirstOrDefault() is { } other && !others.Any(desired.AgreesWith)
            ? $"the Service {other.Key} has it too, and their annotations do not agree on that" : null;
    }

    /// <summary>Whether all Services that have a claim under a key want to leave it.</summary>
    private bool IsBeingLeft(AddressSlot slot, string key) =>
        !slot.IsKept && PlacementsOf(slot, key).Where(other => other.Home == slot).All(other => other.AsksToMove);

    private IEnumerable<Placement> PlacementsOf(AddressSlot slot, string key) =>
        slot.Users.Where(user => user.ClaimKey == key).Select(user => Placements[user.Key]);

    private AddressSlot? FindByNewKey(Placement one) =>
        one.Desired.HasNewKey && _byOwnKey.GetValueOrDefault(one.Desired.ClaimKey) is { } slot && slot != one.Home ? slot : null;

    /// <summary>Returns a claim of other Services that meets the wish of a Service, and that it may share.</summary>
    private AddressSlot? FindPartners(Placement one)
    {
        if (one.Wish.Address is { } named)
            return _byAddress.GetValueOrDefault(named) is { } there && CanJoin(there) ? there : null;
        return _byAnyKey.Find(one.Desired).FirstOrDefault(slot => Suits(slot, one) && CanJoin(slot));

        bool CanJoin(AddressSlot slot) => slot != one.Home && slot.Admits(one.Desired);
    }

    /// <summary>Returns a Service with the same galelb.io/share-address that has not asked for the same move.</summary>
    private Placement? FindStayingPartner(Placement one) => one.Home?.Users.Where(user => user.ClaimKey == one.Desired.ClaimKey)
        .Select(user => Placements[user.Key]).FirstOrDefault(other => !other.AsksToMove || !other.Wish.LeadsToSame(one.Wish));

    private void FindTarget(Placement one)
    {
        if (one.Current is null)
        {
            AddressSlot? ofKey = _byOwnKey.GetValueOrDefault(one.Desired.ClaimKey);
            Join(one, one.Wish.Address is null ? ofKey ?? FindPartners(one) : FindPartners(one) ?? ofKey);
        }
        else if (FindByNewKey(one) is { } slot && !IsBeingLeft(slot, one.Desired.ClaimKey))
        {
            one.FollowsKey = true;
            Join(one, slot);
        }
        else if (one.AsksToMove && FindStayingPartner(one) is { } partner)
        {
            one.Fault = one.Unavailable($"it shares {one.Current} with {partner.Desired.Key}, which does not ask for {one.Wish}");
        }
        else if (one.AsksToMove)
        {
            Join(one, FindPartners(one));
        }
        else if (FindByNewKey(one) is not null)
        {
            one.FollowsKey = true;
            one.Fault = one.Unavailable($"the Services with the key {one.Desired.Annotations.ShareKey} wait for another address");
        }
    }

    /// <param name="slot">Null for a new claim.</param>
    private void Join(Placement one, AddressSlot? slot)
    {
        DesiredService desired = one.Desired;
        if (slot?.FindUninviting(desired) is { } space)
        {
            one.Fault = one.Unavailable(
                $"Services of the namespace {space} share it, and none has {desired.Key.Namespace} in {KnownKeys.Prefix}share-namespaces");
            return;
        }

        // A Service that works must neither lose a port by a move, nor take one from a Service that is there.
        if (desired.HasAddress && slot?.FindTakenPort(desired) is var (owner, port))
        {
            one.Fault = Admission.PortInUse(owner, port);
            return;
        }

        if (slot is null && one.Wish.Address is { } named)
            one.Remedy = FindRemedy(_byAddress.GetValueOrDefault(named));
        slot ??= Add(new(_family, desired.ClaimKey) { Wish = one.Wish });
        (one.Target, one.Fault) = (slot, null);
        slot.Add(desired);
        Register(desired, slot);
    }

    private void AddAlternatives()
    {
        foreach (AddressSlot slot in _slots.FindAll(slot => slot is { Address: null, IsKept: false }))
        {
            foreach (DesiredService user in slot.Users.DistinctBy(user => user.Key.Namespace).Skip(1))
                slot.Alternatives.Add(Add(new(_family, user.ClaimKey) { Wish = slot.Wish }));
        }
    }

    /// <summary>An assigned address keeps its key, because GaleLB does not assign it again after it has left its pool.</summary>
    private void ChooseKeys()
    {
        HashSet<string> used = [];
        foreach (AddressSlot slot in _slots.OrderBy(slot => slot.Held is null))
        {
            string name = slot.Key = slot.Held?.Key ?? slot.Key;
            // GaleLB adopts an address only for a key that has no other one.
            bool adopts = slot is { Held: null, Address: not null };
            for (int number = 2; (adopts && _heldByKey.ContainsKey(slot.Key)) || !used.Add(slot.Key); number++)
                slot.Key = $"{name}#{number}";
        }

        used.UnionWith(_heldByKey.Keys);
        foreach (AddressSlot slot in _slots.Where(slot => slot is { Held: not null, IsKept: false, Users.Count: > 0 }))
        {
            bool isAtRest = slot.Users.All(user => user.CanMove && Placements[user.Key] is { Target: null, Fault: null });
            if (isAtRest && slot.Users.All(user => user.ClaimKey != slot.Key) && used.Add(slot.Users[0].ClaimKey))
                slot.NewKey = slot.Users[0].ClaimKey;
        }

        // Only the Service that a key names can keep the address during a move.
        foreach (AddressSlot slot in _slots.Where(slot => slot is { Held: not null, IsKept: false, Users.Count: 0, Foreign.Count: > 0 }))
        {
            if (slot.Foreign.All(owner => owner.ToString() != WithoutNumber(slot.Key)) && used.Add(slot.Foreign[0].ToString()))
                slot.NewKey = slot.Foreign[0].ToString();
        }
    }
}
