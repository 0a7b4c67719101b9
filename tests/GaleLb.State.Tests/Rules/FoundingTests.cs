using System.Net;
using GaleLb.State.Commands;
using GaleLb.State.Events;
using GaleLb.State.Log;
using GaleLb.State.Nodes;
using GaleLb.State.Scheduling;
using GaleLb.State.Settings;
using GaleLb.State.Snapshots;

namespace GaleLb.State.Tests.Rules;

public sealed class FoundingTests
{
    private static readonly ClusterSettings Whole = new(
        new NodeHealthSettings { FlowGraceMs = 7 }, [Cluster.Web, Cluster.Service("turns", 81) with { Scheduler = Scheduler.RoundRobin }])
    {
        Nodes = [new NodeDefinition("db-1", IPAddress.Parse("10.0.0.21"), 0, 100, [])],
    };

    private static readonly FoundCluster Founding = new(ClusterState.StateVersionMax, new ClusterId(0xC1), 42, Whole);

    private readonly Cluster _cluster = new();

    [Fact]
    public void Found_EmptyState_HasTheVersionAndTheWholeFileAfterOneEntry()
    {
        _cluster.Apply(Founding).IsOk.Should().BeTrue();

        ClusterState state = _cluster.State;
        (state.StateVersion, state.ClusterId, state.HashSeed).Should().Be((Founding.Version, Founding.ClusterId, 42ul));
        (state.IsBootstrapIncomplete, state.Baseline.IsSameAs(Whole), state.NodeHealth).Should().Be((false, true, Whole.NodeHealth));
        state.Services.Keys.Concat(state.Nodes.Keys).Should().Equal("turns", "web", "db-1");
        state.Services.Values.Should().OnlyContain(service => service.AddedCheck == null && service.Pending == null);
        state.Events.Take(2).Select(e => e.Kind).Should().Equal(EventKind.ClusterFounded, EventKind.StateVersionRaised);
        state.Events.Should().NotContain(e => e.Cause.Contains("ServiceDefinition {"));
        byte[] snapshot = StateSnapshotCodec.Encode(state);
        StateSnapshotCodec.Encode(StateSnapshotCodec.Decode(snapshot)).Should().Equal(snapshot);
    }

    [Fact]
    public void Found_InvalidIdOrFile_ChangesNothing()
    {
        _cluster.Apply(Founding with { ClusterId = default }).Field.Should().Be("cluster_id");
        _cluster.Apply(Founding with { Settings = Whole with { Services = [Cluster.Web, Cluster.Web] } }).Field
            .Should().Be("services.web.name");

        (_cluster.State.IsBootstrapped, _cluster.State.StateVersion, _cluster.State.Events.Count).Should().Be((false, 1u, 0));
    }

    [Theory]
    [InlineData(1, CommandOutcome.Conflict)]
    [InlineData(StateVersions.Founding - 1, CommandOutcome.Invalid)]
    [InlineData(StateVersions.Founding, CommandOutcome.Conflict)]
    public void Found_ExistingCluster_IsRefusedOrAsUnreadableAsForItsRelease(uint version, CommandOutcome outcome)
    {
        Cluster existing = Cluster.BootstrappedAt(version);

        existing.Apply(Founding with { ClusterId = new ClusterId(0xC2) }).Outcome.Should().Be(outcome);

        (existing.State.ClusterId, existing.State.StateVersion).Should().Be((new ClusterId(0xC1), version));
    }

    [Fact]
    public void EncodeStop_FoundedCluster_RefusesItWithoutAnEvent()
    {
        _cluster.Apply(Founding);
        ClusterState founded = _cluster.State;

        ApplyStop(Founding);

        StateSnapshotCodec.Encode(_cluster.State with { AppliedIndex = founded.AppliedIndex })
            .Should().Equal(StateSnapshotCodec.Encode(founded));
    }

    [Fact]
    public void EncodeStop_ProgramWithoutTheVersion_Stops()
    {
        FoundCluster later = Founding with { Version = ClusterState.StateVersionMax + 1 };
        _cluster.Apply(later);
        _cluster.State.Events.Should().ContainSingle().Which.Kind.Should().Be(EventKind.EntryUnreadable);

        FluentActions.Invoking(() => ApplyStop(later)).Should().Throw<UnsupportedStateVersionException>();
    }

    private void ApplyStop(FoundCluster founding)
    {
        foreach (byte[] entry in founding.EncodeStop())
            _cluster.Machine.Apply(_cluster.State.AppliedIndex.Next(), new Term(1), EntryKind.Command, entry);
    }
}
