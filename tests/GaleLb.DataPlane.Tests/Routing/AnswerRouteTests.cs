using System.Net.Sockets;
using GaleLb.DataPlane.Flows;
using GaleLb.DataPlane.Kernel;
using GaleLb.DataPlane.Layout;
using GaleLb.DataPlane.Maps;
using GaleLb.DataPlane.Pins;
using GaleLb.DataPlane.Routing;
using GaleLb.DataPlane.Tests.Support;

namespace GaleLb.DataPlane.Tests.Routing;

/// <summary>Tests with real packets where answers leave.</summary>
public sealed class AnswerRouteTests
{
    [RootTheory]
    [InlineData(false)]
    [InlineData(true)]
    public void Answers_OnePublicInterface_PreferItsRoutesAndTakeOthers(bool isIPv6)
    {
        using RoutedLab lab = new(isIPv6);
        using KernelDataPlane plane = lab.Start("pub0");
        using (Socket lost = lab.Bind(lab.Distant(0)))
        {
            _ = lost.ConnectAsync(lab.Routed, Lab.ServicePort);
            Wait.Until(() => Packets(plane, "drop_no_route") > 0, "an answer without a route is counted");
            Packets(plane, "returned_l4").Should().Be(0);
        }

        lab.Ip($"route add default {lab.Via(72)} metric 10");
        lab.WaitForAnswersOn("eth2");
        ShouldGetErrorsAndNotices(lab, plane);

        lab.Ip($"route add default {lab.Via(71)} table 1000", $"rule add from {lab.Routed} lookup 1000");
        lab.WaitForAnswersOn("eth0");
        lab.WaitForAnswersOn("eth2", lab.Address(71, 1));
        ShouldGetErrorsAndNotices(lab, plane);

        lab.Ip($"rule del from {lab.Routed}");
        lab.WaitForAnswersOn("eth2");
        lab.Ip($"route add default {lab.Via(71)} metric 20");
        lab.WaitForAnswersOn("eth0");

        lab.Ip("route del default metric 10");
        GaleConfigFlag flag = isIPv6 ? GaleConfigFlag.RoutesV6 : GaleConfigFlag.RoutesV4;
        Wait.Until(() => !KernelMaps.ReadConfig(new PinDirectory(lab.Lab.PinDirectory))!.Value.Flags.HasFlag(flag), "the map is unused");
        lab.WaitForAnswersOn("eth0");
    }

    [RootTheory]
    [InlineData(false)]
    [InlineData(true)]
    public void Answers_TwoPublicInterfaces_FollowRoutesAndLinks(bool isIPv6)
    {
        using RoutedLab lab = new(isIPv6);
        lab.Ip("link set pub1 mtu 1300", $"route add default {lab.Via(71)} metric 10", $"route add default {lab.Via(73)} metric 20");
        using KernelDataPlane plane = lab.Start("pub0", "pub1");
        lab.WaitForAnswersOn("eth0");
        lab.WaitForAnswersOn("eth1", lab.Address(73, 1));
        lab.WaitForAnswersOn("eth1", lab.Address(71, 1), client: lab.Address(73, 2));
        lab.Ip($"route add {lab.Routed} dev pub1");
        lab.WaitForAnswersOn("eth1");
        lab.Ip($"route del {lab.Routed} dev pub1");
        lab.WaitForAnswersOn("eth0");

        Echo(lab.Open(lab.Routed, lab.Distant(0)));
        Packets(plane, "answered_too_big").Should().Be(0, "the MTU of another interface does not apply");
        Echo(lab.Open(lab.Routed, lab.Address(73, 2)));
        Packets(plane, "answered_too_big").Should().BePositive();

        lab.Ip($"route add default metric 5 nexthop {lab.Via(71)} nexthop {lab.Via(73)}");
        lab.WaitForAnswersOn("eth0 eth1");
        lab.Lab.Client.Ip("link set eth1 down");
        lab.WaitForAnswersOn("eth0");
        lab.Lab.Client.Ip("link set eth1 up", "addr replace fd73::2/64 dev eth1");
        lab.WaitForAnswersOn("eth0 eth1");

        lab.Lab.Balancer.Run("sysctl", "-qw", "net.ipv4.nexthop_compat_mode=0");
        lab.Lab.Balancer.Ip(
            "nexthop add id 1 via fd71::2 dev pub0", "nexthop add id 2 via fd73::2 dev pub1", "nexthop add id 3 group 2",
            $"route add {lab.Default} nhid 3 metric 2");
        lab.WaitForAnswersOn("eth1");
        lab.Lab.Balancer.Ip("nexthop replace id 3 group 1/2");
        lab.WaitForAnswersOn("eth0 eth1");

        plane.Dispose();
        lab.WaitForAnswersOn("eth0 eth1");
    }

    [RootTheory]
    [InlineData(false)]
    [InlineData(true)]
    public void Start_LargeTableHasReplacedTheRoutes_UsesItsGatewaysAndForgetsTheOldOnes(bool isIPv6)
    {
        using RoutedLab lab = new(isIPv6);
        lab.Ip($"route add {lab.Distant(0)} {lab.Via(72)}");
        lab.Start("pub0", "pub1").Dispose();
        lab.Ip([
            $"route del {lab.Distant(0)}",
            .. Enumerable.Range(0, RouteCollector.GroupMax + 1).Select(n =>
                $"route add {(isIPv6 ? $"2001:db8:1:{n:x}::/64" : $"198.18.{n / 256}.{n % 256}")} {lab.Via(71 + (n % 2 * 2))} proto bird"),
        ]);

        using KernelDataPlane plane = lab.Start("pub0", "pub1");

        lab.WaitForAnswersOn("eth0 eth1");
        lab.Lab.Client.Ip("link set eth1 down");
        lab.WaitForAnswersOn("eth0");
    }

    private static void Echo(NetworkStream connection)
    {
        using (connection)
        {
            connection.Write(new byte[10_000]);
            connection.ReadExactly(new byte[10_000]);
        }
    }

    private static void ShouldGetErrorsAndNotices(RoutedLab lab, KernelDataPlane plane)
    {
        using Socket datagrams = lab.Bind(lab.Distant(0), SocketType.Dgram);
        datagrams.Connect(lab.Routed, Lab.ServicePort);
        datagrams.Send(new byte[1]);
        ErrorOf(datagrams).Should().Be(SocketError.ConnectionRefused);

        using NetworkStream waiting = lab.Open(lab.Routed, lab.Distant(0));
        plane.EndFlows(FlowFilter.Everything);
        ErrorOf(waiting.Socket).Should().Be(SocketError.ConnectionReset);

        static SocketError ErrorOf(Socket socket) =>
            socket.Invoking(s => s.Receive(new byte[1])).Should().Throw<SocketException>().Which.SocketErrorCode;
    }

    private static ulong Packets(KernelDataPlane plane, string reason) =>
        plane.ReadCounters().Reasons.Single(r => r.Reason == reason).Packets;
}
