using GaleLb.Consensus;
using GaleLb.LoadBalancer.Cluster;
using GaleLb.LoadBalancer.Hosting;
using GaleLb.LoadBalancer.Local;
using GaleLb.LoadBalancer.Runtime;
using GaleLb.LoadBalancer.Tests.Support;
using GaleLb.Rpc.V1;
using GaleLb.State;
using GaleLb.State.Commands;
using GaleLb.State.Log;

namespace GaleLb.LoadBalancer.Tests.Cluster;

/// <summary>Tests a replica that starts with the data of a release before the floor.</summary>
public sealed class FloorTests : IAsyncDisposable
{
    private const uint Floor = ClusterState.StateVersionFloor, Old = Floor - 1;
    private const string OtherAddress = "127.0.0.2:9090";

    private readonly string _directory = Directory.CreateTempSubdirectory("galelb-floor-").FullName;
    private readonly NodeSide _side = new();

    public FloorTests() => _side.Apply(new RaiseStateVersion(Old));

    private string HoldFile => Path.Combine(_directory, StateVersionHold.FileName);

    public ValueTask DisposeAsync()
    {
        Directory.Delete(_directory, recursive: true);
        return _side.DisposeAsync();
    }

    [Theory]
    [InlineData(null, Floor)]
    [InlineData(Old, Floor)]
    [InlineData(Floor, Floor)]
    [InlineData(ClusterState.StateVersionMax, ClusterState.StateVersionMax)]
    public async Task Round_OtherMemberIsSilentOrOlder_RaisesAtLeastToTheFloor(uint? theirs, uint expected)
    {
        _side.AddMember(new MemberId(0x22), OtherAddress);
        if (theirs is { } version)
            _side.Meet(new Introduction { MemberId = 0x22, Address = OtherAddress, StateVersionMax = version });

        await _side.RoundAsync();

        _side.State.StateVersion.Should().Be(expected);
    }

    [Fact]
    public async Task Round_PinIsOnlyInTheLog_RaisesToTheFloorAndSavesThePinThen()
    {
        _side.Versions.Load(_directory, _side.Store.AppliedIndex);
        _side.Apply(StateVersionHold.Command(isHeld: true));
        await _side.Versions.RunOnceAsync(CancellationToken.None);
        File.Exists(HoldFile).Should().BeFalse("it would stop the next start");

        await _side.RunAsync(1);
        await _side.Versions.RunOnceAsync(CancellationToken.None);

        _side.State.StateVersion.Should().Be(Floor);
        StateVersionHold.Read(_directory, LogIndex.Zero).IsHeld.Should().BeTrue();
    }

    [Fact]
    public async Task Round_DisksAreFull_RaisesFromTheReserve()
    {
        _side.Replica.UsesReserve = true;

        await _side.RoundAsync();

        _side.State.IsBelowFloor.Should().BeFalse();
    }

    [Fact]
    public async Task Propose_BeforeTheRaise_CommitsNothingElse()
    {
        (CommandProposer proposer, LogIndex before) = (_side.Cluster.Proposer, _side.Store.AppliedIndex);
        CommandEnvelope command = new(new RemoveService("default"));

        CommandResult own = await proposer.SubmitAsync(command, CancellationToken.None);
        ProposalResult ofFollower = await proposer.ProposeHereAsync(proposer.Encode(command), CancellationToken.None);

        (own, ofFollower.Outcome).Should().Be((new CommandResult(null, CommandProposer.BelowFloor, false), ProposalOutcome.Busy));
        _side.Store.AppliedIndex.Should().Be(before);
    }

    [Fact]
    public void FormerAccesses_BeforeTheRaise_AreClosed()
    {
        _side.Facts.CatchUp.Publish(_side.Store.AppliedIndex);
        _side.Facts.FormerAccesses.AreOpen.Should().BeFalse();

        _side.Apply(new RaiseStateVersion(Floor));

        _side.Facts.FormerAccesses.AreOpen.Should().BeTrue();
    }

    [Fact]
    public async Task Write_BeforeTheRaise_Gets503UnlessThisReplicaIsOnlyBehind()
    {
        await using ApiHarness api = await ApiHarness.StartAsync(new(), setup: new() { IsBootstrapped = false });
        api.Replica.Apply(new Bootstrap(new ClusterId(0xC1), 42, api.Context.File.Cluster));
        api.Replica.Apply(new RaiseStateVersion(Old));

        (await api.SendAsync("DELETE", "services/default")).Being(503)["detail"].Should().Contain(CommandProposer.BelowFloor);

        api.Replica.NotYetApplied.Enqueue(new CommandEnvelope(new RaiseStateVersion(Floor)));
        (await api.SendAsync("DELETE", "services/default")).Being(200);
    }

    [Theory]
    [InlineData("")]
    [InlineData("hold 2\n")]
    public void Start_PinnedBelowTheFloor_StopsWithTheSteps(string pin)
    {
        File.WriteAllText(HoldFile, pin);

        FluentActions.Invoking(() => FloorCheck.Require(_directory, _side.Replica, _side.State)).Should().Throw<StartException>()
            .WithMessage($"{HoldFile} pins the cluster at state version {Old}, *Install 0.5.0*galectl cluster release*remove that file*");
    }

    [Theory]
    [InlineData("release 2\n", Old)]
    [InlineData("hold 2\n", Floor)]
    [InlineData("hold 2\n", ClusterState.StateVersionMax + 1)]
    public void Start_NotPinnedOrTheLogGoesOnToTheFloor_Continues(string pin, uint logged)
    {
        File.WriteAllText(HoldFile, pin);
        _side.Replica.Append(term: 1, new RaiseStateVersion(logged));

        FluentActions.Invoking(() => FloorCheck.Require(_directory, _side.Replica, _side.State)).Should().NotThrow();
    }

    [Fact]
    public async Task Start_PinnedWithoutACluster_Continues()
    {
        await using NodeSide empty = new(founded: false);
        await File.WriteAllTextAsync(HoldFile, "hold 2\n");

        FluentActions.Invoking(() => FloorCheck.Require(_directory, empty.Replica, empty.State)).Should().NotThrow();
    }
}
