using System.Net;
using GaleLb.State.Backups;
using GaleLb.State.Blocks;
using GaleLb.State.Commands;
using GaleLb.State.Forwarding;
using GaleLb.State.Log;
using GaleLb.State.Services;
using GaleLb.State.Settings;
using GaleLb.State.Snapshots;
using GaleLb.State.Tests.Texts;

namespace GaleLb.State.Tests.Rules;

public sealed class RestoreRulesTests
{
    private static readonly ClientPrefix Noise = new(IPAddress.Parse("192.0.2.0"), 24);

    [Theory]
    [InlineData(7u, 0)]
    [InlineData(7u, 900_000)]
    [InlineData(6u, 0)]
    public void Restore_InANewCluster_HasTheDecisionsWithTheirRemainingTimeAndTheSameSlots(uint version, long age)
    {
        Cluster old = Old(version), fresh = Fresh().Wait(age);
        fresh.Route("node-2", "10.0.0.3");

        CommandAnswer answer = fresh.Apply(RestoreState.Of(old.State, force: false));

        answer.Message.Should().Be($"the state of cluster {old.State.ClusterId} at index {old.State.AppliedIndex}; services: 2, nodes: 4");
        ClusterState state = fresh.State;
        state.Services.Keys.Should().Equal("db", "web");
        (fresh.Node("node-1").WeightOverride, fresh.Node("node-3").Draining).Should().Be(((ushort)7, true));
        state.Blacklist["node-4"].Until.Since(state.LogTime).Should().Be(50_000);
        state.Blocks[Noise].Until!.Value.Since(state.LogTime).Should().Be(80_000);
        Slots(fresh).Should().Equal(Slots(old));
        state.Nodes.Values.Should().OnlyContain(node => node.LastChange == answer.Index);
        state.StateVersion.Should().Be(ClusterState.StateVersionMax);
        ForwardingTableBuilder.Derive(StateSnapshotCodec.Decode(StateSnapshotCodec.Encode(state))).Digest.Should().Be(fresh.Table().Digest);
    }

    [Fact]
    public void Restore_NodeThatTheClusterHas_KeepsItsPlaceWhileOthersGetNewOnes()
    {
        Cluster fresh = Fresh();
        var gone = fresh.Route("other", "10.0.9.9").Place!;
        var kept = fresh.Route("node-4", "10.0.0.5").Place!;

        fresh.Apply(RestoreState.Of(Old().State, force: true)).IsOk.Should().BeTrue();
        fresh.Route("late", "10.0.9.10");

        fresh.Node("node-4").Place.Should().Be(kept);
        fresh.Table().Nodes.Should().HaveCount(5).And.OnlyHaveUniqueItems(row => row.Index).And.OnlyHaveUniqueItems(row => row.Generation)
            .And.NotContain(row => row.Generation == gone.Generation);
    }

    [Fact]
    public void Restore_ClusterWithOtherFiles_KeepsItsIdAndSettingsAndNamesWhatDiffers()
    {
        Cluster fresh = Fresh(new NodeHealthSettings { MinRoutable = 1 }, Cluster.Service("web", 80), Cluster.Service("mail", 25));
        ClusterState before = fresh.State;

        CommandAnswer answer = fresh.Apply(RestoreState.Of(Old().State, force: false));

        answer.Message.Should().EndWith("files: services.web, services.mail");
        (fresh.State.ClusterId, fresh.State.Baseline, fresh.State.NodeHealth, fresh.State.SettingsLastChange)
            .Should().Be((before.ClusterId, before.Baseline, before.NodeHealth, before.SettingsLastChange));
    }

    [Theory]
    [InlineData("the backup is of this cluster")]
    [InlineData("a request has changed it")]
    [InlineData("which the backup lacks")]
    [InlineData("more than an hour")]
    public void Restore_ClusterInUse_NeedsForce(string use)
    {
        ClusterState saved = Old().State;
        Cluster cluster = use == "the backup is of this cluster" ? Old() : Fresh();
        if (use == "a request has changed it")
            cluster.Apply(new CommandEnvelope(new BlockClients(Noise, null, "")) { Origin = Cluster.Rest });
        else if (use == "which the backup lacks")
            cluster.Route("other", "10.0.9.9");
        else if (use == "more than an hour")
            cluster.Wait(3_600_001).WithRoutable(1);
        ClusterState before = cluster.State;

        CommandAnswer refused = cluster.Apply(RestoreState.Of(saved, force: false));

        refused.Message.Should().Contain(use);
        cluster.State.Services.Should().BeSameAs(before.Services);
        cluster.Apply(RestoreState.Of(saved, force: true)).IsOk.Should().BeTrue();
    }

