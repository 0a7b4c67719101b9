using System.Net;
using GaleLb.Bpf.Tests.Support;
using GaleLb.DataPlane.Layout;
using GaleLb.State.Forwarding;

namespace GaleLb.Bpf.Tests;

public sealed class LeaseInXdpTests(PacketRig rig) : LeaseTests(rig), IClassFixture<PacketRig>;

public sealed class LeaseInTcTests(TcPacketRig rig) : LeaseTests(rig), IClassFixture<TcPacketRig>;

/// <summary>What becomes of packets for a service address that moves between replicas.</summary>
public abstract class LeaseTests(PacketRig rig)
{
    private const string Drop = "drop";
    private const ulong Running = ulong.MaxValue, Over = 1, NotHeld = 0;
    private const string Own = "0200000000f1", Other = "0200000000c1";

    [RootTheory]
    [InlineData(true, Running, Verdict.Pass)]
    [InlineData(true, Over, Drop)]
    [InlineData(true, NotHeld, Drop)]
    [InlineData(false, Running, Verdict.Pass)]
    [InlineData(false, Over, Drop)]
    [InlineData(false, NotHeld, Drop)]
    public void Resolution_OfTheAddress_ReachesTheKernelOnlyWithALease(bool ipv4, ulong until, string verdict)
    {
        SetUp(ipv4, until);

        Send(ipv4 ? ArpRequest(World.VipFour.Address, Other) : Solicitation(World.VipSix.Address)).Should().Be(verdict);
        Send(ipv4 ? ArpRequest(IPAddress.Parse("203.0.113.1"), Other) : Solicitation(IPAddress.Parse("2001:db8:f::1")))
            .Should().Be(Verdict.Pass, "that address does not move");
    }

    /// <summary>So that this machine's own clients find the address too.</summary>
    [RootFact]
    public void Announcement_OfTheNewHolder_ReachesTheKernel()
    {
        SetUp(ipv4: true, Over);

        Send(ArpRequest(World.VipFour.Address, Other, World.VipFour.Address)).Should().Be(Verdict.Pass);
    }

    [RootTheory]
    [InlineData(true)]
    [InlineData(false)]
    public void Syn_WithoutALease_IsDroppedWithoutAnAnswerAndOpensNoFlow(bool ipv4)
    {
        SetUp(ipv4, Over);

        Send(PacketBuilder.Build(World.Client(ipv4, 1), World.Vip(ipv4), PacketBuilder.Tcp, PacketBuilder.Syn)).Should().Be(Drop);
        rig.Flows(halfOpen: true).Should().BeEmpty();
        Lease(ipv4, Running);
        Send(PacketBuilder.Build(World.Client(ipv4, 1), World.Vip(ipv4), PacketBuilder.Tcp, PacketBuilder.Syn))
            .Should().Be(Verdict.Redirect);
    }

    /// <summary>Neighbours send packets here until the new holder has announced the address.</summary>
    [RootTheory]
    [InlineData(true)]
    [InlineData(false)]
    public void Address_IsHandedOver_IsServedButNotAnsweredFor(bool ipv4)
    {
        SetUp(ipv4, Running, GaleLeaseFlag.Leaving);

        Send(ipv4 ? ArpRequest(World.VipFour.Address, Other) : Solicitation(World.VipSix.Address)).Should().Be(Drop);
        Send(PacketBuilder.Build(World.Client(ipv4, 1), World.Vip(ipv4), PacketBuilder.Tcp, PacketBuilder.Syn))
            .Should().Be(Verdict.Redirect);
        Lease(ipv4, Over, GaleLeaseFlag.Leaving);
        Send(PacketBuilder.Build(World.Client(ipv4, 2), World.Vip(ipv4), PacketBuilder.Tcp, PacketBuilder.Syn)).Should().Be(Drop);
    }

