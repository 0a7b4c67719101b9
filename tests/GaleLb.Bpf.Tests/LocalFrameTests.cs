using System.Net;
using GaleLb.Bpf.Tests.Fuzz;
using GaleLb.Bpf.Tests.Support;
using GaleLb.DataPlane;
using GaleLb.DataPlane.Addresses;
using GaleLb.DataPlane.Layout;
using GaleLb.DataPlane.Machine;
using GaleLb.DataPlane.Native;
using GaleLb.DataPlane.Netlink;

namespace GaleLb.Bpf.Tests;

/// <summary>The programs in TC as they follow native XDP on a NIC, which no test network has.</summary>
public sealed class BehindXdpRig() : PacketRig(PublicHook.Tc, new GaleOptions { XdpAhead = GaleXdpAhead.Complete });

/// <summary>Frames from the replica's own machine, and frames from outside that look like them.</summary>
public sealed class LocalFrameTests(PacketRig xdp, BehindXdpRig tc) : IClassFixture<PacketRig>, IClassFixture<BehindXdpRig>
{
    private const uint Continue = uint.MaxValue, Drop = 2, Redirect = 7;
    private static readonly MacAddress Own = new(2, 0, 0, 0, 0, 0xaa), Other = new(2, 0, 0, 0, 0, 0xbb);

    [RootTheory]
    [InlineData(GaleConfigFlag.XdpAttached, true, "redirect")]
    [InlineData(GaleConfigFlag.XdpAttached, false, "pass")]
    [InlineData(GaleConfigFlag.None, false, "redirect")]
    [InlineData(GaleConfigFlag.XdpAttached | GaleConfigFlag.XdpBypassed, false, "redirect")]
    public void Tc_BehindXdp_ForwardsOnlyWhatXdpHasNotSeen(GaleConfigFlag flags, bool isLocal, string verdict)
    {
        SetUp(tc, flags);

        VerdictOf(tc, Syn(World.Client(ipv4: true, 1), isLocal ? Own : Other)).Should().Be(verdict);
    }

    [RootTheory]
    [InlineData(GaleConfigFlag.None, XdpAction.Tx)]
    [InlineData(GaleConfigFlag.XdpBypassed, XdpAction.Pass)]
    public void Xdp_WithANodeOnTheSameInterface_SendsTheFrameBackUnlessItIsBypassed(GaleConfigFlag flags, XdpAction action)
    {
        SetUp(xdp, flags);

        xdp.Run(GaleObject.XdpPublic, Syn(World.Client(ipv4: true, 1), Other)).Verdict.Should().Be((uint)action);
    }

    [RootTheory]
    [InlineData(GaleConfigFlag.Shared, "drop")]
    [InlineData(GaleConfigFlag.None, "redirect")]
    public void Xdp_GetsItsOwnMarkFromOutside_DropsTheFrameOnASharedMachine(GaleConfigFlag flags, string verdict)
    {
        SetUp(xdp, flags);

        VerdictOf(xdp, Syn(World.Client(ipv4: true, 1), from: default)).Should().Be(verdict);
    }

    [RootTheory]
    [InlineData(true, false, "drop")]
    [InlineData(true, true, "redirect")]
    [InlineData(false, false, "redirect")]
    public void Syn_FromAnAddressOfThisMachine_MustBeLocalIfTheServiceAddressIs(bool hasServiceAddress, bool isLocal, string verdict)
    {
        IPEndPoint client = World.Client(ipv4: true, 1);
        SetUp(tc, GaleConfigFlag.None, hasServiceAddress ? [client.Address, World.VipFour.Address] : [client.Address]);

        VerdictOf(tc, Syn(client, isLocal ? Own : Other)).Should().Be(verdict);
    }

    [RootTheory]
    [InlineData(true, "pass")]
    [InlineData(false, "redirect")]
    public void Syn_ForALocalNodeAtTheAddressAndPortOfAService_IsNotBalancedAgain(bool isLocal, string verdict)
    {
        SetUp(tc, GaleConfigFlag.Shared, World.VipFour.Address);

        VerdictOf(tc, Syn(new IPEndPoint(FixedSources.V4, 2000), isLocal ? Own : Other)).Should().Be(verdict);
    }

