using System.Net;
using GaleLb.Bpf.Tests.Support;
using GaleLb.DataPlane.Layout;

namespace GaleLb.Bpf.Tests;

/// <summary>Answers of nodes on a replica that has no link to the network of their service address.</summary>
public sealed class RelayTests(PacketRig rig) : IClassFixture<PacketRig>
{
    [RootTheory]
    [InlineData(true, 22)]
    [InlineData(false, 21)]
    public void Answer_ServiceAddressIsRelayed_GoesUntranslatedToTheHolder(bool ipv4, int ttlOffset)
    {
        World.SetUp(rig, 1, _ => 0, flags: GaleConfigFlag.Leases | GaleConfigFlag.Relays);
        IPEndPoint client = World.Client(ipv4, 1), service = World.Vip(ipv4);
        GaleAddress address = GaleAddress.From(service.Address);
        rig.Map("address_leases").Update(address, new GaleLease { UntilNs = ulong.MaxValue });
        ParsedFrame sent = ParsedFrame.From(rig.Run(GaleObject.XdpPublic, Segment(client, service, PacketBuilder.Syn)).Frame);
        rig.Run(GaleObject.TcPrivate, Segment(sent.Destination, sent.Source, PacketBuilder.Syn | PacketBuilder.Ack));
        rig.Run(GaleObject.XdpPublic, Segment(client, service, PacketBuilder.Ack));
        byte[] answer = Segment(sent.Destination, sent.Source, PacketBuilder.Ack);
        ParsedFrame.From(rig.Run(GaleObject.TcPrivate, answer).Frame).Destination.Should().Be(client);

        rig.Map("address_leases").Update(address, new GaleLease { ClaimedNs = 0x0605_0403_0002, Flags = GaleLeaseFlag.Relayed });
        rig.Run(GaleObject.XdpPublic, DataPlane.Addresses.Announcement.Frame(service.Address, MacAddress.From([2, 0, 0, 0, 0, 0xc1])));
        (uint verdict, byte[] frame) = rig.Run(GaleObject.TcPrivate, answer);

        Verdict.Name(GaleObject.TcPrivate, verdict).Should().Be(Verdict.Redirect);
        frame[..6].Should().Equal(2, 0, 3, 4, 5, 6);
        frame[ttlOffset].Should().Be((byte)(answer[ttlOffset] - 1));
        ParsedFrame.From(frame).Destination.Should().Be(sent.Source);
    }

    private static byte[] Segment(IPEndPoint from, IPEndPoint to, byte flags) => PacketBuilder.Build(from, to, PacketBuilder.Tcp, flags);
}
