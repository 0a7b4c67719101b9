using System.Collections.Immutable;
using System.Net;
using GaleLb.State.Log;
using GaleLb.State.Services;

namespace GaleLb.LoadBalancer.Rest.Guards;

/// <summary>The ports that no service gets at the replicas' own addresses.</summary>
/// <param name="controlPorts">The ports of gale-lb itself.</param>
/// <param name="protectedPorts">The ports in protected_ports.</param>
/// <param name="isOwnAddress">Whether an address is this replica's own.</param>
internal sealed class ReservedPorts(
    ImmutableArray<ushort> controlPorts, ImmutableArray<ushort> protectedPorts, Func<IPAddress, bool> isOwnAddress)
{
    /// <summary>Why clients could not reach a service; null if they can.</summary>
    public string? Refusal(ServiceDefinition service, Membership membership)
    {
        IEnumerable<string> ofControl = controlPorts.Where(Has).Select(port => $"gale-lb itself listens on port {port}");
        IEnumerable<string> ofProtected =
            protectedPorts.Where(Has).Select(port => $"port {port} is protected (data_plane.protected_ports)");
        string? taken = ofControl.Concat(ofProtected).FirstOrDefault();
        if (taken is null)
            return null;
        if (service.Addresses.IsEmpty)
            return $"{taken}; expected another port, or addresses that are no replica's own";
        return service.Addresses.FirstOrDefault(address => isOwnAddress(address) || IsOfMember(address)) is { } own
            ? $"{taken}, and {own} is a replica's own address; expected another port or address"
            : null;

        bool Has(ushort port) => service.Ports.Has(port);

        bool IsOfMember(IPAddress address) =>
            membership.Members.Any(member => IPEndPoint.TryParse(member.Address, out IPEndPoint? at) && at.Address.Equals(address));
    }
}
