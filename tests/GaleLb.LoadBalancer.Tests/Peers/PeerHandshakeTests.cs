using System.Collections.Immutable;
using System.Net;
using GaleLb.Configuration.Options;
using GaleLb.Consensus;
using GaleLb.LoadBalancer.Forwarding;
using GaleLb.LoadBalancer.Local;
using GaleLb.LoadBalancer.Peers;
using GaleLb.LoadBalancer.Tests.Support;
using GaleLb.Rpc.V1;
using GaleLb.State;
using GaleLb.State.Commands;
using GaleLb.State.Forwarding;
using GaleLb.State.Log;

namespace GaleLb.LoadBalancer.Tests.Peers;

/// <summary>Tests which replicas are accepted, depending on their handshake.</summary>
public sealed class PeerHandshakeTests
{
    private const uint Floor = ClusterState.StateVersionFloor, Newest = ClusterState.StateVersionMax;
    private static readonly MemberId One = new(0x11);
    private static readonly MemberId Two = new(0x22);
    private static readonly MemberId Stranger = new(0x99);
    private const string AddressOne = "10.98.2.1:9090";
    private const string AddressTwo = "10.98.2.2:9090";

    [Fact]
    public void Check_SameFile_Admits()
    {
        PeerHandshake ours = Of(One, AddressOne, SampleOptions.Of(enforce: true));

        ours.Check(Of(Two, AddressTwo, SampleOptions.Of(enforce: true)).Own()).Refusal.Should().BeNull();
    }

    /// <summary>Handshakes run in the thread pool. Two that list large settings at once would keep Raft from renewing leases.</summary>
    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void Agreed_LargeSettingsHaveArrived_DoesNotListThem(bool inSnapshot)
    {
        const int Count = 1000;
        string nodes = string.Concat(
            Enumerable.Range(0, Count).Select(i => $"[[nodes]]\nname = 'n-{i}'\nip = '10.60.{i / 250}.{1 + (i % 250)}'\n"));
        FileSettings File(string timeout) => new(SampleOptions.Of(checksTimeout: timeout, services: nodes));
        StateStore store = Bootstrapped("5s");
        store.Apply(2, new RaiseStateVersion(ClusterState.StateVersionMax));
        store.Apply(3, new ApplySettings(File("6s").Cluster, [], Prune: false, Overrides.Force));
        store.Apply(4, new ApplySettings(File("7s").Cluster, [new MemberDigest(One, "")], Prune: false, Overrides.Force));
        store.Apply(5, new StageSettings(File("8s").Cluster));
        if (inSnapshot)
            store.Restore(new SnapshotMetadata(store.AppliedIndex, new Term(1), Membership.Empty), store.Capture().Encode());
        PeerHandshake ours = Of(One, AddressOne, SampleOptions.Of(), store);

        long before = GC.GetAllocatedBytesForCurrentThread();
        ClusterSettingsStatus agreed = ours.Agreed!;

        (GC.GetAllocatedBytesForCurrentThread() - before).Should().BeLessThan(100 * Count);
        agreed.MemberFiles.Should().Equal(new MemberDigest(One, File("6s").Digest));
        (agreed.Baseline, agreed.Staged).Should().Be((File("7s").Digest, File("8s").Digest));
    }

    [Fact]
    public void BaselineList_EntryLeavesTheBaseline_IsNotComputedAgain()
    {
        StateStore store = Bootstrapped("5s");
        ImmutableArray<State.Settings.Setting> before = store.BaselineList;

        store.Apply(2, new StageSettings(Settings("7s")));

        (store.BaselineList == before).Should().BeTrue("it is the same array");
    }

