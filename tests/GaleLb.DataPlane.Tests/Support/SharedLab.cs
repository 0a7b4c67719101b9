using System.Net;
using GaleLb.DataPlane.Addresses;
using GaleLb.DataPlane.Kernel;
using GaleLb.DataPlane.Native;
using GaleLb.State.Forwarding;

namespace GaleLb.DataPlane.Tests.Support;

/// <summary>
/// A <see cref="Lab"/> whose replica holds a service address of each IP version. Its machine has a server, a container with a published
/// port, a strict reverse path filter, and a firewall that admits the servers' ports only on the private interface.
/// </summary>
internal sealed class SharedLab : IDisposable
{
    /// <summary>Each server has a port and a service of its own.</summary>
    public const ushort Native = 8001, Published = 8002, Remote = 8003;

    /// <summary>A service without nodes, and a server on the machine without a service.</summary>
    public const ushort WithoutNodes = 8004, WithoutService = 8005;

    private const string Server = """
        import socket, sys, threading
        def greet(peer): return f"{sys.argv[1]} {peer[0].removeprefix('::ffff:')}\n".encode()
        def serve(c, peer):
            c.sendall(greet(peer))
            while (data := c.recv(65536)): c.sendall(data)
        def answer():
            while True:
                data, peer = udp.recvfrom(65536)
                udp.sendto(greet(peer) + data, peer)
        udp = socket.socket(socket.AF_INET6, socket.SOCK_DGRAM)
        udp.bind(("::", int(sys.argv[2])))
        tcp = socket.create_server(("::", int(sys.argv[2])), family=socket.AF_INET6, dualstack_ipv6=True)
        threading.Thread(target=answer, daemon=True).start()
        print("listening", flush=True)
        while True: threading.Thread(target=serve, args=tcp.accept(), daemon=True).start()
        """;

    private readonly ManualResetEventSlim _stop = new();
    private readonly Lock _renewing = new();
    private readonly DataPlaneOptions _options;
    private readonly Thread _renewals;
    private KernelDataPlane? _plane;
    private bool _holds = true;

    /// <param name="routed">The service addresses are on lo, as with BGP, and the client has routes to them.</param>
    public SharedLab(
        XdpMode mode = XdpMode.Tc, bool oneInterface = false, bool movingSources = false, bool bridged = false, bool routed = false)
    {
        _renewals = new Thread(() =>
        {
            while (!_stop.Wait(200))
                Renew();
        });
        _renewals.Start();
        try
        {
            string side = bridged ? "br1" : "priv0";
            if (bridged)
                Lab.Stack("bridge", side, "priv0");
            if (oneInterface)
                Lab.MoveClientToTheNodes();
            Addresses = oneInterface ? Both("10.72.0.80", "fd72::80") : Both("10.71.0.80", "fd71::80");
            if (routed)
            {
                Addresses = Both("10.79.0.80", "fd79::80");
                IPAddress[] gateways = oneInterface ? [Lab.PrivateOne, Lab.PrivateOneSix] : [Lab.VipOne, Lab.VipSix];
                Lab.Client.Ip([.. Addresses.Zip(gateways, (address, gateway) => $"route add {address} via {gateway}")]);
            }

            _options = Lab.Options(mode) with
            {
                PublicInterface = oneInterface ? side : "pub0",
                PrivateInterface = side,
                MovesAddresses = !routed || movingSources,
                RoutesAddresses = routed,
                CopyFlows = movingSources,
                SourceAddresses = movingSources ? [.. Sources] : [],
            };
            PrepareMachine(side);
            foreach ((NetworkNamespace space, ushort port) in
                new[] { (Machine, Native), (Container, Published), (Lab.Nodes[0], Remote), (Machine, WithoutService) })
            {
                space.Start("/usr/bin/python3", "-Sc", Server, $"server-{port}", $"{port}");
            }
        }
        catch
        {
            Dispose();
            throw;
        }
    }

    public static IPAddress[] Sources { get; } = Both("10.72.0.61", "fd72::61");

    public Lab Lab { get; } = new();

    public NetworkNamespace Machine => Lab.Balancer;

    public NetworkNamespace Container => Lab.Nodes[1];

    /// <summary>The service addresses, that of IPv4 first.</summary>
    public IPAddress[] Addresses { get; }

    public TimeSpan ForwardAfterStop { get; init; }

    /// <summary>The service addresses are floating ones.</summary>
    public bool IsFloating { get; init; }

    /// <summary>For the next start.</summary>
    public bool? RefusesOtherPorts { get; set; } = false;

    public KernelDataPlane Plane => _plane!;

    public DataPlaneStatus Status => Machine.Do(() => Plane.Status);

