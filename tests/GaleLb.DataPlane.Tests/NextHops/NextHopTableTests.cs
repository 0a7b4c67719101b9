using System.Buffers.Binary;
using System.Collections.Immutable;
using System.Net;
using GaleLb.DataPlane.Layout;
using GaleLb.DataPlane.Netlink;
using GaleLb.DataPlane.NextHops;
using GaleLb.DataPlane.Tests.Netlink;
using GaleLb.State.Forwarding;

namespace GaleLb.DataPlane.Tests.NextHops;

public sealed class NextHopTableTests
{
    private static readonly IPAddress NodeOne = IPAddress.Parse("10.73.0.2");
    private static readonly IPAddress Gateway = IPAddress.Parse("10.73.0.254");
    private static readonly IPAddress PrivateOne = IPAddress.Parse("10.73.0.1");
    private static readonly MacAddress NodeMac = new(2, 0, 0, 0, 0, 2);
    private static readonly MacAddress OwnMac = new(2, 0, 0, 0, 0, 1);
    private static readonly Link Private = new(3, "priv0", OwnMac, 1500, IsUp: true, 0, 0, 0);
    private static readonly Route OnLink = new(RouteType.Unicast, 3, null, PrivateOne, null);

    private readonly NextHopTable _table = new(NatSources.Found([PrivateOne]), PublicHook.Xdp);
    private long _nowMs = 100_000;

    [Fact]
    public void Decide_NeighbourOnLink_IsResolved()
    {
        Decide(NodeOne, OnLink, [Private], [Known(NodeOne, NeighbourState.Reachable)]).Should().BeEquivalentTo(new NextHopResolution(
            new GaleNextHop
            {
                Ifindex = 3,
                Mtu = 1500,
                DestinationMac = NodeMac,
                SourceMac = OwnMac,
                State = GaleNextHopState.Resolved,
                SourceAddress = GaleAddress.From(PrivateOne),
            },
            null,
            new NeighbourKey(3, NodeOne),
            NeedsProbe: false));
    }

    [Fact]
    public void Decide_BehindAGateway_HasItsMacAndTheRoutesMtu()
    {
        IPAddress far = IPAddress.Parse("10.99.0.5");
        Route route = OnLink with { Gateway = Gateway, Mtu = 1400 };
        NextHopResolution resolution = Decide(far, route, [Private], [Known(Gateway, NeighbourState.Stale)]);
        (resolution.Value.DestinationMac, resolution.Value.Mtu, resolution.NeedsProbe).Should().Be((NodeMac, 1400u, true));
    }

    [Fact]
    public void Decide_SourceThatIsNoNatAddress_IsLeftToTheConfiguration()
    {
        Route route = OnLink with { PreferredSource = IPAddress.Parse("10.73.0.77") };
        Decide(NodeOne, route, [Private], [Known(NodeOne, NeighbourState.Reachable)]).Value.SourceAddress.IsZero.Should().BeTrue();
    }

    [Fact]
    public void Decide_OverAVlan_GoesToTheDeviceBelowWithTheTag()
    {
        Link vlan = new(5, "priv0.100", OwnMac, 1500, IsUp: true, Parent: 3, VlanId: 100, MergedMax: 0);
        NextHopResolution resolution = Decide(
            NodeOne, OnLink with { Ifindex = 5 }, [Private, vlan],
            [new Neighbour(new NeighbourKey(5, NodeOne), NodeMac, NeighbourState.Reachable)]);
        (resolution.Value.Ifindex, resolution.Value.VlanCount, resolution.Value.VlanTci)
            .Should().Be((3u, (byte)1, new VlanTags2(new Be16(100), default)));
    }

    [Fact]
    public void Decide_OverAnInterfaceWithoutNeighbours_IsResolvedAtOnce()
    {
        Link wireGuard = new(3, "wg0", default, 1420, IsUp: true, 0, 0, 0) { Kind = "wireguard", IsHeaderless = true };
        Decide(NodeOne, OnLink, [wireGuard], [], PublicHook.Tc).Should().Be(new NextHopResolution(
            new GaleNextHop { Ifindex = 3, Mtu = 1420, State = GaleNextHopState.Resolved, SourceAddress = GaleAddress.From(PrivateOne) },
            null,
            null,
            NeedsProbe: false));
        Decide(NodeOne, OnLink with { Mtu = 1300 }, [wireGuard], [], PublicHook.Tc).Value.Mtu.Should().Be(1300);
        Decide(NodeOne, OnLink, [wireGuard with { IsUp = false }], [], PublicHook.Tc).Problem
            .Should().Be("interface wg0 towards 10.73.0.2 is down");
        Decide(NodeOne, OnLink, [wireGuard], [], PublicHook.Xdp).Problem.Should().Be(
            "interface wg0 towards 10.73.0.2 has no Ethernet headers, and XDP cannot send there; xdp_mode = \"tc\" can");
    }