    [Theory]
    [InlineData("5s")]
    [InlineData("7s")]
    public void Own_LongFile_IsLeftOutOnceTheOtherReplicaHasIt(string checksTimeout)
    {
        string nodes = string.Concat(Enumerable.Range(1, 60).Select(i => $"[[nodes]]\nname = 'n-{i}'\nip = '10.60.0.{i}'\n"));
        LoadBalancerOptions file = SampleOptions.Of(checksTimeout: "5s", enforce: true, services: nodes);
        PeerHandshake ours = Of(One, AddressOne, file);
        PeerHandshake theirs = Of(Two, AddressTwo, SampleOptions.Of(checksTimeout: checksTimeout, services: nodes));
        Introduction first = theirs.Own(ours.Own());
        first.Settings.Should().NotBeEmpty("an earlier release never says that it has them");
        IntroductionVerdict verdict = ours.Check(first);
        verdict.Differences.Should().HaveCount(checksTimeout == "5s" ? 0 : 1);

        Introduction second = theirs.Own(ours.Own(first));

        second.Settings.Should().BeEmpty();
        ours.Check(second).Should().BeEquivalentTo(verdict, options => options.ComparingByMembers<IntroductionVerdict>());
        PeerHandshake restarted = Of(One, AddressOne, file);
        (restarted.Check(second).Refusal is null).Should().Be(checksTimeout == "5s");
        restarted.Check(theirs.Own(restarted.Own(second))).Refusal.Should().Be(verdict.Refusal);
    }

    [Theory]
    [InlineData(true, false)]
    [InlineData(false, true)]
    [InlineData(true, true)]
    public void Check_OtherSettingsWhenEitherEnforces_RefusesAndNamesEachKeyWithBothValues(bool oursEnforces, bool theirsEnforces)
    {
        PeerHandshake ours = Of(One, AddressOne, SampleOptions.Of(enforce: oursEnforces));
        Introduction theirs = Of(Two, AddressTwo, SampleOptions.Of(checksTimeout: "7s", enforce: theirsEnforces)).Own();

        IntroductionVerdict verdict = ours.Check(theirs);

        verdict.Refusal.Should().Contain("node_health.checks_timeout").And.Contain("enforce_single_configuration");
        verdict.Differences.Should().ContainSingle().Which.Should().Be(
            new State.Settings.SettingDifference("node_health.checks_timeout", "5000", "7000"));
    }

    [Fact]
    public void Check_OtherSettingsWhenNobodyEnforces_AdmitsAndShowsTheDifferences()
    {
        PeerHandshake ours = Of(One, AddressOne, SampleOptions.Of());
        Introduction theirs = Of(Two, AddressTwo, SampleOptions.Of(clientsPort: 9000)).Own();

        IntroductionVerdict verdict = ours.Check(theirs);

        verdict.Refusal.Should().BeNull();
        verdict.Differences.Select(d => d.Key).Should().Equal("services.default.port", "services.default.target_port");
    }

    [Fact]
    public void Check_OwnFileIsNotTheLogsEither_ShowsWhereEachDiffersFromTheLog()
    {
        PeerHandshake ours = Of(One, AddressOne, SampleOptions.Of(checksTimeout: "9s"), Bootstrapped("5s"));
        Introduction theirs = Of(Two, AddressTwo, SampleOptions.Of(checksTimeout: "7s")).Own();

        IntroductionVerdict verdict = ours.Check(theirs);

        verdict.FromTheCluster.Should().BeTrue();
        verdict.Differences.Should().Equal(new State.Settings.SettingDifference("node_health.checks_timeout", "5000", "7000"));
        ours.OwnDifferences.Should().Equal(new State.Settings.SettingDifference("node_health.checks_timeout", "5000", "9000"));
    }

    [Fact]
    public void Check_OwnFileIsNotTaken_RefusesAndReportsWhatTheOtherHasInstead()
    {
        PeerHandshake ours = Of(One, AddressOne, SampleOptions.Of(checksTimeout: "9s", enforce: true), Bootstrapped("5s"));
        Introduction theirs = Of(Two, AddressTwo, SampleOptions.Of(checksTimeout: "5s", enforce: true)).Own();

        IntroductionVerdict verdict = ours.Check(theirs);

        verdict.Refusal.Should().Contain($"the configuration of {AddressOne} differs from the cluster's in node_health.checks_timeout");
        verdict.FromTheCluster.Should().BeFalse();
        verdict.Differences.Should().Equal(new State.Settings.SettingDifference("node_health.checks_timeout", "9000", "5000"));
    }