    [RootTheory]
    [InlineData("203.0.113.80", ulong.MaxValue, GaleLeaseFlag.None, true)]
    [InlineData("2001:db8:f::80", ulong.MaxValue, GaleLeaseFlag.None, true)]
    [InlineData("203.0.113.80", 1ul, GaleLeaseFlag.None, false)]
    [InlineData("2001:db8:f::80", 1ul, GaleLeaseFlag.None, false)]
    [InlineData("203.0.113.80", ulong.MaxValue, GaleLeaseFlag.Leaving, false)]
    public void Question_ForAMovingAddress_IsAnsweredOnlyDuringTheLease(string text, ulong until, GaleLeaseFlag flags, bool isAnswered)
    {
        IPAddress address = IPAddress.Parse(text);
        SetUp(tc, GaleConfigFlag.Shared | GaleConfigFlag.Leases);
        tc.Map("address_leases").Update(GaleAddress.From(address), new GaleLease { UntilNs = until, Flags = flags });

        (uint verdict, byte[] frame) = tc.Run(GaleObject.TcHeld, Question(address, Other));

        (verdict, Announcement.ReadClaim(frame).Equals((address, Own))).Should().Be((isAnswered ? Redirect : Continue, isAnswered));
        tc.Run(GaleObject.TcHeld, Announcement.Frame(address, Other)).Verdict.Should().Be(Continue, "an announcement is no question");
    }

    [RootTheory]
    [InlineData(ulong.MaxValue, Redirect)]
    [InlineData(1ul, Continue)]
    public void Question_ForAnAddressThatIsKeptWithoutALease_IsAnsweredOnlyWhileTheProcessLives(ulong keepUntil, uint verdict)
    {
        SetUp(tc, GaleConfigFlag.Shared | GaleConfigFlag.Leases);
        tc.Map("address_leases").Update(GaleAddress.From(World.VipFour.Address), new GaleLease { UntilNs = 1, Flags = GaleLeaseFlag.Keep });
        tc.Map("keep_until").Update(0u, keepUntil);

        tc.Run(GaleObject.TcHeld, Question(World.VipFour.Address, Other)).Verdict.Should().Be(verdict);
    }

    [RootFact]
    public void Question_ForAFixedSource_IsAnsweredOnlyToThisMachine()
    {
        SetUp(tc, GaleConfigFlag.Shared);

        foreach (IPAddress source in new[] { FixedSources.V4, FixedSources.V6 })
            new[] { Own, Other }.Select(by => tc.Run(GaleObject.TcHeld, Question(source, by)).Verdict).Should().Equal(Redirect, Continue);
    }

    /// <summary>Frames with zeros as their MAC addresses are local at the interface of test runs.</summary>
    [RootTheory]
    [InlineData(true, ulong.MaxValue, 80, Continue, Continue)]
    [InlineData(false, ulong.MaxValue, 80, Continue, Continue)]
    [InlineData(true, 0ul, 80, Continue, Continue)]
    [InlineData(true, ulong.MaxValue, 81, Redirect, Drop)]
    [InlineData(true, 0ul, 81, Drop, Drop)]
    public void LocalFrame_ForAMovingAddress_ReachesNetfilterOnlyForAService(bool ipv4, ulong until, int port, uint ofSyn, uint ofError)
    {
        IPEndPoint client = World.Client(ipv4, 1), service = new(World.Vip(ipv4).Address, port);
        SetUp(tc, GaleConfigFlag.Shared | GaleConfigFlag.Leases);
        tc.Map("address_leases").Update(GaleAddress.From(service.Address), new GaleLease { UntilNs = until });
        byte[] syn = PacketBuilder.Build(client, service, PacketBuilder.Tcp, PacketBuilder.Syn);
        byte[] answer = PacketBuilder.Build(service, client, PacketBuilder.Tcp, PacketBuilder.Ack);

        new[] { syn, ExpectedFrame.Error(answer, FrameView.Parse(answer), 1300) }
            .Select(frame => tc.Run(GaleObject.TcHeld, [.. new byte[12], .. frame[12..]]).Verdict).Should().Equal(ofSyn, ofError);
    }

