using GaleLb.Bpf.Tests.Support;
using GaleLb.DataPlane.Layout;
using static GaleLb.Bpf.Tests.Support.PacketBuilder;

namespace GaleLb.Bpf.Tests;

/// <summary>New connections that get the source port of an ended one.</summary>
public sealed class EndedPortTests(PacketRig rig) : IClassFixture<PacketRig>
{
    /// <summary>As many as a new flow tries in order, so that no result depends on the random ones.</summary>
    private const int Ports = 4;
    private const uint LastWordsMs = 3_100;
    private const uint RepeatMs = 1_000;

    private readonly Dialogue _talk = new(rig);

    [RootTheory]
    [InlineData(true)]
    [InlineData(false)]
    public void Resets_MoreThanThereArePorts_AllClientsGetOne(bool byClient)
    {
        SetUp(Ports);
        for (int client = 0; client < 5 * Ports; client++)
        {
            if (client % Ports == 0)
                rig.Age(LastWordsMs);
            ParsedFrame atNode = _talk.Establish(client);
            (byClient ? _talk.FromClient(client, Rst) : _talk.FromNode(atNode, Rst)).Should().NotBeNull();
        }
    }

    [RootFact]
    public void Reset_WasForgedAndTheConnectionGoesOn_ItKeepsItsPort()
    {
        SetUp(1);
        ParsedFrame atNode = _talk.Establish(0);
        _talk.FromClient(0, Rst);
        rig.Age(LastWordsMs);
        _talk.FromClient(0, Ack);

        _talk.FromClient(1, Syn)!.Destination.Should().Be(Dialogue.Client(1), "it is refused");

        _talk.FromNode(atNode, Ack)!.Destination.Should().Be(Dialogue.Client(0));
    }

    [RootFact]
    public void ResetClient_ItsPortIsAnothersByNow_DoesNotReachThatConnection()
    {
        SetUp(2);
        ParsedFrame[] ended = [_talk.Establish(0), _talk.Establish(1)];
        _talk.FromClient(0, Rst);
        rig.Age(LastWordsMs);
        _talk.Establish(2).Source.Should().Be(ended[0].Source);
        _talk.FromClient(1, Rst);
        rig.Age(LastWordsMs);

        _talk.FromClient(0, Ack)!.Destination.Should().Be(Dialogue.Client(0), "it is reset");
        _talk.Establish(0).Source.Should().Be(ended[1].Source);
        _talk.FromNode(ended[0], Ack)!.Destination.Should().Be(Dialogue.Client(2));
    }

    [RootFact]
    public void HalfClosedClient_ItsPortIsAnothersByNow_ConnectsAgain()
    {
        const uint SilenceMs = 3_500_000;
        SetUp(2);
        rig.Map("config").TryLookUp(0u, out GaleConfig config);
        config.TimeoutMs[(int)GaleFlowState.Fin] = SilenceMs / 2;
        rig.PutConfig(config);
        ParsedFrame[] ended = [_talk.Establish(0), _talk.Establish(1)];
        _talk.FromClient(0, Fin | Ack);
        rig.Age(SilenceMs);
        _talk.Establish(2).Source.Should().Be(ended[0].Source);
        _talk.FromClient(1, Rst);
        rig.Age(LastWordsMs);

        _talk.Establish(0).Source.Should().Be(ended[1].Source);
    }

    [RootFact]
    public void Resets_FillTheTable_GiveTheirSlotsToOthers()
    {
        using PacketRig small = PacketRig.Load(flowSets: 1);
        World.SetUp(small, 1, _ => 0);
        small.IgnoreWaits();
        Dialogue talk = new(small);
        for (int client = 0; client < 3 * GaleLimit.FlowSlots; client++)
        {
            if (client % GaleLimit.FlowSlots == 0)
                small.Age(LastWordsMs);
            talk.Establish(client);
            talk.FromClient(client, Rst);
        }
    }

    [RootFact]
    public void InheritedPort_NodeSendsDataOfTheFormerConnection_TheNewClientDoesNotGetIt()
    {
        SetUp(1);
        _talk.Establish(0);
        _talk.FromClient(0, Rst);
        rig.Age(LastWordsMs);
        ParsedFrame atNode = _talk.Begin(1);

        _talk.FromNode(atNode, Ack, "secret"u8.ToArray()).Should().BeNull();

        _talk.Establish(1);
    }

