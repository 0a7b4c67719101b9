using System.Collections.Immutable;
using System.Net;
using GaleLb.DataPlane.Machine;
using GaleLb.DataPlane.Maps;
using GaleLb.DataPlane.Netlink;

namespace GaleLb.DataPlane.Kernel;

/// <summary>Writes the present state of the interfaces to the maps, and remembers it. Readers need no lock.</summary>
internal sealed class LinkWriter(KernelSetup setup)
{
    private volatile NetworkSnapshot _network = new([], []);
    private volatile HashSet<IPAddress> _onLoopback = [];

    /// <summary>No program of an earlier process needs the former value of public_mac.</summary>
    private volatile bool _hasTakenOver;

    /// <summary>The interfaces and addresses that were last written.</summary>
    public NetworkSnapshot Network => _network;

    public bool IsOnLoopback(IPAddress address) => _onLoopback.Contains(address);

    /// <summary>Writes the interfaces and their addresses.</summary>
    /// <param name="network">With the addresses that move.</param>
    public void Write(NetworkSnapshot network)
    {
        WriteLinks(network);
        _onLoopback = [.. network.AddressesOf(Link.LoopbackIfindex).Select(a => a.Address)];
    }

    /// <summary>
    /// Writes the MAC address of the first public interface, and lets later changes write it too. Programs for a single interface take only
    /// frames for public_mac. If that interface is now a later one in a list, the map must not change until they are gone.
    /// </summary>
    public void WriteFirstMac()
    {
        _hasTakenOver = true;
        setup.Maps.PublicMac.Update(0u, Present(setup.Links.Public[0]).Mac.AsInFrame());
    }

    /// <summary>
    /// Names the public interfaces that have no link. The replica stays ready when one of several interfaces fails, so nobody would notice.
    /// </summary>
    public IEnumerable<string> LinkWarnings(ImmutableArray<InterfaceStatus> interfaces) =>
        interfaces.Where(side => setup.Links.Public.Length > 1 && side is { Role: InterfaceRole.Public, HasLink: false }).Select(side =>
            _network.Find(side.Ifindex) is null
                ? $"the public interface {side.Name} was deleted; create it or remove it from net_interface_public before the next start"
                : $"the public interface {side.Name} has no link, so no clients arrive there");

    /// <summary>Returns the present state of an interface.</summary>
    private Link Present(Link link) => _network.Find(link.Ifindex) ?? link with { IsUp = false, HasCarrier = false };

    /// <summary>Writes the MAC addresses and MTUs, which can change while the programs run.</summary>
    private void WriteLinks(NetworkSnapshot network)
    {
        _network = network;
        ImmutableArray<Link> links = [.. setup.Links.Public.Select(Present)];
        KernelMaps maps = setup.Maps;
        IPAddress[] addresses = MachineValue.Addresses(network, links, setup.Links.Private);
        maps.WriteOwnAddresses(addresses);
        maps.ChangeMachine(former => MachineValue.Build(links, Present(setup.Links.Private), addresses, former));
        maps.ChangeConfig(config => ConfigValue.WithPublic(config, links));
        if (links.Length == 1 || _hasTakenOver)
            WriteFirstMac();
    }
}
