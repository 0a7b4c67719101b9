using System.Collections.Immutable;
using System.Net;
using System.Net.Sockets;
using GaleLb.DataPlane.Kernel;
using GaleLb.State.Forwarding;

namespace GaleLb.DataPlane.Tests.Support;

/// <summary>
/// A client, a load balancer with a public and a private interface, and two nodes behind a switch, each in a namespace of its own.
/// <code>client 10.71.0.2 ── pub0 10.71.0.1 [lb] priv0 10.72.0.1 ── switch ── node 10.72.0.11, 10.72.0.12</code>
/// and the same in fd71:: and fd72::.
/// </summary>
internal sealed class Lab : IDisposable
{
    public const ushort ServicePort = 8080;
    public const ushort TargetPort = 8000;
    public const int TunMtu = 1420;
    public static readonly IPAddress ClientOne = IPAddress.Parse("10.71.0.2");
    public static readonly IPAddress VipOne = IPAddress.Parse("10.71.0.1");
    public static readonly IPAddress PrivateOne = IPAddress.Parse("10.72.0.1");
    public static readonly IPAddress PrivateOneSix = IPAddress.Parse("fd72::1");
    public static readonly IPAddress NodeOne = IPAddress.Parse("10.72.0.11");
    public static readonly IPAddress NodeTwo = IPAddress.Parse("10.72.0.12");
    public static readonly IPAddress ClientOneSix = IPAddress.Parse("fd71::2");
    public static readonly IPAddress VipSix = IPAddress.Parse("fd71::1");
    public static readonly IPAddress NodeOneSix = IPAddress.Parse("fd72::11");
    public static readonly IPAddress NodeTwoSix = IPAddress.Parse("fd72::12");

    private static readonly (string Four, string Six) PublicSubnets = ("10.71.0.1/24", "fd71::1/64");
    private static readonly (string Four, string Six) PrivateSubnets = ("10.72.0.1/24", "fd72::1/64");

    private static int _count;
    private readonly string _id = $"{Environment.ProcessId % 10000}{Interlocked.Increment(ref _count)}";
    private readonly List<NetworkNamespace> _namespaces = [];
    private readonly List<KernelDataPlane> _planes = [];
    private readonly List<EchoServer> _servers = [];
    private TunNetwork? _tun;
    private SparePrograms? _programs;

    public Lab()
    {
        try
        {
            Client = Add("client");
            Balancer = Add("lb");
            Switch = Add("switch");
            Nodes = [Add("node1"), Add("node2")];
            Build();
        }
        catch
        {
            Dispose();
            throw;
        }
    }

    public NetworkNamespace Client { get; }

    public NetworkNamespace Balancer { get; }

    public NetworkNamespace Switch { get; }

    public ImmutableArray<NetworkNamespace> Nodes { get; }

    /// <summary>Whether the first data plane may get <see cref="SparePrograms"/>. Tests of what a first start creates need none.</summary>
    public bool SharesPrograms { get; init; } = true;

    private string MemberId => $"galedp-{_id}";

    /// <summary>The pin directory of this test network only, because others run at the same time.</summary>
    public string PinDirectory => $"/sys/fs/bpf/{MemberId}";

    /// <summary>The default mode is TC, which loads fewer programs than XDP.</summary>
    public DataPlaneOptions Options(XdpMode mode = XdpMode.Tc) => new()
    {
        MemberId = MemberId,
        PublicInterface = "pub0",
        PrivateInterface = "priv0",
        XdpMode = mode,
        PinDirectory = PinDirectory,
        EstablishedFlows = 32768,
        HalfOpenFlows = 8192,
    };

    public KernelDataPlane StartDataPlane(DataPlaneOptions? options = null)
    {
        options ??= Options();
        bool shares = SharesPrograms && _planes.Count == 0 && options.PinDirectory == PinDirectory && !Directory.Exists(PinDirectory);
        object kind = (
            options.EstablishedFlows, options.HalfOpenFlows, options.CopyFlows, options.XdpMode, options.PublicInterfaces.Length,
            options.PublicInterfaces.Contains(options.PrivateInterface), _tun is null);
        if (shares)
            SparePrograms.PinUnused(kind, PinDirectory);
        KernelDataPlane plane = Balancer.Do(() => KernelDataPlane.Start(options, TimeProvider.System));
        _planes.Add(plane);
        if (shares)
            _programs = new SparePrograms(kind, PinDirectory);
        return plane;
    }