    [Theory]
    [InlineData(0u, false, "upgrade all older replicas to 0.5.0 first, or stop all replicas and upgrade them together")]
    [InlineData(Floor - 1, false, "upgrade all older replicas to 0.5.0 first, or stop all replicas and upgrade them together")]
    [InlineData(Floor - 1, true, "unset it there")]
    [InlineData(Floor, false, null)]
    public void Check_ReplicaBelowTheFloor_IsRefusedAlsoBesideAnOldState(uint theirMax, bool isRehearsed, string? steps)
    {
        Introduction theirs = Of(Two, AddressTwo, SampleOptions.Of()).Own();
        (theirs.StateVersionMax, theirs.StateVersionRehearsed) = (theirMax, isRehearsed);

        string? refusal = Of(One, AddressOne, SampleOptions.Of(), Bootstrapped("5s")).Check(theirs).Refusal;

        (refusal ?? "accepted").Should().EndWith(steps ?? "accepted");
    }

    [Theory]
    [InlineData(Floor, false)]
    [InlineData(Newest, true)]
    [InlineData(Newest + 1, true)]
    public void Check_ReleaseThatCannotApplyTheState_IsRefused(uint theirMax, bool admitted)
    {
        StateStore store = Bootstrapped("5s");
        store.Apply(2, new RaiseStateVersion(Newest));
        Introduction theirs = Of(Two, AddressTwo, SampleOptions.Of()).Own();
        theirs.StateVersionMax = theirMax;

        string? refusal = Of(One, AddressOne, SampleOptions.Of(), store).Check(theirs).Refusal;

        (refusal is null).Should().Be(admitted);
        if (!admitted)
            refusal.Should().Contain($"state versions up to {Floor}, but the cluster's state has version {Newest}: upgrade it");
    }

    [Fact]
    public void Check_RehearsalThatCannotApplyTheState_IsRefusedInTheVariablesName()
    {
        StateStore store = Bootstrapped("5s");
        store.Apply(2, new RaiseStateVersion(Newest));
        Introduction theirs = Of(Two, AddressTwo, SampleOptions.Of(), new StateStore(new LogClock(new ManualTime()), versionMax: Floor))
            .Own();

        Of(One, AddressOne, SampleOptions.Of(), store).Check(theirs).Refusal
            .Should().Be(
                $"GALE_STATE_VERSION_MAX limits {AddressTwo} to state version {Floor}, but the cluster's state has version {Newest}: "
                + "unset it there");
    }

    [Fact]
    public void Check_FileOfTheClusterWhereOursIsNot_IsRefusedInOurName()
    {
        PeerHandshake ours = Of(One, AddressOne, SampleOptions.Of(checksTimeout: "7s", enforce: true), Bootstrapped("5s"));
        PeerHandshake theirs = Of(Two, AddressTwo, SampleOptions.Of(checksTimeout: "5s", enforce: true), Bootstrapped("5s"));

        ours.Check(theirs.Own()).Refusal
            .Should().StartWith($"the configuration of {AddressOne} differs from the cluster's in node_health.checks_timeout");
        theirs.Check(ours.Own()).Refusal
            .Should().StartWith($"the configuration of {AddressOne} differs from the cluster's in node_health.checks_timeout");
    }

    [Fact]
    public void Check_SameFileThatIsNotTheClusters_Refuses() =>
        Check("7s", Bootstrapped("5s"), "7s", Bootstrapped("5s")).Should().NotBeNull();

    [Fact]
    public void Check_FileThatIsStaged_AdmitsBothKinds()
    {
        Check("7s", Bootstrapped("5s", staged: "7s"), "5s", Bootstrapped("5s", staged: "7s")).Should().BeNull();
        Check("5s", Bootstrapped("5s", staged: "7s"), "7s", Bootstrapped("5s", staged: "7s")).Should().BeNull();
        Check("5s", Bootstrapped("5s", staged: "7s"), "9s", Bootstrapped("5s", staged: "7s")).Should().NotBeNull();
    }

    [Fact]
    public void Check_AfterTheSwitch_RefusesTheFormerFile() =>
        Check("7s", Bootstrapped("5s", staged: "7s", switched: true), "5s", Bootstrapped("5s", staged: "7s", switched: true))
            .Should().NotBeNull();

