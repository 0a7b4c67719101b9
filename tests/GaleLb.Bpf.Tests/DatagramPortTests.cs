using System.Net;
using GaleLb.Bpf.Tests.Support;
using GaleLb.DataPlane.Layout;

namespace GaleLb.Bpf.Tests;

/// <summary>Which source port a new UDP flow gets when none is free. A late answer goes to whoever has the port.</summary>
public sealed class DatagramPortTests(PacketRig rig) : IClassFixture<PacketRig>
{
    /// <summary>As many as a new flow tries in order, so that no result depends on the random ones.</summary>
    private const int Ports = 4;
    private const uint QuestionMs = 6_100;

    private bool _ipv4 = true;
    private ushort _port = 80;
    private (ulong Answered, ulong Waiting) _before;

    private IPEndPoint Service => new(World.Vip(_ipv4).Address, _port);

    [RootTheory]
    [InlineData(true, 1)]
    [InlineData(false, 1)]
    [InlineData(true, 2)]
    [InlineData(true, 3)]
    public void LateAnswer_OthersHaveAllTheirAnswers_ReachesItsClient(bool ipv4, int questions)
    {
        const int Others = 50;
        _ipv4 = ipv4;
        SetUp();
        ParsedFrame waiting = Exchange(0, questions, answers: questions - 1);

        for (int client = 1; client <= Others; client++)
            Exchange(client, questions, answers: questions);

        Answer(waiting).Should().Be(World.Client(ipv4, 0));
        Reused().Should().Be(((ulong)(Others - Ports + 1), 0ul));
    }

    /// <summary>glibc draws a port for each look-up, so a busy client has soon used each of its ports many times.</summary>
    [RootFact]
    public void Question_ClientsOfDnsHaveUsedTheirPortsAgain_TakesAnAnsweredOne()
    {
        SetUp();
        _port = 53;
        rig.Map("services").Update(
            new GaleServiceKey { Address = GaleAddress.From(Service.Address), Port = new Be16(_port), Protocol = PacketBuilder.Udp },
            new GaleService { ServiceId = 1, TargetPort = new Be16(8080) });
        for (int lookUp = 0; lookUp < 130 * Ports; lookUp++)
            Exchange(lookUp % Ports, questions: 2, answers: 2);
        rig.Flows(halfOpen: false).Should().BeEmpty();
        ParsedFrame waiting = Exchange(0, questions: 2, answers: 1);

        for (int client = Ports; client < 3 * Ports; client++)
            Exchange(client, questions: 2, answers: 2);

        Answer(waiting).Should().Be(World.Client(_ipv4, 0));
        Reused().Should().Be((2ul * Ports, 0ul));
    }

    [RootFact]
    public void Question_OnePortIsOlderThanFiveSeconds_TakesItAndCountsNothing()
    {
        SetUp();
        ParsedFrame old = Exchange(0, answers: 0);
        rig.Age(QuestionMs);
        for (int client = 1; client < Ports; client++)
            Exchange(client);

        Ask(Ports).Source.Should().Be(old.Source);

        Reused().Should().Be((0ul, 0ul));
    }

    [RootFact]
    public void Question_RepeatedByAnOldFlow_KeepsItsPortAgain()
    {
        SetUp();
        ParsedFrame repeating = Exchange(0, questions: 10, answers: 0);
        rig.Age(QuestionMs);
        Ask(0);

        for (int client = 1; client < 3 * Ports; client++)
            Exchange(client);

        Answer(repeating).Should().Be(World.Client(_ipv4, 0));
    }

    /// <summary>Senders that never get answers, such as those of StatsD, must not be refused.</summary>
    [RootFact]
    public void Question_AllOthersWait_TakesTheOldestPortAndCountsIt()
    {
        SetUp();
        ParsedFrame oldest = Ask(0);
        rig.Age(1_000);
        for (int client = 1; client < Ports; client++)
            Ask(client);

        Ask(Ports).Source.Should().Be(oldest.Source);

        Reused().Should().Be((0ul, 1ul));
    }

