using System.Collections.Immutable;
using System.Net;
using GaleLb.Configuration.Options;
using GaleLb.DataPlane.Decapsulation;
using GaleLb.Node.Forwarding;
using GaleLb.Node.Hosting;
using GaleLb.Node.Tests.Support;

namespace GaleLb.Node.Tests.Forwarding;

public sealed class TunnelDecapsulationTests
{
    private static readonly IPAddress Own = IPAddress.Parse("10.0.0.11");
    private static readonly IPAddress OwnLater = IPAddress.Parse("10.1.0.11");
    private static readonly ImmutableArray<IPAddress> Vips = [IPAddress.Parse("203.0.113.10"), IPAddress.Parse("2001:db8::10")];
    private static readonly TunnelDevice IPv4Tunnel = new("ipip0", "ipip", IsUp: true, Protocol: 4, Local: null, Remote: null);
    private static readonly TunnelDevice IPv6Tunnel = new("sit0", "sit", IsUp: true, Protocol: 41, Local: null, Remote: null);

    private readonly FakeHostNetwork _network = new()
    {
        Settings = { ["net/ipv4/conf/all/rp_filter"] = 0, ["net/ipv4/conf/eth0/rp_filter"] = 0, ["net/ipv4/conf/eth1/rp_filter"] = 0 },
    };

    private readonly FakeTunnelHost _host = new() { Interfaces = { [Own] = "eth0", [OwnLater] = "eth1" } };
    private readonly StringWriter _output = new();

    [Theory]
    [InlineData(NodeForwardingMode.None)]
    [InlineData(NodeForwardingMode.L2)]
    public void Hold_OtherModes_DoesNothing(NodeForwardingMode mode)
    {
        using TunnelDecapsulation end = Create(mode: mode);

        end.Hold(Own, Vips);

        _host.Steps.Should().BeEmpty();
    }

    [Fact]
    public void Hold_NoServices_DoesNothing()
    {
        using TunnelDecapsulation end = Create();

        end.Hold(Own, []);

        _host.Steps.Should().BeEmpty();
    }

    [Fact]
    public void Hold_ThenDispose_AttachesWhereTheOwnAddressIsAndDetaches()
    {
        TunnelDecapsulation end = Create();

        end.Hold(Own, Vips);
        end.Hold(Own, Vips);
        end.Dispose();

        _host.Steps.Should().Equal(
            "attach eth0", $"hold {Vips[0]} {Vips[1]} by {Own}", $"hold {Vips[0]} {Vips[1]} by {Own}", "detach eth0");
        _output.ToString().Should().Contain("no longer decapsulating on eth0: 3 packets unwrapped");
    }

    [Fact]
    public void Hold_OwnAddressElsewhere_MovesTheProgram()
    {
        using TunnelDecapsulation end = Create();
        end.Hold(Own, Vips);
        _host.Steps.Clear();

        end.Hold(OwnLater, Vips);

        _host.Steps.Should().Equal("detach eth0", "attach eth1", $"hold {Vips[0]} {Vips[1]} by {OwnLater}");
    }

    /// <summary>The program was removed together with the old interface, or by another program.</summary>
    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void Hold_ProgramIsGone_AttachesAgain(bool isInterfaceMadeAnew)
    {
        using TunnelDecapsulation end = Create();
        end.Hold(Own, Vips);
        _host.Steps.Clear();
        _host.Index += isInterfaceMadeAnew ? 1 : 0;
        _host.IsDetached = !isInterfaceMadeAnew;

        end.Hold(Own, Vips);
        end.Hold(Own, Vips);

        _host.Steps.Should().Equal(
            "detach eth0", "attach eth0", $"hold {Vips[0]} {Vips[1]} by {Own}", $"hold {Vips[0]} {Vips[1]} by {Own}");
    }

    [Fact]
    public void Hold_TunnelDevicesForEveryFamily_LeavesItToThem()
    {
        _host.Tunnels.AddRange([IPv4Tunnel, IPv6Tunnel]);
        using TunnelDecapsulation end = Create();

        end.Hold(Own, Vips);

        _host.Steps.Should().BeEmpty();
        _output.ToString().Should().Contain("are decapsulated by ipip0 and sit0");
    }

    [Fact]
    public void Hold_ATunnelDeviceForOneFamilyOnly_AttachesForBoth()
    {
        _host.Tunnels.Add(IPv4Tunnel);
        using TunnelDecapsulation end = Create();

        end.Hold(Own, Vips);

        _host.Steps.Should().Contain("attach eth0");
    }

    [Theory]
    [InlineData(NodeDecapsulation.Xdp, "attach eth0 in Xdp")]
    [InlineData(NodeDecapsulation.Tc, "attach eth0 in Tc")]
    public void Hold_DecapsulationByTheProgram_AttachesItBesideTunnelDevices(NodeDecapsulation decapsulation, string step)
    {
        _host.Tunnels.AddRange([IPv4Tunnel, IPv6Tunnel]);
        using TunnelDecapsulation end = Create(decapsulation);

        end.Hold(Own, Vips);

        _host.Steps.Should().Contain(step);
    }

    [Fact]
    public void Hold_DecapsulationKernelWithoutADevice_SaysWhatIsMissing()
    {
        _host.Tunnels.Add(IPv4Tunnel);
        using TunnelDecapsulation end = Create(NodeDecapsulation.Kernel);

        end.Invoking(e => e.Hold(Own, Vips)).Should().Throw<HostNetworkException>()
            .WithMessage(
                "forwarding.decapsulation is \"kernel\", but no active tunnel device accepts IPv6 inside IPv4 for 10.0.0.11*there are "
                + "ipip0*");
        _host.Steps.Should().BeEmpty();
    }

