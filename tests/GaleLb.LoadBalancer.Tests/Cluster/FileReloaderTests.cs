using System.Net;
using GaleLb.Configuration.Options;
using GaleLb.Configuration.Writing;
using GaleLb.LoadBalancer.Access;
using GaleLb.LoadBalancer.Cluster;
using GaleLb.LoadBalancer.Facts;
using GaleLb.LoadBalancer.FindingModel;
using GaleLb.LoadBalancer.Forwarding;
using GaleLb.LoadBalancer.Local;
using GaleLb.LoadBalancer.Peers;
using GaleLb.LoadBalancer.Tests.Support;
using GaleLb.Rpc.V1;
using GaleLb.State;
using GaleLb.State.Commands;
using GaleLb.State.Forwarding;
using GaleLb.State.Log;
using GaleLb.State.Services;
using GaleLb.State.Settings;
using Microsoft.Extensions.Logging.Abstractions;

namespace GaleLb.LoadBalancer.Tests.Cluster;

public sealed class FileReloaderTests : IAsyncLifetime
{
    private const string Web = "[[services]]\nname = 'web'\nport = 80\n";
    private const string Db = "[[services]]\nname = 'db'\nport = 5432\n";
    private const string OtherAddress = "10.98.2.2:9090";

    private static readonly MemberId Other = new(0x12);

    private readonly CatchUp _catchUp = Given.CaughtUp();
    private readonly string _path = Path.GetTempFileName();
    private readonly ManualTime _time = new();
    private readonly Stack<IAsyncDisposable> _parts = [];
    private StateStore _store = null!;
    private SoleReplica _replica = null!;
    private FileSettings _running = null!;
    private FileReloader _reloader = null!;
    private bool _isSecurityFinished;
    private PeerHandshake _handshake = null!;
    private MemberDigests _members = null!;
    private string? _obstacle;
    private string? _conflict;
    private string? _keyChange;
    private DateTime _written = DateTime.UnixEpoch;

    private IEnumerable<string> Services => _store.State.Services.Keys;

    public Task InitializeAsync() => CreateClusterAsync(ClusterState.StateVersionMax);

    public async Task DisposeAsync()
    {
        while (_parts.TryPop(out IAsyncDisposable? part))
            await part.DisposeAsync();
        File.Delete(_path);
    }

    [Fact]
    public async Task Reload_EditThatConflictsWithTheRestOfTheFile_Fails()
    {
        _conflict = "a conflict";
        await EditAsync(Web + Db);

        (await ReloadAsync()).Lines.Should().ContainSingle().Which.Should().EndWith(_conflict);
        Services.Should().Equal("web");
    }