    [Fact]
    public void Restore_ServiceAtASourceAddress_IsRefused()
    {
        Cluster fresh = Fresh();
        fresh.Apply(new SetSourceAddresses(new MemberId(1), [IPAddress.Parse("198.51.100.1")])).IsOk.Should().BeTrue();

        fresh.Apply(RestoreState.Of(Old().State, force: true)).Field.Should().Be("services.db.addresses");
    }

    [Fact]
    public void Restore_BytesThatAreNoState_ChangeNothing()
    {
        Cluster fresh = Fresh();
        RestoreState whole = RestoreState.Of(Old().State, force: true);
        string digest = fresh.Table().Digest;

        foreach (RestoreState broken in new[] { whole with { Deflated = whole.Deflated[..40] }, whole with { Deflated = [0xFF, 0xFF] } })
            fresh.Apply(broken).Outcome.Should().Be(CommandOutcome.Invalid);

        fresh.Table().Digest.Should().Be(digest);
    }

    [Fact]
    public void Restore_AtStateVersion6_IsAnUnknownCommand() =>
        Cluster.BootstrappedAt(6).Apply(RestoreState.Of(Old(6).State, force: true)).Message.Should().Contain("of kind 80");

    [Fact]
    public void State_EachProperty_IsRestoredOrKeptOnPurpose() =>
        typeof(ClusterState).GetProperties().Where(property => property.CanWrite).Select(property => property.Name).Should().BeEquivalentTo(
            [
                "HashSeed", "Services", "Rings", "Nodes", "AddressHolders", "Tally", "Retired", "Blacklist", "Ejections", "Blocks",
                "Groups", "Pools", "Size", "Lingering", "Bindings", "Access", "Floating", "ForgottenDrains",
                "AppliedIndex", "LogTime", "StateVersion", "ClusterId", "NodeHealth", "Baseline", "Staged", "SettingsLastChange",
                "MemberFiles", "MemberFilesLastChange", "Addresses", "DrainedMembers", "WithdrawnAddresses", "Events",
                "FailoverTimes", "WriterFence", "EditHistory", "IsMachineOnly", "TokenExpiries", "Invitations",
            ],
            "RestoreRules has to copy a new property, unless it belongs to the replicas of the cluster");

    [Fact]
    public void Backup_AnyFlippedBitOrCut_IsRefused()
    {
        byte[] file = new Backup(Old().State, 5).Encode();
        Backup.Decode(file).Encode().Should().Equal(file);

        for (int at = 0; at < file.Length; at++)
        {
            byte[] flipped = [.. file];
            flipped[at] ^= (byte)(1 << (at % 8));
            Assert.Throws<InvalidDataException>(() => Backup.Decode(flipped));
            Assert.Throws<InvalidDataException>(() => Backup.Decode(file.AsSpan(0, at)));
        }
    }

    [Fact]
    public void Backup_OfALaterRelease_SaysSo() =>
        FluentActions.Invoking(() => Backup.Decode(new Backup(Old().State with { StateVersion = 99 }, 5).Encode()))
            .Should().Throw<InvalidDataException>().WithMessage("the backup has state version 99, and this program reads up to*");

    [Fact]
    public void Continue_AtStateVersion6_ChangesOnlyIdIndexAndHistory()
    {
        ClusterState last = TextHistory.At(6);

        ClusterState next = RecoveredCluster.Continue(last, new ClusterId(0xD1), default, 5, "from a log");

        (next.ClusterId, next.AppliedIndex, next.IsBootstrapIncomplete).Should().Be((new ClusterId(0xD1), last.AppliedIndex.Next(), false));
        StateSnapshotCodec.Encode(next with { ClusterId = last.ClusterId, AppliedIndex = last.AppliedIndex, Events = last.Events })
            .Should().Equal(StateSnapshotCodec.Encode(last));
    }