    [RootFact]
    public void Datagram_OfAnOpenFlow_GoesOnWithoutALease()
    {
        SetUp(ipv4: true, Running);
        byte[] datagram = PacketBuilder.Build(World.Client(true, 1), World.VipFour, PacketBuilder.Udp, payload: new byte[8]);
        Send(datagram).Should().Be(Verdict.Redirect);

        Lease(ipv4: true, Over);

        Send(datagram).Should().Be(Verdict.Redirect);
        Send(PacketBuilder.Build(World.Client(true, 2), World.VipFour, PacketBuilder.Udp, payload: new byte[8])).Should().Be(Drop);
    }

    /// <summary>without_quorum = "keep".</summary>
    [RootFact]
    public void Resolution_AddressIsKept_EndsWhenAnotherMachineClaimsIt()
    {
        SetUp(ipv4: true, Over, GaleLeaseFlag.Keep);
        Send(ArpRequest(World.VipFour.Address, Other)).Should().Be(Verdict.Pass);

        Send(ArpRequest(World.VipFour.Address, Own, World.VipFour.Address))
            .Should().Be(Verdict.Pass, "it is this machine's own announcement");
        Send(ArpRequest(World.VipFour.Address, Other)).Should().Be(Verdict.Pass);
        Send(ArpRequest(World.VipFour.Address, Other, World.VipFour.Address));

        Send(ArpRequest(World.VipFour.Address, Other)).Should().Be(Drop);
    }

    [RootTheory]
    [InlineData(true, ForwardingMode.L4)]
    [InlineData(false, ForwardingMode.L4)]
    [InlineData(true, ForwardingMode.L2)]
    [InlineData(false, ForwardingMode.L3)]
    public void Address_IsReleased_LeavesAllButOpenConnectionsToTheKernel(bool ipv4, ForwardingMode forwarding)
    {
        World.SetUp(rig, 1, _ => 0, flags: GaleConfigFlag.Leases | GaleConfigFlag.Released, forwarding: forwarding);
        Lease(ipv4, Running);
        Segment(1, PacketBuilder.Syn).Should().Be(Verdict.Redirect);
        Datagram(1).Should().Be(Verdict.Redirect);
        AnswerHalfOpenFlows();

        Lease(ipv4, NotHeld, GaleLeaseFlag.Released);

        Send(ipv4 ? ArpRequest(World.VipFour.Address, Other) : Solicitation(World.VipSix.Address)).Should().Be(Verdict.Pass);
        new[] { Segment(2, PacketBuilder.Syn), Segment(2, PacketBuilder.Ack), Datagram(2) }.Should().AllBe(Verdict.Pass);
        new[] { Segment(1, PacketBuilder.Ack), Datagram(1) }.Should().AllBe(Verdict.Redirect);
        new[] { Segment(1, PacketBuilder.Syn), Segment(1, PacketBuilder.Ack) }.Should().AllBe(Verdict.Pass, "the port is used again");

        string Segment(int client, byte flags) =>
            Send(PacketBuilder.Build(World.Client(ipv4, client), World.Vip(ipv4), PacketBuilder.Tcp, flags));

        string Datagram(int client) =>
            Send(PacketBuilder.Build(World.Client(ipv4, client), World.Vip(ipv4), PacketBuilder.Udp, payload: new byte[8]));
    }

    /// <summary>A client with a fixed port, such as that of a VPN, would otherwise never get an answer.</summary>
    [RootTheory]
    [InlineData(true, GaleLeaseFlag.Source | GaleLeaseFlag.Released)]
    [InlineData(false, GaleLeaseFlag.Source)]
    public void Datagram_OfAFlowThatIsUnconfirmedOrHasAReleasedSource_GoesToTheKernel(bool isConfirmed, GaleLeaseFlag source)
    {
        World.SetUp(rig, 1, _ => 0, flags: GaleConfigFlag.Leases | GaleConfigFlag.Released);
        byte[] datagram = PacketBuilder.Build(World.Client(true, 1), World.VipFour, PacketBuilder.Udp, payload: new byte[8]);
        Send(datagram).Should().Be(Verdict.Redirect);
        if (isConfirmed)
            AnswerHalfOpenFlows();

        Lease(ipv4: true, NotHeld, GaleLeaseFlag.Released);
        rig.Map("address_leases").Update(GaleAddress.From(World.SourceFour), new GaleLease { Flags = source });

        Send(datagram).Should().Be(Verdict.Pass);
    }

