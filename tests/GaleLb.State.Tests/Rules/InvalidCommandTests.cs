using System.Net;
using GaleLb.State.Addresses;
using GaleLb.State.Blocks;
using GaleLb.State.Commands;
using GaleLb.State.Log;
using GaleLb.State.Nodes;
using GaleLb.State.Rules;
using GaleLb.State.Settings;

namespace GaleLb.State.Tests.Rules;

public sealed class InvalidCommandTests
{
    private static readonly ClientPrefix Noise = new(IPAddress.Parse("192.0.2.0"), 24);
    private static readonly IPAddress Public = IPAddress.Parse("203.0.113.1");

    private readonly Cluster _cluster = Cluster.Bootstrapped(null, Cluster.Service("web", 80, "203.0.113.1")).WithRoutable(2);

    [Fact]
    public void Apply_ValueOutOfRange_NamesTheFieldAndChangesNothing()
    {
        string tooLong = new('a', NameRules.TextMax + 1);
        AssignAddress assign = new(Public, LogIndex.Zero, new MemberId(1), AssignmentReason.First, new Term(1));
        LogIndex epoch = _cluster.Apply(assign).Index, seen = _cluster.Seen("node-1");
        (Command Command, string Field)[] cases =
        [
            (new BanNode("node-1", long.MaxValue, "", Force: true), "duration"),
            (new BanNode("node-1", null, tooLong, Force: true), "reason"),
            (new BlockClients(Noise, 0, ""), "duration"),
            (new BlockClients(Noise, long.MaxValue, ""), "duration"),
            (new BlockClients(Noise, null, tooLong), "reason"),
            (new RecordMemberCommand(tooLong, ""), "order"),
            (assign with { Epoch = epoch, To = MemberId.None }, "to"),
            (new MoveAddress(Public, MemberId.None), "to"),
            (new SetSourceAddresses(MemberId.None, []), "home"),
            (new NodeRegister("a b", LogIndex.Zero, Cluster.At("10.9.0.1"), Serving: true), "node"),
            (new NodeRegister("a", LogIndex.Zero, Cluster.At("10.9.0.1", weight: 1001), Serving: true), "weight"),
            (new NodeServiceHealth("node-1", seen, ["web", "web"]), "not_serving"),
            (new NodeDrainRequests("node-1", seen, ["web"], ["web", "web"]), "draining"),
            (new NodeDown("node-1", seen, DownReason.None), "reason"),
        ];
        ClusterState before = _cluster.State;

        cases.Select(c => _cluster.Apply(c.Command)).Select(answer => (answer.Outcome, answer.Field))
            .Should().Equal(cases.Select(c => (CommandOutcome.Invalid, c.Field)));

        (_cluster.State with { AppliedIndex = before.AppliedIndex }).Should().Be(before);
    }

    [Theory]
    [InlineData(null, CommandOutcome.Conflict)]
    [InlineData(1001L, CommandOutcome.Conflict)]
    [InlineData(1000L, CommandOutcome.Ok)]
    public void BlockExpired_AfterASecond_EndsOnlyABlockWithoutTimeLeft(long? duration, CommandOutcome outcome)
    {
        _cluster.Apply(new BlockExpired(Noise, LogIndex.Zero)).Outcome.Should().Be(CommandOutcome.NotFound);
        LogIndex index = _cluster.Apply(new BlockClients(Noise, duration, "")).Index;

        _cluster.Wait(1000).Apply(new BlockExpired(Noise, index)).Outcome.Should().Be(outcome);
    }

    [Fact]
    [Trait("Category", "Extended")]
    public void Block_WhenNoFurtherRangeFits_OnlyRenews()
    {
        ClientPrefix[] blocked = [.. Enumerable.Range(0, 65_536).Select(i => new ClientPrefix(new([10, 0, (byte)(i >> 8), (byte)i]), 32))];
        ClusterState full = _cluster.State with
        {
            Blocks = _cluster.State.Blocks.AddRange(blocked.Select(p => KeyValuePair.Create(p, new BlockRecord(p, null, "", default)))),
        };

        DryRun(full, new BlockClients(Noise, null, "")).Message.Should().Be("65536 ranges are blocked already");
        DryRun(full, new BlockClients(blocked[0], 1000, "")).IsOk.Should().BeTrue();
    }

    [Fact]
    public void Bootstrap_WithoutAnId_IsRefused() =>
        new Cluster().Apply(new Bootstrap(default, 42, _cluster.State.Baseline)).Field.Should().Be("cluster_id");

    [Fact]
    public void Bootstrap_InPart_AcceptsOnlyAValidCompletionAndNoRestore()
    {
        Cluster cluster = new();
        Bootstrap part = new(new ClusterId(7), 42, new(new(), []));
        cluster.Apply(new CommandEnvelope(part) { Origin = Bootstrap.PartialOrigin });
        cluster.Apply(part).Outcome.Should().Be(CommandOutcome.Conflict);
        cluster.Apply(new RaiseStateVersion(ClusterState.StateVersionMax));

        cluster.Apply(part with { ClusterId = new ClusterId(8) }).Outcome.Should().Be(CommandOutcome.Conflict);
        cluster.Apply(part with { Settings = new(new(), [Cluster.Service("web", 0)]) }).Field.Should().Be("services.web.port");
        cluster.Apply(RestoreState.Of(_cluster.State, force: true)).Message.Should().StartWith("the cluster is still being created");
        cluster.Apply(part).IsOk.Should().BeTrue();
    }

