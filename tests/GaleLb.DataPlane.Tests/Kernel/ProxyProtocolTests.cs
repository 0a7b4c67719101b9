using System.Net;
using GaleLb.DataPlane.Kernel;
using GaleLb.DataPlane.Tests.Support;
using GaleLb.State.Forwarding;

namespace GaleLb.DataPlane.Tests.Kernel;

/// <summary>
/// Services whose nodes learn the client's address from a PROXY protocol header, with the TCP of this kernel on both sides.
/// </summary>
public sealed class ProxyProtocolTests
{
    private const int Bytes = 20_000_000;

    public static TheoryData<XdpMode, bool, bool> Networks => new()
    {
        { XdpMode.Native, false, false },
        { XdpMode.Native, false, true },
        { XdpMode.Tc, false, false },
        { XdpMode.Tc, true, false },
        { XdpMode.Tc, true, true },
    };

    /// <summary>The server speaks first: it needs the header, but no data of the client.</summary>
    [RootTheory]
    [MemberData(nameof(Networks))]
    public void Connections_OfAServiceWithHeader_ReportTheAddressesAndEchoWhole(XdpMode mode, bool offloads, bool six)
    {
        using Lab lab = new();
        using KernelDataPlane plane = Start(lab, mode, offloads, six);

        string[] answers = lab.Connect(six ? Lab.VipSix : Lab.VipOne, 20);

        string addresses = six ? $"{Lab.ClientOneSix} {Lab.VipSix} {Lab.ServicePort}" : $"{Lab.ClientOne} {Lab.VipOne} {Lab.ServicePort}";
        answers.Distinct().Order(StringComparer.Ordinal).Should().Equal($"node1 {addresses}", $"node2 {addresses}");
        plane.ReadCounters().Reasons.Where(r => r.Packets > 0 && r.Reason.StartsWith("drop", StringComparison.Ordinal)).Should().BeEmpty();
        lab.Echo(six ? Lab.VipSix : Lab.VipOne, Bytes).Should().Be($"same {Bytes}");
    }

    /// <summary>A client that waits in sendto ends its handshake with its data, also without a cookie.</summary>
    [RootTheory]
    [MemberData(nameof(Networks))]
    public void FastOpen_AtNodesThatOfferIt_RepeatsNoSegment(XdpMode mode, bool offloads, bool six)
    {
        const string Client = """
            import socket, struct, sys
            for size in 1, 100, 1200:
                c = socket.socket(socket.AF_INET6 if ":" in sys.argv[1] else socket.AF_INET)
                c.setsockopt(socket.SOL_SOCKET, socket.SO_RCVTIMEO, struct.pack("ll", 60, 0))
                data = bytes(97 + n % 26 for n in range(size)) + b"\n"
                c.sendto(data, socket.MSG_FASTOPEN, (sys.argv[1], int(sys.argv[2])))
                r = c.makefile("rb"); address, is_same = r.readline().split()[1].decode(), r.readline() == data
                info = c.getsockopt(socket.IPPROTO_TCP, socket.TCP_INFO, 232)
                repeated, needless = struct.unpack_from("I", info, 100)[0], struct.unpack_from("I", info, 216)[0]
                print(address, is_same, repeated - needless)
            """;
        using Lab lab = new();
        foreach (NetworkNamespace machine in lab.Nodes.Append(lab.Client))
            machine.Run("sysctl", "-qw", "net.ipv4.tcp_fastopen=0x403");
        using KernelDataPlane plane = Start(lab, mode, offloads, six);

        string answers = lab.Client.Run("/usr/bin/python3", "-c", Client, $"{(six ? Lab.VipSix : Lab.VipOne)}", $"{Lab.ServicePort}");

        answers.Trim().Split('\n').Should().HaveCount(3).And.AllBe($"{(six ? Lab.ClientOneSix : Lab.ClientOne)} True 0");
    }

