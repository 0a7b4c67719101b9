using GaleLb.LoadBalancer.Cluster;
using GaleLb.LoadBalancer.Local;
using GaleLb.LoadBalancer.Peers;
using GaleLb.LoadBalancer.Tests.Support;
using GaleLb.Rpc.V1;
using GaleLb.State;
using GaleLb.State.Commands;
using GaleLb.State.Log;

namespace GaleLb.LoadBalancer.Tests.Cluster;

public sealed class StateVersionKeeperTests : IAsyncDisposable
{
    private const uint Floor = ClusterState.StateVersionFloor;

    private readonly string _directory = Directory.CreateTempSubdirectory("galelb-hold-").FullName;
    private readonly NodeSide _side = new();

    public StateVersionKeeperTests() => _side.Replica.Apply(new RaiseStateVersion(Floor)).IsOk.Should().BeTrue();

    private StateVersionKeeper Keeper => _side.Versions;

    private string HoldFile => Path.Combine(_directory, StateVersionHold.FileName);

    public ValueTask DisposeAsync()
    {
        Directory.Delete(_directory, recursive: true);
        return _side.DisposeAsync();
    }

    [Fact]
    public async Task Hold_UntilItIsReleased_KeepsTheVersionAndIsSavedAndReported()
    {
        Keeper.Load(_directory, _side.Store.AppliedIndex);
        LogIndex held = _side.Replica.Apply(StateVersionHold.Command(isHeld: true)).Index;

        await _side.RoundAsync();
        await Keeper.RunOnceAsync(CancellationToken.None);

        _side.State.StateVersion.Should().Be(Floor);
        StateVersionHold.Read(_directory, LogIndex.Zero).Should().Be(new StateVersionHold(held, IsHeld: true));
        StateVersionHold.Of(_side.Network.OwnIntroduction(to: "")).Should().Be(new StateVersionHold(held, IsHeld: true));
        Keeper.Warnings.Should().ContainSingle().Which.Should().Contain($"pinned at state version {Floor}")
            .And.EndWith(StateVersions.FeaturesAfter(Floor).Last());

        _side.Replica.Apply(StateVersionHold.Command(isHeld: false));
        await _side.RoundAsync();

        _side.State.StateVersion.Should().Be(ClusterState.StateVersionMax);
        Keeper.Warnings.Should().BeEmpty();
    }

    [Theory]
    [InlineData("hold 1\n", true)]
    [InlineData("release 1\n", false)]
    [InlineData("", true)]
    [InlineData("rel\0\0", true)]
    public async Task Load_FileWithoutAnEventInTheLog_Decides(string content, bool isHeld)
    {
        await File.WriteAllTextAsync(HoldFile, content);

        Keeper.Load(_directory, _side.Store.AppliedIndex);
        await _side.RoundAsync();

        _side.State.StateVersion.Should().Be(isHeld ? Floor : ClusterState.StateVersionMax);
    }

    [Fact]
    public void Read_EmptyFileOfANewReplica_HoldsNothing()
    {
        File.WriteAllText(HoldFile, "");

        StateVersionHold.Read(_directory, LogIndex.Zero).IsHeld.Should().BeFalse();
    }

    [Theory]
    [InlineData(0xC1, 100, true)]
    [InlineData(0xC1, 1, false)]
    [InlineData(0xC2, 100, false)]
    public void Current_HoldThatAnotherReplicaReports_CountsIfItIsLaterAndOfThisCluster(uint cluster, uint index, bool isHeld)
    {
        _side.Replica.Apply(StateVersionHold.Command(isHeld: false));

        Meet(new Introduction { ClusterId = cluster, HoldsStateVersion = true, HoldIndex = index });

        Keeper.Current.IsHeld.Should().Be(isHeld);
    }

    [Fact]
    public async Task Current_ReplicaWithoutACluster_AdoptsNoHold()
    {
        await using NodeSide side = new(founded: false);

        side.Meet(new Introduction { Address = "10.98.2.2:9090", ClusterId = 0xC2, HoldsStateVersion = true, HoldIndex = 100 });

        side.Versions.Current.IsHeld.Should().BeFalse();
        side.Versions.Warnings.Should().BeEmpty();
    }

    [Fact]
    public void Warnings_ReplicaOfAnEarlierRelease_NameTheHold()
    {
        Meet(new Introduction { ClusterId = 0xC1, StateVersionMax = Floor });

        Keeper.Warnings.Should().ContainSingle().Which.Should().Contain("10.98.2.2:9090 is upgraded").And.Contain("galectl cluster hold");
    }

    [Theory]
    [InlineData(Floor, ClusterState.StateVersionMax, null)]
    [InlineData(Floor, Floor, "its file differs")]
    [InlineData(ClusterState.StateVersionMax, Floor, null)]
    public void Warnings_NoReplicaDelaysTheVersion_AreEmpty(uint version, uint theirs, string? refusal)
    {
        _side.Replica.Apply(new RaiseStateVersion(version));
        Meet(new Introduction { StateVersionMax = theirs });
        _side.Directory.Update("10.98.2.2:9090", record => record with { Refusal = refusal });

        Keeper.Warnings.Should().BeEmpty();
    }

    [Theory]
    [InlineData(0, null, true)]
    [InlineData(0, "its file differs", false)]
    [InlineData(0xC1, "its file differs", true)]
    public void Current_HoldOfARefusedReplica_CountsOnlyIfItNamesThisCluster(uint cluster, string? refusal, bool isHeld)
    {
        Meet(new Introduction { ClusterId = cluster, HoldsStateVersion = true, HoldIndex = 100 });
        _side.Directory.Update("10.98.2.2:9090", record => record with { Refusal = refusal });

        Keeper.Current.IsHeld.Should().Be(isHeld);
    }

    [Fact]
    public async Task Round_DirectoryTakesNoWrites_LogsOnceAndSavesTheHoldLater()
    {
        ToldLogger<StateVersionKeeper> log = new();
        await using StateVersionKeeper keeper = new(_side.Store, _side.Directory, _side.Cluster.PeerHandshake, _side.Time, log);
        keeper.Load(_directory, _side.Store.AppliedIndex);
        await keeper.RunOnceAsync(CancellationToken.None);
        File.Exists(HoldFile).Should().BeFalse("nothing was decided");
        Directory.Delete(_directory);
        _side.Apply(StateVersionHold.Command(isHeld: true));

        await keeper.RunOnceAsync(CancellationToken.None);
        await keeper.RunOnceAsync(CancellationToken.None);
        Directory.CreateDirectory(_directory);
        await keeper.RunOnceAsync(CancellationToken.None);

        log.Lines.Should().ContainSingle().Which.Should().Contain("cannot be saved");
        StateVersionHold.Read(_directory, LogIndex.Zero).IsHeld.Should().BeTrue();
    }

    [Fact]
    public void Load_EmptyFile_OverridesAReleaseAtTheEndOfTheLogAndGetsItsIndex()
    {
        _side.Apply(StateVersionHold.Command(isHeld: false));
        File.WriteAllText(HoldFile, "");

        Keeper.Load(_directory, _side.Store.AppliedIndex);

        Keeper.Current.IsHeld.Should().BeTrue();
        File.ReadAllText(HoldFile).Should().Be($"hold {_side.Store.AppliedIndex}\n");
    }

    private void Meet(Introduction theirs) =>
        _side.Directory.Update("10.98.2.2:9090", (PeerRecord record) => record with { Introduction = theirs });
}
