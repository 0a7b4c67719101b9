using System.Collections.Immutable;
using System.Net;
using GaleLb.DataPlane.Machine;
using GaleLb.DataPlane.Maps;
using GaleLb.DataPlane.Netlink;

namespace GaleLb.DataPlane.Kernel;

/// <content>The interfaces on which packets arrive.</content>
public sealed partial class KernelDataPlane
{
    private static readonly TimeSpan StrayShown = TimeSpan.FromMinutes(5);

    private readonly StrayClients _strayClients = new();
    private (string Interface, TimeSpan At)? _stray;
    private volatile NetworkSnapshot _links = new([], []);

    /// <summary>No program of an earlier process needs the former value of public_mac.</summary>
    private volatile bool _hasTakenOver;

    private static Link FindLink(NetworkSnapshot network, string name, string side) =>
        network.Find(name) ?? throw new DataPlaneException(
            $"the {side} interface \"{name}\" does not exist; expected one of: "
            + $"{string.Join(", ", network.Links.Select(l => l.Name).Order(StringComparer.Ordinal))}");

    private static ImmutableArray<Link> FindPublicLinks(NetworkSnapshot network, DataPlaneOptions options)
    {
        ImmutableArray<Link> links = [.. options.PublicInterfaces.Select(name => FindLink(network, name, "public"))];
        if (links.FirstOrDefault(link => link.IsHeaderless) is { } headerless)
        {
            throw new DataPlaneException(
                $"the public interface \"{headerless.Name}\" has no Ethernet headers (WireGuard, TUN): only the private one may be such "
                + "an interface");
        }

        return links;
    }

    /// <summary>Returns the present state of an interface.</summary>
    private Link Present(Link link) => _links.Find(link.Ifindex) ?? link with { IsUp = false, HasCarrier = false };

    /// <summary>Writes the MAC addresses and MTUs, which can change while the programs run.</summary>
    private void WriteLinks(NetworkSnapshot network)
    {
        _links = network;
        ImmutableArray<Link> links = [.. _publicLinks.Select(Present)];
        KernelMaps maps = _programs.Maps;
        IPAddress[] addresses = MachineValue.Addresses(network, links, _privateLink);
        maps.WriteOwnAddresses(addresses);
        maps.ChangeMachine(former => MachineValue.Build(links, Present(_privateLink), addresses, former));
        maps.ChangeConfig(config => ConfigValue.WithPublic(config, links));
        if (links.Length == 1 || _hasTakenOver)
            WriteFirstMac();
    }

    /// <summary>
    /// Programs for a single interface take only frames for public_mac. If that interface is now a later one in a list, the map must not
    /// change until they are gone.
    /// </summary>
    private void WriteFirstMac()
    {
        _hasTakenOver = true;
        _programs.Maps.PublicMac.Update(0u, Present(_publicLinks[0]).Mac.AsInFrame());
    }

    /// <summary>Returns a warning if routers send clients to an interface that is not listed.</summary>
    private string? CheckStrayClients(TimeSpan now)
    {
        if (_routed is null || _table is null)
            return null;
        string? failure = Attempt("clients on other interfaces are not noticed", () =>
        {
            // A node on this machine may get packets for service addresses.
            foreach (int ifindex in _strayClients.Take(_isShared ? [] : _routed.InUse, _table.Services))
            {
                bool isListed = ifindex == MachineValue.LoopbackIfindex || _publicLinks.Any(link => link.Ifindex == ifindex);
                if (!isListed && _links.Find(ifindex) is { } other)
                    _stray = (other.Name, now);
            }
        });
        return _stray is { } last && now - last.At < StrayShown
            ? $"clients of a service arrive on {last.Interface} and are not balanced; add it to the list in net_interface_public, or "
            + "announce the service addresses only on the listed interfaces"
            : failure;
    }

    private ImmutableArray<InterfaceStatus> ReadInterfaces() =>
        [.. _attachments.Status().Select(side => side with { HasLink = _links.Find(side.Ifindex) is { HasCarrier: true } })];

    /// <summary>The replica stays ready when one of several interfaces fails, so nobody would notice.</summary>
    private IEnumerable<string> LinkWarnings(ImmutableArray<InterfaceStatus> interfaces) =>
        interfaces.Where(side => _publicLinks.Length > 1 && side is { Role: InterfaceRole.Public, HasLink: false }).Select(side =>
            _links.Find(side.Ifindex) is null
                ? $"the public interface {side.Name} was deleted; create it or remove it from net_interface_public before the next start"
                : $"the public interface {side.Name} has no link, so no clients arrive there");
}
