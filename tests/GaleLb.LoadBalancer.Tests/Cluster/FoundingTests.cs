using GaleLb.LoadBalancer.Local;
using GaleLb.LoadBalancer.Tests.Support;
using GaleLb.Rpc.V1;
using GaleLb.State;
using GaleLb.State.Commands;
using GaleLb.State.Log;

namespace GaleLb.LoadBalancer.Tests.Cluster;

/// <summary>Tests what the first leader of a cluster proposes. The first state version cannot store its service.</summary>
public sealed class FoundingTests : IAsyncDisposable
{
    private const string OtherAddress = "127.0.0.2:9090";

    private readonly NodeSide _side = new(founded: false, services: "[[services]]\nname = 'turns'\nport = 81\nscheduler = 'round_robin'");
    private readonly List<CommandEnvelope> _proposed = [];
    private bool _isLost;

    public FoundingTests() => _side.Replica.Delays = envelope =>
    {
        _proposed.Add(envelope);
        return _isLost;
    };

    private IEnumerable<CommandKind> Kinds => _proposed.Select(envelope => envelope.Command.Kind);

    public ValueTask DisposeAsync() => _side.DisposeAsync();

    [Fact]
    public async Task Round_AllMembersSupportIt_FoundsWithOneEntryAndThenStopsOlderPrograms()
    {
        Meet(ClusterState.StateVersionMax);

        await _side.RoundAsync();

        (_side.Store.AppliedIndex, _side.State.StateVersion).Should().Be((new LogIndex(1), ClusterState.StateVersionMax));
        _side.State.Services.Keys.Should().Equal("turns");
        ClusterSettingsStatus.Of(_side.State)!.Baseline.Should().Be(_side.File.Digest);

        await _side.RunAsync(1);

        Kinds.Should().Equal(CommandKind.FoundCluster, CommandKind.Bootstrap, CommandKind.RaiseStateVersion);
        _side.State.Services.Keys.Should().Equal("turns");
        _side.Told.Lines.Should().BeEmpty();
    }

    [Fact]
    public async Task Round_MemberIntroducesItselfLate_StillFoundsInTheNewestVersion()
    {
        Meet(version: null);
        await _side.RunAsync(9);
        _side.Meet(new Introduction { MemberId = 0x22, Address = OtherAddress, StateVersionMax = ClusterState.StateVersionMax });

        await _side.RoundAsync();

        Kinds.Should().Equal(CommandKind.FoundCluster);
    }

    [Theory]
    [InlineData(ClusterState.StateVersionFloor, 0)]
    [InlineData(null, 10)]
    public async Task Round_MemberOfTheFloorOrLongUnknown_BootstrapsInTwoParts(uint? theirs, int seconds)
    {
        Meet(theirs);
        await _side.RunAsync(seconds);

        await _side.RoundAsync();
        (_side.State.IsBootstrapIncomplete, ClusterSettingsStatus.Of(_side.State))
            .Should().Be((true, null), "no replica is to be refused for the rest of its file");
        await _side.RunAsync(1);

        Kinds.Should().Equal(CommandKind.Bootstrap, CommandKind.RaiseStateVersion, CommandKind.Bootstrap);
        (_side.State.IsBootstrapIncomplete, _side.State.StateVersion).Should().Be((false, ClusterState.StateVersionFloor));
        _side.State.Services.Keys.Should().Equal("turns");
    }

    [Fact]
    public async Task Round_FoundingIsCommittedLate_StillStopsOlderPrograms()
    {
        _isLost = true;
        await _side.RoundAsync();
        await _side.RoundAsync();
        _side.Replica.Apply(_proposed[0]).IsOk.Should().BeTrue();
        await _side.RoundAsync();
        _isLost = false;
        _proposed.Clear();

        await _side.RunAsync(1);

        Kinds.Should().Equal(CommandKind.Bootstrap, CommandKind.RaiseStateVersion);
    }

    [Fact]
    public async Task Round_AnotherLeaderHasBootstrappedMeanwhile_LeavesItsVersionAlone()
    {
        _isLost = true;
        await _side.RoundAsync();
        _isLost = false;
        Meet(ClusterState.StateVersionFloor);
        _side.Replica.Found(_side.File.Cluster.For(1));

        await _side.RunAsync(1);

        Kinds.Should().Equal(CommandKind.FoundCluster);
    }

    private void Meet(uint? version)
    {
        _side.AddMember(new MemberId(0x22), OtherAddress);
        if (version is { } theirs)
            _side.Meet(new Introduction { MemberId = 0x22, Address = OtherAddress, StateVersionMax = theirs });
    }
}
