using System.Net;
using GaleLb.Bpf.Tests.Support;
using GaleLb.DataPlane.Layout;

namespace GaleLb.Bpf.Tests;

/// <summary>Connections of which one side has sent its FIN. The other side may send data for as long as in an open connection.</summary>
public sealed class HalfClosedTests
{
    private const int Ports = 16;
    private const uint SilenceMs = 240_000;

    /// <summary>All source ports are taken, by half-closed connections and an open one.</summary>
    [RootFact]
    public void PortsRunOut_SilentHalfClosedGivesWay_OthersKeepTheirs()
    {
        using PacketRig rig = SetUp(flowSets: 64);
        IPEndPoint open = World.Client(ipv4: true, 0);
        ParsedFrame held = Establish(rig, open);
        List<(IPEndPoint Client, ParsedFrame AtNode)> halfClosed = [.. Enumerable.Range(1, Ports - 1)
            .Select(n => HalfClose(rig, World.Client(ipv4: true, n)))];
        IPEndPoint late = World.Client(ipv4: true, Ports);

        ToNode(rig, late, PacketBuilder.Syn).Destination.Should().Be(late, "all are in use: it is refused");
        rig.Age(SilenceMs + 1_000);
        (IPEndPoint active, ParsedFrame activeAtNode) = halfClosed[0];
        FromNode(rig, activeAtNode, PacketBuilder.Ack).Destination.Should().Be(active, "the node may still send");

        ParsedFrame taken = ToNode(rig, late, PacketBuilder.Syn);

        taken.Source.Address.Should().Be(World.SourceFour);
        taken.Source.Should().NotBe(held.Source).And.NotBe(activeAtNode.Source);
        IPEndPoint evicted = halfClosed.Single(h => h.AtNode.Source.Equals(taken.Source)).Client;
        ToNode(rig, evicted, PacketBuilder.Ack).Destination.Should().Be(evicted, "it is told, and the new connection hears nothing of it");
        ToNode(rig, open, PacketBuilder.Ack).Source.Should().Be(held.Source);
        ToNode(rig, active, PacketBuilder.Ack).Source.Should().Be(activeAtNode.Source);
    }

    [RootFact]
    public void TableIsFull_SilentHalfClosedGivesWay_OpenOnesStay()
    {
        using PacketRig rig = SetUp(flowSets: 1, ports: 1_000);
        List<IPEndPoint> open = [.. Enumerable.Range(0, GaleLimit.FlowSlots - 1).Select(n => World.Client(ipv4: true, n))];
        foreach (IPEndPoint client in open)
            Establish(rig, client);
        IPEndPoint ended = HalfClose(rig, World.Client(ipv4: true, 100)).Client;
        IPEndPoint late = World.Client(ipv4: true, 101), later = World.Client(ipv4: true, 102);

        ToNode(rig, late, PacketBuilder.Syn).Destination.Should().Be(late);
        rig.Age(SilenceMs + 1_000);

        ParsedFrame atNode = ToNode(rig, late, PacketBuilder.Syn);
        atNode.Source.Address.Should().Be(World.SourceFour);
        Finish(rig, late, atNode);
        ToNode(rig, later, PacketBuilder.Syn).Destination.Should().Be(later, "open ones never give way");
        ToNode(rig, ended, PacketBuilder.Ack).Destination.Should().Be(ended);
        foreach (IPEndPoint client in open)
            ToNode(rig, client, PacketBuilder.Ack).Source.Address.Should().Be(World.SourceFour);
    }

    private static PacketRig SetUp(uint flowSets, int ports = Ports)
    {
        PacketRig rig = PacketRig.Load(flowSets);
        World.SetUp(rig, 1, _ => 0, ports: ports);
        rig.Map("config").TryLookUp(0u, out GaleConfig config);
        config.TimeoutMs[(int)GaleFlowState.Fin] = SilenceMs;
        rig.PutConfig(config);
        return rig;
    }

    private static (IPEndPoint Client, ParsedFrame AtNode) HalfClose(PacketRig rig, IPEndPoint client)
    {
        ParsedFrame atNode = Establish(rig, client);
        ToNode(rig, client, PacketBuilder.Fin | PacketBuilder.Ack).Source.Should().Be(atNode.Source);
        return (client, atNode);
    }

    private static ParsedFrame Establish(PacketRig rig, IPEndPoint client)
    {
        ParsedFrame atNode = ToNode(rig, client, PacketBuilder.Syn);
        Finish(rig, client, atNode);
        return atNode;
    }

    private static void Finish(PacketRig rig, IPEndPoint client, ParsedFrame atNode)
    {
        FromNode(rig, atNode, PacketBuilder.Syn | PacketBuilder.Ack).Destination.Should().Be(client);
        ToNode(rig, client, PacketBuilder.Ack).Source.Should().Be(atNode.Source);
    }

    private static ParsedFrame ToNode(PacketRig rig, IPEndPoint client, byte flags) =>
        ParsedFrame.From(rig.Run(GaleObject.XdpPublic, PacketBuilder.Build(client, World.VipFour, PacketBuilder.Tcp, flags)).Frame);

    private static ParsedFrame FromNode(PacketRig rig, ParsedFrame atNode, byte flags) =>
        ParsedFrame.From(
            rig.Run(GaleObject.TcPrivate, PacketBuilder.Build(atNode.Destination, atNode.Source, PacketBuilder.Tcp, flags)).Frame);
}
