using System.Net;
using GaleLb.Bpf.Tests.Support;
using GaleLb.DataPlane.Flows;
using GaleLb.DataPlane.Layout;

namespace GaleLb.Bpf.Tests;

/// <summary>NAT source addresses that move between replicas.</summary>
public sealed class SourceLeaseTests(PacketRig rig) : IClassFixture<PacketRig>
{
    private const string ToKernel = "ok";
    private const ulong Running = ulong.MaxValue, Over = 1;
    private static readonly IPAddress Four = IPAddress.Parse("10.2.0.51"), Six = IPAddress.Parse("fd02::51");

    [RootTheory]
    [InlineData(true, Running, ToKernel)]
    [InlineData(true, Over, "shot")]
    [InlineData(false, Running, ToKernel)]
    [InlineData(false, Over, "shot")]
    public void Resolution_ByANode_ReachesTheKernelOnlyWithALease(bool ipv4, ulong until, string verdict)
    {
        SetUp(until);

        FromNode(ipv4 ? LeaseTests.ArpRequest(Four, "0200000000c1") : LeaseTests.Solicitation(Six)).Verdict.Should().Be(verdict);
        FromNode(ipv4 ? LeaseTests.ArpRequest(World.SourceFour, "0200000000c1") : LeaseTests.Solicitation(World.SourceSix)).Verdict
            .Should().Be(ToKernel);
    }

    [RootFact]
    public void Source_IsReleasedWhileCopiesAreExpected_IsTheKernelsAndOpensNoFlow()
    {
        World.SetUp(rig, 1, _ => 0, flags: GaleConfigFlag.Leases | GaleConfigFlag.Released | GaleConfigFlag.Moving);
        rig.Map("address_leases").Update(
            GaleAddress.From(World.SourceFour), new GaleLease { Flags = GaleLeaseFlag.Source | GaleLeaseFlag.Released });

        FromNode(LeaseTests.ArpRequest(World.SourceFour, "0200000000c1")).Verdict.Should().Be(ToKernel);
        FromNode(PacketBuilder.Build(new(World.NodeFour(0), 8080), new(World.SourceFour, 30_000), PacketBuilder.Tcp, PacketBuilder.Ack))
            .Verdict.Should().Be(ToKernel);
        rig.Run(GaleObject.XdpPublic, PacketBuilder.Build(World.Client(true, 1), World.VipFour, PacketBuilder.Tcp, PacketBuilder.Syn));
        rig.Flows(halfOpen: true).Should().BeEmpty();
    }

    /// <summary>The replica that opened the connection is lost. This one has a copy, and another address and ports of its own.</summary>
    [RootTheory]
    [InlineData(true)]
    [InlineData(false)]
    public void Answer_ToAnotherReplicasSource_ReachesTheClient(bool ipv4)
    {
        SetUp(Running);
        IPEndPoint client = World.Client(ipv4, 1), node = new(World.Node(ipv4, 0), 8080), source = new(ipv4 ? Four : Six, 30_000);
        rig.Table.Put(
            new GaleFlowKey
            {
                Source = GaleAddress.From(client.Address),
                SourcePort = new Be16((ushort)client.Port),
                Destination = GaleAddress.From(World.Vip(ipv4).Address),
                DestinationPort = new Be16(80),
                Protocol = PacketBuilder.Tcp,
            },
            new GaleFlow
            {
                Source = GaleAddress.From(source.Address),
                SourcePort = new Be16((ushort)source.Port),
                Destination = GaleAddress.From(node.Address),
                DestinationPort = new Be16((ushort)node.Port),
                NodeGeneration = 1,
                NodeIndex = (ushort)(ipv4 ? 0 : 100),
                State = GaleFlowState.Established,
            });
        byte[] answer = PacketBuilder.Build(node, source, PacketBuilder.Tcp, PacketBuilder.Ack);

        (string verdict, byte[] frame) = FromNode(answer);
        verdict.Should().Be(Verdict.Redirect);
        ParsedFrame.From(frame).Destination.Should().Be(client);

        rig.Map("address_leases").Delete(GaleAddress.From(source.Address)).Should().BeTrue();
        FromNode(answer).Verdict.Should().Be(ToKernel, "that address has nothing to do with connections");
    }

