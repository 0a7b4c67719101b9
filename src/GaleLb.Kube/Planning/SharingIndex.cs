namespace GaleLb.Kube.Planning;

/// <summary>The claims of the Services with a sharing key of either kind.</summary>
internal sealed class SharingIndex
{
    /// <summary>How many new claims of one key and namespace others can join. Any number of Services can wait for an address.</summary>
    private const int NewClaimsMax = 32;

    private readonly Dictionary<(string? Key, string Namespace), List<(AddressSlot Slot, int Rank)>> _claims = [];
    private int _count;

    public void Add(DesiredService desired, AddressSlot slot)
    {
        if (desired.Annotations.AnyShareKey is not { } key)
            return;
        if (!_claims.TryGetValue((key, desired.Key.Namespace), out List<(AddressSlot Slot, int Rank)>? claims))
            _claims[(key, desired.Key.Namespace)] = claims = [];
        bool hasRoom = slot.Address is not null || claims.Count(one => one.Slot.Address is null) < NewClaimsMax;
        if (hasRoom && !claims.Exists(one => one.Slot == slot))
            claims.Add((slot, _count++));
    }

    /// <summary>Returns the claims with the key of a Service, in its namespace and those that it lists, in the order of addition.</summary>
    public IEnumerable<AddressSlot> Find(DesiredService desired)
    {
        IEnumerable<(AddressSlot Slot, int Rank)> claims = desired.Annotations.ShareNamespaces.Add(desired.Key.Namespace)
            .SelectMany(space => _claims.GetValueOrDefault((desired.Annotations.AnyShareKey, space)) ?? []);
        return claims.OrderBy(one => one.Rank).Select(one => one.Slot).Distinct();
    }
}
