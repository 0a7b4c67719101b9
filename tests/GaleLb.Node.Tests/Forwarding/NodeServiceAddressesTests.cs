using System.Net;
using GaleLb.Configuration.Options;
using GaleLb.Node.Forwarding;
using GaleLb.Node.Hosting;
using GaleLb.Node.Tests.Support;
using GaleLb.Rpc.V1;

namespace GaleLb.Node.Tests.Forwarding;

public sealed class NodeServiceAddressesTests
{
    private static readonly IPAddress VipOne = IPAddress.Parse("203.0.113.10");
    private static readonly IPAddress VipTwo = IPAddress.Parse("203.0.113.20");
    private static readonly IPAddress VipSix = IPAddress.Parse("2001:db8::10");
    private static readonly ServiceConfig[] Services =
    [
        new() { Name = "web", Forwarding = "l2", Addresses = { "203.0.113.10", "2001:db8::10" } },
        new() { Name = "mail", Forwarding = "l2", Addresses = { "203.0.113.20", "203.0.113.10" } },
        new() { Name = "far", Forwarding = "l3", Addresses = { "203.0.113.30" } },
        new() { Name = "nat", Forwarding = "l4", Addresses = { "203.0.113.40" } },
    ];

    private readonly FakeHostNetwork _network = new();
    private readonly StringWriter _output = new();
    private readonly ManualTime _time = new();

    [Fact]
    public void Wanted_ModeNone_IsNothing() => NodeServiceAddresses.Wanted(Options(NodeForwardingMode.None), Services).Should().BeEmpty();

    [Fact]
    public void Wanted_ModeL2_IsEachAddressOfL2ServicesOnce() =>
        NodeServiceAddresses.Wanted(Options(), Services).Should().Equal(VipOne, VipSix, VipTwo);

    [Fact]
    public void Wanted_ModeL3_IsThatOfL3ServicesAsWell() =>
        NodeServiceAddresses.Wanted(Options(NodeForwardingMode.L3), Services)
            .Should().Equal(VipOne, VipSix, VipTwo, IPAddress.Parse("203.0.113.30"));

    [Fact]
    public void Wanted_AddressesInTheFile_AreThose() =>
        NodeServiceAddresses.Wanted(Options(addresses: [VipTwo]), Services).Should().Equal(VipTwo);

    [Fact]
    public void Wanted_AReplicasOwnAddress_IsLeftOut() =>
        NodeServiceAddresses.Wanted(Options() with { LoadBalancers = [new LoadBalancerAddress("203.0.113.10", 7070)] }, Services)
            .Should().Equal(VipSix, VipTwo);

    [Fact]
    public void Hold_First_SilencesArpBeforeTheAddressIsThere()
    {
        using NodeServiceAddresses held = Create();

        held.Hold([VipOne]);

        _network.Steps.Should().Equal("arp_ignore=1", "arp_announce=2", "add 203.0.113.10 lo");
    }

    [Fact]
    public void Dispose_AfterHold_LeavesTheHostAsItWas()
    {
        NodeServiceAddresses held = Create();
        held.Hold([VipOne, VipSix]);
        _network.Steps.Clear();

        held.Dispose();

        _network.Steps.Should().Equal("remove 203.0.113.10 lo", "remove 2001:db8::10 lo", "arp_ignore=0", "arp_announce=0");
        _network.Addresses.Should().BeEmpty();
    }

    [Fact]
    public void Dispose_WhatWasThereBefore_Stays()
    {
        _network.Addresses.Add((VipOne, "lo"));
        _network.Permanent.Add((VipOne, "lo"));
        _network.Settings["net/ipv4/conf/all/arp_ignore"] = 8;
        NodeServiceAddresses held = Create();
        held.Hold([VipOne]);

        held.Dispose();

        _network.Addresses.Should().Equal((VipOne, "lo"));
        _network.Settings["net/ipv4/conf/all/arp_ignore"].Should().Be(8);
        _network.Settings["net/ipv4/conf/all/arp_announce"].Should().Be(0);
    }

    [Fact]
    public void Dispose_SettingChangedMeanwhile_StaysChanged()
    {
        NodeServiceAddresses held = Create();
        held.Hold([VipOne]);
        _network.Settings["net/ipv4/conf/all/arp_ignore"] = 2;

        held.Dispose();

        _network.Settings["net/ipv4/conf/all/arp_ignore"].Should().Be(2);
    }

    [Fact]
    public void Hold_Changed_AddsAndRemovesOnlyTheDifference()
    {
        using NodeServiceAddresses held = Create();
        held.Hold([VipOne]);
        _network.Steps.Clear();

        held.Hold([VipTwo]);
        held.Hold([VipTwo]);

        _network.Steps.Should().Equal("add 203.0.113.20 lo", "remove 203.0.113.10 lo");
    }

