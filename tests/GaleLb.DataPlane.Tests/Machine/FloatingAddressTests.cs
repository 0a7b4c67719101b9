using System.Net;
using System.Net.Sockets;
using GaleLb.DataPlane.Addresses;
using GaleLb.DataPlane.Kernel;
using GaleLb.DataPlane.Tests.Support;

namespace GaleLb.DataPlane.Tests.Machine;

public sealed class FloatingAddressTests
{
    private static readonly TimeSpan Long = TimeSpan.FromMinutes(10);

    [RootFact]
    public void Address_OnASharedMachine_IsOnTheInterfaceAndStaysFencedThroughACrash()
    {
        using Lab lab = new();
        IPAddress address = IPAddress.Parse("10.71.0.80");
        DataPlaneOptions options = lab.Options() with
        {
            MovesAddresses = true,
            SharedMachines = true,
            ForwardAfterStop = TimeSpan.Zero,
            FailoverTime = State.Addresses.FailoverTime.Longest,
        };
        using (KernelDataPlane crashing = lab.StartDataPlane(options))
        {
            Filters().Should().NotContain("gale_fence");
            lab.Balancer.Do(crashing.FenceFloating).Should().BeNull();
            Hold(lab, crashing, address, crashing.LeaseClock + Long);
            lab.Balancer.Run("ip", "address").Should().Contain($"{address}/32");
        }

        using KernelDataPlane plane = lab.StartDataPlane(options);
        Filters().Should().Contain("gale_fence_out");
        Hold(lab, plane, address, TimeSpan.Zero);
        lab.Balancer.Run("ip", "address").Should().NotContain($"{address}/");
        lab.Balancer.Do(plane.Stop);
        Filters().Should().BeEmpty();

        string Filters() => lab.Balancer.Run("tc", "filter", "show", "dev", "priv0", "egress");
    }

    /// <summary>The client of the lab stands in for the holder.</summary>
    [RootFact]
    public void Replica_ThatIsARouter_ForwardsToAndFromTheHolder()
    {
        using Lab lab = new();
        lab.Balancer.Run("sysctl", "-qw", "net.ipv4.ip_forward=1");
        lab.Nodes[0].Ip($"route replace {Lab.ClientOne} via {Lab.PrivateOne}");
        lab.Client.Ip($"route replace {Lab.NodeOne} via {Lab.VipOne}");
        using KernelDataPlane plane = lab.StartDataPlane(lab.Options() with { MovesAddresses = true });
        lab.Balancer.Do(plane.FenceFloating).Should().BeNull();
        Hold(lab, plane, Lab.ClientOne, TimeSpan.Zero);
        using TcpClient client = lab.Nodes[0].Do(() => new TcpClient(AddressFamily.InterNetwork));

        client.Invoking(c => c.Connect(Lab.ClientOne, 9)).Should().Throw<SocketException>()
            .Which.SocketErrorCode.Should().Be(SocketError.ConnectionRefused);
    }

    private static void Hold(Lab lab, KernelDataPlane plane, IPAddress address, TimeSpan until) =>
        lab.Balancer.Do(() => plane.HoldAddresses([new ServiceAddressLease(address, until) { IsFloating = true }]));
}
