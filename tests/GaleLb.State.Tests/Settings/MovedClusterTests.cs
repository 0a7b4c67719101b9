using System.Net;
using GaleLb.State.Backups;
using GaleLb.State.Commands;
using GaleLb.State.Log;
using GaleLb.State.Nodes;
using GaleLb.State.Services;
using GaleLb.State.Settings;
using static GaleLb.State.Tests.Settings.EditedCluster;

namespace GaleLb.State.Tests.Settings;

/// <summary>A new cluster has the file of an old one, with other addresses for the services and for the nodes a and b.</summary>
public sealed class MovedClusterTests
{
    private static readonly IPAddress OldAddress = Web.Addresses[0], NewAddress = IPAddress.Parse("198.51.100.1");
    private static readonly NodeDefinition[] Moved = [Node("a", 901), Node("b", 902), C];

    [Fact]
    public void Keep_AddressesOfTheFile_ChangesNothingElse()
    {
        EditedCluster old = new([Web]), fresh = Fresh(Web);
        old.Do(new DrainNode("b", Force: true));

        fresh.Do(RestoreState.Of(FileAddresses.Keep(BackupOf(old), fresh.State.Baseline), force: true));

        AddressesOf(fresh).Should().Equal([NewAddress, .. Moved.Select(node => node.Address)]);
        fresh.Cluster.Shares("web").Keys.Should().Equal("a", "c");
        fresh.Cluster.Node("b").Draining.Should().BeTrue();
    }

    [Fact]
    public void Keep_ServiceWithAWriter_KeepsIt()
    {
        EditedCluster old = new([Db]), fresh = Fresh(Db);
        old.Cluster.Pass("db");
        old.Fail("a", "db");
        old.Fail("a");

        fresh.Do(RestoreState.Of(FileAddresses.Keep(BackupOf(old), fresh.State.Baseline), force: true));

        fresh.State.Services["db"].Chosen.Should().Be("b");
    }

    [Fact]
    public void Keep_AddressOfAnotherNodeOfTheBackup_IsRefused()
    {
        ClusterSettings file = new(new NodeHealthSettings(), [Web]) { Nodes = [A with { Address = B.Address }] };

        FluentActions.Invoking(() => FileAddresses.Keep(BackupOf(new([Web])), file)).Should().Throw<InvalidDataException>()
            .WithMessage("the addresses of the file do not fit the backup: *");
    }

    [Fact]
    public void Restore_WithoutTheOption_LetsAReloadBringTheAddressesBack()
    {
        EditedCluster fresh = Fresh(Web);
        ClusterSettings file = fresh.State.Baseline;

        fresh.Do(RestoreState.Of(BackupOf(new([Web])), force: true) with { Members = [new(new MemberId(1), "digest")] });

        AddressesOf(fresh).Should().Equal(OldAddress, A.Address, B.Address, C.Address);
        fresh.State.Nodes.Values.Select(node => node.Phase).Should().Equal(NodePhase.Probing, NodePhase.Probing, NodePhase.Routable);
        fresh.State.MemberFiles[new MemberId(1)].Running.Should().Be("digest");
        fresh.Do(new ApplySettings(file, [], Prune: false, Overrides.None));
        AddressesOf(fresh).Should().Equal([NewAddress, .. Moved.Select(node => node.Address)]);
    }

    [Fact]
    public void Restore_WithoutTheOption_ChangesNoWriter()
    {
        EditedCluster old = new([Db]), fresh = Fresh(Db);
        old.Cluster.Pass("db");

        fresh.Do(RestoreState.Of(BackupOf(old), force: true) with { Members = [] });

        fresh.Cluster.Shares("db").Keys.Should().Equal("a");
    }

    [Theory]
    [InlineData(false, StateVersions.MovedClusters, true)]
    [InlineData(true, StateVersions.MovedClusters, false)]
    [InlineData(false, StateVersions.MovedClusters - 1, false)]
    public void BaselineAfter_OwnBackupOrAnEarlierVersion_StaysTheFile(bool isOwn, uint version, bool changes)
    {
        EditedCluster old = new([Web]);
        ClusterState present = Fresh(Web).State with { StateVersion = version };

        FileAddresses.BaselineAfter(present, isOwn ? old.State : BackupOf(old)).IsSameAs(present.Baseline).Should().Be(!changes);
    }

    [Fact]
    public void Keep_SameAddresses_ReturnsTheBackup()
    {
        ClusterState saved = BackupOf(new([Web]));

        FileAddresses.Keep(saved, saved.Baseline).Should().BeSameAs(saved);
    }

    [Fact]
    public void Keep_AddressOfTheOtherIpVersion_IsCheckedBeforeItGetsClients()
    {
        ClusterState saved = BackupOf(new([Web]));

        ClusterState kept = FileAddresses.Keep(saved, saved.Baseline with { Nodes = [A with { Address = IPAddress.Parse("fd00::1") }] });

        kept.Nodes["a"].Phase.Should().Be(NodePhase.Probing);
    }

    [Fact]
    public void Restore_SameAddresses_LeavesTheSettingsAlone()
    {
        EditedCluster fresh = new([Web]);
        LogIndex before = fresh.State.SettingsLastChange;

        fresh.Do(RestoreState.Of(BackupOf(new([Web])), force: true) with { Members = [new(new MemberId(1), "digest")] });

        fresh.State.SettingsLastChange.Should().Be(before);
    }

    [Fact]
    public void Restore_MemberWithoutADigest_KeepsItsFileAcceptable()
    {
        EditedCluster fresh = Fresh(Web);
        ClusterSettings file = fresh.State.Baseline;
        MemberId known = new(1), silent = new(2);

        fresh.Do(RestoreState.Of(BackupOf(new([Web])), force: true) with { Members = [new(known, "digest"), new(silent, "")] });

        fresh.State.MemberFiles[known].Taken.IsSameAs(fresh.State.Baseline).Should().BeTrue();
        fresh.State.MemberFiles[silent].Taken.IsSameAs(file).Should().BeTrue();
    }

    private static EditedCluster Fresh(ServiceDefinition service)
    {
        EditedCluster fresh = new([service]) { Services = [service with { Addresses = [NewAddress] }] };
        fresh.Edit(Moved, force: true);
        return fresh;
    }

    private static ClusterState BackupOf(EditedCluster old) => old.State with { ClusterId = new(7) };

    private static IEnumerable<IPAddress> AddressesOf(EditedCluster cluster) =>
        cluster.State.Services.Values.Single().Definition.Addresses.Concat(cluster.State.Nodes.Values.Select(node => node.Place!.Address));
}