    [Theory]
    [InlineData(false, true, false, "which needs shared_machines = true in [data_plane]")]
    [InlineData(true, false, false, "and the private interface is down")]
    [InlineData(true, true, true, "which needs a private interface with Ethernet headers; priv0 has none")]
    public void Decide_NodeOnThisMachineWithoutAWay_SaysWhy(bool isShared, bool isUp, bool isHeaderless, string cause)
    {
        NextHopResolution resolution = NextHopResolution.Decide(
            NodeOne, OnLink with { Type = RouteType.Local },
            new Dictionary<int, Link> { [Private.Ifindex] = Private with { IsUp = isUp, IsHeaderless = isHeaderless } },
            new Dictionary<NeighbourKey, Neighbour>(), NatSources.Found([]), PublicHook.Tc,
            isShared ? Private.Ifindex : null);

        (resolution.Problem, resolution.Value.State)
            .Should().Be(($"10.73.0.2 is an address of this machine, {cause}", GaleNextHopState.Unresolved));
    }

    public static TheoryData<string, Route, bool> Problems() => new()
    {
        { "no route to 10.73.0.2: ENETUNREACH", Route.Refused("ENETUNREACH"), false },
        { "the route to 10.73.0.2 is blackhole", OnLink with { Type = RouteType.Blackhole }, false },
        { "the route to 10.73.0.2 names interface 9, which is gone", OnLink with { Ifindex = 9 }, false },
        { "10.73.0.2 does not answer on priv0", OnLink, true },
        { "10.73.0.254 (gateway of 10.73.0.2) does not answer on priv0", OnLink with { Gateway = Gateway }, true },
    };

    [Theory]
    [MemberData(nameof(Problems))]
    public void Decide_WithoutAWay_SaysWhy(string problem, Route route, bool probe)
    {
        NextHopResolution resolution = Decide(NodeOne, route, [Private], []);
        (resolution.Problem, resolution.NeedsProbe, resolution.Value.State).Should().Be((problem, probe, GaleNextHopState.Unresolved));
    }

    [Fact]
    public void Table_FollowingNotifications_WritesWhatChangesAndNothingElse()
    {
        NodeRow node = new(new NodeIndex(4), new Generation(1), "n", NodeOne, 0, NodeFlows.Keep);
        ApplyMessage(NetlinkType.NewLink, Captured.LinkPayload);
        _table.SetNodes([node]).Should().Equal(node);
        _table.SetRoute(node.Index, OnLink);
        Write().Should().Equal((node.Index, GaleNextHopState.Unresolved));
        _table.Decide(_nowMs).Probes.Should().Equal(new NeighbourKey(3, NodeOne));
        _table.Snapshot().Value.Single().Problem.Should().Be("10.73.0.2 does not answer on gdpa");
        object before = _table.Snapshot();
        _table.Decide(_nowMs);
        _table.Snapshot().Should().BeSameAs(before, "nothing has changed");

        ApplyMessage(Captured.Neighbour4);
        Write().Should().Equal((node.Index, GaleNextHopState.Resolved));
        Write().Should().BeEmpty();
        _table.SetNodes([node with { Flows = NodeFlows.Refuse }]).Should().BeEmpty();
        Write().Should().BeEmpty();

        // The kernel has removed the neighbour. The next hop is kept during the probes and removed if there is no answer.
        ApplyMessage(NetlinkType.DeleteNeighbour, Captured.Neighbour4[16..]);
        Write().Should().BeEmpty();
        _table.Decide(_nowMs).Probes.Should().Equal(new NeighbourKey(3, NodeOne));
        _nowMs += NextHopTable.HoldMs;
        Write().Should().Equal((node.Index, GaleNextHopState.Unresolved));
    }

    [Fact]
    public void Table_NeighbourThatFailed_IsHeldWhileTheKernelAsksOnceMore()
    {
        NodeRow node = new(new NodeIndex(4), new Generation(1), "n", NodeOne, 0, NodeFlows.Keep);
        ApplyMessage(NetlinkType.NewLink, Captured.LinkPayload);
        ApplyMessage(Captured.Neighbour4);
        _table.SetNodes([node]);
        _table.SetRoute(node.Index, OnLink);
        Write().Should().HaveCount(1);
        byte[] failed = [.. Captured.Neighbour4];
        failed[16 + 8] = (byte)NeighbourState.Failed;
        ApplyMessage(failed);
        Write().Should().BeEmpty();
        _nowMs += NextHopTable.HoldMs;
        Write().Should().Equal((node.Index, GaleNextHopState.Unresolved));
    }

