using GaleLb.LoadBalancer.FindingModel;
using GaleLb.LoadBalancer.Tests.Support;
using GaleLb.State;
using GaleLb.State.Commands;
using GaleLb.State.Events;
using GaleLb.State.Services;

namespace GaleLb.LoadBalancer.Tests.Cluster;

public sealed class EditsOnceTests : IAsyncLifetime
{
    private const string Web = "[[services]]\nname = 'web'\nport = 80\n";
    private const string Limited = Web + "allow = ['10.8.0.0/16']\n";
    private const string Db = "[[services]]\nname = 'db'\nport = 5432\n";

    private FileCluster _cluster = null!;

    private ReplicaFile One => _cluster.Files[0];

    private ReplicaFile Late => _cluster.Files[2];

    private ServiceDefinition Service => _cluster.State.Services["web"].Definition;

    public async Task InitializeAsync() => _cluster = await FileCluster.StartAsync(Web);

    public async Task DisposeAsync() => await _cluster.DisposeAsync();

    [Fact]
    public async Task Reload_LateCopyAfterARepairByCommand_KeepsTheRepair()
    {
        await ReloadAsync(One, Limited);
        _cluster.Apply(new ReplaceService(Service with { Allow = [] }));

        await ReloadAsync(Late, Limited);

        Service.Allow.Should().BeEmpty();
    }

    [Fact]
    public async Task Reload_LateCopyOfAnUndoneEdit_ChangesNothingAndSaysSo()
    {
        await ReloadAsync(One, Limited);
        await ReloadAsync(One, Web);

        await ReloadAsync(Late, Limited);

        Service.Allow.Should().BeEmpty();
        _cluster.State.Events[^1].Should().Match<StateEvent>(e => e.Subject == "file" && e.Origin.Replica == Late.Replica.Self);
        Late.Findings.Texts().Should().ContainSingle().Which.Should().Match("*differs from it in services.web.allow*galectl apply*");
    }

    [Fact]
    public async Task Reload_UndoneEditOnAMemberThatJoinedSince_AppliesIt()
    {
        foreach (ReplicaFile file in _cluster.Files)
            file.Replica.Membership = file.Replica.Membership.Without(Late.Replica.Self);
        await ReloadAsync(One, Limited);
        await ReloadAsync(One, Web);
        Late.Replica.Membership = Late.Replica.Membership.With(new(Late.Replica.Self, "10.98.2.3:9090", State.Log.MemberRole.Voter));
        await Late.RestartAsync();

        await ReloadAsync(Late, Limited);

        Service.Allow.Should().NotBeEmpty();
    }

    [Fact]
    public async Task Reload_EditThatNoNodePassedOnAnotherReplica_TriesItAgain()
    {
        const string Node = "[[nodes]]\nname = 'w'\nip = '10.98.2.50'\n", Moved = Web + "target_port = 81\n" + Node;
        await RouteAsync(Web + Node);
        await ReloadAsync(One, Moved);
        _cluster.Apply(new ServiceChecked("web", _cluster.State.Services["web"].CheckChange, []));
        (await One.ReloadIfChecksPassAsync()).IsOk.Should().BeFalse();
        Service.TargetPort.Should().Be(80);

        await ReloadAsync(Late, Moved);

        Service.TargetPort.Should().Be(81);
    }