    /// <summary>Starts a data plane that forwards to both nodes.</summary>
    public KernelDataPlane StartAndApply(DataPlaneOptions options)
    {
        KernelDataPlane plane = StartDataPlane(options);
        Balancer.Do(() => plane.Apply(Tables.TwoNodes()));
        Wait.Until(() => Balancer.Do(() => plane.Status).NextHops.All(h => h.Resolved), "both nodes resolved");
        return plane;
    }

    /// <summary>Starts servers on both nodes. They answer each connection with their name in one line, and then echo all data.</summary>
    /// <param name="proxyProtocol">
    /// The servers expect a PROXY protocol header. The line ends with its addresses: <c>node1 10.71.0.2 10.71.0.1 8080</c>.
    /// </param>
    public void StartServers(ushort port = TargetPort, bool proxyProtocol = false)
    {
        foreach ((NetworkNamespace node, string name) in Nodes.Zip(["node1", "node2"]))
            _servers.Add(new(node, port, stream => proxyProtocol ? $"{name} {EchoServer.ReadProxyHeader(stream)}" : name));
    }

    /// <summary>Opens the given number of connections one after the other. Returns the name of each answering node, or the error.</summary>
    public string[] Connect(IPAddress address, int times, int timeoutSeconds = 60) => Client.Do(() => Enumerable.Range(0, times).Select(_ =>
    {
        using Socket socket = new(address.AddressFamily, SocketType.Stream, ProtocolType.Tcp);
        socket.ReceiveTimeout = timeoutSeconds * 1000;
        try
        {
            if (!socket.ConnectAsync(address, ServicePort).Wait(socket.ReceiveTimeout))
                return $"{SocketError.TimedOut}";
            using StreamReader answer = new(new NetworkStream(socket));
            return answer.ReadLine() ?? "";
        }
        catch (Exception e) when (e.GetBaseException() is SocketException error)
        {
            return $"{error.SocketErrorCode}";
        }
    }).ToArray());

    /// <summary>Drops every n-th TCP segment that arrives at the client or at a node.</summary>
    public void Lose(int every)
    {
        foreach (NetworkNamespace space in (NetworkNamespace[])[Client, .. Nodes])
        {
            space.Run("nft", "add table inet loss; add chain inet loss in { type filter hook prerouting priority -300; }; "
                + $"add rule inet loss in meta l4proto tcp numgen inc mod {every} == {every - 1} drop");
        }
    }

    /// <summary>
    /// Keeps TCP segments of the client and both nodes from leaving. Otherwise a late acknowledgement may arrive while a test changes the
    /// flow.
    /// </summary>
    public void Silence(bool isSilent)
    {
        foreach (NetworkNamespace space in (NetworkNamespace[])[Client, .. Nodes])
        {
            space.Run("nft", isSilent
                ? "add table inet silence; add chain inet silence out { type filter hook output priority 0; }; add rule inet silence out "
                + "meta l4proto tcp drop"
                : "delete table inet silence");
        }
    }

    /// <summary>Opens a connection from the client's namespace to any node. The socket belongs to this process.</summary>
    public TcpClient Open(IPAddress? service = null)
    {
        TcpClient connection = Client.Do(() => new TcpClient((service ?? VipOne).ToString(), ServicePort));
        connection.ReceiveTimeout = 60_000;
        connection.GetStream().ReadExactly(new byte["node1\n".Length]);
        return connection;
    }

    /// <summary>Starts the given number of connections at the same time without waiting for them.</summary>
    public TcpClient[] Begin(int count)
    {
        TcpClient[] connections = Client.Do(
            () => Enumerable.Range(0, count).Select(_ => new TcpClient(AddressFamily.InterNetwork)).ToArray());
        foreach (TcpClient connection in connections)
            _ = connection.ConnectAsync(VipOne, ServicePort);
        return connections;
    }

    /// <summary>Sends a few bytes and waits until they have come back.</summary>
    public static void Exchange(TcpClient connection)
    {
        byte[] line = new byte[100];
        connection.GetStream().Write(line);
        connection.GetStream().ReadExactly(line);
    }

    /// <summary>
    /// Sends the given number of bytes and compares them with the echo. All packets have different content. Prints <c>same BYTES</c>.
    /// </summary>
    public string Echo(IPAddress address, int bytes)
    {
        const string Comparer = """
            import random, socket, sys, threading
            size = int(sys.argv[3]); sent = random.Random(7).randbytes(size)
            c = socket.create_connection((sys.argv[1], int(sys.argv[2])), timeout=60)
            r = c.makefile("rb"); r.readline()
            threading.Thread(target=c.sendall, args=(sent,), daemon=True).start()
            print("same" if r.read(size) == sent else "differs", size)
            """;
        return Client.Run("/usr/bin/python3", "-Sc", Comparer, address.ToString(), $"{ServicePort}", $"{bytes}").Trim();
    }

