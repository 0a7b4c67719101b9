using System.Net;
using GaleLb.State.Commands;
using GaleLb.State.Nodes;

namespace GaleLb.State.Tests.Health;

/// <summary>
/// Static nodes that only some replicas reach. A picture has a word for each node, with a letter for each replica: + passes, - no answer,
/// ~ first silence, x refused.
/// </summary>
public sealed class MinorityReachTests
{
    private const string Whole = "+++ +++ +++";

    private readonly CheckedNodes _nodes = new(ClusterState.StateVersionMax, nodes: 3);

    public MinorityReachTests()
    {
        foreach (NodeRecord node in Simulation.State.Nodes.Values)
        {
            IPAddress second = IPAddress.Parse($"fd00::{node.Name[1]}");
            Simulation.Apply(new DefineNode(node.Definition! with { SecondAddress = second })).IsOk.Should().BeTrue();
        }

        See(Whole, Whole, seconds: 2);
        Simulation.Proposed.Clear();
    }

    private HealthSimulation Simulation => _nodes.Simulation;

    private string AtFirst => string.Join(' ', Simulation.Ring("web"));

    private string AtSecond => string.Join(' ', Simulation.Ring("web").Where(name => Simulation.Record(name).SecondNotServing.IsEmpty));

    [Theory]
    [InlineData("+-- +-- +--", "+-- +-- +--")]
    [InlineData(Whole, "+-- +-- +--")]
    [InlineData("+-- +-- +--", Whole)]
    [InlineData("+-- -+- --+", "+-- -+- --+")]
    [InlineData(Whole, "+-- -+- --+")]
    public void Decide_NoNodeHasAMajority_NothingChanges(string first, string second)
    {
        See(first, second, seconds: 40);

        Simulation.Proposed.Should().BeEmpty();
    }

    [Fact]
    public void Decide_NodesLoseAndRegainTheirMajorityOneAfterTheOther_NothingChanges()
    {
        foreach (string picture in (string[])["+-- +++ +++", "+-- -+- +++", "+-- -+- --+", "+++ -+- --+", "+++ +++ --+", Whole])
            See(picture, picture, seconds: 1.5);

        Simulation.Proposed.Should().BeEmpty();
    }

    [Fact]
    public void Decide_OnlyReplicaThatReachesThemMissesOneCheck_NothingChanges()
    {
        See("+-- -+- --+", "+-- -+- --+");

        See("~-- -+- --+", "~-- -+- --+");

        Simulation.Proposed.Should().BeEmpty();
    }

    [Fact]
    public void Decide_AnotherNodeHasAMajority_ItLeavesAndReturnsWhenThatOneFails()
    {
        See("+-- ++- ++-", Whole);
        AtFirst.Should().Be("n1 n2 n3", "the third replica has no vote");

        See("+-- +++ +++", Whole);
        AtFirst.Should().Be("n2 n3");

        See("+-- xxx xxx", Whole, seconds: 20);
        AtFirst.Should().Be("n1");
        Simulation.Record("n1").Fails.Should().Be(1);
    }

    [Fact]
    public void Decide_AnotherSecondAddressHasAMajority_ItLeavesAndReturnsWhenThatOneFails()
    {
        See(Whole, "+-- ++- ---");
        (AtFirst, AtSecond).Should().Be(("n1 n2 n3", "n2"));

        See(Whole, "+-- --- ---");

        AtSecond.Should().Be("n1");
    }

    [Fact]
    public void Decide_NodeDiesBesideHealthyOnes_LeavesWithoutWaiting()
    {
        See("--~ +++ +++", Whole, seconds: 0.3);

        AtFirst.Should().Be("n2 n3");
    }

    [Theory]
    [InlineData("+xx +-- +--")]
    [InlineData("+x- ++- +-+")]
    [InlineData("xx+ --+ --+")]
    public void Decide_MajorityFailsWithAWrongAnswer_ItLeavesAtOnce(string picture)
    {
        See(Whole, picture, seconds: 0.3);
        AtSecond.Should().Be("n2 n3");

        See(picture, Whole, seconds: 0.3);
        AtFirst.Should().Be("n2 n3");
    }

    [Fact]
    public void Decide_NodeWithTheMajorityIsBanned_TheOthersReturn()
    {
        See("+-- +++ +++", Whole);

        Simulation.Apply(new BanNode("n2", DurationMs: 600_000, "", Force: true)).IsOk.Should().BeTrue();
        Simulation.Apply(new BanNode("n3", DurationMs: 600_000, "", Force: true)).IsOk.Should().BeTrue();
        _nodes.Run(10);

        AtFirst.Should().Be("n1");
    }

    [Fact]
    public void Decide_ResultsOfTheOnlyReplicaThatReachesThemAreMissing_TheyStayForAWhile()
    {
        _nodes.Replicas = ["lb-2", "lb-3"];

        See("+-- +-- +--", "+-- +-- +--", seconds: 25);
        Simulation.Proposed.Should().BeEmpty();

        _nodes.Run(10);
        Simulation.Proposed.OfType<NodeDown>().Should().NotBeEmpty();
    }

    [Fact]
    public void Decide_NewLeaderHearsThatReplicaLast_NothingChanges()
    {
        See("+-- +-- +--", "+-- +-- +--", seconds: 40);

        Simulation.Check.BecomeLeader(Simulation.State, Simulation.Now);
        _nodes.Replicas = ["lb-2", "lb-3"];
        _nodes.Run(1);

        Simulation.Proposed.Should().BeEmpty();
    }

    [Fact]
    public void Decide_AnotherNodeSendsHeartbeats_CountsAsReachedByAMajority()
    {
        Simulation.Apply(new ReplaceService(Cluster.Web with { Nodes = Cluster.AllNodes })).IsOk.Should().BeTrue();
        Simulation.Add("agent", "10.0.0.9");

        See("+-- -+- --+", Whole, seconds: 40);

        Simulation.Proposed.OfType<NodeDown>().Should().NotBeEmpty();
    }

    private void See(string first, string second, double seconds = 10)
    {
        _nodes.Finds = (replica, node, _) => Read(first, replica, node);
        _nodes.FindsAtSecond = (replica, node) => Read(second, replica, node);
        _nodes.Run(seconds);
    }

    private static Finding Read(string picture, string replica, string node) => picture.Split(' ')[node[^1] - '1'][replica[^1] - '1'] switch
    {
        '+' => Finding.Passes,
        '-' => Finding.NoAnswer,
        '~' => Finding.FirstSilence,
        _ => Finding.Refused,
    };
}
