using System.Collections.Immutable;
using System.Net;
using GaleLb.Configuration.Options;
using GaleLb.LoadBalancer.FindingModel;
using GaleLb.LoadBalancer.Local;
using GaleLb.LoadBalancer.Runtime;
using GaleLb.Rpc.Server;

namespace GaleLb.LoadBalancer.Hosting;

/// <summary>
/// The addresses on which each port listens. Each port listens only on its own interface. Those of nodes and replicas follow the addresses
/// of that interface.
/// </summary>
internal sealed record Endpoints(
    ListenAddresses Node, ListenAddresses Peer, ImmutableArray<IPEndPoint> Api, ImmutableArray<Finding> Remarks)
{
    public IEnumerable<Finding> Findings => [.. Remarks, .. Finding.Each(FindingCode.ListenerFailed, [.. Node.Problems, .. Peer.Problems])];

    /// <summary>This replica's own TCP ports. No service may use them.</summary>
    public ImmutableArray<ushort> ControlPorts => [.. All.Select(e => (ushort)e.Port).Distinct().Order()];

    private IEnumerable<IPEndPoint> All => Node.Concat(Peer).Concat(Api);

    /// <exception cref="StartException">The address of this replica in the list uses the port for nodes or for the REST API.</exception>
    public static Endpoints Of(LoadBalancerOptions options, LocalInterface privateSide, IPEndPoint self)
    {
        List<string> warnings = [];
        IPAddress[] moving = options.MovingAddresses();
        PrivateInterfaceOptions ports = options.PrivateInterface;
        if (self.Port == ports.NodePort || self.Port == ports.ApiPort)
        {
            throw new StartException(
                $"load_balancer_quorum.addresses: {self} is this replica, and {self.Port} is its "
                + $"{(self.Port == ports.NodePort ? "node_port" : "api_port")}; "
                + $"expected load_balancer_port ({ports.LoadBalancerPort}) there.");
        }

        List<ushort> peer = [ports.LoadBalancerPort];
        if (self.Port != ports.LoadBalancerPort)
        {
            warnings.Add(
                $"load_balancer_quorum.addresses gives this replica port {self.Port}, but load_balancer_port is {ports.LoadBalancerPort}: "
                + "it listens on both");
            peer.Add((ushort)self.Port);
        }
        ImmutableArray<IPEndPoint> api = [new(IPAddress.Loopback, ports.ApiPort)];
        bool wouldBeOpenToClients = options.OneInterface && options.Security is { ApiTokenFile: null, ClusterKeyFile: null };
        if (!wouldBeOpenToClients)
        {
            api = [.. api.Union(On(privateSide.Addresses.Select(a => a.Address), ports.ApiPort))];
        }
        else if (!IPAddress.IsLoopback(self.Address))
        {
            warnings.Add(
                "clients and operators share one interface, and [security] api_token_file is not set: the REST API listens on loopback "
                + "only");
        }
        List<Finding> remarks = [.. Finding.Each(FindingCode.ListenerRemark, warnings)];
        if (!options.Security.HasTls)
        {
            remarks.Add(new(
                FindingCode.NoCertificates, "[security] sets no certificates: replicas and nodes are identified only by their addresses"));
        }
        return new Endpoints(Follow(ports.NodePort), Follow([.. peer]), api, [.. remarks]);

        ListenAddresses Follow(params ushort[] numbers) => new(
            On(privateSide.Addresses.Select(a => a.Address), numbers),
            () => On(LocalInterface.ReadAddresses(privateSide.Name).Except(moving), numbers));
    }

    private static IEnumerable<IPEndPoint> On(IEnumerable<IPAddress> addresses, params ushort[] ports) =>
        ports.SelectMany(port => addresses.Select(address => new IPEndPoint(address, port)));
}