    /// <summary>Works like <see cref="Echo"/>, but with datagrams. Requires <see cref="StartDatagramServers"/>.</summary>
    public string EchoDatagrams(IPAddress address, int bytes)
    {
        const string Comparer = """
            import random, socket, sys
            size, left, source = 1400, int(sys.argv[3]), random.Random(7)
            c = socket.socket(socket.AF_INET6 if ":" in sys.argv[1] else socket.AF_INET, socket.SOCK_DGRAM)
            c.settimeout(60); c.connect((sys.argv[1], int(sys.argv[2])))
            while left > 0:
                sent = {source.randbytes(size) for _ in range(20)}
                for datagram in sent: c.send(datagram)
                if {c.recv(65536) for _ in sent} != sent: sys.exit("other datagrams came back")
                left -= len(sent) * size
            print("same", sys.argv[3])
            """;
        return Client.Run("/usr/bin/python3", "-Sc", Comparer, address.ToString(), $"{ServicePort}", $"{bytes}").Trim();
    }

    public void StartDatagramServers()
    {
        const string Server = """
            import socket, sys
            s = socket.socket(socket.AF_INET6, socket.SOCK_DGRAM)
            s.bind(("::", int(sys.argv[1])))
            print("listening", flush=True)
            while True: s.sendto(*s.recvfrom(65536))
            """;
        foreach (NetworkNamespace node in Nodes)
            node.Start("/usr/bin/python3", "-Sc", Server, $"{TargetPort}");
    }

    /// <summary>
    /// Opens a connection over which the client keeps sending, also without answers. A client that only waits for an answer sends no packet
    /// that could be rejected. Prints the error that ended the connection.
    /// </summary>
    public string Talk(int seconds)
    {
        const string Sender = """
            import socket, sys, time
            try:
                c = socket.create_connection((sys.argv[1], int(sys.argv[2])), timeout=60); end = time.time() + float(sys.argv[3])
                while time.time() < end:
                    c.send(b"0123456789\n"); c.settimeout(0.01)
                    try: c.recv(65536)
                    except TimeoutError: pass
                    c.settimeout(60)
                print("done")
            except OSError as e: print(type(e).__name__)
            """;
        return Client.Run("/usr/bin/python3", "-Sc", Sender, VipOne.ToString(), $"{ServicePort}", $"{seconds}");
    }

    /// <summary>
    /// Enables checksum and segmentation offload, as on most interfaces. The public side in TC then sees merged segments and partial
    /// checksums.
    /// </summary>
    public void LeaveChecksumsToTheCard()
    {
        Client.Run("ethtool", "-K", "eth0", "tx", "on");
        Switch.Run("ethtool", "-K", "lb", "tx", "on");
    }

    /// <summary>
    /// Replaces the switch with interfaces without Ethernet headers. They have the same names and addresses, and the MTU of WireGuard.
    /// </summary>
    /// <param name="leavesChecksums">Enables the offloads of <see cref="LeaveChecksumsToTheCard"/> on both sides.</param>
    public void ReplaceSwitchByTun(bool leavesChecksums = false)
    {
        if (leavesChecksums)
            LeaveChecksumsToTheCard();
        _tun = new TunNetwork(leavesChecksums);
        Join(Balancer, "priv0", "10.72.0.1", "fd72::1");
        _tun.Route(ClientOne, Balancer);
        _tun.Route(ClientOneSix, Balancer);
        for (int i = 0; i < Nodes.Length; i++)
            Join(Nodes[i], "eth0", $"10.72.0.{11 + i}", $"fd72::{11 + i}");
        _tun.Start();

        void Join(NetworkNamespace space, string device, string four, string six)
        {
            space.Ip($"link del {device}");
            _tun.Add(space, device, IPAddress.Parse(four), IPAddress.Parse(six));
            space.Ip($"link set {device} mtu {TunMtu} up");
            Address(space, device, $"{four}/24", $"{six}/64");
        }
    }