    [Fact]
    public async Task Start_EditedFile_AppliesIt()
    {
        await RestartAsync(One, Limited);

        Service.Allow.Should().NotBeEmpty();
        One.Findings.Should().BeEmpty();
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task Start_EditThatRemovesAServiceOrAFloatingAddress_AppliesNothingAndNamesTheReload(bool isService)
    {
        State.Settings.ClusterSettings before = isService
            ? ReplicaFile.SettingsOf(Web + Db)
            : ReplicaFile.SettingsOf(Web) with { Floating = [new("a", [System.Net.IPAddress.Parse("10.98.1.9")])] };
        _cluster.Apply(new ReloadSettings(before, [new(One.Replica.Self, "")], One.Replica.Self, before, before));

        await RestartAsync(One, Limited);

        Service.Allow.Should().BeEmpty();
        One.Findings.Texts().Should().ContainMatch("*To apply them: `systemctl reload gale-lb` (this removes *");
    }

    [Fact]
    public async Task Start_FormerFile_WaitsForTheReload()
    {
        await ReloadAsync(One, Limited);

        await RestartAsync(One, Web);

        Service.Allow.Should().NotBeEmpty();
        One.Findings.Texts().Should().ContainMatch("*is an earlier file*systemctl reload gale-lb*");
        await One.ReloadAsync();
        Service.Allow.Should().BeEmpty();
    }

    [Fact]
    public async Task Start_WithEnforceSingleConfiguration_AppliesNothing()
    {
        One.Enforces = true;

        await RestartAsync(One, Limited);

        Service.Allow.Should().BeEmpty();
    }

    [Fact]
    public async Task Start_StagedFile_WaitsForTheOtherVoters()
    {
        _cluster.Apply(new StageSettings(ReplicaFile.SettingsOf(Limited)));

        await RestartAsync(One, Limited);

        Service.Allow.Should().BeEmpty();
        One.Findings.Should().BeEmpty();
    }

    [Theory]
    [InlineData("unstage")]
    [InlineData("stage")]
    [InlineData("apply")]
    public async Task Start_StagedFileThatWasWithdrawn_WaitsForTheReload(string way)
    {
        State.Settings.ClusterSettings other = ReplicaFile.SettingsOf(Web + Db);
        _cluster.Apply(new StageSettings(ReplicaFile.SettingsOf(Limited)));
        if (way == "stage")
            _cluster.Apply(new StageSettings(other));
        ApplySettings apply = new(other, [new(One.Replica.Self, "")], Prune: false, Overrides.Unstage);
        _cluster.Apply(way == "apply" ? apply : new UnstageSettings());

        await RestartAsync(One, Limited);

        Service.Allow.Should().BeEmpty();
    }

    [Fact]
    public async Task Start_OtherAddressesOfAService_WaitForTheReload()
    {
        await RestartAsync(One, Web + "addresses = ['10.98.1.1']\n");

        Service.Addresses.Should().BeEmpty();
    }

    [Fact]
    public async Task Start_NewServiceWithAnAddress_IsAdded()
    {
        await RestartAsync(One, Web + Db + "addresses = ['203.0.113.1']\n");

        _cluster.State.Services.Keys.Should().Equal("db", "web");
    }

    [Fact]
    public async Task Start_FileChangesBeforeThereIsALeader_WaitsForTheReload()
    {
        One.Replica.HasLeaderContact = false;
        await RestartAsync(One, Limited);
        One.Write(Limited + Db);
        One.Replica.HasLeaderContact = true;

        await One.WatchAsync();

        Service.Allow.Should().BeEmpty();
    }

    [Fact]
    public async Task Start_EditFromBeforeTheUpgrade_WaitsForTheReloadButLaterOnesDoNot()
    {
        await _cluster.DisposeAsync();
        _cluster = await FileCluster.StartAsync(Web, StateVersions.EditsOnce - 1);
        await RestartAsync(One, Limited);
        _cluster.Apply(new RaiseStateVersion(StateVersions.EditsOnce));
        await One.WatchAsync();
        await Late.WatchAsync();

        await One.RestartAsync();
        await RestartAsync(Late, Web + "note = 'later'\n");

        (Service.Allow.Length, Service.Note).Should().Be((0, "later"));
        One.Findings.Texts().Should().ContainMatch("*not in effect: services.web.allow*`systemctl reload gale-lb`");
    }

    [Fact]
    public async Task Start_RefusedByAGuard_ReportsItUntilAnApplyOverridesIt()
    {
        const string Dead = Web + "[[nodes]]\nname = 'dead'\nip = '10.98.2.51'\n";
        await RouteAsync(Web + "[[nodes]]\nname = 'w'\nip = '10.98.2.50'\n");

        await RestartAsync(One, Dead);

        _cluster.State.Nodes.Keys.Should().Equal("w");
        One.Findings.Select(finding => finding.Code).Should().Equal(FindingCode.FileInvalid, FindingCode.FileNotApplied);
        _cluster.Apply(new ApplySettings(ReplicaFile.SettingsOf(Dead), [new(One.Replica.Self, "")], Prune: false, Overrides.IgnoreGuards));
        await One.WatchAsync();
        One.Findings.Should().BeEmpty();
    }

    [Fact]
    public async Task Round_StagedFileThatAGuardRefusesByNow_SaysSoWhileThatHolds()
    {
        const string Spare = "[[nodes]]\nname = 'spare'\nip = '10.98.2.51'\n";
        await RouteAsync(Web + Spare + "[[nodes]]\nname = 'w'\nip = '10.98.2.50'\n");
        _cluster.Apply(new StageSettings(ReplicaFile.SettingsOf(Web + Spare)));
        await RestartAsync(One, Web + Spare);

        _cluster.Apply(new DrainNode("spare", Force: false));
        await One.WatchAsync();

        One.Findings.Texts().Should().ContainSingle().Which.Should()
            .Match("*is staged, but cannot take effect: service 'web' would lose*(`galectl config stage --ignore-guards *");
        _cluster.Apply(new UndrainNode("spare"));
        await One.WatchAsync();
        One.Findings.Should().BeEmpty();
    }

    [Fact]
    public async Task Round_RestoreUndoesACommand_EndsTheFinding()
    {
        ClusterState saved = _cluster.State;
        _cluster.Apply(new ReplaceService(Service with { Note = "by command" }));
        await One.WatchAsync();
        One.Findings.Should().NotBeEmpty();

        _cluster.Apply(RestoreState.Of(saved, force: true));
        await One.WatchAsync();

        One.Findings.Should().BeEmpty();
    }

    private static async Task ReloadAsync(ReplicaFile file, string services)
    {
        file.Write(services);
        (await file.ReloadAsync()).IsOk.Should().BeTrue();
    }

    private static Task RestartAsync(ReplicaFile file, string services)
    {
        file.Write(services);
        return file.RestartAsync();
    }

    /// <summary>Gives all replicas a file, and lets its nodes pass their checks.</summary>
    private async Task RouteAsync(string services)
    {
        foreach (ReplicaFile file in _cluster.Files)
            await ReloadAsync(file, services);
        foreach (State.Nodes.NodeRecord node in _cluster.State.Nodes.Values)
            _cluster.Apply(new NodeRoutable(node.Name, node.LastChange));
    }
}
