using System.Net;
using GaleLb.Bpf.Tests.Support;
using GaleLb.DataPlane.Flows;
using GaleLb.DataPlane.Layout;
using static GaleLb.Bpf.Tests.Support.PacketBuilder;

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

    private IPEndPoint _service = World.VipFour;

    [RootTheory]
    [InlineData(1)]
    [InlineData(10)]
    public void Unanswered_NodeHasLeftTheRing_MoveAtOnce(int datagrams)
    {
        SetUp();
        for (int n = 0; n < datagrams; n++)
            Send().Should().Be(0);

        rig.PutRing(0, _ => 1);

        Open().Should().Be(0);
        Send().Should().Be(1);
        Send().Should().Be(1);
    }

    [RootFact]
    public void Lookups_NodeHasLeftTheRing_MoveAtOnceAndGetTheirOutstandingAnswers()
    {
        SetUp(port: 53);
        ParsedFrame sent = Forward();
        Answer(sent).Should().Be(Sender);
        Forward();

        rig.PutRing(0, _ => 1);

        Open().Should().Be(0);
        Send().Should().Be(1);
        Answer(sent).Should().Be(Sender);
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
    public void Answered_NodeHasLeftTheRing_StayAndCountAsOpen(int answers)
    {
        SetUp();
        ParsedFrame sent = Forward();
        rig.Age(2 * SecondMs); // A second answer then confirms the flow.
        for (int n = 0; n < answers; n++)
            Answer(sent);

        rig.PutRing(0, _ => 1);

        LetASecondPass();
        Open().Should().Be(1);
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
        Answer(sent);

        PutService(0, TargetPort + 1);

        LetASecondPass();
        Forward().Destination.Port.Should().Be(TargetPort);
    }

    private void SetUp(int port = 80)
    {
        _service = new IPEndPoint(World.VipFour.Address, port);
        World.SetUp(rig, 2, _ => 0);
        rig.IgnoreWaits();
        PutService(0);
    }

    private void PutService(uint ring, int targetPort = TargetPort) => rig.Map("services").Update(
        new GaleServiceKey { Address = GaleAddress.From(_service.Address), Port = new((ushort)_service.Port), Protocol = Udp },
        new GaleService { Ring = ring, ServiceId = 1, TargetPort = new Be16((ushort)targetPort) });

    private long Open() =>
        FlowCensus.Take(rig.Table, FlowFilter.Everything, clientsMax: 1, new OwnFlows([], [])).Clients.Sum(client => client.Open);

    /// <summary>Returns who gets an answer of the node.</summary>
    private IPEndPoint Answer(ParsedFrame sent) => ParsedFrame.From(
        rig.Run(GaleObject.TcPrivate, Build(sent.Destination, sent.Source, Udp)).Frame).Destination;

    private int Send() => Forward().Destination.Address.GetAddressBytes()[3];

    private ParsedFrame Forward()
    {
        (uint verdict, byte[] frame) = rig.Run(GaleObject.XdpPublic, Build(Sender, _service, Udp));
        Verdict.Name(GaleObject.XdpPublic, verdict).Should().Be(Verdict.Redirect);
        return ParsedFrame.From(frame);
    }

    private void LetASecondPass()
    {
        rig.Age(SecondMs);
    }
}
