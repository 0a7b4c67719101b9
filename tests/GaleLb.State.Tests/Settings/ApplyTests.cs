using System.Net;
using GaleLb.State.Commands;
using GaleLb.State.Log;
using GaleLb.State.Nodes;
using GaleLb.State.Services;
using GaleLb.State.Settings;
using GaleLb.State.Snapshots;

namespace GaleLb.State.Tests.Settings;

public sealed class ApplyTests
{
    private static readonly ServiceDefinition Db = Cluster.Shared("db", 5432);
    private static readonly MemberId One = new(1), Two = new(2);
    private static readonly ClusterSettings First = new(new NodeHealthSettings(), [Cluster.Web]) { Nodes = [Node(1), Node(2)] };

    private readonly Cluster _cluster = Cluster.Bootstrapped();

    public ApplyTests()
    {
        Apply(First).IsOk.Should().BeTrue();
        foreach (NodeDefinition node in First.Nodes)
            _cluster.Apply(new NodeRoutable(node.Name, _cluster.Seen(node.Name))).IsOk.Should().BeTrue();
    }

    [Fact]
    public void Apply_AnotherFile_ChangesWhatDiffersWithOneEntry()
    {
        ClusterState before = _cluster.State;

        Apply(new(new NodeHealthSettings { FlowGraceMs = 7 }, [Cluster.Web, Db]) { Nodes = [Node(1), Node(3)] }).IsOk.Should().BeTrue();

        _cluster.State.Services.Keys.Should().Equal("db", "web");
        _cluster.State.Nodes.Keys.Should().Equal("n-1", "n-3");
        _cluster.State.NodeHealth.FlowGraceMs.Should().Be(7);
        _cluster.Node("n-1").Should().BeSameAs(before.Nodes["n-1"]);
        _cluster.State.Services["web"].LastChange.Should().Be(before.Services["web"].LastChange);
    }

    [Fact]
    public void Apply_TheSameFileInAnotherOrder_ChangesNothing()
    {
        ClusterState before = _cluster.State;

        Apply(First with { Nodes = [Node(2), Node(1)] }).Message.Should().Be("nothing to change");

        _cluster.State.Should().Be(before with { AppliedIndex = before.AppliedIndex.Next() });
    }

    [Theory]
    [InlineData(false, "db web", "agent n-1 n-2 n-9")]
    [InlineData(true, "web", "agent n-1 n-2")]
    public void Apply_AfterCommands_ResetsWhatTheFileNamesAndPrunesOnRequest(bool prune, string services, string nodes)
    {
        _cluster.Route("agent", "10.0.9.9", services: "db");
        Command[] commands =
        [
            new AddService(Db), new DefineNode(Node(9)), new ReplaceService(Cluster.Web with { SlowStartMs = 5000 }),
            new DefineNode(Node(2) with { Weight = 1 }), new DrainNode("n-1", Force: true), new BanNode("n-2", null, "", Force: true),
        ];
        commands.Select(_cluster.Apply).Should().OnlyContain(answer => answer.IsOk);

        Apply(First, prune).IsOk.Should().BeTrue();

        string.Join(' ', _cluster.State.Services.Keys).Should().Be(services);
        string.Join(' ', _cluster.State.Nodes.Keys).Should().Be(nodes);
        _cluster.State.Services["web"].Definition.Should().Be(Cluster.Web);
        (_cluster.Node("n-1").State, _cluster.Node("n-2").State, _cluster.Node("n-2").Weight)
            .Should().Be((NodeState.Draining, NodeState.Blacklisted, 100));
    }

    [Fact]
    public void Apply_TwoServicesSwapTheirPorts_Succeeds()
    {
        Apply(First with { Services = [Cluster.Web, Db] }).IsOk.Should().BeTrue();

        Apply(First with { Services = [Cluster.Service("web", 5432), Cluster.Service("db", 8080)] }).IsOk.Should().BeTrue();

        _cluster.State.Services["db"].Definition.Port.Should().Be(8080);
    }