    /// <summary>Another replica may have this one's source address. It would get the answer, and may use the same port.</summary>
    [RootTheory]
    [InlineData(true)]
    [InlineData(false)]
    public void Syn_SourceAddressIsNotHeld_IsRefusedAndOpensNoFlow(bool ipv4)
    {
        SetUp(Running);
        IPEndPoint client = World.Client(ipv4, 1);
        GaleAddress source = GaleAddress.From(ipv4 ? World.SourceFour : World.SourceSix);
        byte[] syn = PacketBuilder.Build(client, World.Vip(ipv4), PacketBuilder.Tcp, PacketBuilder.Syn);

        rig.Map("address_leases").Update(source, new GaleLease { UntilNs = Over, Flags = GaleLeaseFlag.Source });
        ParsedFrame.From(rig.Run(GaleObject.XdpPublic, syn).Frame).Destination.Should().Be(client, "a reset is the answer");
        rig.Flows(halfOpen: true).Should().BeEmpty();

        rig.Map("address_leases").Update(source, new GaleLease { UntilNs = Over, Flags = GaleLeaseFlag.Source | GaleLeaseFlag.Routed });
        Verdict.Name(GaleObject.XdpPublic, rig.Run(GaleObject.XdpPublic, syn).Verdict)
            .Should().Be("drop", "a repeated SYN may reach another replica");

        rig.Map("address_leases").Update(source, new GaleLease { UntilNs = Running, Flags = GaleLeaseFlag.Source });
        ParsedFrame.From(rig.Run(GaleObject.XdpPublic, syn).Frame).Destination.Address.Should().Be(World.Node(ipv4, 0));
    }

    /// <summary>One of the two addresses moves soon, and then the client's next SYN is served.</summary>
    [RootTheory]
    [InlineData(true)]
    [InlineData(false)]
    public void Syn_MovingAddressIsHeldWithoutTheSourceAddress_IsDropped(bool ipv4)
    {
        SetUp(Running);
        GaleAddress source = GaleAddress.From(ipv4 ? World.SourceFour : World.SourceSix);
        rig.Map("address_leases").Update(source, new GaleLease { UntilNs = Over, Flags = GaleLeaseFlag.Source });
        rig.Map("address_leases").Update(GaleAddress.From(World.Vip(ipv4).Address), new GaleLease { UntilNs = Running });

        byte[] syn = PacketBuilder.Build(World.Client(ipv4, 1), World.Vip(ipv4), PacketBuilder.Tcp, PacketBuilder.Syn);

        Verdict.Name(GaleObject.XdpPublic, rig.Run(GaleObject.XdpPublic, syn).Verdict).Should().Be("drop");
        rig.Flows(halfOpen: true).Should().BeEmpty();
    }

    /// <summary>The client repeats the segment, and then its copy may be here.</summary>
    [RootTheory]
    [InlineData(GaleConfigFlag.None, Verdict.Redirect)]
    [InlineData(GaleConfigFlag.Moving, "drop")]
    public void Segment_WithoutAFlow_IsNotRefusedWhileCopiesArrive(GaleConfigFlag flag, string verdict)
    {
        World.SetUp(rig, 1, _ => 0, flags: flag);

        byte[] segment = PacketBuilder.Build(World.Client(ipv4: true, 1), World.VipFour, PacketBuilder.Tcp, PacketBuilder.Ack);
        Verdict.Name(GaleObject.XdpPublic, rig.Run(GaleObject.XdpPublic, segment).Verdict).Should().Be(verdict);
    }

    private void SetUp(ulong until)
    {
        World.SetUp(rig, 1, _ => 0, flags: GaleConfigFlag.Leases, ports: 1_000);
        foreach (IPAddress address in (IPAddress[])[Four, Six])
            rig.Map("address_leases").Update(GaleAddress.From(address), new GaleLease { UntilNs = until, Flags = GaleLeaseFlag.Source });
    }

    private (string Verdict, byte[] Frame) FromNode(byte[] frame)
    {
        (uint verdict, byte[] after) = rig.Run(GaleObject.TcPrivate, frame);
        return (Verdict.Name(GaleObject.TcPrivate, verdict), after);
    }
}