    [Fact]
    public void Stage_NodeWithTheNameOfOneThatSendsHeartbeats_IsRefused() =>
        _cluster.Apply(new StageSettings(_cluster.State.Baseline with { Nodes = [new("node-1", IPAddress.Loopback, 0, 100, [])] }))
            .Field.Should().Be("nodes.node-1.name");

    [Fact]
    public void Apply_EntryThatSkipsAnIndex_Throws() =>
        _cluster.Machine.Invoking(machine => machine.Apply(machine.AppliedIndex.Next().Next(), new Term(1), EntryKind.Empty, default))
            .Should().Throw<ArgumentException>().WithMessage("*does not follow the applied index*");

    [Fact]
    public void Apply_RefusalTooLongToStore_IsCutBetweenCharacters()
    {
        foreach (string start in new[] { "", "a" })
            _cluster.Apply(new UndrainNode(start + string.Concat(Enumerable.Repeat("😀", 1023)))).Message.Should().EndWith("😀…");
    }

    [Fact]
    public void Apply_DecisionWithAnInvalidNameOfAService_IsRefused()
    {
        LogIndex seen = _cluster.Seen("node-1");
        Command[] commands =
        [
            new NodeSpared("node-1", seen, ["a b"]), new NodeClosedPorts("node-1", seen, ["a b"]),
            new NodeSecondAddress("node-1", seen, IPAddress.Parse("fd00::1"), ["a b"]),
        ];

        commands.Select(command => _cluster.Apply(command).Outcome).Should().AllBeEquivalentTo(CommandOutcome.Invalid);
    }

    [Fact]
    public void Spare_NodeThatIsDown_CountsNoFurtherFailure()
    {
        _cluster.Down("node-1");

        _cluster.Apply(new NodeSpared("node-1", _cluster.Seen("node-1"), ["web"])).Outcome.Should().Be(CommandOutcome.Conflict);

        _cluster.Node("node-1").Fails.Should().Be(1);
    }

    [Fact]
    public void Batch_InABatch_IsRefusedAlone()
    {
        Batch batch = new([new Batch([new DrainNode("node-1", Force: true)]), new UndrainNode("node-2")]);

        DryRun(_cluster.State, batch).Items.Select(item => item.Outcome).Should().Equal(CommandOutcome.Invalid, CommandOutcome.Ok);
    }

    [Fact]
    public void Batch_IsRepeated_HasItsRefusalsWithoutTheirTexts()
    {
        CommandEnvelope batch = new(new Batch([new UndrainNode("node-1"), new UndrainNode("gone")])) { IdempotencyKey = "key" };
        CommandAnswer first = _cluster.Apply(batch);

        _cluster.Apply(batch).Items.Select(item => (item.Outcome, item.Message))
            .Should().Equal((CommandOutcome.Ok, first.Items[0].Message), (CommandOutcome.NotFound, ""));
    }

    [Fact]
    public void IfMatch_ResourceDoesNotExist_CreatesAndMovesNothing()
    {
        Command[] creating =
        [
            new DefineNode(new("new", IPAddress.Parse("10.0.9.9"), 0, 100, [])), new BlockClients(Noise, DurationMs: null, ""),
            new ChangeGroup("new", Overrides.None, LogIndex.Zero, 0, new ClusterSettings(new(), []), [], []),
            new ChangeClaims("new", LogIndex.Zero, 0, [], []),
        ];

        creating.Select(Outcome).Should().AllBeEquivalentTo(CommandOutcome.PreconditionFailed);
        Outcome(new MoveAddress(Public, new MemberId(1))).Should().Be(CommandOutcome.NotFound);

        CommandOutcome Outcome(Command command) => _cluster.Apply(new CommandEnvelope(command) { IfMatch = new LogIndex(1) }).Outcome;
    }

    [Fact]
    public void DrainMember_AtTheLimit_AllowsOnlyAnUndrain()
    {
        ClusterState full = _cluster.State with
        {
            DrainedMembers = [.. Enumerable.Range(1, SetMemberDrain.MembersMax).Select(n => new MemberId((ulong)n))],
        };

        DryRun(full, new SetMemberDrain(new MemberId(ulong.MaxValue), IsDrained: true)).Outcome.Should().Be(CommandOutcome.Conflict);
        DryRun(full, new SetMemberDrain(new MemberId(1), IsDrained: false)).IsOk.Should().BeTrue();
    }

    [Fact]
    public void Apply_PresentFileWithUnstageWhileNothingIsStaged_IsNoError() =>
        _cluster.Apply(new ApplySettings(_cluster.State.Baseline, [], Prune: false, Overrides.Unstage)).IsOk.Should().BeTrue();

    private static CommandAnswer DryRun(ClusterState state, Command command) =>
        CommandRules.Apply(state, state.AppliedIndex.Next(), new(command)).Answer;
}
