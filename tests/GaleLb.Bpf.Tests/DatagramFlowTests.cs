using System.Net;
using GaleLb.Bpf.Tests.Support;
using GaleLb.DataPlane.Layout;

namespace GaleLb.Bpf.Tests;

/// <summary>
/// Which node gets the datagrams of one client port while its node drains or stops. This is node 0 at first; node 1 replaces it in the
/// ring.
/// </summary>
public sealed class DatagramFlowTests(PacketRig rig) : IClassFixture<PacketRig>
{
    private const uint SecondMs = 1_000;
    private const int TargetPort = 8080;
    private static readonly IPEndPoint Sender = World.Client(ipv4: true, 1);

    [RootFact]
    public void Unanswered_NodeHasLeftTheRing_MoveWithinASecond()
    {
        SetUp();
        Send().Should().Be(0);

        rig.PutRing(0, _ => 1);

        LetASecondPass();
        Send().Should().Be(1);
        Send().Should().Be(1);
    }

    /// <summary>A node was added. This is no reason to send the client's datagrams to another node.</summary>
    [RootFact]
    public void Unanswered_RingNamesAnotherNodeButHasBoth_Stay()
    {
        SetUp();
        Send().Should().Be(0);

        rig.PutRing(0, slot => (ushort)(slot == 0 ? 0 : 1));

        LetASecondPass();
        Send().Should().Be(0);
    }

    [RootFact]
    public void Unanswered_LastNodeHasLeftTheRing_Stay()
    {
        SetUp();
        Send().Should().Be(0);

        PutService(GaleLimit.RingNone);

        LetASecondPass();
        Send().Should().Be(0);
    }

    [RootTheory]
    [InlineData(1)]
    [InlineData(2)]
    public void Answered_NodeHasLeftTheRing_Stay(int answers)
    {
        SetUp();
        ParsedFrame sent = Forward();
        rig.Age(2 * SecondMs); // A second answer then confirms the flow.
        for (int n = 0; n < answers; n++)
            rig.Run(GaleObject.TcPrivate, PacketBuilder.Build(sent.Destination, sent.Source, PacketBuilder.Udp));

        rig.PutRing(0, _ => 1);

        LetASecondPass();
        Send().Should().Be(0);
    }

    [RootFact]
    public void Unanswered_TargetPortHasChanged_MoveWithinASecond()
    {
        SetUp();
        Forward().Destination.Port.Should().Be(TargetPort);

        PutService(0, TargetPort + 1);

        LetASecondPass();
        Forward().Destination.Port.Should().Be(TargetPort + 1);
    }

    /// <summary>The server at the old port may know the client, such as one of QUIC.</summary>
    [RootFact]
    public void Answered_TargetPortHasChanged_Stay()
    {
        SetUp();
        ParsedFrame sent = Forward();
        rig.Run(GaleObject.TcPrivate, PacketBuilder.Build(sent.Destination, sent.Source, PacketBuilder.Udp));

        PutService(0, TargetPort + 1);

        LetASecondPass();
        Forward().Destination.Port.Should().Be(TargetPort);
    }

    private void SetUp()
    {
        World.SetUp(rig, 2, _ => 0);
        rig.IgnoreWaits();
        PutService(0);
    }

    private void PutService(uint ring, int targetPort = TargetPort) => rig.Map("services").Update(
        new GaleServiceKey { Address = GaleAddress.From(World.VipFour.Address), Port = new Be16(80), Protocol = PacketBuilder.Udp },
        new GaleService { Ring = ring, ServiceId = 1, TargetPort = new Be16((ushort)targetPort) });

    private int Send() => Forward().Destination.Address.GetAddressBytes()[3];

    private ParsedFrame Forward()
    {
        (uint verdict, byte[] frame) = rig.Run(GaleObject.XdpPublic, PacketBuilder.Build(Sender, World.VipFour, PacketBuilder.Udp));
        Verdict.Name(GaleObject.XdpPublic, verdict).Should().Be(Verdict.Redirect);
        return ParsedFrame.From(frame);
    }

    private void LetASecondPass()
    {
        rig.Age(SecondMs);
    }
}
