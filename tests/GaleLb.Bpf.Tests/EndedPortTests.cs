using System.Net;
using GaleLb.Bpf.Tests.Support;
using GaleLb.DataPlane.Layout;
using static GaleLb.Bpf.Tests.Support.PacketBuilder;

namespace GaleLb.Bpf.Tests;

/// <summary>New connections that get the source port of an ended one.</summary>
public sealed class EndedPortTests(PacketRig rig) : IClassFixture<PacketRig>
{
    /// <summary>As many as a new flow tries in order, so that no result depends on the random ones.</summary>
    private const int Ports = 4;

    /// <summary>Enough for tests whose clients take the ports in order, and each one once.</summary>
    private const int Many = 16;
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

    /// <summary>FreeBSD drops a SYN for a port in TIME_WAIT unless its number is beyond the former connection's.</summary>
    [RootTheory]
    [InlineData(1)]
    [InlineData(2)]
    public void TimeWait_NodesDropUnfitSynsInSilence_TheRepeatedSynGetsAPortThatFits(int nodes)
    {
        const uint Number = 1 << 20;
        World.SetUp(rig, nodes, slot => (ushort)(slot % nodes), ports: Many);
        rig.IgnoreWaits();
        HashSet<(IPEndPoint, IPEndPoint)> fitting = [];
        int[] used = new int[nodes];
        for (int client = 0; used.Sum() < nodes * Many; client++)
        {
            int node = RingModel.Slot(Dialogue.Client(client), World.VipFour, Tcp, sourceOnly: false, World.Seed) % nodes;
            if (used[node] == Many)
                continue;
            ParsedFrame atNode = _talk.Establish(client);
            bool fits = ++used[node] == Many / 2;
            _talk.FromNode(atNode, Fin | Ack);
            _talk.FromClient(client, Fin | Ack, fits ? Number - 2 : Number);
            if (fits)
                fitting.Add((atNode.Source, atNode.Destination));
        }

        rig.Age(LastWordsMs);
        ParsedFrame first = _talk.FromClient(1_000, Syn, Number)!;
        _talk.FromClient(1_000, Syn, Number)!.Source.Should().Be(first.Source, "a duplicate stays");
        rig.Age(RepeatMs);

        ParsedFrame second = _talk.FromClient(1_000, Syn, Number)!;

        fitting.Should().NotContain((first.Source, first.Destination)).And.Contain((second.Source, second.Destination));
        _talk.Finish(1_000, second);
    }

    [RootFact]
    public void TimeWait_NodeIgnoresThreeResetsInARow_LaterClientsGetAnotherPortAtOnce()
    {
        FillWithTimeWait();

        for (int client = 100; client < 103; client++)
            Ignored(client, Cleared(client));

        ParsedFrame later = Challenged(103);
        _talk.Establish(103).Source.Should().NotBe(later.Source);
    }

    [RootFact]
    public void TimeWait_ResetsAreLostButNeverThreeInARow_OnlyTheirClientsGetAnotherPort()
    {
        FillWithTimeWait();

        for (int client = 100; client < 106; client += 3)
        {
            Ignored(client, Cleared(client));
            Ignored(client + 1, Cleared(client + 1));
            _talk.Finish(client + 2, Cleared(client + 2));
        }
    }

    [RootFact]
    public void TimeWait_ThreeResetsAreLostAmongOthers_OnlyTheirClientsGetAnotherPort()
    {
        FillWithTimeWait();
        ParsedFrame[] lost = [Cleared(100), Cleared(101), Cleared(102)];
        rig.Age(RepeatMs / 2);
        _talk.Finish(103, Cleared(103));

        for (int n = 0; n < lost.Length; n++)
            Ignored(100 + n, lost[n]);

        _talk.Finish(104, Cleared(104));
    }

    [RootFact]
    public void TimeWait_NodeThatHasIgnoredResets_GetsOneEachSecondUntilItObeys()
    {
        FillWithTimeWait();
        for (int client = 100; client < 103; client++)
            Ignored(client, Cleared(client));
        rig.Age(RepeatMs + 100);

        ParsedFrame trial = Cleared(103);
        Challenged(104);
        _talk.Finish(103, trial);

        _talk.Finish(105, Cleared(105));
    }

    [RootFact]
    public void ResetFlow_NodeIgnoresTheResetsOfThreeClients_LaterOnesGetAnotherPortAtOnce()
    {
        FillWithResets();
        for (int client = 100; client < 103; client++)
        {
            ParsedFrame first = Challenged(client);
            _talk.Begin(client).Source.Should().Be(first.Source, "most nodes have forgotten the port by now");
            Ignored(client, first);
        }

        ParsedFrame later = Challenged(103);
        _talk.Establish(103).Source.Should().NotBe(later.Source);
    }

    /// <summary>Only Linux repeats its SYN at once.</summary>
    [RootFact]
    public void ResetFlow_ClientsRepeatTheirSynsASecondAfterTheirResets_KeepTheirPorts()
    {
        FillWithResets();
        for (int client = 100; client < 105; client++)
        {
            ParsedFrame first = Challenged(client);
            rig.Age(RepeatMs);
            _talk.Establish(client).Source.Should().Be(first.Source);
        }
    }

    /// <summary>A firewall in front of the client may drop the node's answer.</summary>
    [RootFact]
    public void ResetFlow_ClientsSendNoReset_OnlyTheyGetAnotherPort()
    {
        FillWithResets();
        for (int client = 100; client < 103; client++)
        {
            ParsedFrame first = _talk.Begin(client);
            _talk.FromNode(first, Ack);
            Ignored(client, first);
        }

        ParsedFrame later = Challenged(103);
        _talk.Establish(103).Source.Should().Be(later.Source);
    }

    /// <summary>The node does not accept a SYN. The client repeats it, and is served at another port.</summary>
    private void Ignored(int client, ParsedFrame atNode)
    {
        rig.Age(RepeatMs);
        _talk.Establish(client).Source.Should().NotBe(atNode.Source);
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
        SetUp(Many);
        for (int client = 0; client < Many; client++)
        {
            _talk.Establish(client);
            _talk.FromClient(client, Rst);
        }

        rig.Age(LastWordsMs);
    }

    private void FillWithTimeWait()
    {
        SetUp(Many);
        for (int client = 0; client < Many; client++)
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