    /// <summary>Starts a data plane, also in the place of one that ends as in a crash.</summary>
    /// <param name="change">Changes the rows of all services.</param>
    public void Start(bool isShared = true, Func<ServiceRow, ServiceRow>? change = null)
    {
        lock (_renewing)
        {
            _plane?.Dispose();
            _plane = null;
            _plane = Lab.StartDataPlane(
                _options with { SharedMachines = isShared, ForwardAfterStop = ForwardAfterStop, RefusesOtherPorts = RefusesOtherPorts });
        }

        IEnumerable<(IPAddress Address, Protocol Protocol, ushort Port, uint? Ring)> services =
            from version in Enumerable.Range(0, 2)
            from protocol in new[] { Protocol.Tcp, Protocol.Udp }
            from service in new (ushort Port, uint? Ring)[] { (Native, 0), (Published, 0), (Remote, 2), (WithoutNodes, null) }
            select (Addresses[version], protocol, service.Port, service.Ring + (uint)version);
        IEnumerable<ServiceRow> rows = services
            .Select((s, id) => Tables.Service(id, s.Address, s.Port, s.Ring, s.Port).With(d => d with { Protocol = s.Protocol }));
        IPAddress[] nodes = [Lab.PrivateOne, Lab.PrivateOneSix, Lab.NodeOne, Lab.NodeOneSix];
        Machine.Do(() => Plane.Apply(Tables.Of(
            1, rows.Select(change ?? (row => row)), nodes.Select((_, n) => Tables.Ring((uint)n, n)),
            nodes.Select((address, n) => Tables.Node(n, address)))));
        Renew();
        Wait.Until(() => Status.NextHops.Count(hop => hop.Resolved) == (Status.IsMachineShared ? 4 : 2), "the nodes are resolved");
        AwaitAddresses();
    }

    public void Share(bool isShared)
    {
        Machine.Do(() => Plane.ShareMachine(isShared));
        AwaitAddresses();
    }

    /// <summary>Gives the replica its leases, or ends them.</summary>
    public void Hold(bool holds)
    {
        lock (_renewing)
            _holds = holds;
        Renew();
    }

    public void Stop()
    {
        Hold(false);
        lock (_renewing)
        {
            Machine.Do(Plane.Stop);
            _plane = null;
        }
    }

    public void Dispose()
    {
        _stop.Set();
        _renewals.Join();
        _stop.Dispose();
        _plane?.Dispose();
        Lab.Dispose();
    }

    private static IPAddress[] Both(string four, string six) => [IPAddress.Parse(four), IPAddress.Parse(six)];

    /// <summary>The programs hear of a changed interface a moment later.</summary>
    private void AwaitAddresses()
    {
        using BpfMap own = BpfMap.OpenPinned($"{Lab.PinDirectory}/own_addresses");
        bool AreOnMachine() => _options.RoutesAddresses || !Status.IsMachineShared;
        Wait.Until(
            () => Addresses.All(address => own.TryLookUp(DataPlane.Layout.GaleAddress.From(address), out uint _) == AreOnMachine()),
            "the programs know where the addresses are");
    }

    private void Renew()
    {
        lock (_renewing)
        {
            if (_plane is not { } plane)
                return;
            TimeSpan until = _holds ? plane.LeaseClock + TimeSpan.FromMinutes(10) : TimeSpan.Zero;
            ServiceAddressLease[] ofServices =
                [.. Addresses.Select(address => new ServiceAddressLease(address, until) { IsFloating = IsFloating })];
            Machine.Do(() => plane.RouteAddresses(ofServices));
            Machine.Do(() => plane.HoldAddresses([
                .. _options.RoutesAddresses ? [] : ofServices,
                .. _options.SourceAddresses.Select(address => new ServiceAddressLease(address, until, IsSource: true)),
            ]));
        }
    }

    private void PrepareMachine(string side)
    {
        Container.Ip("link del eth0");
        Machine.Run(
            "sysctl", "-eqw", "net.ipv4.conf.all.rp_filter=1", "net.ipv4.conf.all.arp_announce=2", "net.ipv4.ip_forward=1",
            "net.ipv6.conf.all.forwarding=1", "net.ipv6.conf.default.accept_dad=0");
        Machine.Ip(
            $"link add box up type veth peer name eth0 netns {Container.Name}", "addr add 172.17.0.1/24 dev box",
            "addr add fd17::1/64 dev box nodad");
        Container.Ip(
            "link set eth0 up", "addr add 172.17.0.2/24 dev eth0", "addr add fd17::2/64 dev eth0 nodad", "route add default via 172.17.0.1",
            "route add ::/0 via fd17::1");
        Machine.Run("nft", $$"""
            table inet host {
                chain arriving { type nat hook prerouting priority -100
                    fib daddr type local meta l4proto { tcp, udp } th dport {{Published}} dnat ip to 172.17.0.2
                    fib daddr type local meta l4proto { tcp, udp } th dport {{Published}} dnat ip6 to fd17::2
                }
                chain leaving { type nat hook postrouting priority 100
                    iifname box masquerade
                }
                chain input { type filter hook input priority 0; policy drop
                    meta l4proto { icmp, ipv6-icmp } accept
                    ct state invalid drop
                    ct state established,related accept
                    iifname { {{side}}, lo } meta l4proto { tcp, udp } th dport {{Native}} accept
                    meta l4proto { tcp, udp } th dport {{WithoutService}} accept
                }
            }
            """);
        // The kernel solicits no neighbour for forwarded packets until it has a link-local address.
        Wait.Until(() => Machine.Run("ip", "-6", "address", "show", "tentative").Length == 0, "the machine has its addresses");
    }
}