    [Fact]
    public async Task Round_WithAutoReload_AppliesEditsAndRepeatsAFailureLater()
    {
        await StartAsync(Web, autoReload: true);
        _conflict = "a conflict";
        await EditAsync(Web + Db);
        _conflict = null;
        await _reloader.RunOnceAsync(CancellationToken.None);
        Services.Should().Equal("web");

        _time.Advance(TimeSpan.FromSeconds(30));
        await _reloader.RunOnceAsync(CancellationToken.None);
        Services.Should().Equal("db", "web");

        await EditAsync(Db);
        Services.Should().Equal("db");
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task Start_WithAutoReload_AppliesEvenARemovalButNoFormerFile(bool isFormer)
    {
        await EditAsync(isFormer ? Db : Web);
        await ReloadAsync();
        await EditAsync(Web);
        await ReloadAsync();

        await StartAsync(Db, autoReload: true);

        Services.Should().Equal(isFormer ? "web" : "db");
    }

    [Theory]
    [InlineData(true, 0)]
    [InlineData(false, 1)]
    public async Task Round_KeysForJoining_NeedNoRestartOfAMember(bool isMember, int findings)
    {
        if (!isMember)
            _replica.Membership = _replica.Membership.Without(SoleReplica.Id);

        await EditAsync("join_only = true\n" + Web);

        _reloader.Findings.Should().HaveCount(findings);
    }

    [Theory]
    [InlineData(null, true)]
    [InlineData(false, false)]
    public async Task Round_FileWithFailbackBeforeVersion12_KeepsItAfterTheRaiseUnlessACommandHasSetIt(bool? byCommand, bool expected)
    {
        const string First = Web + "scheduler = 'first'\n";
        await CreateClusterAsync(11);
        await StartAsync(First + "failback = true\n");
        (await ReloadAsync()).IsOk.Should().BeTrue();
        _reloader.Findings.Should().BeEmpty();
        _replica.Apply(new ReplaceService(Settings(First).Services[0] with { Failback = byCommand })).IsOk.Should().BeTrue();

        _replica.Apply(new RaiseStateVersion(12));
        await _reloader.RunOnceAsync(CancellationToken.None);

        _store.State.Services["web"].Definition.Failback.Should().Be(expected);
    }

    [Fact]
    public async Task Round_FailbackAddedToTheFile_WaitsForTheReload()
    {
        const string First = Web + "scheduler = 'first'\n";
        await StartAsync(First);
        await ReloadAsync();

        await EditAsync(First + "failback = true\n");

        _store.State.Services["web"].Definition.Failback.Should().BeNull();
    }

    [Fact]
    public async Task Round_AFileLikeTheCluster_IsRecordedOnceAndSaysNothing()
    {
        await EditAsync(Web + "# a comment\n");
        await StartAsync(Web);

        _store.AppliedIndex.Value.Should().Be(3, "that entry follows the bootstrap and the state version");
        _reloader.Findings.Texts().Should().BeEmpty();
    }

    [Fact]
    public async Task Restart_WithAnEditedFile_WarnsUntilAReloadAppliesIt()
    {
        await StartAsync(Web + Db);
        Services.Should().Equal("web");
        _reloader.Findings.Texts().Should()
            .Equal($"{_path} has changes that are not in effect: services.db. To apply them: `systemctl reload gale-lb`");

        (await ReloadAsync()).Lines.Should().Equal("added service db, port 5432");

        Services.Should().Equal("db", "web");
        _reloader.Findings.Texts().Should().BeEmpty();
    }

    [Fact]
    public async Task Restart_WithAnEarlierFile_AdvisesToUpdateItAndStillReloadsIt()
    {
        Apply(Web + Db);
        await EditAsync(Web + Db);

        await StartAsync(Web);

        _reloader.Findings.Texts().Should().ContainSingle().Which.Should()
            .Match("*is an earlier file*To update the file*(this removes service db from the whole cluster)*").And.NotContain("To apply");
        await ReloadAsync();
        Services.Should().Equal("web");
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task Restart_WhileTheLogIsReplayed_GivesAdviceOnlyAfterwards(bool hasLeader)
    {
        _replica.HasLeaderContact = hasLeader;
        _catchUp.Publish(null);
        await StartAsync(Web + Db);
        _reloader.Findings.Should().BeEmpty();

        _catchUp.Publish(_store.AppliedIndex);
        await _reloader.RunOnceAsync(CancellationToken.None);

        _reloader.Findings.Texts().Should().ContainMatch("*not in effect: services.db*");
    }

    [Fact]
    public async Task Round_AnEditThatRemovesAService_SaysThatInItsAdvice()
    {
        await EditAsync(Db);

        _reloader.Findings.Texts().Should().ContainSingle().Which.Should()
            .EndWith("To apply them: `systemctl reload gale-lb` (this removes service web from the whole cluster)");
    }

    [Fact]
    public async Task Reload_OneKeyChanged_KeepsLaterChangesOfTheOthers()
    {
        Apply(Web + "hash = 'source'\n" + Db);
        _replica.Apply(new ReplaceService(_store.State.Services["web"].Definition with { ProxyProtocol = true }));
        await EditAsync(Web + "slow_start = '30s'\n");

        (await ReloadAsync()).Lines[0].Should().Be("changed service web: slow_start from default to \"30s\"");

        Services.Should().Equal("db", "web");
        _store.State.Services["web"].Definition.Should().Match<ServiceDefinition>(s => s.Hash == HashPolicy.Source && s.ProxyProtocol);
        _reloader.Findings.Texts().Should().ContainSingle().Which.Should()
            .Contain("services.db, services.web.hash, services.web.proxy_protocol").And.Contain($"galectl apply {_path}");
    }

    [Fact]
    public async Task Reload_WhileAnotherFileIsStaged_NamesTheNarrowestOption()
    {
        _replica.Apply(new StageSettings(Settings(Db))).IsOk.Should().BeTrue();
        await EditAsync(Web + Db);

        (await ReloadAsync()).Lines.Should().ContainSingle().Which.Should().EndWith($"(`galectl apply --unstage {_path}`)");
    }

    [Fact]
    public async Task Reload_OfPools_AddsChangesAndRemovesThemAndKeepsOneThatWasApplied()
    {
        Apply(Web + Pool("applied", "198.51.100.1"));

        foreach ((string pools, string line) in new[]
        {
            (Pool("a", "192.0.2.1"), "added pool a, addresses 192.0.2.1"),
            (Pool("a", "192.0.2.0/24"), "changed pool a: addresses from [\"192.0.2.1\"] to [\"192.0.2.0/24\"]"),
            ("", "removed pool a, addresses 192.0.2.0/24"),
        })
        {
            await EditAsync(Web + pools);
            (await ReloadAsync()).Lines[0].Should().Be(line);
        }

        _store.State.Pools.Defined.Select(pool => pool.Name).Should().Equal("applied");

        static string Pool(string name, string addresses) => $"[[pools]]\nname = '{name}'\naddresses = ['{addresses}']\n";
    }

    /// <summary>The file reaches the cluster by a reload, by galectl apply, or not at all.</summary>
    [Theory]
    [InlineData("reload")]
    [InlineData("apply")]
    [InlineData("join")]
    public async Task Reload_OfAnUnchangedFile_UndoesNoLaterChange(string way)
    {
        if (way == "join")
        {
            _replica.Apply(new ApplySettings(Settings(Web + "hash = 'source'\n"), [new(Other, "")], Prune: false, Overrides.None));
            await StartAsync(Web + Db);
        }
        else
        {
            await EditAsync(Web + Db);
            if (way == "reload")
                await ReloadAsync();
            else
                Apply(Web + Db);
            await _reloader.RunOnceAsync(CancellationToken.None);
        }

        Apply(Web);
        (await ReloadAsync()).IsOk.Should().BeTrue();
        await StartAsync(Web + Db);
        (await ReloadAsync()).IsOk.Should().BeTrue();

        Services.Should().Equal("web");
    }

    [Theory]
    [InlineData(Web + Db + "port = = 1\n", "*:17:*")]
    [InlineData(Web + "[[services]]\nname = 'mail'\nport = 25\n", "*services.mail.port: service 'added' is already at self:25/tcp")]
    public async Task Reload_OfAWrongFile_FailsAndSaysSoInTheStatus(string services, string reason)
    {
        _replica.Apply(new AddService(Settings("[[services]]\nname = 'added'\nport = 25\n").Services[0]));
        await EditAsync(services);

        ReloadResult result = await ReloadAsync();

        result.IsOk.Should().BeFalse();
        result.Lines.Should().ContainSingle().Which.Should().Match(reason);
        _reloader.Findings.Texts()[0].Should().Match(reason);
        Services.Should().Equal("added", "web");
    }

    [Fact]
    public async Task Reload_WithAKeyOfThisReplica_AppliesTheRestAndNamesIt()
    {
        await EditAsync("lease_reads = true\n" + Db);

        (await ReloadAsync()).Lines.Should().Equal(
            "removed service web, port 80", "added service db, port 5432",
            $"{_path} has changes that need a restart (`systemctl restart gale-lb`): load_balancer_quorum.lease_reads");
        _reloader.Findings.Single().Severity.Should().Be(Severity.Risk);
    }

    [Theory]
    [InlineData("10.98.1.1", "")]
    [InlineData("203.0.113.10", "203.0.113.10")]
    public async Task Reload_AServiceAddress_IsAppliedUnlessItIsThisReplicasOwn(string written, string applied)
    {
        await EditAsync(Web + $"addresses = ['{written}']\n" + Db);

        (await ReloadAsync()).IsOk.Should().BeTrue();

        string.Join(',', _store.State.Services["web"].Definition.Addresses).Should().Be(applied);
        _reloader.Findings.Texts().Should().BeEmpty();
    }

    [Fact]
    public async Task Handshake_AfterApplies_AcceptsTheFormerFileOfAMemberFromThatMemberAlone()
    {
        Introduction other = new() { MemberId = Other.Value, Address = OtherAddress, ConfigDigest = _running.Digest, StateVersionMax = 99 };
        Apply(Db);
        Apply(Web + Db);
        await EditAsync(Web + "hash = 'source'\n");
        await ReloadAsync();

        _handshake.Check(other).Refusal.Should().BeNull();
        _running.Digest.Should().Be(SettingsDigest.Of(Settings(Web + "hash = 'source'\n")));
        _handshake.Check(new Introduction(other) { MemberId = 0x13, Address = "10.98.2.3:9090" }).Refusal.Should().Contain("differs");
        // Two of four voters are no majority.
        _replica.Membership = _replica.Membership.With(new Member(new(0x44), "10.98.2.4:9090", MemberRole.Voter))
            .With(new Member(new(0x55), "10.98.2.5:9090", MemberRole.Voter));
        _handshake.Check(new Introduction(other) { ConfigDigest = _running.Digest }).Refusal.Should().Contain("differs");
    }

    [Theory]
    [InlineData(0, false, true, "this replica has no leader")]
    [InlineData(ClusterState.StateVersionMax, false, false, "this replica has no leader")]
    [InlineData(ClusterState.StateVersionFloor - 1, false, true, CommandProposer.BelowFloor)]
    [InlineData(ClusterState.StateVersionMax, true, true, "the cluster has only a part of its first file")]
    public async Task Reload_ClusterCannotTakeIt_FailsWithTheReason(uint version, bool isPartial, bool hasLeader, string reason)
    {
        await CreateClusterAsync(version, isPartial);
        _replica.Confirms = hasLeader;
        await EditAsync(Web + Db);

        (await ReloadAsync()).Lines.Should().ContainSingle().Which.Should().Contain($"failed: {reason}");

        Services.Should().NotContain("db");
    }

    [Theory]
    [InlineData(0, false)]
    [InlineData(ClusterState.StateVersionMax, true)]
    public async Task Round_BeforeTheBootstrapIsComplete_WarnsOfNoDifference(uint version, bool isPartial)
    {
        await CreateClusterAsync(version, isPartial);

        await EditAsync(Web + Db);

        _reloader.Findings.Texts().Should().BeEmpty();
    }

    [Fact]
    public async Task Reload_OnAWitness_AppliesNothingAndWarnsOfNothing()
    {
        await StartAsync("role = 'witness'\n" + Db);

        (await ReloadAsync()).Lines.Should().ContainSingle().Which.Should().StartWith("a witness applies no services");

        Services.Should().Equal("web");
    }

    [Fact]
    public async Task Reload_ServiceThatThisReplicaRefuses_FailsAndWarnsUntilTheFileChanges()
    {
        _obstacle = "the port is protected";
        await EditAsync(Web + Db);

        (await ReloadAsync()).IsOk.Should().BeFalse();

        _reloader.Findings.Texts().Should().Contain($"the last reload of {_path} failed: the port is protected");
        await EditAsync(Web);
        _reloader.Findings.Texts().Should().BeEmpty();
    }

    [Theory]
    [InlineData(9, true)]
    [InlineData(10, false)]
    public async Task Reload_LeaderChangesMeanwhile_TriesTenTimes(int lost, bool isOk)
    {
        await EditAsync(Web + Db);
        _replica.Delays = _ => lost-- > 0;

        (await ReloadAsync()).IsOk.Should().Be(isOk);
    }

    [Fact]
    public async Task Reload_AnotherChangeComesFirst_KeepsBoth()
    {
        await EditAsync(Web + Db);
        _replica.Delays = _ =>
        {
            _replica.Delays = _ => false;
            Apply(Web + "[[services]]\nname = 'mail'\nport = 25\n");
            return false;
        };

        (await ReloadAsync()).IsOk.Should().BeTrue();

        Services.Should().Equal("db", "mail", "web");
    }

    [Fact]
    public async Task Reload_RefusedByTheCluster_IsNotRepeated()
    {
        LogIndex added = _replica.Apply(new AddService(Settings(Db).Services[0] with { Name = "added" })).Index;
        await EditAsync(Web + Db);

        (await ReloadAsync()).IsOk.Should().BeFalse();

        _store.AppliedIndex.Should().Be(added.Next());
    }

    [Fact]
    public async Task Reload_OwnAddressOnTheOnlyReplica_IsApplied()
    {
        _replica.Membership = _replica.Membership.Without(Other);
        await EditAsync(Web + "addresses = ['10.98.1.1']\n");
        await ReloadAsync();
        _replica.Membership = _replica.Membership.With(new Member(Other, OtherAddress, MemberRole.Voter));

        await EditAsync(Web + "addresses = ['10.98.1.1', '203.0.113.10']\n");
        await ReloadAsync();

        _store.State.Services["web"].Definition.Addresses.Should().HaveCount(2, "the cluster already had the replica's address");
    }

    [Fact]
    public async Task EmptyFile_AsWhileAnEditorWrites_IsNoChangeButCannotBeReloaded()
    {
        await File.WriteAllTextAsync(_path, "");

        await _reloader.RunOnceAsync(CancellationToken.None);

        _reloader.Findings.Texts().Should().BeEmpty();
        (await ReloadAsync()).Lines.Should().ContainSingle().Which.Should().Contain("is missing, empty or a pipe");
    }

    [Fact]
    public async Task Round_ServiceOfTheFileIsRemovedByACommand_Warns()
    {
        _replica.Apply(new RemoveService("web")).IsOk.Should().BeTrue();

        await _reloader.RunOnceAsync(CancellationToken.None);

        _reloader.Findings.Texts().Should().ContainSingle().Which.Should().Contain("differs from it in services.web.");
    }

    [Theory]
    [InlineData(Web + Db, 0)]
    [InlineData(Db, 1)]
    public async Task Round_SettingsAreStaged_WarnsOnlyOfAnotherFile(string staged, int warnings)
    {
        _replica.Apply(new StageSettings(Settings(staged))).IsOk.Should().BeTrue();

        await EditAsync(Web + Db);

        _reloader.Findings.Texts().Should().HaveCount(warnings);
    }

    [Theory]
    [InlineData(false, true)]
    [InlineData(true, false)]
    public async Task Round_FileThatTheClusterHas_IsRecordedOnceThisIsAMemberWithALeader(bool hasLeader, bool isMember)
    {
        Apply(Web + Db);
        (LogIndex applied, Membership members) = (_store.AppliedIndex, _replica.Membership);
        (_replica.HasLeaderContact, _replica.Membership) = (hasLeader, isMember ? members : members.Without(SoleReplica.Id));
        await EditAsync(Web + Db);
        _store.AppliedIndex.Should().Be(applied);

        (_replica.HasLeaderContact, _replica.Membership) = (true, members);
        await _reloader.RunOnceAsync(CancellationToken.None);

        _store.AppliedIndex.Should().Be(applied.Next());
    }

    [Fact]
    public async Task Round_ManyChanges_NamesTwelve()
    {
        await EditAsync(Web + string.Concat(Enumerable.Range(101, 14).Select(n => $"[[services]]\nname = 's{n}'\nport = {n}\n")));

        _reloader.Findings.Texts().Should().ContainSingle().Which.Should().Contain("services.s112 and 2 more.");
    }

    [Theory]
    [InlineData(Web, true)]
    [InlineData(Db, false)]
    public async Task MemberDigests_OfTheRunningFile_AreListedOnlyIfTheClusterAcceptsIt(string services, bool isAccepted)
    {
        await StartAsync(services);

        _members.List().Select(member => member.Digest).Should().Equal(isAccepted ? _running.Digest : "", "");
    }

    [Fact]
    public async Task Submit_KeyOfALaterStateVersion_IsRefusedByName()
    {
        await CreateClusterAsync(StateVersions.PortLists - 1);
        ClusterSettings file = Settings("[[services]]\nname = 'web'\nport = [80, 443]\n");
        LogIndex before = _store.AppliedIndex;

        CommandResult result = await _reloader.SubmitAsync(
            new ReloadSettings(file, _members.List(), SoleReplica.Id, file, file), _store.State, CancellationToken.None);

        (result.Failure, result.Unknown).Should().Be(("port needs a later state version; upgrade all replicas first", false));
        _store.AppliedIndex.Should().Be(before);
    }

    [Fact]
    public async Task Reload_PortThatNoNodePasses_IsNamedOrWithdrawnAndTriedAgain()
    {
        const string Node = "[[nodes]]\nname = 'w'\nip = '10.98.2.50'\n";
        await EditAsync(Web + Node);
        await ReloadAsync();
        _replica.Apply(new NodeRoutable("w", _store.State.Nodes["w"].LastChange));
        await EditAsync(Web + "target_port = 81\n" + Node);
        await ReloadAsync();
        _replica.Apply(new ServiceChecked("web", _store.State.Services["web"].CheckChange, []));
        (await ReloadAsync()).Lines[^1].Should().Match("service web keeps its former check and port, because * (w: refused)");

        (await _reloader.ReloadIfChecksPassAsync(CancellationToken.None)).IsOk.Should().BeFalse();

        _store.State.Baseline.IsSameAs(Settings(Web + Node)).Should().BeTrue();
        (await ReloadAsync()).Lines[0].Should().Be("changed service web: target_port from default to 81");
    }

    [Fact]
    public async Task Round_FinishedChangeOfSecurityHasLeftTheFile_NeedsNoRestartAndIsNotExported()
    {
        const string Key = "[security]\ncluster_key = 'new'\n";
        await StartAsync(Web + Key + "former_cluster_key = 'old'\naccept_plain = true\n");
        await EditAsync(Web + Key);
        _reloader.Findings.Texts().Should().ContainMatch("*need a restart*former_cluster_key*accept_plain");

        _isSecurityFinished = true;
        await _reloader.RunOnceAsync(CancellationToken.None);

        _reloader.Findings.Should().BeEmpty();
        SettingsWriter.Write(_running.Cluster, _running.Started, _ => null)
            .Should().Contain("cluster_key = \"new\"").And.NotContainAny("former_cluster_key", "accept_plain");
    }

    [Fact]
    public async Task Round_FileWithAnError_NamesOnlyItsPlace()
    {
        await EditAsync(Web + "scheduler = 'hunter2'\n");

        _reloader.Findings.Texts().Should().ContainSingle().Which
            .Should().Match($"*{_path}:*: services[0].scheduler: *--check-config*").And.NotContain("hunter2");
    }

    [Fact]
    public void LineOfAChange_PasswordInPlaceOfItsFile_HidesIt()
    {
        ClusterSettings edited = Settings(Web + "check = { send = '{password}', password_file = 'hunter2' }\n");

        SettingsChange.Between(Settings(Web), edited).Single().ToString()
            .Should().Contain("check.password_file from default to …").And.NotContain("hunter2");
    }

    [Fact]
    public async Task Reload_OnlyTheFileOfTheKeyHasChanged_SaysSo()
    {
        _keyChange = "the new key needs a restart";

        (await ReloadAsync()).Lines.Should().Contain(_keyChange);
    }

    private static ClusterSettings Settings(string services) => SampleOptions.Of(services: services).ToClusterSettings();

    private void Apply(string services) =>
        _replica.Apply(new ApplySettings(Settings(services), _members.List(), Prune: false, Overrides.None)).IsOk.Should().BeTrue();

    private Task<ReloadResult> ReloadAsync() => _reloader.ReloadAsync(CancellationToken.None);

    private async Task EditAsync(string services)
    {
        await File.WriteAllTextAsync(_path, SampleOptions.Text(enforce: true, services: services));
        File.SetLastWriteTimeUtc(_path, _written = _written.AddSeconds(1));
        await _reloader.RunOnceAsync(CancellationToken.None);
    }

    /// <param name="version">The state version; 0 for an empty log.</param>
    private Task CreateClusterAsync(uint version, bool isPartial = false)
    {
        _store = new StateStore(new LogClock(new ManualTime()));
        _replica = new SoleReplica(_store)
        {
            Membership = new([new(SoleReplica.Id, SoleReplica.Address, MemberRole.Voter), new(Other, OtherAddress, MemberRole.Voter)]),
        };
        if (version > 0)
        {
            CommandEnvelope bootstrap = new(new Bootstrap(new ClusterId(0xC1), 42, Settings(Web)));
            _replica.Apply(isPartial ? bootstrap with { Origin = Bootstrap.PartialOrigin } : bootstrap);
            _replica.Apply(new RaiseStateVersion(version));
        }

        return StartAsync(Web);
    }

    private Task StartAsync(string services, bool autoReload = false)
    {
        ReplicaIdentity identity = new(IPEndPoint.Parse(SoleReplica.Address), [SoleReplica.Address], "10.98.2.1:5555", "1.0");
        PeerNetwork network = new(identity, new PeerDirectory(), tls: null, _time, NullLogger<PeerNetwork>.Instance);
        TableView view = new(ForwardingTableBuilder.Derive(ClusterState.Empty), InKernel: false, Error: null);
        LoadBalancerOptions options = SampleOptions.Of(enforce: true, services: services);
        _running = new FileSettings(options with { Quorum = options.Quorum with { AutoReload = autoReload } });
        _handshake = new PeerHandshake(identity, _running, _replica, _store, Given.View(() => view), Given.Heard(() => []));
        _members = new MemberDigests(_replica, _store, _running, network.Directory, _handshake);
        CommandProposer proposer = new(_replica, network, _store, _time);
        PendingChanges pending = new(_store, _replica, proposer, _members, _ => "w: refused", _time)
        {
            UsualTimeout = TimeSpan.Zero,
        };
        _reloader = new FileReloader(
            new FileOnDisk(_path, options), _running, _store, _replica, proposer, _members, pending, new Guard(this),
            new Security(this, options.Security), _catchUp, _time, NullLogger<FileReloader>.Instance);
        _parts.Push(network);
        _parts.Push(_reloader);
        return EditAsync(services);
    }

    private sealed class Guard(FileReloaderTests test) : IReloadGuard
    {
        public string? FindObstacle(ClusterSettings edited) => test._obstacle;

        public string? FindConflict(ClusterSettings whole) => whole.Services.Length > 1 ? test._conflict : null;

        public IEnumerable<IPAddress> ReadOwnAddresses() => [IPAddress.Parse("10.98.1.1")];
    }

    private sealed class Security(FileReloaderTests test, LoadBalancerSecurityOptions started) : IRunningSecurity
    {
        public IEnumerable<Finding> CompareKeys() => Finding.Each(FindingCode.FileNotApplied, test._keyChange);

        public LoadBalancerSecurityOptions NoteFile(LoadBalancerSecurityOptions onDisk) => test._isSecurityFinished ? onDisk : started;
    }
}
