using System.Net;
using GaleLb.DataPlane;
using GaleLb.LoadBalancer.Cluster;
using GaleLb.LoadBalancer.Problems;
using GaleLb.LoadBalancer.Tests.Support;
using GaleLb.Rpc.V1;
using GaleLb.State;
using GaleLb.State.Commands;
using GaleLb.State.Log;
using GaleLb.State.Nodes;

namespace GaleLb.LoadBalancer.Tests.Cluster;

public sealed class MachineSharingTests : IAsyncDisposable
{
    private const string Other = "10.98.2.2";

    private readonly NodeSide _side = new();
    private readonly ToldLogger<MachineSharing> _log = new();
    private LastingFindings? _lasting;
    private readonly MemoryDataPlane _kernel;

    public MachineSharingTests()
    {
        _kernel = new(new DataPlaneOptions { MemberId = "m", PublicInterface = "pub", PrivateInterface = "priv" }, _side.Time);
        _side.Apply(new RaiseStateVersion(ClusterState.StateVersionMax));
        _side.AddMember(new MemberId(0x22), $"{Other}:9090");
    }

    public ValueTask DisposeAsync()
    {
        _kernel.Dispose();
        return _side.DisposeAsync();
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task Follow_WithoutNodes_ObeysTheKey(bool hasKey)
    {
        await using MachineSharing sharing = Create(hasKey, wasOn: !hasKey);

        Follow(sharing).Should().Be(hasKey);
    }

    [Theory]
    [InlineData(false, false)]
    [InlineData(false, true)]
    [InlineData(true, false)]
    public async Task Follow_OperatorsNodeAtAMember_ChangesNothingUntilItsRoleIsKnown(bool wasOn, bool isWitness)
    {
        await using MachineSharing sharing = Create(wasOn: wasOn);
        Define();
        Follow(sharing).Should().Be(wasOn);

        Meet(isWitness);

        Follow(sharing).Should().Be(!isWitness);
        _log.Lines.Should().HaveCount(wasOn || isWitness ? 0 : 1);
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task Follow_NodeWithHeartbeats_KeepsTheWay(bool wasOn)
    {
        await using MachineSharing sharing = Create(wasOn: wasOn);
        Meet(isShared: true);
        Register(Other);

        Follow(sharing).Should().Be(wasOn);
    }

    [Fact]
    public async Task Follow_NodeThatAReleaseHasAccepted_WaitsForTheEndOfTheUpgrade()
    {
        await using MachineSharing sharing = Create();
        Meet();
        Define();

        sharing.Follow(_side.State with { StateVersion = 7 });

        sharing.IsOn.Should().BeFalse();
    }

    [Fact]
    public async Task Follow_LastNodeIsRemoved_StaysOnUntilItsRowIsGone()
    {
        await using MachineSharing sharing = Create();
        Meet();
        Define();
        Follow(sharing);

        _side.Apply(new RemoveNode("a", Force: true));
        Follow(sharing).Should().BeTrue();
        sharing.Follow(_side.State with { Retired = _side.State.Retired.Clear() });

        _kernel.Status.IsMachineShared.Should().BeFalse();
        _log.Lines.Last().Should().StartWith("Shared machines are off");
    }

    [Fact]
    public async Task Follow_RebootWithANodeOnThisMachine_FollowsTheOthersAndAsksForTheKey()
    {
        await using MachineSharing sharing = Create();
        Register("127.0.0.1");
        Follow(sharing).Should().BeFalse();

        Meet(isShared: true);

        Follow(sharing).Should().BeTrue();
        (await WarningsAfterAsync(sharing, 0)).Should().ContainSingle().Which.Should().Contain("shared_machines = true");
    }

    [Fact]
    public void Reconcile_WhileTheLogIsReplayed_ChangesNothing()
    {
        Meet();
        Define();
        _side.Tables.Reconcile();
        _side.Network.OwnIntroduction(to: "").SharedMachines.Should().BeFalse();

        _side.Tables.Release();
        _side.Tables.Reconcile();

        _side.Network.OwnIntroduction(to: "").SharedMachines.Should().BeTrue();
    }

    [Fact]
    public async Task Round_BalancersUseDifferentWays_WarnsOnlyWhileThatLasts()
    {
        await using MachineSharing sharing = Create(hasKey: true);
        Meet();

        (await WarningsAfterAsync(sharing, 60)).Should().BeEmpty();
        (await WarningsAfterAsync(sharing, 10)).Should().ContainSingle().Which.Should().Contain($"on at 127.0.0.1 and off at {Other}");
        Meet(isWitness: true);
        (await WarningsAfterAsync(sharing, 1)).Should().BeEmpty();
    }

    [Fact]
    public async Task Round_OtherBalancerHasNoLogYet_DoesNotWarn()
    {
        await using MachineSharing sharing = Create(hasKey: true);
        _side.Meet(new Introduction { Address = $"{Other}:9090", Empty = true });

        await WarningsAfterAsync(sharing, 60);

        (await WarningsAfterAsync(sharing, 10)).Should().BeEmpty();
    }

    private MachineSharing Create(bool hasKey = false, bool wasOn = false)
    {
        _kernel.ShareMachine(wasOn);
        return new(
            hasKey, _side.Cluster.Identity, _side.Store, _side.Cluster.Replica, _side.Cluster.LocalMachine, _side.Directory, _kernel,
            _side.Tables, _side.Time, _log);
    }

    private bool Follow(MachineSharing sharing)
    {
        sharing.Follow(_side.State);
        return _kernel.Status.IsMachineShared;
    }

    private async Task<IEnumerable<string>> WarningsAfterAsync(MachineSharing sharing, int seconds)
    {
        _side.Time.Advance(TimeSpan.FromSeconds(seconds));
        await sharing.RunOnceAsync(CancellationToken.None);
        return (_lasting ??= new(_side.Time)).Of(sharing.Findings).Texts();
    }

    private void Meet(bool isWitness = false, bool isShared = false) =>
        _side.Meet(new Introduction { Address = $"{Other}:9090", Witness = isWitness, SharedMachines = isShared });

    private void Define() => _side.Apply(new DefineNode(new("a", IPAddress.Parse(Other), 0, 100, [])));

    private void Register(string address) =>
        _side.Apply(new NodeRegister("b", LogIndex.Zero, new NodeDescription(1, IPAddress.Parse(address), 0, 100, []), Serving: true));
}
