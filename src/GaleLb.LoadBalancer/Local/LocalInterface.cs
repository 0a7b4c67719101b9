using System.Collections.Immutable;
using System.Net;
using GaleLb.DataPlane.Netlink;
using GaleLb.LoadBalancer.Runtime;

namespace GaleLb.LoadBalancer.Local;

/// <summary>A network interface of this machine with its current unicast addresses.</summary>
internal sealed record LocalInterface(string Name, ImmutableArray<LocalAddress> Addresses)
{
    /// <summary>For a witness, which has no public interface.</summary>
    public static LocalInterface None { get; } = new("", []);

    /// <summary>
    /// Finds the interfaces, and returns their addresses together. All must exist, and one must have an address that is not link-local.
    /// </summary>
    /// <exception cref="StartException">There is no such interface, or no such address. The message names the key, the value and the
    /// existing interfaces.</exception>
    public static LocalInterface Find(string key, params ImmutableArray<string> names) => Find(ReadNetwork(), key, names);

    internal static LocalInterface Find(NetworkSnapshot network, string key, ImmutableArray<string> names)
    {
        if (names.FirstOrDefault(name => network.Find(name) is null) is { } missing)
        {
            throw new StartException(
                $"{key} = \"{missing}\": this machine has no such interface; expected one of: "
                + $"{string.Join(", ", network.Links.Select(l => l.Name).Order(StringComparer.Ordinal))}.");
        }

        LocalInterface all = new(string.Join(" or ", names), [.. names.SelectMany(name => Of(network, name)!.Addresses).Distinct()]);
        if (!all.Addresses.IsEmpty)
            return all;
        throw new StartException(names is [var only]
            ? $"{key} = \"{only}\": the interface has no address; add one before gale-lb starts."
            : $"{key}: there is no address on {all.Name}; add one before gale-lb starts.");
    }

    /// <summary>Returns null if there is no such interface, or if it has no address.</summary>
    public static LocalInterface? TryFind(string name) => Of(ReadNetwork(), name) is { Addresses.IsEmpty: false } present ? present : null;

    /// <summary>Returns the present addresses of an interface of this machine; empty if there is none.</summary>
    public static ImmutableArray<IPAddress> ReadAddresses(string name) => [.. TryFind(name)?.Addresses.Select(a => a.Address) ?? []];

    public static NetworkSnapshot ReadNetwork()
    {
        using NetlinkSocket netlink = NetlinkSocket.OpenForChanges();
        return NetworkSnapshot.Read(netlink);
    }

    /// <summary>
    /// Leaves out addresses that expire within seconds. A killed process leaves those that it held, which may be another replica's source
    /// addresses or those of services that no file names.
    /// </summary>
    internal static LocalInterface? Of(NetworkSnapshot network, string name) => network.Find(name) is { } link
        ? new LocalInterface(
            name,
            [
                .. network.AddressesOf(link.Ifindex).Where(a => !a.Address.IsIPv6LinkLocal && !a.IsMoving)
                    .Select(a => new LocalAddress(a.Address, a.PrefixLength)),
            ])
        : null;

    /// <summary>
    /// Without the addresses of failover that an earlier process may have left here for some seconds. Those have no subnet.
    /// </summary>
    /// <param name="floating">Those of them that keepalived may still have, beside the machine's own address.</param>
    /// <exception cref="StartException">One of them is this machine's own address.</exception>
    public LocalInterface Without(IReadOnlyCollection<IPAddress> moving, params IEnumerable<IPAddress> floating)
    {
        ImmutableArray<LocalAddress> others = [.. Addresses.ExceptBy(moving, a => a.Address)];
        IEnumerable<IPAddress> forbidden =
            moving.Except(floating.Where(one => others.Any(a => a.Address.AddressFamily == one.AddressFamily)));
        if (Addresses.FirstOrDefault(a => a.HasSubnet && forbidden.Contains(a.Address)) is { Address: { } own })
        {
            throw new StartException(
                $"{own} is configured on {Name}, but with failover other replicas use it too; remove it there, or name an address that "
                + "belongs to no machine.");
        }

        return this with { Addresses = others };
    }

    public bool Has(IPAddress address) => Addresses.Any(a => a.Address.Equals(address));

    /// <summary>The subnets that are on this interface's link.</summary>
    public IEnumerable<IPNetwork> Subnets => Addresses.Select(a => a.Subnet);
}

internal readonly record struct LocalAddress(IPAddress Address, int PrefixLength)
{
    public IPNetwork Subnet
    {
        get
        {
            byte[] bytes = Address.GetAddressBytes();
            for (int bit = PrefixLength; bit < bytes.Length * 8; bit++)
                bytes[bit / 8] &= (byte)~(0x80 >> (bit % 8));
            return new IPNetwork(new IPAddress(bytes), PrefixLength);
        }
    }

    public bool HasSubnet => PrefixLength < Address.GetAddressBytes().Length * 8;
}
