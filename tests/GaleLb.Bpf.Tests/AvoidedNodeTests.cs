using System.Net;
using GaleLb.Bpf.Tests.Support;
using GaleLb.DataPlane.Flows;
using GaleLb.DataPlane.Layout;
using GaleLb.State.Forwarding;
using static GaleLb.Bpf.Tests.Support.PacketBuilder;
using static GaleLb.Bpf.Tests.Support.SynRig;

namespace GaleLb.Bpf.Tests;

/// <summary>First SYNs avoid a node that has just refused one or stayed silent. The ring names node 0 for most clients here.</summary>
public abstract class AvoidedNodeTests(PacketRig rig)
{
    [RootTheory]
    [InlineData(true)]
    [InlineData(false)]
    public void Syn_NodeStaysSilent_TriesItOnceInASecondAndForThreeSecondsAtMost(bool ipv4) => Observe(
        rig, syns => Reaches(syns, 0, 0, 0, 60, 500, 400, 0, 500, 450, 0, 1_200, 0, 0), ipv4)
        .Should().Be("yyy--y--y-yyy");

    [RootFact]
    public void Syn_NodeHasLeftOnlyOneClientUnanswered_GoesToIt() => Observe(rig, syns => Reaches(syns, 0, 200)).Should().Be("yy");

    [RootFact]
    public void Syn_SilentNodeAnswersAgain_GoesToIt() => Observe(rig, syns =>
    {
        string silent = Reaches(syns, 0, 0, 0, 60);
        syns.Pass(900);
        syns.Accept(syns.Begin(0));
        return silent + Reaches(syns, 0, 0);
    }).Should().Be("yyy-yy");

    [RootFact]
    public void Syn_NodeRefuses_TriesItTenTimesASecondUntilItAccepts() => Observe(rig, syns =>
    {
        syns.Accept(syns.Refuse(syns.Begin(0)));
        string refusing = Reaches(syns, 0, 60);
        syns.Pass(60);
        refusing += NodeOf(syns.Refuse(syns.Begin(0))) > 0 ? "y" : "-";
        refusing += Reaches(syns, 60);
        syns.Pass(60);
        syns.Accept(syns.Begin(0));
        return refusing + Reaches(syns, 0, 0);
    }).Should().Be("--y-yy");

    [RootTheory]
    [InlineData(true)]
    [InlineData(false)]
    public void Syn_NodeHasRefusedAnotherServiceOrPort_GoesToIt(bool isRange) => Observe(rig, syns =>
    {
        syns.Change(service => isRange ? service with { Flags = GaleServiceFlag.Range, TargetPort = new Be16(8_000) } : service);
        foreach (ParsedFrame? syn in (ParsedFrame?[])[syns.Begin(0), syns.Begin(0), syns.Begin(0)])
            syns.Accept(syns.Refuse(syn));
        syns.Change(service => isRange ? service : service with { ServiceId = 2 });
        return Reaches(syns, 60);
    }).Should().Be("y");

    [RootFact]
    public void Syn_RepeatedAtOnceAfterItHasAvoidedItsNode_StaysWithTheOther()
    {
        (ParsedFrame? first, ParsedFrame? again) = Observe(rig, syns =>
        {
            syns.Accept(syns.Refuse(syns.Begin(0)));
            IPEndPoint client = syns.ClientOf(0);
            ParsedFrame? first = syns.FromClient(client, Syn);
            syns.Pass(200);
            return (first, syns.FromClient(client, Syn));
        });

        NodeOf(first).Should().BePositive();
        (again?.Source, again?.Destination).Should().Be((first!.Source, first.Destination));
    }

    [RootTheory]
    [InlineData(1)]
    [InlineData(3)]
    public void Syn_AllNodesAreSilent_GoesToItsOwn(int nodes) => Observe(
        rig,
        syns =>
        {
            for (int client = 0; client < 3 * nodes; client++)
                syns.Begin(client % nodes);
            return Reaches(syns, 60, 100, 500);
        },
        nodes: nodes).Should().Be("yyy");

