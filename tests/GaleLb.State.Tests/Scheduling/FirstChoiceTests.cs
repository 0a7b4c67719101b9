using System.Net;
using GaleLb.Decisions.Health;
using GaleLb.State.Commands;
using GaleLb.State.Keys;
using GaleLb.State.Nodes;
using GaleLb.State.Scheduling;
using GaleLb.State.Services;
using GaleLb.State.Settings;
using GaleLb.State.Tests.Health;
using GaleLb.State.Tests.Services;

namespace GaleLb.State.Tests.Scheduling;

/// <summary>The service "db" has the scheduler "first" and no node yet. The check of node "a" takes longer than that of "b".</summary>
public sealed class FirstChoiceTests
{
    private static readonly ServiceDefinition Db = Cluster.Service("db", 5432) with
    {
        Scheduler = Scheduler.First,
        Failback = false,
        Nodes = NodeListTests.List("a", "b"),
    };

    private HealthSimulation _simulation = new(health: null, Cluster.Web);

    /// <summary>Null while the check of "db" on node "a" runs.</summary>
    private bool? _passes;

    private IEnumerable<string> Choices =>
        _simulation.State.Events.Where(e => e.Cause.EndsWith(" gets the connections", StringComparison.Ordinal)).Select(e => e.Cause[..1]);

    [Theory]
    [InlineData(8, true, "b")]
    [InlineData(9, true, "a")]
    [InlineData(9, false, "b")]
    public void NewNodes_EarlierOnePassesAnotherServiceFirst_IsAwaited(uint version, bool passes, string expected)
    {
        _simulation = new HealthSimulation(version, health: null, Cluster.Web);
        Apply(Db, Node("a", 1), Node("b", 2));

        Finish(passes).Should().Equal(expected);
    }

    [Fact]
    public void NewNodes_BackupPassesFirst_GetsNothing()
    {
        Apply(Db with { BackupNodes = ["b"] }, Node("a", 1), Node("b", 2));

        Finish(passes: true).Should().Equal("a");
    }

    [Fact]
    public void RoutableNodes_GetTheNewServiceWithOneFile_AreAwaited()
    {
        Apply(Db, Node("a", 1, "web"), Node("b", 2, "web"));
        Run(1);

        Apply(Db, Node("a", 1, "db", "web"), Node("b", 2, "db", "web"));

        Finish(passes: true).Should().Equal("a");
    }

    [Fact]
    public void List_ReplacesAllNodes_AwaitsTheNewOnes()
    {
        NodeDefinition[] nodes = [Node("a", 1), Node("b", 2), Node("c", 3)];
        Apply(Db with { Nodes = NodeListTests.List("c") }, nodes);
        Run(1);

        Apply(Db, nodes);

        Finish(passes: true).Should().Equal("c", "a");
    }

    [Fact]
    public void NewNode_ServiceHasAWriter_ChangesNothing()
    {
        Apply(Db, Node("b", 2));
        Run(1);

        Apply(Db, Node("a", 1), Node("b", 2));

        _simulation.Ring("db").Should().Equal("b");
        Finish(passes: true).Should().Equal("b");
    }

    [Theory]
    [InlineData(25, "a")]
    [InlineData(31, "b")]
    public void OnlyCheck_IsSlow_IsAwaitedForAsLongAsItMayTake(int seconds, string expected)
    {
        Apply(Db with { HealthCheck = new ServiceCheck { TimeoutMs = 10_000 } }, Node("a", 1, "db"), Node("b", 2, "db"));

        Run(seconds);

        Finish(passes: true).Should().Equal(expected);
    }

    [Theory]
    [InlineData(3, "")]
    [InlineData(6, "b")]
    public void Source_HasGivenNoNodeYet_IsAwaitedForChecksTimeout(int seconds, string expected)
    {
        NodeSource source = NodeKeys.Source.Blank with { Name = "a", Location = "db1", IsHost = true };
        ClusterSettings file = new(new NodeHealthSettings(), [Db]) { Nodes = [Node("b", 2)], Sources = [source] };
        _simulation.Apply(new ApplySettings(file, [], Prune: false, Overrides.Force)).IsOk.Should().BeTrue();

        Run(seconds);

        string.Concat(Choices).Should().Be(expected);
    }

    private static NodeDefinition Node(string name, byte host, params string[] services) =>
        new(name, new IPAddress([10, 0, 0, host]), 0, 100, [.. services]);

    private void Apply(ServiceDefinition db, params NodeDefinition[] nodes)
    {
        ClusterSettings file = new(new NodeHealthSettings(), [db, Cluster.Web]) { Nodes = [.. nodes] };
        _simulation.Apply(new ApplySettings(file, [], Prune: false, Overrides.Force)).Message.Should().BeEmpty();
    }

    private IEnumerable<string> Finish(bool passes)
    {
        Run(2);
        _passes = passes;
        Run(1);
        return Choices;
    }

    /// <summary>Reports as a replica does: a check without a result fails, unless its service waits for it.</summary>
    private void Run(int seconds)
    {
        for (int step = 0; step < seconds * 10; step++)
        {
            ServiceRecord db = _simulation.State.Services["db"];
            foreach (NodeRecord node in _simulation.State.Nodes.Values)
            {
                bool? passes = node.Name == "a" && db.Includes(node) ? _passes : true;
                bool isAwaited = passes is null && db.Pending is not null;
                if (passes is null && node.Services is ["db"])
                    continue;
                bool fails = passes != true && !isAwaited;
                NodeDescription described = node.Definition!.Describe(node.Instance);
                Heartbeat result = new(node.Name, described, ServingStatus.Serving, fails ? ["db"] : [], "")
                {
                    IsCheck = true,
                    ChecksIndex = isAwaited ? db.CheckChange.Value - 1 : _simulation.State.FindChecksIndex().Value,
                };
                _simulation.Check.Observe(result, _simulation.Now, via: "lb");
            }

            _simulation.Run(0.1);
        }
    }
}