    [Theory]
    [InlineData("last", "ignore_guards", "service 'web' would lose its last routable node*")]
    [InlineData("min", "ignore_guards", "min_routable is 2, and 1 nodes would remain*")]
    [InlineData("port", "services.mail.port", "service 'db' is already at self:5432/tcp")]
    [InlineData("agent", "nodes.n-7.address", "address 10.0.0.7 is held by node 'agent'")]
    [InlineData("twin", "nodes.n-9.port", "nodes 'a' and 'n-9' would both serve*")]
    public void Apply_Refused_ChangesNothing(string fault, string field, string message)
    {
        _cluster.Apply(new AddService(Db));
        _cluster.Apply(new DefineNode(Node(9)));
        _cluster.Apply(new NodeRegister("agent", LogIndex.Zero, Cluster.At("10.0.0.7", services: "db"), Serving: true));
        ClusterSettings file = First with { Services = [Cluster.Web, Cluster.Shared("new", 81)] };
        ClusterState before = _cluster.State;

        CommandAnswer answer = Apply(fault switch
        {
            "last" => file with { Nodes = [Node(3)] },
            "min" => file with { Nodes = [Node(1)], NodeHealth = new NodeHealthSettings { MinRoutable = 2 } },
            "port" => file with { Services = [.. file.Services, Cluster.Service("mail", 5432)] },
            "agent" => file with { Nodes = [.. file.Nodes, Node(7)] },
            _ => file with { Nodes = [.. file.Nodes, Node(9) with { Name = "a" }] },
        });

        answer.Field.Should().Be(field);
        answer.Message.Should().Match(message);
        _cluster.State.Should().Be(before with { AppliedIndex = before.AppliedIndex.Next() });
    }

    [Fact]
    public void Apply_WithForce_RemovesTheLastNodes()
    {
        Apply(First with { Nodes = [] }, force: true).IsOk.Should().BeTrue();

        _cluster.State.Nodes.Should().BeEmpty();
    }

    public static TheoryData<Overrides> AllOverrides => [.. Enumerable.Range(0, 16).Select(bits => (Overrides)bits)];

    [Theory]
    [MemberData(nameof(AllOverrides))]
    public void Apply_WithSomeOverrides_LeavesOutOnlyThosePrecautions(Overrides overrides)
    {
        CommandAnswer Put(ClusterSettings file) => _cluster.Apply(new ApplySettings(file, [], Prune: false, overrides));

        Put(First with { Nodes = [Node(1)] }).IsOk.Should().BeTrue();
        _cluster.State.Lingering.Should().HaveCount(overrides.HasFlag(Overrides.EndConnections) ? 0 : 1);

        Put(First with { Nodes = [] }).Field.Should().Be(overrides.HasFlag(Overrides.IgnoreGuards) ? "" : "ignore_guards");

        _cluster.Apply(new StageSettings(First with { Services = [Cluster.Web, Db] })).IsOk.Should().BeTrue();
        Put(First).Field.Should().Be(overrides.HasFlag(Overrides.Unstage) ? "" : "unstage");
    }

    [Fact]
    public void Apply_UnchangedFileWithUnstageWhileNothingIsStaged_Succeeds() =>
        _cluster.Apply(new ApplySettings(First, [], Prune: false, Overrides.Unstage)).IsOk.Should().BeTrue();

    [Theory]
    [MemberData(nameof(AllOverrides))]
    public void Encode_SomeOverrides_NeedsStateVersion9(Overrides overrides)
    {
        ApplySettings command = new(First, [], Prune: false, overrides);
        byte[] bytes = CommandCodec.Encode(new CommandEnvelope(command), 9);
        bool isBoolean = overrides is Overrides.None or Overrides.Force;

        ((ApplySettings)CommandCodec.Decode(bytes, 9).Command).Overrides.Should().Be(overrides);
        (bytes[^1] <= 1, CommandCodec.FindLaterKey(command, 8) is null).Should().Be((isBoolean, isBoolean));
        (Record.Exception(() => CommandCodec.Decode(bytes, 8)) is null).Should().Be(isBoolean);
        Assert.Throws<InvalidDataException>(() => CommandCodec.Decode([.. bytes[..^1], 16], 9));
    }

