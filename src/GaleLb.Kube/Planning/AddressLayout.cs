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
    /// <summary>Leaves half of the addresses that a group can have to its own Services.</summary>
    private const int ForeignMax = 512;

    private readonly AddressFamily _family;
    private readonly Dictionary<string, AssignmentDocument> _heldByKey;
    private readonly ILookup<IPAddress?, AssignmentDocument> _heldByAddress;
    private readonly List<AddressSlot> _slots = [];
    private readonly Dictionary<IPAddress, AddressSlot> _byAddress = [];

    /// <summary>By <see cref="DesiredService.ClaimKey"/>, the claim that a Service with galelb.io/share-address joins.</summary>
    private readonly Dictionary<string, AddressSlot> _byOwnKey = [];

    /// <summary>The claims of the Services with a sharing key of either kind, in all namespaces.</summary>
    private readonly Dictionary<string, List<AddressSlot>> _byAnyKey = [];

    /// <param name="services">In the order of their precedence.</param>
    /// <param name="foreign">The Services of other load balancers.</param>
    public AddressLayout(AddressFamily family, IEnumerable<DesiredService> services, IEnumerable<Service> foreign, GroupHoldings holdings)
    {
        _family = family;
        _heldByKey = holdings.Addresses.Where(held => held.Family == GroupNames.WordOf(family)).ToDictionary(held => held.Key);
        _heldByAddress = _heldByKey.Values.ToLookup(held => AddressText.Parse(held.Address));
        Placement[] all = [.. services.Where(one => one.Families.Contains(family)).Select(one => new Placement(one, family))];
        Placements = all.ToDictionary(one => one.Desired.Key);

        foreach (ClaimRequest kept in holdings.Kept.Claims.Where(claim => claim.Family == GroupNames.WordOf(family)))
            Keep(_heldByKey[kept.Key!]);
        foreach (Placement one in all.Where(one => one.Current is not null).OrderBy(one => !IsServed(one)).ThenBy(one => !IsHolder(one)))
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
        foreach (Placement one in all.Where(one => one.Desired.CanMove).OrderBy(TakesAnyAddress))
            FindTarget(one);
        ChooseKeys();
    }

    public IReadOnlyDictionary<ObjectKey, Placement> Placements { get; }

    /// <summary>The claims of addresses that are in use.</summary>
    public IEnumerable<AddressSlot> InUse => _slots.Where(slot => slot.IsKept || slot.Address is not null);

    private static bool IsServed(Placement one) => one.Desired.Served.Contains(one.Current!);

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
        AddressSlot slot = Add(new(_family, held.Key) { Address = AddressText.Parse(held.Address), Held = held, IsKept = true });
        if (held.Key.Contains(DesiredService.ShareMark, StringComparison.Ordinal))
            _byOwnKey[held.Key] = slot;
    }

    private void FindHome(Placement one, IPAddress address)
    {
        DesiredService desired = one.Desired;
        AddressSlot slot = SlotAt(address, desired.ClaimKey);
        bool isOwn = IsServed(one) || IsHolder(one) || slot is { Users.Count: 0, IsKept: false };
        if (isOwn || slot.Users.Any(user => user.Key.Namespace == desired.Key.Namespace) || slot.Admits(desired))
            (one.Home = slot).Add(desired);
        else
            one.Fault = one.Unavailable($"{address} is assigned to {slot.Key}");
    }

    /// <summary>Claims the addresses that another load balancer has published, so that no Service of GaleLB gets them too.</summary>
    private void Reserve(IEnumerable<Service> foreign)
    {
        IEnumerable<(string Name, IPAddress? Address)> published = foreign.SelectMany(service => service.Status.LoadBalancer.Ingress
            .Select(ingress => (service.Metadata.Key.ToString(), AddressText.Parse(ingress.Ip))));
        foreach ((string name, IPAddress? address) in published.Where(one => one.Address?.AddressFamily == _family)
            .OrderBy(one => one.Name, StringComparer.Ordinal).DistinctBy(one => one.Address).Take(ForeignMax))
        {
            SlotAt(address!, name);
        }
    }

    private void Register(DesiredService desired, AddressSlot slot)
    {
        if (desired.Annotations.ShareKey is not null)
            _byOwnKey.TryAdd(desired.ClaimKey, slot);
        if (desired.Annotations.AnyShareKey is { } key && !_byAnyKey.TryAdd(key, [slot]) && _byAnyKey[key][^1] != slot)
            _byAnyKey[key].Add(slot);
    }

    private List<AddressSlot> SlotsWithKeyOf(DesiredService desired) =>
        _byAnyKey.GetValueOrDefault(desired.Annotations.AnyShareKey ?? "") ?? [];

    private string? DescribeSharing(DesiredService desired, AddressSlot home)
    {
        if (desired.Annotations.ShareKey is { } key && SlotsWithKeyOf(desired).First(slot => slot.Admits(desired)) is var first
            && first != home)
        {
            return $"other Services with the key {key} have {first.Address}";
        }

        IEnumerable<DesiredService> others = home.Users.Where(user => user.Key != desired.Key);
        bool isGuest = (home.Held?.Key ?? home.Key) != desired.ClaimKey;
        return isGuest && others.FirstOrDefault() is { } other && !others.Any(desired.AgreesWith)
            ? $"the Service {other.Key} has it too, and their annotations do not agree on that" : null;
    }

    /// <summary>Whether all Services that have a claim under a key want to leave it.</summary>
    private bool IsBeingLeft(AddressSlot slot, string key) => !slot.IsKept && slot.Users.Where(user => user.ClaimKey == key)
        .Select(user => Placements[user.Key]).Where(other => other.Home == slot).All(other => other.AsksToMove);

    private AddressSlot? FindByNewKey(Placement one) =>
        one.Desired.HasNewKey && _byOwnKey.GetValueOrDefault(one.Desired.ClaimKey) is { } slot && slot != one.Home ? slot : null;

    /// <summary>Returns a claim of other Services that meets the wish of a Service, and that it may share.</summary>
    private AddressSlot? FindPartners(Placement one)
    {
        if (one.Wish.Address is { } named)
            return _byAddress.GetValueOrDefault(named) is { } there && CanJoin(there) ? there : null;
        return SlotsWithKeyOf(one.Desired).Find(slot => Suits(slot, one) && CanJoin(slot));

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
        // A Service that works must neither lose a port by a move, nor take one from a Service that is there.
        if (desired.HasAddress && slot?.FindTakenPort(desired) is var (owner, port))
        {
            one.Fault = Admission.PortInUse(owner, port);
            return;
        }

        slot ??= Add(new(_family, desired.ClaimKey) { Wish = one.Wish });
        (one.Target, one.Fault) = (slot, null);
        slot.Add(desired);
        Register(desired, slot);
    }

    /// <summary>An assigned address keeps its key, because GaleLB does not assign it again after it has left its pool.</summary>
    private void ChooseKeys()
    {
        HashSet<string> used = [];
        foreach (AddressSlot slot in _slots.OrderBy(slot => slot.Held is null))
        {
            string name = slot.Key = slot.Held?.Key ?? slot.Key;
            for (int number = 2; !used.Add(slot.Key); number++)
                slot.Key = $"{name}#{number}";
        }

        used.UnionWith(_heldByKey.Keys);
        foreach (AddressSlot slot in _slots.Where(slot => slot is { Held: not null, IsKept: false, Users.Count: > 0 }))
        {
            bool isAtRest = slot.Users.All(user => user.CanMove && Placements[user.Key] is { Target: null, Fault: null });
            if (isAtRest && slot.Users.All(user => user.ClaimKey != slot.Key) && used.Add(slot.Users[0].ClaimKey))
                slot.NewKey = slot.Users[0].ClaimKey;
        }
    }
}
