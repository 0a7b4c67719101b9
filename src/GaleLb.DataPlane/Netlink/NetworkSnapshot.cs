namespace GaleLb.DataPlane.Netlink;

/// <summary>The interfaces of this network namespace and their addresses.</summary>
public sealed record NetworkSnapshot(IReadOnlyList<Link> Links, IReadOnlyList<InterfaceAddress> Addresses)
{
    public static NetworkSnapshot Read(NetlinkSocket socket)
    {
        List<Link> links = [];
        List<InterfaceAddress> addresses = [];
        socket.Request(
            NetlinkRequests.DumpLinks(),
            (in NetlinkMessage m) =>
            {
                if (m.Type == NetlinkType.NewLink && Link.Parse(m.Payload) is { } link)
                    links.Add(link);
            },
            "list the network interfaces");
        socket.Request(
            NetlinkRequests.DumpAddresses(),
            (in NetlinkMessage m) =>
            {
                if (m.Type == NetlinkType.NewAddress && InterfaceAddress.Parse(m.Payload) is { } address)
                    addresses.Add(address);
            },
            "list the addresses of the network interfaces");
        return new NetworkSnapshot(links, addresses);
    }

    /// <summary>The same without some addresses.</summary>
    public NetworkSnapshot Without(IReadOnlySet<System.Net.IPAddress> addresses) =>
        addresses.Count == 0 ? this : this with { Addresses = [.. Addresses.Where(a => !addresses.Contains(a.Address))] };

    /// <summary>The same without the addresses that a replica holds, or held a moment ago.</summary>
    public NetworkSnapshot WithoutMoving() => this with { Addresses = [.. Addresses.Where(a => !a.IsMoving)] };

    public Link? Find(string name) => Links.FirstOrDefault(l => l.Name == name);

    public Link? Find(int ifindex) => Links.FirstOrDefault(l => l.Ifindex == ifindex);

    /// <summary>
    /// Returns the device to which the packet programs redirect frames of an interface: for a VLAN the device below it, otherwise the
    /// interface itself.
    /// </summary>
    public Link DeviceOf(Link link) => TransmitPath.Of(link, Find).Device;

    /// <summary>Returns the ports of a bond or bridge; empty for other interfaces.</summary>
    public IEnumerable<Link> PortsOf(Link link) => Links.Where(l => l.Master == link.Ifindex);

    /// <summary>
    /// Returns the interfaces whose drivers receive the packets of an interface: itself, those below it, and their ports.
    /// </summary>
    public IEnumerable<Link> ReceiversOf(Link link) =>
        [link, .. PortsOf(link).SelectMany(ReceiversOf), .. Find(link.Parent) is { } parent ? ReceiversOf(parent) : []];

    public IEnumerable<InterfaceAddress> AddressesOf(int ifindex) => Addresses.Where(a => a.Ifindex == ifindex);
}
