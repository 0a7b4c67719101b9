using System.Collections.Immutable;
using System.Net;
using GaleLb.Decisions.Health;
using GaleLb.State.Commands;
using GaleLb.State.Log;
using GaleLb.State.Nodes;
using GaleLb.State.Rules;
using GaleLb.State.Services;
using GaleLb.State.Settings;
using GaleLb.State.Snapshots;
using GaleLb.State.Tests.Health;

namespace GaleLb.State.Tests.Rules;

/// <summary>Commands go straight to the rules here, so that large states share their lists and take little memory.</summary>
[Trait("Category", "Extended")]
public sealed class SizeRulesTests
{
    private const uint Released = 7;

    /// <summary>So many services with the longest list of nodes fit into the limit of an owner.</summary>
    private const int LargeServicesMax = 63;

    private static readonly ImmutableArray<string> LongNames =
        [.. Enumerable.Range(0, NodeList.ItemsMax).Select(i => $"{i:d4}".PadRight(NameRules.NodeNameMax, 'n'))];

    private static readonly NodeList LongList = new([.. LongNames.Select(name => new ListedNode(name))]);
    private static readonly ImmutableArray<string> ManyServices = LongNames[..NodeDescription.ServicesMax];

    /// <summary>A state of the last release with more nodes of the largest size than the limit allows.</summary>
    private static readonly Lazy<ClusterState> Crowded = new(() =>
    {
        ClusterState state = Cluster.BootstrappedAt(Released).State;
        for (int i = 0; state.Size.TotalBytes <= StateSize.TotalBytesMax; i++)
            state = CommandRules.Apply(state, state.AppliedIndex.Next(), new(Register(i, ManyServices))).State;
        return state;
    });

    private ClusterState _state = Cluster.Bootstrapped().State;

    [Theory]
    [InlineData("")]
    [InlineData("shop")]
    public void Owner_GrowsBeyondItsLimit_IsRefusedAndOthersGoOn(string owner)
    {
        Apply(Define(owner, 0, LargeServicesMax)).IsOk.Should().BeTrue();
        ClusterState before = _state;

        CommandAnswer answer = Apply(Define(owner, 0, LargeServicesMax + 1));

        answer.Outcome.Should().Be(CommandOutcome.Conflict);
        answer.Message.Should().Contain(owner.Length == 0 ? "outside of groups" : "of group 'shop'").And.Contain("at most 16777216");
        (_state with { AppliedIndex = before.AppliedIndex }).Should().Be(before);
        Apply(Define("other", 100, 1)).IsOk.Should().BeTrue();
    }

    [Theory]
    [InlineData("")]
    [InlineData("shop")]
    public void Owner_AtItsLimit_RefusesEachRequestForMore(string owner)
    {
        _state = Cluster.BootstrappedAt(Released).State;
        NodeSource source = new("db", "db.example", [new IPEndPoint(IPAddress.Parse("10.0.0.53"), 53)], 0, 100, []);
        ServiceDefinition last = Large(LargeServicesMax);
        Apply(Define(owner, 0, LargeServicesMax + 1, Node("small"), source)).IsOk.Should().BeTrue();
        Apply(new RaiseStateVersion(ClusterState.StateVersionMax));
        DefineNode found = new(source.Define(IPAddress.Parse("10.2.0.2"), 0, 100));

        Apply(new ReplaceService(last with { SlowStartMs = 1000 })).Message.Should().Contain("could not be applied");
        Apply(new DefineNode(Node("small") with { Services = ["s1"] })).Message.Should().Contain("could not be applied");
        Apply(Define(owner, 0, LargeServicesMax + 1, Node("small"), source with { Services = ["s1"] })).Message
            .Should().Contain("could not be applied");
        Apply(new ChangeSourceNode(owner, "db", _state.LastChangeOfOwner(owner), IsAtMember: false, found)).Message
            .Should().Contain("could not be applied");
        Apply(new AddService(Cluster.Service("further", 90))).IsOk.Should().Be(owner.Length > 0);
        Apply(Register(1, [])).IsOk.Should().BeTrue("a node that registers itself is in no export");
    }

    [Fact]
    public void Owner_LargerInARelease_OpensRestoresChangesAndShrinks()
    {
        _state = Cluster.BootstrappedAt(Released).State;
        Apply(Define("shop", 0, LargeServicesMax + 3)).IsOk.Should().BeTrue();
        ClusterState saved = StateSnapshotCodec.Decode(StateSnapshotCodec.Encode(_state));
        _state = Cluster.Bootstrapped().State;

        Apply(RestoreState.Of(saved, force: true)).IsOk.Should().BeTrue();

        StateSize.OfOwner(_state, "shop").Should().BeGreaterThan(StateSize.OwnerBytesMax).And.Be(StateSize.OfOwner(saved, "shop"));
        Apply(new ReplaceService(Large(0) with { Port = 81, TargetPort = 81, LastPort = 81 })).IsOk.Should().BeTrue();
        Apply(Define("shop", 0, LargeServicesMax + 2)).IsOk.Should().BeTrue();
        Apply(Define("shop", 0, LargeServicesMax + 3)).IsOk.Should().BeFalse();
        Apply(new RemoveGroup("shop", Force: true)).IsOk.Should().BeTrue();
        StateSize.OfOwner(_state, "shop").Should().Be(0);
    }

