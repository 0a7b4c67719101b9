using System.Net;
using GaleLb.Decisions.Preview;
using GaleLb.State.Commands;
using GaleLb.State.Log;
using GaleLb.State.Nodes;
using GaleLb.State.Services;
using GaleLb.State.Settings;
using GaleLb.State.Snapshots;

namespace GaleLb.State.Tests.Settings;

/// <summary>One edit has the same result, whichever way it takes to the cluster.</summary>
public sealed class OneEngineTests
{
    private static readonly MemberId Member = new(1);
    private static readonly ClusterSettings First = new(new NodeHealthSettings(), [Cluster.Web]) { Nodes = [Node(1), Node(2)] };

    private static readonly Dictionary<string, ClusterSettings> Edits = new()
    {
        ["another node"] = First with { Nodes = [Node(1), Node(3)] },
        ["a renamed service"] = First with { Services = [Cluster.Web with { Name = "www" }] },
        ["a target port"] = First with { Services = [Cluster.Web with { TargetPort = 81 }] },
        ["a health setting"] = First with { NodeHealth = new() { FlowGraceMs = 7 } },
        ["only new nodes"] = First with { Nodes = [Node(3)] },
        ["too few nodes"] = First with { NodeHealth = new() { MinRoutable = 2 }, Nodes = [Node(1)] },
        ["only backup nodes"] = First with { Services = [Cluster.Web with { BackupNodes = ["n-*"] }] },
        ["a service that takes the nodes"] = First with { Services = [Cluster.Web, Cluster.Service("db", 5432)] },
        ["a port that a command has taken"] = First with { Services = [Cluster.Web, Cluster.Shared("db", 25)] },
    };

    [Theory]
    [InlineData("another node", true)]
    [InlineData("a renamed service", true)]
    [InlineData("a target port", true)]
    [InlineData("a health setting", true)]
    [InlineData("only new nodes", false)]
    [InlineData("too few nodes", false)]
    [InlineData("only backup nodes", false)]
    [InlineData("a service that takes the nodes", false)]
    [InlineData("a port that a command has taken", false)]
    public void Edit_AppliedReloadedOrStaged_HasTheSameAnswerAndResult(string edit, bool isOk)
    {
        ClusterSettings next = Edits[edit];
        Cluster applied = Start(), reloaded = Start(), staged = Start();
        SettingsMerge merge = SettingsMerge.Of(SettingsMerge.EditsBetween(First, next), next, SettingsInEffect.Of(reloaded.State));

        CommandAnswer expected = applied.Apply(new ApplySettings(next, [], Prune: false, Overrides.None));
        CommandAnswer[] others = [reloaded.Apply(new ReloadSettings(next, [], Member, next, merge.Edited)), Stage(staged, new(next))];

        expected.IsOk.Should().Be(isOk, expected.Message);
        others.Select(answer => (answer.Outcome, answer.Field, answer.Message))
            .Should().AllBeEquivalentTo((expected.Outcome, expected.Field, expected.Message));
        new[] { Describe(reloaded), Describe(staged) }.Should().AllBe(Describe(applied));
    }

    [Fact]
    public void Stage_IgnoringGuards_AlsoSwitchesSoAfterASnapshot()
    {
        Cluster cluster = Start();
        LogIndex index = cluster.Apply(new StageSettings(Edits["only new nodes"]) { IgnoresGuards = true }).Index;

        StateSnapshotCodec.Decode(StateSnapshotCodec.Encode(cluster.State)).Staged!.IgnoresGuards.Should().BeTrue();
        cluster.Apply(new SwitchSettings(index)).IsOk.Should().BeTrue();
        cluster.State.Nodes.Keys.Should().Equal("n-3");
    }

    [Fact]
    public void Switch_AfterTheRemainingNodeHasLeft_IsRefusedAndStaysStaged()
    {
        Cluster cluster = Start();
        LogIndex index = cluster.Apply(new StageSettings(Edits["another node"])).Index;
        cluster.Apply(new DrainNode("n-1", Force: true));

        cluster.Apply(new SwitchSettings(index)).Field.Should().Be("ignore_guards");

        (cluster.State.Staged?.Index, cluster.State.Nodes.ContainsKey("n-2")).Should().Be((index, true));
    }

    [Fact]
    public void Switch_OneKeyChanged_KeepsWhatACommandHasSetInAnother()
    {
        Cluster cluster = Start();
        cluster.Apply(new ReplaceService(Cluster.Web with { Note = "by command" }));

        Stage(cluster, new(First with { Services = [Cluster.Web with { SlowStartMs = 5000 }] }));

        cluster.State.Services["web"].Definition.Should().Be(Cluster.Web with { Note = "by command", SlowStartMs = 5000 });
    }

    [Fact]
    public void Stage_BeforeVersion12_HasNoGuards() => Stage(Start(version: 11), new(Edits["only new nodes"])).IsOk.Should().BeTrue();

    [Fact]
    public void Preview_OfStaging_IsThatOfAnApply()
    {
        ClusterState state = Start().State;
        ClusterSettings next = Edits["another node"];

        CommandPreview.Of(state, new(new StageSettings(next))).Impacts.Select(impact => $"{impact}").Should().NotBeEmpty()
            .And.Equal(CommandPreview.Of(state, new(new ApplySettings(next, [], false, Overrides.None))).Impacts.Select(i => $"{i}"));
    }

    [Theory]
    [InlineData(true, "force")]
    [InlineData(false, "")]
    public void ReplaceService_OnlyBackupNodes_MeetsTheGuardUnlessForced(bool isGuarded, string field)
    {
        Cluster cluster = Start();

        CommandAnswer answer = cluster.Apply(new ReplaceService(Edits["only backup nodes"].Services[0]) { IsGuarded = isGuarded });

        (answer.Field, cluster.State.Services["web"].Definition.BackupNodes.IsEmpty).Should().Be((field, isGuarded));
    }

    private static NodeDefinition Node(int number) => new($"n-{number}", IPAddress.Parse($"10.0.0.{number}"), 0, 100, []);

    private static Cluster Start(uint version = ClusterState.StateVersionMax)
    {
        Cluster cluster = Cluster.BootstrappedAt(version);
        cluster.Apply(new ApplySettings(First, [], Prune: false, Overrides.None));
        foreach (NodeDefinition node in First.Nodes)
            cluster.Apply(new NodeRoutable(node.Name, cluster.Seen(node.Name))).IsOk.Should().BeTrue();
        cluster.Apply(new AddService(Cluster.Service("mail", 25) with { Nodes = new([new("mail-*")]) })).IsOk.Should().BeTrue();
        return cluster;
    }

    private static CommandAnswer Stage(Cluster cluster, StageSettings command) =>
        cluster.Apply(command) is var answer && answer.IsOk ? cluster.Apply(new SwitchSettings(answer.Index)) : answer;

    private static string Describe(Cluster cluster) => string.Join('\n',
    [
        SettingsDigest.Of(cluster.State.Baseline), SettingsDigest.Of(SettingsInEffect.Of(cluster.State)),
        .. cluster.State.Nodes.Values.Select(node => $"{node.Name} {node.State} {node.Place}"),
        .. cluster.State.Services.Values.Select(service => $"{service.Forwarded} {service.Input.Nodes}"),
        $"{cluster.State.Lingering.Count} removed nodes keep their connections",
    ]);
}
