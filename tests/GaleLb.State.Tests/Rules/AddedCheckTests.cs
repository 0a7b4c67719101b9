using GaleLb.State.Commands;
using GaleLb.State.Forwarding;
using GaleLb.State.Services;
using GaleLb.State.Snapshots;

namespace GaleLb.State.Tests.Rules;

public sealed class AddedCheckTests
{
    private const uint Former = StateVersions.SafeDefaults - 1;

    private static readonly ServiceDefinition Log = Cluster.Service("log", 514) with { Protocol = Protocol.Udp };
    private static readonly ServiceCheck Role = new() { Type = CheckType.Http, Port = 8008, Path = "/primary" };
    private static readonly ServiceDefinition Db = Cluster.Service("db", 5432) with { HealthCheck = Role };

    [Theory]
    [InlineData(Former, 514, false)]
    [InlineData(StateVersions.SafeDefaults, 514, true)]
    [InlineData(StateVersions.SafeDefaults, 515, false)]
    public void CheckIn_UdpWithoutACheck_IsTheDefaultOnlyForOnePort(uint version, ushort lastPort, bool isChecked) =>
        (Log with { LastPort = lastPort }).CheckIn(version).Should().Be(isChecked ? ServiceCheck.DefaultUdp : null);

    [Fact]
    public void Raise_FromTheFormerRelease_NotesTheAddedChecksAndKeepsTheNodes()
    {
        Cluster cluster = Upgraded();

        ClusterState read = StateSnapshotCodec.Decode(StateSnapshotCodec.Encode(cluster.State));

        read.Services.Values.Where(service => service.HasAddedCheck(service.Definition)).Select(service => service.Name)
            .Should().Equal("db", "log");
        cluster.Shares("log").Should().HaveCount(2);
    }

    [Theory]
    [InlineData(Former, true)]
    [InlineData(StateVersions.SafeDefaults, false)]
    public void Restore_OfABackup_NotesTheChecksThatItsVersionLacked(uint version, bool isAdded)
    {
        Cluster cluster = Cluster.BootstrappedAt(StateVersions.SafeDefaults);

        cluster.Apply(RestoreState.Of(Cluster.BootstrappedAt(version, null, Log).State, force: true)).IsOk.Should().BeTrue();

        cluster.State.Services["log"].HasAddedCheck(Log).Should().Be(isAdded);
    }

    [Fact]
    public void Raise_OfANewCluster_NotesNothing() =>
        Cluster.BootstrappedAt(StateVersions.SafeDefaults, null, Log).State.Services["log"].AddedCheck.Should().BeNull();

    [Fact]
    public void HasAddedCheck_TheCheckChanges_HoldsWhileTypeAndPortStay()
    {
        ServiceRecord db = Upgraded().State.Services["db"];

        db.HasAddedCheck(Db with { HealthCheck = Role with { Path = "/leader", IntervalMs = 1000 } }).Should().BeTrue();
        db.HasAddedCheck(Db with { HealthCheck = Role with { Port = 8009 } }).Should().BeFalse();
    }

    [Fact]
    public void Replace_TheDefaultCheckOfUdpIsNamed_WaitsForItsResults()
    {
        Cluster cluster = Upgraded();

        cluster.Apply(new ReplaceService(Log with { HealthCheck = ServiceCheck.DefaultUdp })).IsOk.Should().BeTrue();

        cluster.State.Services["log"].Pending!.Former.Should().NotBeNull();
    }

    private static Cluster Upgraded()
    {
        Cluster cluster = Cluster.BootstrappedAt(Former);
        cluster.Apply(new AddService(Log)).IsOk.Should().BeTrue();
        cluster.Apply(new AddService(Db)).IsOk.Should().BeTrue();
        cluster.WithRoutable(2).Apply(new RaiseStateVersion(StateVersions.SafeDefaults)).IsOk.Should().BeTrue();
        return cluster;
    }
}