    [Theory]
    [InlineData(8u)]
    [InlineData(99u)]
    public void Restore_BackupOfALaterVersion_AsksForAnUpgrade(uint version) =>
        Cluster.BootstrappedAt(7).Apply(RestoreState.Of(Old().State with { StateVersion = version }, force: true)).Message
            .Should().Be($"the backup has state version {version}, and the cluster only 7: upgrade all replicas first");

    [Fact]
    public void Restore_StateWithoutAClusterOrWithAnInvalidService_IsRefused()
    {
        ClusterState saved = Old().State;
        ServiceRecord invalid = saved.Services["web"] with { Definition = Cluster.Service("web", 0) };

        Fresh().Apply(RestoreState.Of(ClusterState.Empty, force: true)).Message.Should().Be("the backup contains no cluster");
        Fresh().Apply(RestoreState.Of(saved with { Services = saved.Services.SetItem("web", invalid) }, force: true)).Field
            .Should().Be("services.web.port");
    }

    [Fact]
    public void Restore_ClusterWithOnlyTheNodesOfItsFiles_NeedsNoForceAndNamesThem()
    {
        Cluster fresh = Fresh();
        fresh.Apply(new ApplySettings(
            fresh.State.Baseline with { Nodes = [new("own", IPAddress.Loopback, 0, 100, [])] }, [], false, Overrides.None));

        fresh.Apply(RestoreState.Of(Old().State, force: false)).Message.Should().EndWith("files: nodes.own");
    }

    [Fact]
    public void Restore_OldClusterThatHasOnlyAdmittedMembers_NeedsNoForce()
    {
        Cluster fresh = Fresh().Wait(3_600_001);
        fresh.Apply(new CommandEnvelope(new RecordMemberCommand("lb-2", "admit")) { Origin = Cluster.Rest }).IsOk.Should().BeTrue();

        fresh.Apply(RestoreState.Of(Old().State, force: false)).IsOk.Should().BeTrue();
    }

    [Fact]
    public void Restore_NodeThatTheClusterHasElsewhere_GetsTheAddressOfTheBackup()
    {
        Cluster fresh = Fresh();
        fresh.Route("node-1", "10.0.9.9");

        fresh.Apply(RestoreState.Of(Old().State, force: false)).IsOk.Should().BeTrue();

        fresh.Node("node-1").Place!.Address.ToString().Should().Be("10.0.0.2");
    }

    [Theory]
    [InlineData(RestoreState.InflatedBytesMax, true)]
    [InlineData(RestoreState.InflatedBytesMax + 1, false)]
    public void Fits_LargeFileThatCompressesWell_HoldsUpToTheLimit(int fileBytes, bool fits) =>
        RestoreState.Fits(Old().State, fileBytes, ClusterState.StateVersionMax).Should().Be(fits);

    private static Cluster Old(uint version = ClusterState.StateVersionMax)
    {
        Cluster old = Cluster.BootstrappedAt(version, null, Cluster.Web, Cluster.Service("db", 5432, "198.51.100.1")).WithRoutable(4);
        old.Wait(100_000).Apply(new SetNodeWeight("node-1", 7, Force: true)).IsOk.Should().BeTrue();
        old.Apply(new BanNode("node-4", 60_000, "", Force: true)).IsOk.Should().BeTrue();
        old.Apply(new BlockClients(Noise, 90_000, "")).IsOk.Should().BeTrue();
        old.Wait(10_000).Apply(new DrainNode("node-3", Force: true)).IsOk.Should().BeTrue();
        return old;
    }

    private static Cluster Fresh(NodeHealthSettings? health = null, params ServiceDefinition[] services)
    {
        Cluster fresh = new();
        fresh.Apply(new Bootstrap(
            new ClusterId(0xC2), 43, new ClusterSettings(health ?? new(), services is [] ? [Cluster.Web] : [.. services])));
        fresh.Apply(new RaiseStateVersion(ClusterState.StateVersionMax)).IsOk.Should().BeTrue();
        return fresh;
    }

    private static string[] Slots(Cluster cluster)
    {
        ForwardingTable table = cluster.Table();
        Dictionary<NodeIndex, string> names = table.Nodes.ToDictionary(node => node.Index, node => node.Name);
        return [$"{table.HashSeed}", string.Concat(table.Rings.Single().Slots.Select(slot => names[slot][^1]))];
    }
}