    /// <summary>Headers are lost too, and selective acknowledgements name what has arrived.</summary>
    [RootTheory]
    [InlineData(XdpMode.Native, false, true)]
    [InlineData(XdpMode.Tc, true, false)]
    public void Echo_WithLossAndSmallPackets_ComesBackWhole(XdpMode mode, bool offloads, bool six)
    {
        const int Small = 2_000_000;
        using Lab lab = new();
        lab.Client.Ip("link set eth0 mtu 1280");
        foreach (NetworkNamespace node in lab.Nodes)
            node.Ip("link set eth0 mtu 1280");
        using KernelDataPlane plane = Start(lab, mode, offloads, six);
        lab.Lose(every: 19);

        lab.Echo(six ? Lab.VipSix : Lab.VipOne, Small).Should().Be($"same {Small}");

        lab.Connect(six ? Lab.VipSix : Lab.VipOne, 60, timeoutSeconds: 3)
            .Should().OnlyContain(answer => answer.StartsWith("node") || answer == "TimedOut")
            .And.Contain(answer => answer.StartsWith("node"));
    }

    /// <summary>The client writes its own segments, with a header for another address.</summary>
    [RootTheory]
    [InlineData(XdpMode.Native, true)]
    [InlineData(XdpMode.Tc, false)]
    public void Header_OfAClientWithAnyNumbers_IsNeverTheFirst(XdpMode mode, bool six)
    {
        using Lab lab = new();
        using KernelDataPlane plane = Start(lab, mode, offloads: false, six);
        (IPAddress client, IPAddress service) = six ? (Lab.ClientOneSix, Lab.VipSix) : (Lab.ClientOne, Lab.VipOne);

        string[] without = HeaderForger.Run(lab, client, service, firstPort: 41000);
        UseSynCookies(lab);
        string[] with = HeaderForger.Run(lab, client, service, firstPort: 42000);

        without.Concat(with).Should().OnlyContain(line => line.EndsWith($" {client}"), "servers see the real address, or nothing");
        foreach (string[] seen in (string[][])[without, with])
            seen.Should().Contain($"ordinary {client}");
    }

    /// <summary>So it is in a burst of connections, when the queues of a server are full.</summary>
    [RootTheory]
    [InlineData(XdpMode.Native, false)]
    [InlineData(XdpMode.Tc, true)]
    public void Echo_NodeWithSynCookiesMissesTheHeader_ComesBackWhole(XdpMode mode, bool six)
    {
        const string Client = """
            import socket, sys
            c = socket.create_connection((sys.argv[1], int(sys.argv[2])), timeout=60)
            c.sendall(b"x" * 5000 + b"\n")
            r = c.makefile(); print(r.readline().split()[1], len(r.readline()))
            """;
        using Lab lab = new();
        using KernelDataPlane plane = Start(lab, mode, offloads: false, six);
        UseSynCookies(lab);
        foreach (NetworkNamespace node in lab.Nodes)
        {
            node.Run("nft", "add table inet t; add set inet t seen { type inet_service; flags dynamic; }; "
                + "add chain inet t in { type filter hook input priority 0; }; "
                + "add rule inet t in tcp flags & syn == 0 tcp sport != @seen add @seen { tcp sport } drop");
        }

        string answer = lab.Client.Run("/usr/bin/python3", "-c", Client, $"{(six ? Lab.VipSix : Lab.VipOne)}", $"{Lab.ServicePort}");

        answer.Trim().Should().Be($"{(six ? Lab.ClientOneSix : Lab.ClientOne)} 5001");
        plane.ReadCounters().Reasons.Single(r => r.Reason == "drop_proxy").Packets.Should().BePositive("the node has sent resets");
    }

    private static void UseSynCookies(Lab lab)
    {
        foreach (NetworkNamespace node in lab.Nodes)
            node.Run("sysctl", "-qw", "net.ipv4.tcp_syncookies=2");
    }

    private static KernelDataPlane Start(Lab lab, XdpMode mode, bool offloads, bool six)
    {
        if (offloads)
            lab.LeaveChecksumsToTheCard();
        lab.StartServers(proxyProtocol: true);
        KernelDataPlane plane = lab.StartDataPlane(lab.Options(mode));
        lab.Balancer.Do(() => plane.Apply(Tables.Of(
            1, [Tables.Service(0, null, Lab.ServicePort, 0).With(d => d with { ProxyProtocol = true })], [Tables.Ring(0, 0, 1)],
            [Tables.Node(0, six ? Lab.NodeOneSix : Lab.NodeOne), Tables.Node(1, six ? Lab.NodeTwoSix : Lab.NodeTwo)])));
        Wait.Until(() => lab.Balancer.Do(() => plane.Status).NextHops.All(h => h.Resolved), "every node resolved");
        return plane;
    }
}
