using System.Net;
using GaleLb.DataPlane.Kernel;
using GaleLb.DataPlane.Native;
using GaleLb.DataPlane.Tests.Support;
using GaleLb.State.Forwarding;

namespace GaleLb.DataPlane.Tests.Kernel;

/// <summary>New connections at source ports that a node with Linux's default settings still has in TIME_WAIT.</summary>
public sealed class TimeWaitTests
{
    private const int Ports = 128, Addresses = 16;
    private const ushort FirstPort = 20_000;

    /// <summary>Others can take the port of a closed connection after 3 s.</summary>
    private static readonly TimeSpan PortReuse = TimeSpan.FromSeconds(3.2);

    /// <summary>Waits for a byte of the client, sends back what it has got, and closes first.</summary>
    private const string Server = """
        import socket, sys
        s = socket.create_server(("::", int(sys.argv[1])), family=socket.AF_INET6, dualstack_ipv6=True)
        print("listening", flush=True)
        while True:
            with s.accept()[0] as c: c.sendall(c.recv(int(sys.argv[2]) + 1, socket.MSG_WAITALL))
        """;

    /// <summary>
    /// Prints how many SYNs it has repeated, and how many resets it has sent: Linux answers a stray ACK in a handshake with one. A closed
    /// socket would also reset a late duplicate, so all stay open until then.
    /// </summary>
    private const string Client = """
        import socket, struct, sys
        def resets():
            names, values = [line.split() for line in open("/proc/net/snmp") if line.startswith("Tcp:")]
            return int(values[names.index("OutRsts")])
        service, port, count, sources = sys.argv[1], int(sys.argv[2]), int(sys.argv[3]), sys.argv[4:]
        before, repeated, held = resets(), 0, []
        for n in range(count):
            c = socket.create_connection((service, port), 60, (sources[n % len(sources)], 0))
            repeated += struct.unpack_from("I", c.getsockopt(socket.IPPROTO_TCP, socket.TCP_INFO, 104), 100)[0]
            c.sendall(b"x")
            answer = c.makefile("rb").read()
            assert answer == b"x" or answer.endswith(struct.pack("!HH", c.getsockname()[1], port) + b"x")
            held.append(c)
        print(repeated, "repeated SYNs,", resets() - before, "resets")
        """;

    [RootTheory]
    [InlineData(XdpMode.Native, false, false, false, false)]
    [InlineData(XdpMode.Native, true, true, true, false)] // TC behind XDP gets the SYNs
    [InlineData(XdpMode.Tc, true, false, true, false)]
    [InlineData(XdpMode.Tc, true, true, false, true)]
    public void Clients_AtPortsInTimeWait_GetNoStrayAckAndRepeatNoSyn(XdpMode mode, bool offloads, bool six, bool proxy, bool headerless)
    {
        using Lab lab = new();
        if (headerless)
            lab.ReplaceSwitchByTun(offloads);
        else if (offloads)
            lab.LeaveChecksumsToTheCard();
        int headerLength = six ? 52 : 28;
        lab.Nodes[0].Start("/usr/bin/python3", "-Sc", Server, $"{Lab.TargetPort}", $"{(proxy ? headerLength : 0)}");
        using KernelDataPlane plane = lab.StartDataPlane(
            lab.Options(mode) with { SourcePorts = new PortRange(FirstPort, FirstPort + Ports - 1) });
        lab.Balancer.Do(() => plane.Apply(Tables.Of(
            1, [Tables.Service(0, null, Lab.ServicePort, 0).With(d => d with { ProxyProtocol = proxy })], [Tables.Ring(0, 0)],
            [Tables.Node(0, six ? Lab.NodeOneSix : Lab.NodeOne)])));
        Wait.Until(() => lab.Balancer.Do(() => plane.Status).NextHops.All(h => h.Resolved), "the node is resolved");

        ConnectTwice(lab.Client, new IPEndPoint(six ? Lab.VipSix : Lab.VipOne, Lab.ServicePort), plane, () => { });

        lab.Nodes[0].Run("nstat", "-saz", "TcpInCsumErrors").Should().MatchRegex("TcpInCsumErrors +0 ");
    }

    /// <summary>The machine's firewall tracks connections, and drops segments that it takes for invalid.</summary>
    [RootTheory]
    [InlineData(XdpMode.Tc, 0)]
    [InlineData(XdpMode.Native, 1)]
    public void Clients_OfANodeOnThisMachine_GetNoStrayAckAndRepeatNoSyn(XdpMode mode, int version)
    {
        const ushort Closing = 8006;
        using SharedLab lab = new(mode);
        lab.Machine.Run("nft", $"add rule inet host input tcp dport {Closing} accept");
        lab.Machine.Start("/usr/bin/python3", "-Sc", Server, $"{Closing}", "0");
        lab.Start(change: row => row.With(d => d with { TargetPort = Closing }));
        using BpfMap cursors = BpfMap.OpenPinned($"{lab.Lab.PinDirectory}/source_cursors");

        // Such a node has all ports, so its cursor must go back.
        ConnectTwice(
            lab.Lab.Client, new IPEndPoint(lab.Addresses[version], SharedLab.Native), lab.Plane,
            () => cursors.Update((uint)version, (uint)FirstPort));
    }

    /// <summary>The node judges a SYN by its sequence number and time stamp, and so rejects half or more.</summary>
    private static void ConnectTwice(NetworkNamespace client, IPEndPoint service, KernelDataPlane plane, Action beforeEach)
    {
        bool six = service.AddressFamily == System.Net.Sockets.AddressFamily.InterNetworkV6;
        string[] sources = [.. Enumerable.Range(100, Addresses).Select(n => six ? $"fd71::{n}" : $"10.71.0.{n}")];
        client.Ip([.. sources.Select(source => six ? $"addr add {source}/64 dev eth0 nodad" : $"addr add {source}/24 dev eth0")]);
        Connect(Ports, sources[..(Addresses / 2)]);
        Thread.Sleep(PortReuse);

        Connect(Ports * 3 / 4, sources).Should().Be("0 repeated SYNs, 0 resets");

        plane.ReadCounters().Reasons.Single(r => r.Reason == "answered_time_wait").Packets.Should().BePositive();

        string Connect(int count, string[] from)
        {
            beforeEach();
            return client.Run(
                "/usr/bin/python3",
                ["-Sc", Client, $"{service.Address}", $"{service.Port}", $"{count}", .. from]).Trim();
        }
    }
}