    [RootTheory]
    [InlineData(GaleLeaseFlag.Floating, 1ul, Drop)]
    [InlineData(GaleLeaseFlag.Floating, ulong.MaxValue, Continue)]
    [InlineData(GaleLeaseFlag.Floating | GaleLeaseFlag.Keep, 1ul, Continue)]
    [InlineData(GaleLeaseFlag.Released, 0ul, Continue)]
    [InlineData(GaleLeaseFlag.None, 1ul, Continue)]
    public void Fence_DropsOnlyThisMachinesUseOfAFloatingAddressWithoutALease(GaleLeaseFlag flags, ulong until, uint verdict)
    {
        SetUp(tc, GaleConfigFlag.Leases);
        foreach (bool ipv4 in new[] { true, false })
        {
            ulong end = until == 1 ? (ulong)BootClock.Now.Ticks * 100 : until;
            (IPEndPoint client, IPEndPoint server) = (World.Client(ipv4, 1), World.Vip(ipv4));
            tc.Map("address_leases").Update(GaleAddress.From(server.Address), new GaleLease { UntilNs = end, Flags = flags });
            byte[][] frames = [Segment(client, server), Segment(server, client), Announcement.Frame(server.Address, Own)];

            frames.Select(frame => tc.Run(GaleObject.FenceIn, frame).Verdict).Should().Equal(verdict, Continue, Continue);
            frames.Select(frame => tc.Run(GaleObject.FenceOut, frame).Verdict).Should().Equal(Continue, verdict, verdict);
        }
    }

    [RootFact]
    public void FloatingAddress_OnASharedMachine_IsLeftToTheKernel()
    {
        IPEndPoint server = new(World.VipFour.Address, 81);
        SetUp(tc, GaleConfigFlag.Shared | GaleConfigFlag.Leases);
        GaleLease held = new() { UntilNs = ulong.MaxValue, Flags = GaleLeaseFlag.Floating };
        tc.Map("address_leases").Update(GaleAddress.From(server.Address), held);

        new[] { Question(server.Address, Other), Segment(World.Client(ipv4: true, 1), server) }
            .Select(frame => tc.Run(GaleObject.TcHeld, frame).Verdict).Should().Equal(Continue, Continue);
    }

    private static byte[] Segment(IPEndPoint from, IPEndPoint to) =>
        [.. new byte[12], .. PacketBuilder.Build(from, to, PacketBuilder.Tcp, PacketBuilder.Ack)[12..]];

    private static void SetUp(PacketRig rig, GaleConfigFlag flags, params IPAddress[] own)
    {
        World.SetUp(rig, nodes: 1, _ => 0, flags: flags);
        Link link = new(1, "eth0", Own, 1500, IsUp: true, Parent: 0, VlanId: 0, MergedMax: 0);
        rig.Map("machine").Update(0u, MachineValue.Build([link], link, own));
        foreach (IPAddress address in own)
            rig.Map("own_addresses").Update(GaleAddress.From(address), 0u);
    }

    private static byte[] Question(IPAddress address, MacAddress by) =>
        Announcement.Question(address, World.Client(GaleAddress.From(address).IsIPv4, 1).Address, by);

    private static byte[] Syn(IPEndPoint client, MacAddress from) =>
        [.. Own.ToBytes(), .. from.ToBytes(), .. PacketBuilder.Build(client, World.VipFour, PacketBuilder.Tcp, PacketBuilder.Syn)[12..]];

    private static string VerdictOf(PacketRig rig, byte[] frame) =>
        Verdict.Name(GaleObject.XdpPublic, rig.Run(GaleObject.XdpPublic, frame).Verdict);
}