    [RootFact]
    public void PortOfAHandshake_NodeStillHasIt_ItsAnswerReachesTheNewClient()
    {
        SetUp(1);
        _talk.Begin(0);
        rig.Age(RepeatMs);

        _talk.FromNode(_talk.Begin(1), Ack)!.Destination.Should().Be(Dialogue.Client(1));
    }

    [RootFact]
    public void TimeWait_NodeIgnoresResets_ClientsGetAnotherPortAndLaterOnesAtOnce()
    {
        FillWithTimeWait();
        ParsedFrame first = Cleared(10);
        rig.Age(RepeatMs);
        _talk.FromNode(_talk.Begin(10), Ack)!.Destination.Should().Be(Dialogue.Client(10));

        _talk.Establish(10).Source.Should().NotBe(first.Source);

        ParsedFrame second = Challenged(11);
        _talk.Establish(11).Source.Should().NotBe(second.Source);
    }

    [RootFact]
    public void TimeWait_OneResetIsLostAmongOthers_OnlyItsClientGetsAnotherPort()
    {
        FillWithTimeWait();
        ParsedFrame first = Cleared(10);
        rig.Age(RepeatMs / 2);
        _talk.Finish(11, Cleared(11));
        rig.Age(RepeatMs / 2);
        _talk.FromNode(_talk.Begin(10), Ack);

        _talk.Establish(10).Source.Should().NotBe(first.Source);

        _talk.Finish(12, Cleared(12));
    }

    [RootFact]
    public void ResetFlow_NodeIgnoresTheClientsReset_ClientsGetAnotherPortAndLaterOnesAtOnce()
    {
        FillWithResets();
        ParsedFrame first = Challenged(10);
        _talk.Begin(10).Source.Should().Be(first.Source, "most nodes have forgotten the port by now");
        rig.Age(RepeatMs);
        _talk.FromNode(_talk.Begin(10), Ack);

        _talk.Establish(10).Source.Should().NotBe(first.Source);

        ParsedFrame second = Challenged(11);
        _talk.Establish(11).Source.Should().NotBe(second.Source);
    }

    /// <summary>A firewall in front of the client may drop the node's answer.</summary>
    [RootFact]
    public void ResetFlow_ClientSendsNoReset_OnlyItGetsAnotherPort()
    {
        FillWithResets();
        ParsedFrame first = _talk.Begin(10);
        _talk.FromNode(first, Ack);
        rig.Age(RepeatMs);
        _talk.FromNode(_talk.Begin(10), Ack);

        _talk.Establish(10).Source.Should().NotBe(first.Source);

        ParsedFrame second = Challenged(11);
        _talk.Establish(11).Source.Should().Be(second.Source);
    }

    /// <summary>The node answers a SYN with an ACK, and the client that with a reset.</summary>
    private ParsedFrame Challenged(int client)
    {
        ParsedFrame atNode = _talk.Begin(client);
        _talk.FromNode(atNode, Ack)!.Destination.Should().Be(Dialogue.Client(client));
        _talk.FromClient(client, Rst)!.Source.Should().Be(atNode.Source);
        return atNode;
    }

    /// <summary>The node answers a SYN with an ACK, and the replica that with a reset and the SYN.</summary>
    private ParsedFrame Cleared(int client)
    {
        ParsedFrame atNode = _talk.Begin(client);
        ParsedFrame again = _talk.FromNode(atNode, Ack)!;
        (again.Source, again.Destination, again.TcpFlags).Should().Be((atNode.Source, atNode.Destination, Syn));
        return atNode;
    }

    private void FillWithResets()
    {
        SetUp(Ports);
        for (int client = 0; client < Ports; client++)
        {
            _talk.Establish(client);
            _talk.FromClient(client, Rst);
        }

        rig.Age(LastWordsMs);
    }

    private void FillWithTimeWait()
    {
        SetUp(Ports);
        for (int client = 0; client < Ports; client++)
        {
            _talk.FromNode(_talk.Establish(client), Fin | Ack);
            _talk.FromClient(client, Fin | Ack);
        }

        rig.Age(LastWordsMs);
    }

    private void SetUp(int ports)
    {
        World.SetUp(rig, 1, _ => 0, ports: ports);
        rig.IgnoreWaits();
    }
}