    [RootTheory]
    [InlineData(HashPolicy.Source, GaleServiceExtra.None)]
    [InlineData(HashPolicy.FiveTuple, GaleServiceExtra.Persistence)]
    public void Syn_OfAClientThatKeepsItsNode_GoesToItAlthoughItIsSilent(HashPolicy hash, GaleServiceExtra extras) => Observe(rig, syns =>
    {
        syns.Change(service => service with { Hash = hash, Extras = extras, FirstId = 1, Persistence = 600, ClientBits = 128 });
        for (int client = 0; client < 3; client++)
            syns.Begin(0, sourceOnly: true);
        syns.Pass(100);
        return NodeOf(syns.Begin(0, sourceOnly: true));
    }).Should().Be(0);

    [RootFact]
    public void Syn_NodeIsDistant_AvoidsItOnlyBeforeItsFirstAnswers() => Observe(rig, syns => AnswerLate(syns, 4)).Should().Be("--yy");

    /// <summary>The node ignores the forged SYNs, or resets them. These also take each turn in which it is tried again.</summary>
    [RootTheory]
    [InlineData(true)]
    [InlineData(false)]
    public void Syn_InAFloodThatMakesItsNodeLookDead_GoesToItAfterSomeSeconds(bool isReset) => Observe(rig, syns =>
    {
        string reached = "";
        for (int round = 0; round < 20; round++)
        {
            syns.Pass(950);
            ParsedFrame?[] forged = [syns.Begin(0), syns.Begin(0), syns.Begin(0)];
            foreach (ParsedFrame? syn in forged)
                _ = NodeOf(syn) == 0 ? syns.Answer(isReset ? syn : null, Rst) : syns.Accept(syn);
            syns.Pass(60);
            ParsedFrame? real = syns.Begin(0);
            syns.Accept(real);
            reached += NodeOf(real) == 0 ? "y" : "-";
        }

        return reached;
    }).Should().StartWith("-").And.EndWith(new string('y', 12));

    [RootFact]
    public void Syn_LongAfterItsNodeWasSlow_AvoidsItAgain() =>
        Observe(rig, syns => AnswerLate(syns, 4) + Reaches(syns, 35_000, 0, 0, 60)).Should().Be("--yyyyy-");

    [RootFact]
    public void UnansweredNodes_WhileTheNodeIsAvoided_NamesItAllTheTime() => Observe(rig, syns =>
    {
        NodeRow node = new(new NodeIndex(0), new Generation(1), "node-0", World.NodeFour(0), 0, NodeFlows.Keep);
        ForwardingTable table = new(default, [], [], [node]) { Digest = "" };
        Reaches(syns, 0, 0, 0, 100);
        return Enumerable.Range(0, 35).Select(_ =>
        {
            Reaches(syns, 70);
            uint nowMs = rig.Flows(halfOpen: true).Max(flow => flow.Flow.CreatedMs);
            return UnansweredNodes.Read(rig.SilenceMemory, table, TimeSpan.FromMilliseconds(150), nowMs).Length;
        }).ToArray();
    }).Should().OnlyContain(count => count == 1);

    /// <summary>Lets node 0 answer groups of SYNs after 100 ms. Returns <see cref="Reaches"/> for a client in between.</summary>
    private static string AnswerLate(SynRig syns, int groups) => string.Concat(Enumerable.Range(0, groups).Select(_ =>
    {
        ParsedFrame?[] waiting = [syns.Begin(0), syns.Begin(0), syns.Begin(0)];
        string reached = Reaches(syns, 60);
        syns.Pass(40);
        Array.ForEach(waiting, syn => syns.Accept(syn));
        syns.Pass(200);
        return reached;
    }));

    /// <summary>Lets a new client come after each pause. Returns "y" if node 0 gets it, and "-" if another one accepts it.</summary>
    private static string Reaches(SynRig syns, params int[] pausesMs) => string.Concat(pausesMs.Select(pause =>
    {
        syns.Pass(pause);
        ParsedFrame? syn = syns.Begin(0);
        if (NodeOf(syn) == 0)
            return 'y';
        return syns.Accept(syn) is null ? '?' : '-';
    }));
}

public sealed class AvoidedNodeTestsInXdp(PacketRig rig) : AvoidedNodeTests(rig), IClassFixture<PacketRig>;

public sealed class AvoidedNodeTestsInTc(TcPacketRig rig) : AvoidedNodeTests(rig), IClassFixture<TcPacketRig>;
