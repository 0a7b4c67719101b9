using GaleLb.State.Commands;
using GaleLb.State.Services;
using GaleLb.State.Settings;
using GaleLb.State.Snapshots;

namespace GaleLb.State.Tests.Rules;

public sealed class MachineOnlyRulesTests
{
    private static readonly ServiceDefinition Web = Cluster.Service("web", 80), Db = Cluster.Service("db", 5432);

    [Theory]
    [InlineData(true, false, "db web")]
    [InlineData(true, true, "web")]
    [InlineData(false, false, "web")]
    public void Apply_FileThatLacksAService_RemovesItOnlyWithPrune(bool isMachineOnly, bool prunes, string remaining)
    {
        Cluster cluster = With(isMachineOnly, Web, Db);

        CommandAnswer answer = cluster.Apply(new ApplySettings(new(cluster.State.NodeHealth, [Web]), [], prunes, Overrides.Force));

        string.Join(' ', cluster.State.Services.Keys).Should().Be(remaining);
        answer.Message.Contains("the file lacks service 'db'", StringComparison.Ordinal).Should().Be(isMachineOnly && !prunes);
    }

    [Fact]
    public void Stage_IsRefused() =>
        With(isMachineOnly: true).Apply(new StageSettings(new(new(), [Web]))).Message.Should().Contain("use `galectl apply`");

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void Restore_TakesTheSettingsOfTheBackup_OnlyIfNoFileHasThem(bool isMachineOnly)
    {
        Cluster lost = With(isMachineOnly: true), fresh = With(isMachineOnly);
        ClusterSettings applied = new(lost.State.NodeHealth with { ChecksBeforeRouting = 9 }, [Db]);
        lost.Apply(new ApplySettings(applied, [], Prune: true, Overrides.Force)).IsOk.Should().BeTrue();

        fresh.Apply(RestoreState.Of(lost.State, force: true)).IsOk.Should().BeTrue();

        fresh.State.Baseline.IsSameAs(applied).Should().Be(isMachineOnly);
        (fresh.State.NodeHealth == applied.NodeHealth).Should().Be(isMachineOnly);
        StateSnapshotCodec.Decode(StateSnapshotCodec.Encode(fresh.State)).IsMachineOnly.Should().Be(isMachineOnly);
    }

    private static Cluster With(bool isMachineOnly, params ServiceDefinition[] services)
    {
        Cluster cluster = Cluster.BootstrappedAt(StateVersions.JoinTokens, health: null, services);
        cluster.Apply(new SetMachineOnly(isMachineOnly)).IsOk.Should().BeTrue();
        return cluster;
    }
}