    [Fact]
    public void Apply_ASource_KeepsItsNodesUntilItIsRemoved()
    {
        NodeSource source = new("db", "/nodes", [], 0, 100, ["web"]);
        Apply(First with { Sources = [source] });
        NodeSource stored = _cluster.State.Baseline.Sources[0];
        _cluster.Apply(new DefineNode(source.Define(IPAddress.Parse("10.0.0.50"), 0, 100))).IsOk.Should().BeTrue();

        Apply(First with { Sources = [source], Services = [Cluster.Web, Db] }, prune: true).IsOk.Should().BeTrue();
        _cluster.State.Nodes.Should().ContainKey("db-10.0.0.50");
        _cluster.State.Baseline.Sources[0].Should().BeSameAs(stored);

        Apply(First).IsOk.Should().BeTrue();
        _cluster.State.Nodes.Keys.Should().Equal("n-1", "n-2");
    }

    [Fact]
    public void Apply_TwoWithTheSameIfMatch_LetsOneWin()
    {
        LogIndex tag = _cluster.State.SettingsLastChange;

        new[] { Node(3), Node(4) }
            .Select(node => new ApplySettings(First with { Nodes = [.. First.Nodes, node] }, [], Prune: false, Overrides.None))
            .Select(command => _cluster.Apply(new CommandEnvelope(command) { IfMatch = tag }).Outcome)
            .Should().Equal(CommandOutcome.Ok, CommandOutcome.PreconditionFailed);
    }

    [Fact]
    public void Apply_RepeatedThroughAReplicaThatKnowsOtherDigests_GetsTheFirstAnswer()
    {
        ApplySettings command = new(First with { Services = [Cluster.Web, Db] }, [new(One, "a")], Prune: false, Overrides.None);
        CommandAnswer first = _cluster.Apply(new CommandEnvelope(command) { IdempotencyKey = "k" });

        _cluster.Apply(new CommandEnvelope(command with { Members = [new(One, "")] }) { IdempotencyKey = "k" })
            .Should().Match<CommandAnswer>(again => again.IsOk && again.Index == first.Index);
    }

    [Fact]
    public void Apply_WhileOtherSettingsAreStaged_NeedsForce()
    {
        _cluster.Apply(new StageSettings(First with { Services = [Db] })).IsOk.Should().BeTrue();
        ClusterSettings next = First with { Services = [Cluster.Web, Db] };

        Apply(next).Message.Should().Contain("galectl config unstage");
        Apply(next, force: true).IsOk.Should().BeTrue();

        _cluster.State.Staged.Should().BeNull();
    }

    [Fact]
    public void Apply_ManyTimes_KeepsTheFilesOfTheMembersAlsoInASnapshot()
    {
        _cluster.Apply(
            new ApplySettings(First with { Services = [Cluster.Web, Db] }, [new(One, "a"), new(Two, "")], false, Overrides.None));
        _cluster.Apply(new ApplySettings(First with { Nodes = [Node(1)] }, [new(One, ""), new(Two, "")], false, Overrides.None));
        byte[] bytes = StateSnapshotCodec.Encode(_cluster.State);

        ClusterState read = StateSnapshotCodec.Decode(bytes);

        read.MemberFiles.Values.Select(file => (file.Member, file.Running, file.Taken.IsSameAs(First)))
            .Should().Equal((One, "a", true), (Two, "", true));
        StateSnapshotCodec.Encode(read).Should().Equal(bytes);
    }

    [Fact]
    public void Switch_ToStagedSettings_ForgetsTheFormerFiles()
    {
        _cluster.Apply(new ApplySettings(First with { Services = [Cluster.Web, Db] }, [new(One, "a")], false, Overrides.None));

        _cluster.Apply(new SwitchSettings(_cluster.Apply(new StageSettings(First)).Index)).IsOk.Should().BeTrue();

        _cluster.State.MemberFiles.Should().BeEmpty();
        _cluster.State.Services.Keys.Should().Equal("web");
    }

    [Fact]
    public void Apply_AtVersion6_IsUnreadableAsForThatRelease() =>
        Cluster.BootstrappedAt(6).Apply(new ApplySettings(First, [], false, Overrides.None)).Message.Should().Contain("70");

    private static NodeDefinition Node(int number) => new($"n-{number}", IPAddress.Parse($"10.0.0.{number}"), 0, 100, []);

    private CommandAnswer Apply(ClusterSettings file, bool prune = false, bool force = false) =>
        _cluster.Apply(new ApplySettings(file, [], prune, force ? Overrides.Force : Overrides.None));
}