    [Fact]
    public void Check_OneWasAwayDuringTheChange_TheLaterLogHolds()
    {
        StateStore now = Bootstrapped("5s", staged: "7s", switched: true);

        Check("7s", Bootstrapped("5s"), "7s", now).Should().BeNull("it has the new file, and only its log is behind");
        Check("7s", now, "7s", Bootstrapped("5s")).Should().BeNull();
        Check("5s", Bootstrapped("5s"), "7s", now).Should().NotBeNull("its file is the former one");
        Check("7s", now, "5s", Bootstrapped("5s")).Should().NotBeNull();
    }

    [Fact]
    public void Check_NewcomerAtABootstrappedCluster_IsMeasuredByTheLog()
    {
        Check("5s", Bootstrapped("5s"), "5s", Bootstrapped(null)).Should().BeNull();
        Check("5s", Bootstrapped(null), "5s", Bootstrapped("5s")).Should().BeNull();
        Check("5s", Bootstrapped("5s"), "7s", Bootstrapped(null)).Should().NotBeNull();
        Check("7s", Bootstrapped(null), "5s", Bootstrapped("5s")).Should().NotBeNull();
    }

    [Fact]
    public void Check_FilesDifferFromTheLogAndNobodyEnforces_Admits() =>
        Of(One, AddressOne, SampleOptions.Of(checksTimeout: "7s"), Bootstrapped("5s"))
            .Check(Of(Two, AddressTwo, SampleOptions.Of(), Bootstrapped("5s")).Own())
            .Refusal.Should().BeNull();

    [Fact]
    public void Check_InterfacesDiffer_IsNoDifference()
    {
        PeerHandshake ours = Of(One, AddressOne, SampleOptions.Of("priv", "pub", enforce: true));

        ours.Check(Of(Two, AddressTwo, SampleOptions.Of("eth0", "eth1", enforce: true)).Own()).Refusal.Should().BeNull();
    }

    [Fact]
    public void Check_KnownAddressWithAnotherId_IsRefusedWithTheWayOut()
    {
        PeerHandshake ours = Of(One, AddressOne, SampleOptions.Of(), new Member(Two, AddressTwo, MemberRole.Voter));

        ours.Check(Of(Stranger, AddressTwo, SampleOptions.Of()).Own()).Refusal
            .Should().Contain($"belongs to member '{Two}'").And.Contain($"galectl cluster replace {Two}");
    }

    /// <summary>A new replica receives old memberships first. The leader may have joined later than they.</summary>
    [Fact]
    public void Check_KnownAddressWithAnotherId_IsAdmittedIfItKnowsMoreOfTheLog()
    {
        PeerHandshake ours = Of(One, AddressOne, SampleOptions.Of(), new Member(Two, AddressTwo, MemberRole.Voter));
        Introduction theirs = Of(Stranger, AddressTwo, SampleOptions.Of()).Own();
        theirs.AppliedIndex = ours.Own().AppliedIndex + 1;

        ours.Check(theirs).Refusal.Should().BeNull();
    }

    [Fact]
    public void Check_VacantMembersAddress_MayBeClaimed()
    {
        PeerHandshake ours = Of(One, AddressOne, SampleOptions.Of(), new Member(Two, AddressTwo, MemberRole.Voter, Vacant: true));

        ours.Check(Of(Stranger, AddressTwo, SampleOptions.Of()).Own()).Refusal.Should().BeNull();
    }

    [Fact]
    public void Check_OurOwnIdFromElsewhere_IsRefusedAsACopy()
    {
        PeerHandshake ours = Of(One, AddressOne, SampleOptions.Of());

        ours.Check(Of(One, AddressTwo, SampleOptions.Of()).Own()).Refusal.Should().Contain("seems to be a copy");
    }