    [Theory]
    [InlineData(1, 0)]
    [InlineData(0, 1)]
    public void Hold_StrictReversePath_IsLoosenedUntilTheEnd(int all, int own)
    {
        _network.Settings["net/ipv4/conf/all/rp_filter"] = all;
        _network.Settings["net/ipv4/conf/eth0/rp_filter"] = own;
        TunnelDecapsulation end = Create();

        end.Hold(Own, Vips);
        _network.Settings["net/ipv4/conf/eth0/rp_filter"].Should().Be(2);
        end.Dispose();

        _network.Settings["net/ipv4/conf/eth0/rp_filter"].Should().Be(own);
    }

    [Theory]
    [InlineData(0, 0)]
    [InlineData(2, 1)]
    public void Hold_NoStrictReversePath_LeavesItAlone(int all, int own)
    {
        _network.Settings["net/ipv4/conf/all/rp_filter"] = all;
        _network.Settings["net/ipv4/conf/eth0/rp_filter"] = own;
        using TunnelDecapsulation end = Create();

        end.Hold(Own, Vips);

        _network.Steps.Should().BeEmpty();
    }

    [Fact]
    public void Hold_OwnAddressOnNoInterface_IsRefused()
    {
        using TunnelDecapsulation end = Create();

        end.Invoking(e => e.Hold(IPAddress.Parse("10.9.9.9"), Vips)).Should().Throw<HostNetworkException>();
    }

    [Fact]
    public void Hold_LastServiceIsGone_DetachesTheChosenProgram()
    {
        using TunnelDecapsulation end = Create(NodeDecapsulation.Xdp);
        end.Hold(Own, Vips);

        end.Hold(Own, []);

        _host.Steps.Should().EndWith("detach eth0");
    }

    [Fact]
    public void Hold_DecapsulationKernelWithoutAnyDevice_SaysSo()
    {
        using TunnelDecapsulation end = Create(NodeDecapsulation.Kernel);

        end.Invoking(e => e.Hold(Own, Vips)).Should().Throw<HostNetworkException>().WithMessage("*(there is none)*");
    }

    [Fact]
    public void Hold_ReversePathChangedMeanwhile_StaysChanged()
    {
        _network.Settings["net/ipv4/conf/all/rp_filter"] = 1;
        TunnelDecapsulation end = Create();
        end.Hold(Own, Vips);
        _network.Settings["net/ipv4/conf/eth0/rp_filter"] = 1;

        end.Hold(Own, Vips);
        end.Dispose();

        _network.Steps.Should().Equal("rp_filter=2");
    }

    [Theory]
    [InlineData(TunnelRole.Routed, 2)]
    [InlineData(TunnelRole.Possible, 0)]
    public void Follow_InterfaceComesAndGoes_ChangesOnlyThatOne(TunnelRole role, int filter)
    {
        _network.Settings["net/ipv4/conf/all/rp_filter"] = 1;
        using TunnelDecapsulation end = Create();
        end.Hold(Own, Vips);

        _host.Others.Add(new("eth1", 9, role));
        end.Follow();
        _network.Settings["net/ipv4/conf/eth1/rp_filter"].Should().Be(filter);
        _host.Others.Clear();
        end.Follow();

        _network.Settings["net/ipv4/conf/eth1/rp_filter"].Should().Be(0);
        _host.Steps.Where(step => !step.StartsWith("hold", StringComparison.Ordinal))
            .Should().Equal("attach eth0", "attach eth1", "detach eth1");
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void Follow_AfterTheEnd_AttachesNothing(bool isAbandoned)
    {
        TunnelDecapsulation end = Create();
        end.Hold(Own, Vips);
        if (isAbandoned)
            end.Abandon();
        end.Dispose();
        _host.Others.Add(new("eth1", 9, TunnelRole.Routed));

        end.Follow();

        _host.Attached.Should().Be(1);
    }

    [Fact]
    public void Follow_AnotherProgramStaysAhead_NamesItOnce()
    {
        using TunnelDecapsulation end = Create();
        end.Hold(Own, Vips);
        _host.Ahead = ["plugin (id 7)"];

        end.Follow();
        end.Follow();

        _output.ToString().Should().Contain("plugin (id 7) on eth0 runs ahead", Exactly.Once());
    }

    [Fact]
    public void Hold_InterfaceRefusesTheProgram_FailsUnlessAnotherLeadsToTheReplicas()
    {
        using TunnelDecapsulation end = Create();
        _host.Refusing.Add("eth0");
        _host.Others.Add(new("eth1", 9, TunnelRole.Possible));
        end.Invoking(e => e.Hold(Own, Vips)).Should().Throw<HostNetworkException>().WithMessage("eth0 cannot take l3 packets*");

        _host.Others[0] = new("eth1", 9, TunnelRole.Routed);
        end.Hold(Own, Vips);
        _host.Refusing.Clear();
        end.Hold(Own, Vips);

        _host.Attached.Should().Be(2);
        end.FindFaults(Own, [.. Vips], failure: null).Should().BeEmpty();
    }

    private TunnelDecapsulation Create(
        NodeDecapsulation decapsulation = NodeDecapsulation.Auto, NodeForwardingMode mode = NodeForwardingMode.L3) =>
        new(
            new NodeForwardingOptions { Mode = mode, Decapsulation = decapsulation }, _network, _host,
            new NodeLog(_output, new ManualTime()));
}
