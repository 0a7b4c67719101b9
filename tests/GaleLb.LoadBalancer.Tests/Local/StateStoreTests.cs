using GaleLb.Consensus;
using GaleLb.LoadBalancer.Local;
using GaleLb.LoadBalancer.Tests.Support;
using GaleLb.State;
using GaleLb.State.Commands;
using GaleLb.State.Log;

namespace GaleLb.LoadBalancer.Tests.Local;

public sealed class StateStoreTests
{
    [Fact]
    public async Task Apply_AVersionThatThisProgramLacks_ReportsAnErrorAndChangesNothing()
    {
        await using ApiHarness api = await ApiHarness.StartAsync();
        ClusterState before = api.State;

        Action raise = () => api.Replica.Apply(new RaiseStateVersion(ClusterState.StateVersionMax + 1));

        raise.Should().Throw<UnfitMachineException>().WithMessage("*Install a newer release.");
        api.State.Should().BeSameAs(before);
    }

    [Fact]
    [Trait("Category", "Search")]
    public async Task History_WhileEntriesAreApplied_HasTheStateThatAReaderSaw()
    {
        StateStore store = Rehearsing();
        store.Apply(1, new Bootstrap(new ClusterId(0xC1), 42, new FileSettings(SampleOptions.Of()).Cluster));
        Task applying = Task.Run(() =>
        {
            for (uint index = 2; index <= 20_000; index++)
                store.Apply(index, new Batch([]));
        });

        int missed = 0;
        while (!applying.IsCompleted)
            missed += store.State.AppliedIndex > store.History.Newest ? 1 : 0;

        await applying;
        missed.Should().Be(0);
    }

    [Fact]
    public void Apply_AVersionThatTheVariableWithholds_IsRefusedInItsName()
    {
        StateStore store = Rehearsing();
        store.Apply(1, new Bootstrap(new ClusterId(0xC1), 42, new FileSettings(SampleOptions.Of()).Cluster));

        FluentActions.Invoking(() => store.Apply(2, new RaiseStateVersion(2)))
            .Should().Throw<UnfitMachineException>().WithMessage(
                "The cluster's state has version 2, but GALE_STATE_VERSION_MAX limits this replica to version 1. Unset it.");
        FluentActions.Invoking(() => store.Apply(2, new RaiseStateVersion(ClusterState.StateVersionMax + 1)))
            .Should().Throw<UnfitMachineException>("unset, it could not either").WithMessage("*Install a newer release.");
    }

    [Fact]
    public async Task Restore_AVersionThatTheVariableWithholds_IsRefusedInItsName()
    {
        await using ApiHarness api = await ApiHarness.StartAsync();
        SnapshotMetadata metadata = new(api.State.AppliedIndex, Term.Zero, Membership.Empty);

        Rehearsing().Invoking(m => m.Restore(metadata, api.Store.Capture().Encode()))
            .Should().Throw<UnfitMachineException>().WithMessage("*GALE_STATE_VERSION_MAX*");
    }

    private static StateStore Rehearsing() => new(new LogClock(new ManualTime()), versionMax: 1);
}