    [Fact]
    public void Own_TableNotInTheKernel_DistinguishesThatFromWhatWasDerived()
    {
        ForwardingTable table = ForwardingTableBuilder.Derive(ClusterState.Empty) with { Index = new LogIndex(7) };
        PeerHandshake waiting = Of(One, AddressOne, SampleOptions.Of(), new TableView(table, InKernel: false, Error: null));
        PeerHandshake forwarding = Of(One, AddressOne, SampleOptions.Of(), new TableView(table, InKernel: true, Error: null));

        (waiting.Own().AppliedIndex, waiting.Own().KernelIndex).Should().Be((7ul, 0ul));
        (forwarding.Own().AppliedIndex, forwarding.Own().KernelIndex).Should().Be((7ul, 7ul));
    }

    /// <summary>
    /// Returns the reason for which one replica rejects another. Both enforce equal configurations; they differ in checks_timeout and in
    /// their logs.
    /// </summary>
    private static string? Check(string ours, StateStore ourLog, string theirs, StateStore theirLog) =>
        Of(One, AddressOne, SampleOptions.Of(checksTimeout: ours, enforce: true), ourLog)
            .Check(Of(Two, AddressTwo, SampleOptions.Of(checksTimeout: theirs, enforce: true), theirLog).Own()).Refusal;

    /// <summary>
    /// Creates a log that was bootstrapped with this checks_timeout. Another value can be staged and put into effect. Null results in an
    /// empty log.
    /// </summary>
    private static StateStore Bootstrapped(string? checksTimeout, string? staged = null, bool switched = false)
    {
        StateStore store = new(new LogClock(new ManualTime()));
        if (checksTimeout is not null)
            store.Apply(1, new Bootstrap(new ClusterId(0xC1), 42, Settings(checksTimeout)));
        if (staged is not null)
            store.Apply(2, new StageSettings(Settings(staged)));
        if (switched)
            store.Apply(3, new SwitchSettings(new LogIndex(2)));
        return store;
    }

    private static State.Settings.ClusterSettings Settings(string checksTimeout) =>
        new FileSettings(SampleOptions.Of(checksTimeout: checksTimeout)).Cluster;

    private static PeerHandshake Of(MemberId self, string address, LoadBalancerOptions options, StateStore store) =>
        Of(self, address, options, new TableView(ForwardingTableBuilder.Derive(ClusterState.Empty), InKernel: false, Error: null), store);

    private static PeerHandshake Of(MemberId self, string address, LoadBalancerOptions options, params Member[] others) => Of(
        self, address, options, new TableView(ForwardingTableBuilder.Derive(ClusterState.Empty), InKernel: false, Error: null), others);

    private static PeerHandshake Of(MemberId self, string address, LoadBalancerOptions options, TableView table, params Member[] others) =>
        Of(self, address, options, table, new StateStore(new LogClock(new ManualTime())), others);

    private static PeerHandshake Of(
        MemberId self, string address, LoadBalancerOptions options, TableView table, StateStore store, params Member[] others)
    {
        ReplicaIdentity identity = new(IPEndPoint.Parse(address), [AddressOne, AddressTwo], "10.98.2.1:5555", "1.0");
        return Of(self, identity, options, store, table, others);
    }

    private static PeerHandshake Of(
        MemberId self, ReplicaIdentity identity, LoadBalancerOptions options, StateStore store, params Member[] others) =>
        Of(
            self, identity, options, store,
            new TableView(ForwardingTableBuilder.Derive(ClusterState.Empty), InKernel: false, Error: null), others);

    private static PeerHandshake Of(
        MemberId self, ReplicaIdentity identity, LoadBalancerOptions options, StateStore store, TableView table,
        params Member[] others)
    {
        Membership membership = others.Length == 0
            ? Membership.Empty
            : new Membership(others.Append(new Member(self, identity.Address, MemberRole.Voter)));
        ReplicaStatus status = new(
            self, RaftRole.Follower, Term.Zero, MemberId.None, LogIndex.Zero, LogIndex.Zero, LogIndex.Zero, LogIndex.Zero, LogIndex.Zero,
            membership, [], LeaderContact: false, DirectoryEmpty: membership.IsEmpty, new BootstrapStatus(false, ""));
        return new PeerHandshake(
            identity, new FileSettings(options), Given.Status(() => status), store, Given.View(() => table), Given.Heard(() => []));
    }
}
