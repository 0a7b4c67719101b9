using GaleLb.State.Commands;
using GaleLb.State.Nodes;
using GaleLb.State.Services;
using GaleLb.State.Settings;

namespace GaleLb.State.Tests.Services;

/// <summary>Nodes that get connections only while too few others can.</summary>
public sealed class BackupNodeTests
{
    private static readonly ServiceDefinition Web = Cluster.Web with { BackupNodes = ["page", "dr-*"] };
    private readonly Cluster _cluster = Cluster.Bootstrapped(new NodeHealthSettings { BlackListAfterFails = 1 });

    public BackupNodeTests()
    {
        _cluster.Apply(new ReplaceService(Web)).IsOk.Should().BeTrue();
        _cluster.Route("page", "10.0.0.1");
        _cluster.Route("dr-1", "10.0.0.2");
        _cluster.Route("a", "10.0.0.3");
        _cluster.Route("b", "10.0.0.4");
    }

    [Fact]
    public void Ring_OthersFailAndReturn_HasBackupNodesMeanwhile()
    {
        _cluster.Shares("web").Keys.Should().Equal("a", "b");

        _cluster.Down("a");
        _cluster.Shares("web").Keys.Should().Equal("b");
        _cluster.Down("b");
        _cluster.Shares("web").Keys.Should().Equal("dr-1", "page");
        _cluster.State.Services["web"].IsOnBackup.Should().BeTrue();

        _cluster.Apply(new NodeReturned("b", _cluster.Seen("b"))).IsOk.Should().BeTrue();
        _cluster.Apply(new NodeRoutable("b", _cluster.Seen("b"))).IsOk.Should().BeTrue();
        _cluster.Shares("web").Keys.Should().Equal("b");
    }

    [Fact]
    public void Ring_FewerThanMinNodes_HasAll()
    {
        _cluster.Apply(new ReplaceService(Web with { MinNodes = 2 })).IsOk.Should().BeTrue();
        _cluster.Shares("web").Keys.Should().Equal("a", "b");

        _cluster.Down("a");

        _cluster.Shares("web").Keys.Should().Equal("b", "dr-1", "page");
    }

    /// <summary>Otherwise, all web servers could be blacklisted behind a maintenance page.</summary>
    [Fact]
    public void Down_LastNodeBesideBackups_IsNotBlacklisted()
    {
        _cluster.Down("a");
        _cluster.Node("a").Phase.Should().Be(NodePhase.Blacklisted);

        _cluster.Down("b");

        _cluster.Node("b").Phase.Should().Be(NodePhase.Down);
        _cluster.Node("a").Phase.Should().Be(NodePhase.Down, "it may return at once");
    }

    [Fact]
    public void Drain_LastNodeBesideBackups_NeedsForce()
    {
        _cluster.Down("a");

        _cluster.Apply(new DrainNode("b", Force: false)).Outcome.Should().Be(CommandOutcome.Conflict);
        _cluster.Apply(new DrainNode("page", Force: false)).IsOk.Should().BeTrue("it has no connections");
        _cluster.Apply(new DrainNode("b", Force: true)).IsOk.Should().BeTrue();
        _cluster.Apply(new DrainNode("dr-1", Force: false)).Outcome.Should().Be(CommandOutcome.Conflict, "it is the last one of all");
    }

    [Fact]
    public void Drain_OneOfTwoBackupNodesInUse_NeedsNoForce()
    {
        _cluster.Down("a");
        _cluster.Down("b");

        _cluster.Apply(new DrainNode("page", Force: false)).IsOk.Should().BeTrue();

        _cluster.Shares("web").Keys.Should().Equal("dr-1");
    }

    [Theory]
    [InlineData("backup_nodes", 1, "page", "page")]
    [InlineData("backup_nodes", 1, "*")]
    [InlineData("backup_nodes", 1, "d*r")]
    [InlineData("backup_nodes", 1, "")]
    [InlineData("min_nodes", 0, "page")]
    [InlineData("min_nodes", 2)]
    public void Check_BadValue_NamesTheField(string field, int minNodes, params string[] backups) =>
        (Web with { BackupNodes = [.. backups], MinNodes = (ushort)minNodes }).Check()!.Value.Field.Should().Be(field);

    [Fact]
    public void List_SettingsWithoutBackupNodes_AreThoseOfEarlierReleases()
    {
        Keys(Web).Should().Contain("services.web.backup_nodes");
        Keys(Cluster.Web).Should().NotContain(key => key.EndsWith("_nodes", StringComparison.Ordinal));

        static IEnumerable<string> Keys(ServiceDefinition service) =>
            SettingsDigest.List(new ClusterSettings(new NodeHealthSettings(), [service])).Select(setting => setting.Key)
                .Where(key => key.StartsWith("services.", StringComparison.Ordinal));
    }

    [Fact]
    public void For_EarlierStateVersion_IsRefused() => Web.For(StateVersions.ProxyProtocol - 1).Should().BeNull();
}
