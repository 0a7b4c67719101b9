using GaleLb.State.Commands;
using GaleLb.State.Forwarding;
using GaleLb.State.Log;
using GaleLb.State.Scheduling;
using GaleLb.State.Services;
using GaleLb.State.Settings;
using GaleLb.State.Snapshots;

namespace GaleLb.State.Tests.Scheduling;

/// <summary>The scheduler "first" while a balancer is unheard, and the spelling of failback.</summary>
public sealed class OneWriterTests
{
    private static readonly ServiceDefinition First = Cluster.Web with { Scheduler = Scheduler.First };

    [Theory]
    [InlineData(11, Scheduler.First, false)]
    [InlineData(12, Scheduler.First, true)]
    [InlineData(12, Scheduler.Maglev, false)]
    public void Row_HasOneWriter_OnlyWithFirstFromVersion12(uint version, Scheduler scheduler, bool expected)
    {
        Cluster cluster = Cluster.BootstrappedAt(version).WithRoutable(2);
        cluster.Apply(new ReplaceService(Cluster.Web with { Scheduler = scheduler })).IsOk.Should().BeTrue();

        Row(cluster).HasOneWriter.Should().Be(expected);
    }

    [Fact]
    public void Writer_ChosenDuringAFence_WaitsUntilThatEnds()
    {
        Cluster cluster = Started();
        ForwardingTableBuilder builder = new();
        cluster.Apply(new SetWriterFence(cluster.State.AppliedIndex)).IsOk.Should().BeTrue();
        Row(cluster).AwaitsWriter.Should().BeFalse("the unheard balancer has the same writer");

        cluster.Down("node-1");
        ForwardingTable waiting = builder.Next(cluster.State);
        waiting.Services[0].AwaitsWriter.Should().BeTrue();
        cluster.Machine.Restore(cluster.State.AppliedIndex, StateSnapshotCodec.Encode(cluster.State));
        cluster.Table().Digest.Should().Be(waiting.Digest);

        cluster.Apply(new SetWriterFence(null));
        ForwardingTable open = builder.Next(cluster.State);
        open.Services[0].AwaitsWriter.Should().BeFalse();
        open.Digest.Should().NotBe(waiting.Digest);
    }

    [Theory]
    [InlineData(0, false)]
    [InlineData(1, true)]
    public void Writer_ChosenBeforeAFence_WaitsIfTheUnheardBalancerHasMissedThat(ulong missedEntries, bool expected)
    {
        Cluster cluster = Started();
        LogIndex change = cluster.Down("node-1").Index;

        cluster.Apply(new SetWriterFence(new LogIndex(change.Value - missedEntries)));

        Row(cluster).AwaitsWriter.Should().Be(expected);
    }

    [Theory]
    [InlineData("node-1", false)]
    [InlineData("node-2", true)]
    public void Writer_AfterATimeWithoutAny_WaitsOnlyIfItIsAnotherOne(string returning, bool expected)
    {
        Cluster cluster = Started();
        cluster.Apply(new DrainNode("node-2", Force: true)).IsOk.Should().BeTrue();
        cluster.Apply(new SetWriterFence(cluster.State.AppliedIndex));
        cluster.Apply(new DrainNode("node-1", Force: true)).IsOk.Should().BeTrue();
        cluster.Machine.Restore(cluster.State.AppliedIndex, StateSnapshotCodec.Encode(cluster.State));

        cluster.Apply(new UndrainNode(returning)).IsOk.Should().BeTrue();

        (cluster.State.Services["web"].Chosen, Row(cluster).AwaitsWriter).Should().Be((returning, expected));
    }

    [Fact]
    public void Writer_FirstOneOfAService_DoesNotWait()
    {
        Cluster cluster = Cluster.Bootstrapped().WithRoutable(2);
        cluster.Apply(new SetWriterFence(cluster.State.AppliedIndex));

        cluster.Apply(new ReplaceService(First));

        (cluster.State.Services["web"].Chosen, Row(cluster).AwaitsWriter).Should().Be(("node-1", false));
    }

    [Theory]
    [InlineData(Scheduler.First, 11, null)]
    [InlineData(Scheduler.First, 12, true)]
    [InlineData(Scheduler.Maglev, 12, null)]
    public void Failback_WrittenAsTrue_IsStoredOnlyWhereItDiffersFromTheDefault(Scheduler scheduler, uint version, bool? stored)
    {
        ClusterSettings file = new(new(), [Cluster.Web with { Scheduler = scheduler, Failback = true }]);

        file.For(version).Services.Should().ContainSingle().Which.Failback.Should().Be(stored);
        file.Services[0].For(version)!.Failback.Should().Be(stored);
    }

    [Fact]
    public void Failback_WrittenAsTrue_KeepsTheDigestOfAFileButIsADifference()
    {
        ClusterSettings omitted = new(new(), [First]), written = new(new(), [First with { Failback = true }]);

        SettingsDigest.Of(written).Should().Be(SettingsDigest.Of(omitted));
        SettingsDigest.Differences(omitted, written).Should().Equal(new SettingDifference("services.web.failback", null, "true"));
        SettingsDigest.Differences(written, omitted).Should().Equal(new SettingDifference("services.web.failback", "true", null));
    }

    private static ServiceRow Row(Cluster cluster) => cluster.Table().Services.Single();

    private static Cluster Started()
    {
        Cluster cluster = Cluster.Bootstrapped().WithRoutable(2);
        cluster.Apply(new ReplaceService(First)).IsOk.Should().BeTrue();
        return cluster;
    }
}