    [Fact]
    public void Hold_OneRefused_HoldsTheOthersAndDisposeTakesThemBack()
    {
        _network.Refused = VipOne;
        NodeServiceAddresses held = Create();
        held.Hold([VipOne, VipTwo]);
        held.Refused.Should().Equal(VipOne);
        _network.Addresses.Should().Equal((VipTwo, "lo"));
        held.Hold([VipTwo]);
        held.Refused.Should().BeEmpty();

        held.Dispose();

        _network.Addresses.Should().BeEmpty();
        _network.Settings.Values.Should().OnlyContain(value => value == 0);
    }

    [Fact]
    public void Hold_RefusedOne_IsTriedAgainAndReportedOnce()
    {
        using NodeServiceAddresses held = Create();
        _network.Refused = VipOne;
        held.Hold([VipOne, VipTwo]);
        held.Hold([VipOne, VipTwo]);
        held.Refused.Should().Equal(VipOne);
        _network.Refused = null;

        held.Hold([VipOne, VipTwo]);

        held.Refused.Should().BeEmpty();
        _network.Addresses.Should().BeEquivalentTo([(VipOne, "lo"), (VipTwo, "lo")]);
        _output.ToString().Split('\n').Should().ContainSingle(line => line.Contains("not serving"));
    }

    [Fact]
    public void Hold_AnotherProgramRemovesTheAddress_AddsItAgainAndLogsThat()
    {
        using NodeServiceAddresses held = Create();
        held.Hold([VipOne, VipTwo]);
        _network.Addresses.Remove((VipOne, "lo"));

        _time.Advance(TimeSpan.FromSeconds(1));

        _network.Addresses.Should().BeEquivalentTo([(VipOne, "lo"), (VipTwo, "lo")]);
        _output.ToString().Split('\n').Should().ContainSingle(
            line => line.EndsWith("203.0.113.10 was missing on lo and has been added again", StringComparison.Ordinal));
    }

    [Fact]
    public void Hold_AnotherProgramRestoresArp_SilencesItAgain()
    {
        using NodeServiceAddresses held = Create();
        held.Hold([VipOne]);
        _network.Settings["net/ipv4/conf/all/arp_ignore"] = 0;

        _time.Advance(TimeSpan.FromSeconds(1));

        _network.Settings["net/ipv4/conf/all/arp_ignore"].Should().Be(1);
    }

    [Fact]
    public void Hold_AddressCannotBeAddedAgain_IsLoggedOnceAndRetried()
    {
        using NodeServiceAddresses held = Create();
        held.Hold([VipOne]);
        _network.Addresses.Clear();
        _network.Refused = VipOne;
        for (int i = 0; i < 3; i++)
            _time.Advance(TimeSpan.FromSeconds(1));
        _network.Refused = null;

        _time.Advance(TimeSpan.FromSeconds(1));

        _network.Addresses.Should().Equal((VipOne, "lo"));
        _output.ToString().Split('\n').Should().ContainSingle(line => line.Contains("retrying every second"));
    }

    [Fact]
    public void Hold_HostThatCannotBeKeptSilent_TakesNoneOfIPv4()
    {
        IPAddress six = IPAddress.Parse("2001:db8::10");
        _network.IsReadOnly = true;
        using NodeServiceAddresses held = Create();

        held.Hold([VipOne, six]);

        held.Refused.Should().Equal(VipOne);
        _network.Addresses.Should().Equal((six, "lo"));
    }

    [Fact]
    public void Hold_OnlyIpv6_LeavesArpAloneAndLogsEachChange()
    {
        using NodeServiceAddresses held = Create();

        held.Hold([VipSix]);
        _time.Advance(TimeSpan.FromSeconds(1));
        held.Hold([]);

        _network.Steps.Should().Equal("add 2001:db8::10 lo", "remove 2001:db8::10 lo");
        _output.ToString().TrimEnd().Split('\n').Select(line => line.Split(' ', 2)[1])
            .Should().Equal("service address 2001:db8::10 is on lo", "service address 2001:db8::10 was removed from lo");
    }

    private NodeServiceAddresses Create() => new(Options(), _network, new NodeLog(_output, _time), _time);

    private static NodeOptions Options(NodeForwardingMode mode = NodeForwardingMode.L2, IPAddress[]? addresses = null) =>
        TestOptions.Create() with { Forwarding = new NodeForwardingOptions { Mode = mode, Addresses = [.. addresses ?? []] } };
}