    [Fact]
    public void Cluster_LargerInARelease_RunsAndShrinksButDoesNotGrow()
    {
        _state = Crowded.Value;
        Apply(new RaiseStateVersion(ClusterState.StateVersionMax));

        Apply(Register(9000, [])).Message.Should().Contain("maximum for a backup");
        Apply(new AddService(Cluster.Service("further", 90))).Message.Should().Contain("maximum for a backup");
        Apply(new Batch([Register(9000, [])])).Items.Single().IsOk.Should().BeFalse();
        Apply(Register(0, ManyServices) with { Seen = _state.Nodes["n0"].LastChange }).IsOk.Should().BeTrue();
        Apply(new NodeDown("n0", _state.Nodes["n0"].LastChange, DownReason.Timeout)).IsOk.Should().BeTrue();
        Apply(new RemoveNode("n1", Force: true)).IsOk.Should().BeTrue();
        Apply(Register(9000, [])).IsOk.Should().BeTrue();
    }

    [Theory]
    [InlineData(Released, false)]
    [InlineData(ClusterState.StateVersionMax, true)]
    public void Heartbeat_OfANewNodeInAFullCluster_IsAnsweredWithTheReason(uint version, bool isRefused)
    {
        ClusterState state = Crowded.Value with { StateVersion = version };
        SimulatedNode node = new("late", 1, IPAddress.Parse("10.1.0.1"));
        NodeHealthEvaluator leader = new();
        leader.BecomeLeader(state, TimeSpan.Zero);

        leader.Observe(node.Heartbeat(), TimeSpan.Zero);
        ImmutableArray<Command> proposed = leader.Decide(state, state.LogTime, TimeSpan.Zero);

        proposed.OfType<NodeRegister>().Should().HaveCount(isRefused ? 0 : 1);
        $"{leader.Verdict("late", 1, TimeSpan.Zero)}".Contains("for a backup", StringComparison.Ordinal).Should().Be(isRefused);
    }

    [Theory]
    [InlineData(Released, 100)]
    [InlineData(ClusterState.StateVersionMax, ClusterState.AnswerItemsMax)]
    public void Answer_WithManyRefusals_IsRepeatedWithTheFirstOnes(uint version, int repeated)
    {
        _state = Cluster.BootstrappedAt(version).State;
        Batch refused = new([.. Enumerable.Repeat(new UnbanNode("none"), 100)]);

        Apply(refused, "key").Items.Should().HaveCount(100);
        Apply(refused, "key").Items.Should().HaveCount(repeated);
    }

    [Theory]
    [InlineData(25, null)]
    [InlineData(73, "at most 18874368.")]
    public void Entry_OfMegabytes_FitsUpToTheLimit(int services, string? excess)
    {
        string? found = EntrySize.FindExcess(Define("", 0, services));

        if (excess is null)
            found.Should().BeNull();
        else
            found.Should().Contain(excess);
    }

    private static ServiceDefinition Large(int i) => Cluster.Service($"s{i}", (ushort)(1000 + i)) with { Nodes = LongList };

    private static NodeDefinition Node(string name) => new(name, IPAddress.Parse("10.2.0.1"), 0, 100, []);

    private static NodeRegister Register(int i, ImmutableArray<string> services) =>
        new($"n{i}", LogIndex.Zero, Cluster.At($"10.0.{i / 250}.{(i % 250) + 1}") with { Services = services }, Serving: true);

    /// <summary>Returns the request that gives an owner large services.</summary>
    private Command Define(string owner, int first, int services, NodeDefinition? node = null, NodeSource? source = null)
    {
        ClusterSettings settings = new(new NodeHealthSettings(), [.. Enumerable.Range(first, services).Select(Large)])
        {
            Nodes = node is null ? [] : [node],
            Sources = source is null ? [] : [source],
        };
        return owner.Length == 0
            ? new ApplySettings(settings, [], Prune: false, Overrides.Force)
            : ChangeGroup.To(settings, new HashSet<string>(StringComparer.Ordinal), _state, owner, request: 0, Overrides.Force);
    }

    private CommandAnswer Apply(Command command, string? key = null)
    {
        (_state, CommandAnswer answer) = CommandRules.Apply(_state, _state.AppliedIndex.Next(), new(command) { IdempotencyKey = key });
        return answer;
    }
}
