using System.Net;
using GaleLb.DataPlane;
using GaleLb.LoadBalancer.Cluster;
using GaleLb.LoadBalancer.FindingModel;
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
    public void Prepare_WithoutNodes_ObeysTheKey(bool hasKey)
    {
        MachineSharing sharing = Create(hasKey, wasOn: !hasKey);

        Prepare(sharing).Should().Be(hasKey);
    }

    [Theory]
    [InlineData(false, false)]
    [InlineData(false, true)]
    [InlineData(true, false)]
    public void Prepare_OperatorsNodeAtAMember_ChangesNothingUntilItsRoleIsKnown(bool wasOn, bool isWitness)
    {
        MachineSharing sharing = Create(wasOn: wasOn);
        Define();
        Prepare(sharing).Should().Be(wasOn);

        Meet(isWitness);

        Prepare(sharing).Should().Be(!isWitness);
        _log.Lines.Should().HaveCount(wasOn || isWitness ? 0 : 1);
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void Prepare_NodeWithHeartbeats_KeepsTheWay(bool wasOn)
    {
        MachineSharing sharing = Create(wasOn: wasOn);
        Meet(isShared: true);
        Register(Other);

        Prepare(sharing).Should().Be(wasOn);
    }

    [Fact]
    public void Prepare_LastNodeIsRemoved_StaysOnUntilItsRowIsGone()
    {
        MachineSharing sharing = Create();
        Meet();
        Define();
        Prepare(sharing);

        _side.Apply(new RemoveNode("a", Force: true));
        Prepare(sharing).Should().BeTrue();
        sharing.Prepare(_side.State with { Retired = _side.State.Retired.Clear() });

        _kernel.Status.IsMachineShared.Should().BeFalse();
        _log.Lines.Last().Should().StartWith("Shared machines are off");
    }

    [Fact]
    public void Prepare_RebootWithANodeOnThisMachine_FollowsTheOthersAndAsksForTheKey()
    {
        MachineSharing sharing = Create();
        Register("127.0.0.1");
        Prepare(sharing).Should().BeFalse();

        Meet(isShared: true);

        Prepare(sharing).Should().BeTrue();
        WarningsAfter(sharing, 0).Should().ContainSingle().Which.Should().Contain("shared_machines = true");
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
    public void Findings_BalancersUseDifferentWays_WarnsOnlyWhileThatLasts()
    {
        MachineSharing sharing = Create(hasKey: true);
        Meet();

        WarningsAfter(sharing, 60).Should().BeEmpty();
        WarningsAfter(sharing, 10).Should().ContainSingle().Which.Should().Contain($"on at 127.0.0.1 and off at {Other}");
        Meet(isWitness: true);
        WarningsAfter(sharing, 1).Should().BeEmpty();
    }

    [Fact]
    public void Findings_OtherBalancerHasNoLogYet_DoesNotWarn()
    {
        MachineSharing sharing = Create(hasKey: true);
        _side.Meet(new Introduction { Address = $"{Other}:9090", Empty = true });

        WarningsAfter(sharing, 60);

        WarningsAfter(sharing, 10).Should().BeEmpty();
    }

    private MachineSharing Create(bool hasKey = false, bool wasOn = false)
    {
        _kernel.ShareMachine(wasOn);
        return new(
            hasKey, _side.Context.Identity, _side.Store, _side.Context.Replica, _side.Environment, _side.Directory, _kernel, _log);
    }

    private bool Prepare(MachineSharing sharing)
    {
        (bool wasOn, bool wasOutdated) = (sharing.IsOn, sharing.IsOutdated);
        sharing.Prepare(_side.State);
        wasOutdated.Should().Be(sharing.IsOn != wasOn);
        return _kernel.Status.IsMachineShared;
    }

    private string[] WarningsAfter(MachineSharing sharing, int seconds)
    {
        _side.Time.Advance(TimeSpan.FromSeconds(seconds));
        return (_lasting ??= new(_side.Time)).Of(sharing.Findings).Texts();
    }

    private void Meet(bool isWitness = false, bool isShared = false) =>
        _side.Meet(new Introduction { Address = $"{Other}:9090", Witness = isWitness, SharedMachines = isShared });

    private void Define() => _side.Apply(new DefineNode(new("a", IPAddress.Parse(Other), 0, 100, [])));

    private void Register(string address) =>
        _side.Apply(new NodeRegister("b", LogIndex.Zero, new NodeDescription(1, IPAddress.Parse(address), 0, 100, []), Serving: true));
}
