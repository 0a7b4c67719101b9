using System.Net;
using System.Net.Sockets;
using GaleLb.DataPlane.Kernel;
using GaleLb.DataPlane.Tests.Support;

namespace GaleLb.DataPlane.Tests.Routing;

/// <summary>
/// A <see cref="Lab"/> whose client is also the gateway on a second uplink and on the private network. Its sockets have distant addresses.
/// <code>eth0 ── pub0 (network 71)    eth1 ── pub1 (73)    eth2 ── priv0 (72)</code>
/// </summary>
internal sealed class RoutedLab : IDisposable
{
    public const int Clients = 8;

    private readonly bool _isIPv6;

    public RoutedLab(bool isIPv6)
    {
        _isIPv6 = isIPv6;
        foreach (NetworkNamespace space in new[] { Lab.Client, Lab.Balancer })
        {
            space.Run(
                "sysctl", "-qw", "net.ipv4.conf.all.arp_ignore=1", "net.ipv4.conf.all.arp_announce=2", "net.ipv4.conf.all.rp_filter=0",
                "net.ipv4.conf.default.rp_filter=0", "net.ipv6.conf.default.accept_dad=0", "net.ipv4.ip_forward=0");
        }

        Lab.Switch.Ip($"link add client type veth peer name eth2 netns {Lab.Client.Name}", "link set client master br0 up");
        Lab.Balancer.Ip([$"link add pub1 type veth peer name eth1 netns {Lab.Client.Name}", .. Up("pub1", 73, 1)]);
        Lab.Client.Ip([
            .. Up("eth1", 73, 2), .. Up("eth2", 72, 2), .. Enumerable.Range(0, Clients).Select(n => $"addr add {Distant(n)} dev lo"),
            $"route add {Routed} via {Address(71, 1)}",
        ]);
        Lab.Client.Run("nft", "add table inet seen; add set inet seen links { type ifname; flags dynamic; }; "
            + "add chain inet seen in { type filter hook input priority 0; }; "
            + "add rule inet seen in tcp flags & (syn | ack) == syn | ack add @links { iifname }");
        Lab.StartServers();

        static string[] Up(string device, int network, int host) =>
            [$"link set {device} up", $"addr add 10.{network}.0.{host}/24 dev {device}", $"addr add fd{network}::{host}/64 dev {device}"];
    }

    public Lab Lab { get; } = new();

    /// <summary>A service address in no subnet of the replica.</summary>
    public IPAddress Routed => Address(79, 1);

    public string Default => _isIPv6 ? "::/0" : "0.0.0.0/0";

    public IPAddress Address(int network, int host) => IPAddress.Parse(_isIPv6 ? $"fd{network}::{host}" : $"10.{network}.0.{host}");

    public IPAddress Distant(int number) => IPAddress.Parse(_isIPv6 ? $"2001:db8::{number + 1}" : $"198.51.100.{number + 1}");

    public string Via(int network) => $"via {Address(network, 2)}";

    /// <summary>Runs commands of ip on the replica, for the IP version of this lab.</summary>
    public void Ip(params string[] commands) =>
        Shell.RunWithInput(string.Join('\n', commands) + '\n', "ip", _isIPv6 ? "-6" : "-4", "-n", Lab.Balancer.Name, "-batch", "-");

    public KernelDataPlane Start(params string[] publicInterfaces)
    {
        KernelDataPlane plane = Lab.StartDataPlane(Lab.Options() with { PublicInterfaces = [.. publicInterfaces] });
        Lab.Balancer.Do(() => plane.Apply(Tables.Of(
            1,
            [
                Tables.Service(0, null, Lab.ServicePort, 0), Tables.Service(1, Routed, Lab.ServicePort, 0),
                Tables.Service(2, Routed, Lab.ServicePort, 0).With(d => d with { Protocol = State.Forwarding.Protocol.Udp }),
            ],
            [Tables.Ring(0, 0)], [Tables.Node(0, Address(72, 11))])));
        Wait.Until(() => Lab.Balancer.Do(() => plane.Status).NextHops.All(h => h.Resolved), "the node resolved");
        return plane;
    }

    public Socket Bind(IPAddress client, SocketType type = SocketType.Stream)
    {
        Socket socket = Lab.Client.Do(() => new Socket(client.AddressFamily, type, ProtocolType.Unspecified));
        socket.ReceiveTimeout = socket.SendTimeout = 60_000;
        socket.Bind(new IPEndPoint(client, 0));
        return socket;
    }

    public NetworkStream Open(IPAddress service, IPAddress client)
    {
        Socket socket = Bind(client);
        socket.Connect(service, Lab.ServicePort);
        NetworkStream stream = new(socket, ownsSocket: true);
        stream.ReadExactly(new byte["node1\n".Length]);
        return stream;
    }

    /// <summary>Waits until all clients are served, and their answers arrive on exactly these interfaces.</summary>
    /// <param name="client">Null for the distant ones.</param>
    public void WaitForAnswersOn(string interfaces, IPAddress? service = null, IPAddress? client = null) => Wait.Until(
        () =>
        {
            for (int n = 0; n < Clients; n++)
                Open(service ?? Routed, client ?? Distant(n)).Dispose();
            string seen = Lab.Client.Run("nft", "list set inet seen links");
            Lab.Client.Run("nft", "flush set inet seen links");
            return string.Join(' ', seen.Split('"').Where((_, i) => i % 2 == 1).Order(StringComparer.Ordinal)) == interfaces;
        },
        $"answers arrive on {interfaces}");

    public void Dispose() => Lab.Dispose();
}