    [RootFact]
    public void Port_OfAFlowThatWasDeleted_WaitsForFiveSecondsToo()
    {
        SetUp();
        ParsedFrame deleted = Ask(0);
        SetNode(GaleNodeFlag.Valid | GaleNodeFlag.Refuse);
        Ask(0);
        rig.Flows(halfOpen: true).Should().BeEmpty();
        SetNode(GaleNodeFlag.Valid);

        for (int client = 1; client < 3 * Ports; client++)
            Exchange(client).Source.Should().NotBe(deleted.Source);
    }

    [RootTheory]
    [InlineData(0u, true)]
    [InlineData(QuestionMs, false)]
    public void Port_OfAFlowThatWasEvicted_IsCountedOnlyWithinFiveSeconds(uint laterMs, bool isCounted)
    {
        const int Many = 2 * GaleLimit.FlowSlots;
        using PacketRig small = PacketRig.Load(flowSets: 1);
        World.SetUp(small, 1, _ => 0, ports: Many);

        for (int client = 0; client < 3 * Many; client++)
        {
            if (client % GaleLimit.FlowSlots == 0)
                Age(small, laterMs);
            small.Run(GaleObject.XdpPublic, PacketBuilder.Build(World.Client(ipv4: true, client), World.VipFour, PacketBuilder.Udp));
        }

        small.Counters()[GaleReason.ForwardedL4].Packets.Should().Be(3 * Many);
        small.Counters()[GaleReason.PortReusedWaiting].Packets.Should().BeGreaterThanOrEqualTo(isCounted ? 2ul * Many : 0)
            .And.BeLessThanOrEqualTo(isCounted ? 3ul * Many : 0);
    }

    /// <summary>Lets time pass for the order of eviction too.</summary>
    private static void Age(PacketRig rig, uint milliseconds)
    {
        rig.Age(milliseconds);
        foreach (ref ushort rank in (Span<ushort>)rig.FlowSet(0).Rank)
        {
            if (rank != 0)
                rank = (ushort)(0x8000 | (ushort)(rank - (milliseconds >> 5)));
        }
    }

    private void SetUp()
    {
        World.SetUp(rig, 1, _ => 0, ports: Ports);
        rig.IgnoreWaits();
        _before = Reused();
    }

    private void SetNode(GaleNodeFlag flags) =>
        rig.Map("nodes").Update(0u, new GaleNode { Address = GaleAddress.From(World.NodeFour(0)), Generation = 1, Flags = flags });

    private (ulong Answered, ulong Waiting) Reused()
    {
        Dictionary<GaleReason, GaleCounter> now = rig.Counters();
        return (now[GaleReason.PortReusedAnswered].Packets - _before.Answered, now[GaleReason.PortReusedWaiting].Packets - _before.Waiting);
    }

    private ParsedFrame Exchange(int client, int questions = 1, int answers = 1)
    {
        ParsedFrame atNode = Ask(client);
        for (int n = 1; n < questions; n++)
            Ask(client).Source.Should().Be(atNode.Source);
        for (int n = 0; n < answers; n++)
            Answer(atNode).Should().Be(World.Client(_ipv4, client));
        return atNode;
    }

    private ParsedFrame Ask(int client) => ParsedFrame.From(
        rig.Run(GaleObject.XdpPublic, PacketBuilder.Build(World.Client(_ipv4, client), Service, PacketBuilder.Udp)).Frame);

    /// <summary>Returns the client that gets the node's datagram.</summary>
    private IPEndPoint Answer(ParsedFrame atNode) => ParsedFrame.From(
        rig.Run(GaleObject.TcPrivate, PacketBuilder.Build(atNode.Destination, atNode.Source, PacketBuilder.Udp)).Frame).Destination;
}