    /// <summary>Creates a device on top of an interface of the load balancer and moves the addresses to it.</summary>
    /// <param name="kind">Either bridge or macvlan.</param>
    public void Stack(string kind, string name, string below)
    {
        Balancer.Ip(
            kind == "bridge"
                ? $"link add {name} type bridge stp_state 0 mcast_snooping 0"
                : $"link add link {below} name {name} type {kind} mode bridge");
        if (kind == "bridge")
            Balancer.Ip($"link set {below} master {name}");
        // else the interface below answers for the address, and gets the packets
        else
            Balancer.Run("sysctl", "-qw", "net.ipv4.conf.all.arp_ignore=1");
        Balancer.Ip($"addr flush dev {below}");
        (string four, string six) = below == "pub0" ? PublicSubnets : PrivateSubnets;
        Address(Balancer, name, four, six);
        Balancer.Ip($"link set {name} up");
    }

    /// <summary>
    /// Moves the client behind the same switch, with the address 10.72.0.50, for tests with one interface for both sides.
    /// </summary>
    public void MoveClientToTheNodes()
    {
        Client.Ip("link del eth0");
        Join(Switch, "client", Client, "eth0");
        Switch.Ip("link set client master br0");
        Address(Client, "eth0", "10.72.0.50/24", "fd72::50/64");
        Client.Run("ethtool", "-K", "eth0", "tx", "off", "gro", "on");
    }

    /// <summary>Connects the client's side to the switch of the nodes too.</summary>
    public void JoinSegments()
    {
        Client.Ip("link add br0 type bridge");
        Client.Ip("link set br0 up");
        Client.Ip("link set eth0 master br0");
        Join(Client, "nodes", Switch, "client");
        Client.Ip("link set nodes master br0");
        Switch.Ip("link set client master br0");
    }

    public void Dispose()
    {
        _planes.ForEach(plane => plane.Dispose());
        _servers.ForEach(server => server.Dispose());
        _tun?.Dispose();
        if (Interlocked.Exchange(ref _programs, null) is { } programs)
        {
            // The kernel removes a namespace some time later. Until then, its packets would change the maps of the next test.
            Balancer.Ip("link set group default down");
            programs.Release();
        }

        foreach (NetworkNamespace space in Enumerable.Reverse(_namespaces))
            space.Dispose();
        if (!Directory.Exists(PinDirectory))
            return;
        foreach (string pin in Directory.GetFiles(PinDirectory))
            File.Delete(pin);
        foreach (string mark in Directory.GetDirectories(PinDirectory))
            Directory.Delete(mark);
        Directory.Delete(PinDirectory);
    }

    private NetworkNamespace Add(string role)
    {
        NetworkNamespace space = new($"galedp-{_id}-{role}");
        _namespaces.Add(space);
        return space;
    }

    private void Build()
    {
        string[] Port(string name, NetworkNamespace other, string peer) => [.. Veth(name, other, peer), $"link set {name} master br0"];
        Client.Ip([.. Veth("eth0", Balancer, "pub0"), .. Addresses("eth0", "10.71.0.2/24", "fd71::2/64")]);
        Switch.Ip([
            "link add br0 type bridge", "link set br0 up", .. Port("lb", Balancer, "priv0"),
            .. Nodes.SelectMany((node, i) => Port($"node{i + 1}", node, "eth0")),
        ]);
        Balancer.Ip([
            "link set pub0 up", .. Addresses("pub0", PublicSubnets.Four, PublicSubnets.Six),
            "link set priv0 up", .. Addresses("priv0", PrivateSubnets.Four, PrivateSubnets.Six),
        ]);
        for (int i = 0; i < Nodes.Length; i++)
            Nodes[i].Ip(["link set eth0 up", .. Addresses("eth0", $"10.72.0.{11 + i}/24", $"fd72::{11 + i}/64")]);

        // XDP needs complete checksums, so checksum offload is disabled. Redirected frames need NAPI at the other end of the veth.
        Client.Run("ethtool", "-K", "eth0", "tx", "off", "gro", "on");
        Switch.Run("ethtool", "-K", "lb", "tx", "off", "gro", "on");
    }

    private static void Join(NetworkNamespace left, string leftName, NetworkNamespace right, string rightName)
    {
        left.Ip(Veth(leftName, right, rightName));
        right.Ip($"link set {rightName} up");
    }

    private static string[] Veth(string name, NetworkNamespace other, string peer) =>
    [
        $"link add {name} numrxqueues 1 numtxqueues 1 type veth peer name {peer} netns {other.Name} numrxqueues 1 numtxqueues 1",
        $"link set {name} up",
    ];

    private static string[] Addresses(string device, string four, string six) =>
        [$"addr add {four} dev {device}", $"addr add {six} dev {device} nodad"];

    private static void Address(NetworkNamespace space, string device, string four, string six) => space.Ip(Addresses(device, four, six));
}
