using GaleLb.State.Commands;
using GaleLb.State.Settings;
using GaleLb.State.Snapshots;
using GaleLb.State.Tests.Pools;

namespace GaleLb.State.Tests.Rules;

public sealed class BindingRulesTests
{
    private readonly PoolCluster _pools = new();

    public BindingRulesTests() => Apply(new BindGroup("prod", "first", "")).Should().Be(CommandOutcome.Ok);

    [Fact]
    public void Bind_CommandsOfTheFormerControllerAreUnderWay_MakesThemStale()
    {
        Command claims = _pools.Plan("prod", "web").Command;
        Command change = ChangeGroup.To(
            new(new NodeHealthSettings(), [Cluster.Service("shop", 99)]), new HashSet<string>(), _pools.State, "prod", 0, Overrides.Force);

        Apply(new BindGroup("prod", "second", "first")).Should().Be(CommandOutcome.Ok);

        new[] { claims, change, new BindGroup("prod", "third", "first") }.Select(Apply)
            .Should().AllBeEquivalentTo(CommandOutcome.PreconditionFailed);
    }

    [Fact]
    public void Bind_Again_KeepsTheETags()
    {
        GroupRecord before = _pools.State.Groups["prod"];

        Apply(new BindGroup("prod", "first", "")).Should().Be(CommandOutcome.Ok);

        _pools.State.Groups["prod"].Should().Be(before);
    }

    [Theory]
    [InlineData("a.b", "first", "name")]
    [InlineData("test", "", "controller")]
    [InlineData("test", "a b", "controller")]
    public void Bind_WrongText_IsRefused(string group, string controller, string field) =>
        _pools.Cluster.Apply(new BindGroup(group, controller, "")).Field.Should().Be(field);

    [Fact]
    public void Binding_ChangesAndARestore_StaysUntilTheGroupIsRemoved()
    {
        _pools.Claim("prod", "web");
        _pools.Put("prod", Cluster.Service("shop", 99)).IsOk.Should().BeTrue();
        ClusterState saved = StateSnapshotCodec.Decode(StateSnapshotCodec.Encode(_pools.State));
        Apply(new RemoveGroup("prod", Force: true));
        _pools.State.Bindings.Should().BeEmpty();
        Apply(new BindGroup("test", "second", ""));

        Apply(RestoreState.Of(saved, force: true)).Should().Be(CommandOutcome.Ok);

        _pools.State.Bindings.Values.Should().Equal(new GroupBinding("prod", "first"));
    }

    [Fact]
    public void Bind_AtTheLimitOfGroups_OnlyChangesExistingOnes()
    {
        Apply(new Batch([.. Enumerable.Range(1, GroupRecord.GroupsMax - 1).Select(n => new BindGroup($"g{n}", "first", ""))]));

        Apply(new BindGroup("further", "first", "")).Should().Be(CommandOutcome.Conflict);
        Apply(new BindGroup("prod", "a.b_c-d:e/f", "first")).Should().Be(CommandOutcome.Ok);
    }

    [Fact]
    public void CheckController_TooLong_IsRefused() =>
        GroupBinding.CheckController(new string('a', GroupBinding.ControllerLengthMax + 1)).Should().NotBeNull();

    private CommandOutcome Apply(Command command) => _pools.Cluster.Apply(command).Outcome;
}