    /// <summary>A machine that routes packets would send the frame to itself again and again.</summary>
    [RootFact]
    public void LocalFrame_ForAReleasedAddress_IsDropped()
    {
        World.SetUp(rig, 1, _ => 0, flags: GaleConfigFlag.Leases | GaleConfigFlag.Released, forwarding: ForwardingMode.L2);
        Lease(ipv4: true, NotHeld, GaleLeaseFlag.Released);
        byte[] frame = PacketBuilder.Build(World.Client(true, 1), World.VipFour, PacketBuilder.Tcp, PacketBuilder.Syn);
        frame.AsSpan(0, 6).CopyTo(frame.AsSpan(6));

        Send(frame).Should().Be(Drop);
    }

    [RootTheory]
    [InlineData(ulong.MaxValue, Drop)]
    [InlineData(1, Verdict.Pass)]
    public void Resolution_OfAHiddenAddress_ReachesTheKernelAfterOnExit(ulong forwardUntil, string verdict)
    {
        World.SetUp(rig, 1, _ => 0, flags: GaleConfigFlag.Leases | GaleConfigFlag.Released | GaleConfigFlag.Stopped);
        Lease(ipv4: true, NotHeld, GaleLeaseFlag.Released | GaleLeaseFlag.OnLoopback | GaleLeaseFlag.Hidden);
        rig.Map("forward_until").Update(0u, forwardUntil);

        Send(ArpRequest(World.VipFour.Address, Other)).Should().Be(verdict);
    }

    /// <summary>Sends so many answers that a UDP flow is confirmed.</summary>
    private void AnswerHalfOpenFlows()
    {
        foreach ((GaleFlowKey key, _) in rig.Flows(halfOpen: true).Where(f => f.Flow.Direction == GaleFlowDirection.Reverse))
        {
            byte[] answer = PacketBuilder.Build(
                new(key.Source.ToIPAddress(), key.SourcePort.Host), new(key.Destination.ToIPAddress(), key.DestinationPort.Host),
                key.Protocol, PacketBuilder.Syn | PacketBuilder.Ack);
            for (int i = 0; i < 8; i++)
                rig.Run(GaleObject.TcPrivate, answer);
        }
    }

    private void SetUp(bool ipv4, ulong until, GaleLeaseFlag flags = GaleLeaseFlag.None)
    {
        World.SetUp(rig, 1, _ => 0, flags: GaleConfigFlag.Leases);
        rig.Map("public_mac").Update(0u, MacAddress.From(Convert.FromHexString(Own)).AsInFrame());
        Lease(ipv4, until, flags);
    }

    private void Lease(bool ipv4, ulong until, GaleLeaseFlag flags = GaleLeaseFlag.None) =>
        rig.Map("address_leases").Update(GaleAddress.From(World.Vip(ipv4).Address), new GaleLease { UntilNs = until, Flags = flags });

    private string Send(byte[] frame) => Verdict.Name(GaleObject.XdpPublic, rig.Run(GaleObject.XdpPublic, frame).Verdict);

    internal static byte[] ArpRequest(IPAddress target, string mac, IPAddress? sender = null) => Convert.FromHexString(
        "ffffffffffff" + mac + "0806" + "0001080006040001" + mac + Convert.ToHexString((sender ?? IPAddress.Any).GetAddressBytes())
        + "000000000000" + Convert.ToHexString(target.GetAddressBytes()));

    /// <summary>To the solicited-node multicast address.</summary>
    internal static byte[] Solicitation(IPAddress target)
    {
        string address = Convert.ToHexString(target.GetAddressBytes());
        return Convert.FromHexString(
            "3333ff" + address[^6..] + Other + "86dd" + "60000000" + "0018" + "3a" + "ff" + "fe800000000000000000000000000001"
            + "ff0200000000000000000001ff" + address[^6..] + "87000000" + "00000000" + address);
    }
}
