using System.Collections.Immutable;
using System.Net;
using GaleLb.Configuration.Options;
using GaleLb.DataPlane.Netlink;
using GaleLb.LoadBalancer.Runtime;

namespace GaleLb.LoadBalancer.Local;

/// <summary>A network interface of this machine with its current unicast addresses.</summary>
internal sealed record LocalInterface(string Name, ImmutableArray<LocalAddress> Addresses)
{
    /// <summary>For a witness, which has no public interface.</summary>
    public static LocalInterface None { get; } = new("", []);

    /// <exception cref="StartException">There is no such interface, or it has only link-local addresses.</exception>
    public static LocalInterface FindPrivate(LoadBalancerOptions options) =>
        FindPrivate(ReadNetwork(), options.PrivateInterface.InterfaceName);

    /// <summary>Returns the addresses of all public interfaces together. With BGP there may be none, because routers need none.</summary>
    /// <exception cref="StartException">An interface is missing, or clients could reach none of them.</exception>
    public static LocalInterface FindPublic(LoadBalancerOptions options) => options.Quorum.IsWitness
        ? None
        : FindPublic(ReadNetwork(), options.PublicInterface.InterfaceNames, options.PublicInterface.Failover);

    internal static LocalInterface FindPrivate(NetworkSnapshot network, string name)
    {
        const string Key = "private_interface.net_interface_private";
        LocalInterface found = Find(network, Key, [name]);
        return found.Addresses.IsEmpty ? throw Lack(network, Key, [name], "add one before gale-lb starts.") : found;
    }

    internal static LocalInterface FindPublic(NetworkSnapshot network, ImmutableArray<string> names, AddressFailover failover)
    {
        const string Key = "public_interface.net_interface_public";
        LocalInterface found = Find(network, Key, names);
        bool mayBeUnnumbered = failover == AddressFailover.Bgp;
        // An uplink gets its link-local address only with a carrier. The replica must not wait for that, since the others need its vote.
        if (!found.Addresses.IsEmpty || (mayBeUnnumbered && names.Any(name => network.Find(name)!.IsUp)))
            return found;
        throw Lack(network, Key, names, mayBeUnnumbered
            ? "add one before gale-lb starts, or set the interface up for BGP unnumbered."
            : "add one before gale-lb starts. A link-local one is enough only with failover = \"bgp\".");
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

    private static LocalInterface Find(NetworkSnapshot network, string key, ImmutableArray<string> names)
    {
        if (names.FirstOrDefault(name => network.Find(name) is null) is { } missing)
        {
            throw new StartException(
                $"{key} = \"{missing}\": this machine has no such interface; expected one of: "
                + $"{string.Join(", ", network.Links.Select(l => l.Name).Order(StringComparer.Ordinal))}.");
        }

        return new(string.Join(" or ", names), [.. names.SelectMany(name => Of(network, name)!.Addresses).Distinct()]);
    }

    private static StartException Lack(NetworkSnapshot network, string key, ImmutableArray<string> names, string remedy)
    {
        if (names is not [var only])
            return new($"{key}: there is no address on {string.Join(" or ", names)}; {remedy}");
        if (network.Find(network.Find(only)!.Master) is { Kind: "bridge" or "bond" } master)
            remedy = $"it is a port of the {master.Kind} {master.Name}, so name that.";
        return new($"{key} = \"{only}\": the interface has no address; {remedy}");
    }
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
