using System.Net;
using GaleLb.Configuration.Options;
using GaleLb.DataPlane.Native;
using GaleLb.LoadBalancer.Local;
using GaleLb.LoadBalancer.Runtime;

namespace GaleLb.LoadBalancer.Hosting;

/// <summary>The place of a replica on this machine: its interfaces, its entry in the list of replicas, and its ports.</summary>
/// <param name="Options">The configuration, with what this replica's entry in the list adds to it.</param>
internal sealed record ReplicaSite(
    LoadBalancerOptions Options, LocalInterface PrivateSide, LocalInterface PublicSide, ReplicaIdentity Identity, Endpoints Endpoints)
{
    /// <exception cref="StartException">The configuration does not fit this machine.</exception>
    public static ReplicaSite Find(LoadBalancerOptions options)
    {
        LocalInterface privateSide = LocalInterface.FindPrivate(options);
        options = OwnEntry.Apply(options, privateSide);
        LocalInterface publicSide = LocalInterface.FindPublic(options);
        if (options.PublicInterface.Failover != AddressFailover.None)
        {
            IPAddress[] moving = options.MovingAddresses();
            IPAddress[] floating = [.. options.Floating.SelectMany(one => one.Addresses)];
            privateSide = privateSide.Without(moving, floating);
            publicSide = publicSide.Without(moving, floating);
        }

        ReplicaIdentity identity = ReplicaIdentity.Find(options, privateSide);
        return new ReplicaSite(options, privateSide, publicSide, identity, Endpoints.Of(options, privateSide, identity.Endpoint));
    }

    /// <summary>Returns why <see cref="Find"/> would fail. It ends at its first fault, so each interface is also tried alone.</summary>
    public static IEnumerable<string> FindFaults(LoadBalancerOptions options)
    {
        if (Try(Find) is not { } first)
            return [];
        string[] ofInterfaces = [.. new[] { Try(LocalInterface.FindPrivate), Try(LocalInterface.FindPublic) }.OfType<string>()];
        return ofInterfaces.Length > 0 ? ofInterfaces : [first];

        string? Try(Func<LoadBalancerOptions, object> find)
        {
            try
            {
                find(options);
                return null;
            }
            catch (Exception error) when (error is StartException or BpfException)
            {
                return error.Message;
            }
        }
    }

    /// <exception cref="StartException">Another program has one of the ports.</exception>
    public void RequireFreePorts()
    {
        ControlPortCheck.Check("private_interface.node_port", Endpoints.Node);
        ControlPortCheck.Check("private_interface.load_balancer_port", Endpoints.Peer);
        ControlPortCheck.Check("private_interface.api_port", Endpoints.Api);
    }
}
