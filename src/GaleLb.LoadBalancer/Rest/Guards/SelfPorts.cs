using System.Net;
using GaleLb.LoadBalancer.Addresses;
using GaleLb.State;
using GaleLb.State.Nodes;
using GaleLb.State.Services;

namespace GaleLb.LoadBalancer.Rest.Guards;

/// <summary>
/// Keeps two owners from sharing a port at a replica's own address, where one names the address and the other has no addresses. The rules
/// cannot see that, because the state does not have the addresses of the replicas.
/// </summary>
/// <param name="selfAddresses">The addresses of services without addresses on this replica.</param>
internal sealed class SelfPorts(MachineAddresses machines, Func<IEnumerable<IPAddress>> selfAddresses)
{
    /// <summary>Returns the refusal of a service; null if it takes no port of another owner, or has its ports already.</summary>
    /// <param name="owner">The group of the service; empty for none.</param>
    public Problem? FindTaken(ClusterState state, ServiceDefinition service, string owner)
    {
        if (state.FindService(service.Name)?.Definition is { } present && HaveSameEndpoints(present, service))
            return null;
        HashSet<IpKey>? own = null;
        foreach (ServiceDefinition other in state.Services.Values.Select(record => record.Definition).Where(other => other.Group != owner))
        {
            if (other.Addresses.IsEmpty == service.Addresses.IsEmpty || ServiceCollision.FindPort(service, other) is not { } port)
                continue;
            // A replica that has just given up a service address can still report it as its own.
            own ??= [.. machines.OfReplicas().Except(state.Addresses.Keys), .. selfAddresses().Select(IpKey.Of)];
            if (service.Addresses.Concat(other.Addresses).FirstOrDefault(address => own.Contains(IpKey.Of(address))) is { } shared)
            {
                return new Problem(
                    StatusCodes.Status409Conflict, "Refused",
                    $"service '{other.Name}' of another owner is already at {new IPEndPoint(shared, port)}, "
                    + "because a service without addresses is at each replica's own ones; expected another port or address", "port");
            }
        }

        return null;
    }

    private static bool HaveSameEndpoints(ServiceDefinition a, ServiceDefinition b) =>
        (a.Ports, a.Protocol) == (b.Ports, b.Protocol) && a.Addresses.SequenceEqual(b.Addresses);
}