    [Fact]
    public void Table_InheritedValue_IsHeldUntilTheKernelKnowsBetter()
    {
        NodeRow node = new(new NodeIndex(4), new Generation(1), "n", NodeOne, 0, NodeFlows.Keep);
        ApplyMessage(NetlinkType.NewLink, Captured.LinkPayload);
        _table.SetNodes([node]);
        _table.Inherit(node.Index, new GaleNextHop { Ifindex = 3, State = GaleNextHopState.Resolved, DestinationMac = NodeMac });
        _table.SetRoute(node.Index, OnLink);
        Write().Should().BeEmpty();
        _table.Snapshot().Value.Single().Resolved.Should().BeTrue();
        ApplyMessage(Captured.Neighbour4);
        Write().Should().Equal((node.Index, GaleNextHopState.Resolved));
    }

    [Fact]
    public void Table_IndexThatChangesHands_IsWrittenAgainThoughTheValueIsEqual()
    {
        NodeRow node = new(new NodeIndex(4), new Generation(1), "n", NodeOne, 0, NodeFlows.Keep);
        ApplyMessage(NetlinkType.NewLink, Captured.LinkPayload);
        ApplyMessage(Captured.Neighbour4);
        _table.SetNodes([node]);
        _table.SetRoute(node.Index, OnLink);
        Write().Should().HaveCount(1);
        NodeRow next = node with { Generation = new Generation(2) };
        _table.SetNodes([next]).Should().Equal(next);
        _table.SetRoute(node.Index, OnLink);
        Write().Should().HaveCount(1);
    }

    [Fact]
    public void LinkOf_AnInterface_IsWhatTheKernelLastSaid()
    {
        _table.LinkOf(3).Should().BeNull();
        ApplyMessage(NetlinkType.NewLink, Captured.LinkPayload);
        _table.LinkOf(3)!.Mtu.Should().Be(1500);
        byte[] smaller = [.. Captured.LinkPayload];
        int mtu = smaller.AsSpan().IndexOf((byte[])[8, 0, 4, 0, 0xdc, 5]) + 4; // IFLA_MTU, 1500
        BinaryPrimitives.WriteUInt32LittleEndian(smaller.AsSpan(mtu), 1400);
        ApplyMessage(NetlinkType.NewLink, smaller);
        _table.LinkOf(3)!.Mtu.Should().Be(1400);
        ApplyMessage(NetlinkType.DeleteLink, smaller);
        _table.LinkOf(3).Should().BeNull();
    }

    [Fact]
    public void LinkOf_AnInterfaceWhoseMtuTheKernelDoesNotSay_IsUnknown()
    {
        ApplyMessage(NetlinkType.NewLink, Captured.VlanPayload);
        _table.LinkOf(4).Should().BeNull();
    }

    [Fact]
    public void ApplyMessage_WhatABridgeSaysOfItsPorts_ChangesNoInterface()
    {
        ApplyMessage(NetlinkType.NewLink, Captured.LinkPayload);
        byte[] port = [.. Captured.LinkPayload];
        port[0] = 7; // AF_BRIDGE
        _table.RoutesRead();

        ApplyMessage(NetlinkType.DeleteLink, port);
        _table.LinkOf(3)!.Mtu.Should().Be(1500);
        port[4]++;
        ApplyMessage(NetlinkType.NewLink, port);
        _table.LinkOf(4).Should().BeNull();
        _table.RoutesChanged.Should().BeFalse();
    }

    private static NextHopResolution Decide(
        IPAddress node, Route route, Link[] links, Neighbour[] neighbours, PublicHook hook = PublicHook.Xdp) =>
        NextHopResolution.Decide(
            node, route, links.ToDictionary(l => l.Ifindex), neighbours.ToDictionary(n => n.Key), NatSources.Found([PrivateOne]), hook);

    private static Neighbour Known(IPAddress address, NeighbourState state) => new(new NeighbourKey(3, address), NodeMac, state);

    private (NodeIndex, GaleNextHopState)[] Write()
    {
        ImmutableArray<(NodeIndex Node, GaleNextHop Value)> changed = _table.Decide(_nowMs).Changed;
        foreach ((NodeIndex node, GaleNextHop value) in changed)
            _table.Written(node, value);
        return [.. changed.Select(c => (c.Node, c.Value.State))];
    }

    private void ApplyMessage(NetlinkType type, byte[] payload) =>
        ApplyMessage([.. BitConverter.GetBytes(16 + payload.Length), (byte)type, 0, .. new byte[10], .. payload]);

    private void ApplyMessage(byte[] message)
    {
        ReadOnlySpan<byte> buffer = message;
        NetlinkMessage.TryRead(ref buffer, out NetlinkMessage read).Should().BeTrue();
        _table.ApplyMessage(in read);
    }
}
