using System.Net;
using GaleLb.Consensus;
using GaleLb.DataPlane;
using GaleLb.LoadBalancer.Cluster;
using GaleLb.LoadBalancer.Forwarding;
using GaleLb.LoadBalancer.Local;
using GaleLb.LoadBalancer.Peers;
using GaleLb.LoadBalancer.Tests.Support;
using GaleLb.Rpc.V1;
using GaleLb.State;
using GaleLb.State.Commands;
using GaleLb.State.Forwarding;
using GaleLb.State.Log;
using Microsoft.Extensions.Logging.Abstractions;

namespace GaleLb.LoadBalancer.Tests.Cluster;

/// <summary>Tests whether a replica notices that its own configuration file differs from that of the cluster.</summary>
public sealed class ConfigurationDriftMonitorTests : IAsyncDisposable
{
    private const string Own = "10.98.2.1:9090";
    private const string Other = "10.98.2.2:9090";

    private readonly ManualTime _time = Started();
    private readonly PeerDirectory _directory = new();
    private readonly StateStore _store = new(new LogClock(new ManualTime()));
    private readonly MemoryDataPlane _dataPlane = new(
        new DataPlaneOptions { MemberId = "m", PublicInterface = "pub", PrivateInterface = "priv" }, new ManualTime());

    private readonly ToldLogger<ConfigurationDriftMonitor> _log = new();
    private PeerNetwork? _network;
    private Membership _members = Membership.Empty;
    private bool _hearsLeader;

    [Fact]
    public void Follow_OwnFileIsTheLogs_TakesConnections() => Watch("5s", founded: "5s").Refusal.Should().BeNull();

    [Fact]
    public void Follow_OwnFileIsNotTheLogs_RefusesNewConnectionsAndNamesKeyAndValues()
    {
        Watch("7s", founded: "5s").Refusal
            .Should().Contain("node_health.checks_timeout: 5000 there, 7000 here").And.Contain("galectl config stage");

        _dataPlane.TakesNewFlows.Should().BeFalse();
    }

    [Fact]
    public void Follow_AMajorityStartsWithThisFile_TakesConnections()
    {
        _members = new(Enumerable.Range(1, 3).Select(n => new Member(new MemberId((ulong)n), $"10.98.2.{n}:9090", MemberRole.Voter)));
        ConfigurationDriftMonitor watch = Watch("7s", founded: "5s");
        watch.Refusal.Should().Contain("galectl config export --local");

        Heard("7s", enforce: true);
        _directory.Find(Other)!.Introduction!.MemberId = 2;
        watch.Enforce();

        _dataPlane.TakesNewFlows.Should().BeTrue();
    }

    [Fact]
    public void Follow_NobodyEnforces_TakesConnections()
    {
        Watch("7s", founded: "5s", enforce: false).Refusal.Should().BeNull();

        _dataPlane.TakesNewFlows.Should().BeTrue();
    }

    [Fact]
    public void Follow_OneReplicaAlone_TakesConnections() => Watch("7s", founded: "5s", addresses: [Own]).Refusal.Should().BeNull();

    [Fact]
    public void Follow_OwnFileIsStagedMeanwhile_RecoversByItself()
    {
        ConfigurationDriftMonitor watch = Watch("7s", founded: "5s");

        _store.Apply(2, new StageSettings(new FileSettings(SampleOptions.Of(checksTimeout: "7s")).Cluster));
        watch.Enforce();

        watch.Refusal.Should().BeNull();
        _dataPlane.TakesNewFlows.Should().BeTrue();
    }

    [Fact]
    public void Follow_AnotherKnowsALaterLog_GoesByThat()
    {
        ConfigurationDriftMonitor watch = Watch("5s", founded: "5s");
        watch.Refusal.Should().BeNull();

        Heard("7s", enforce: true, baselineOf: "7s", since: 9);
        watch.Enforce();
        watch.Refusal.Should().Contain("node_health.checks_timeout: 7000 there, 5000 here");

        _time.Advance(TimeSpan.FromMinutes(1));
        watch.Enforce();
        watch.Refusal.Should().BeNull("what was heard a minute ago may not hold any more");
    }

    /// <summary>The other replica is rejected but keeps sending handshakes, and its log may be longer.</summary>
    [Fact]
    public void Follow_AReplicaOfAnotherClusterKnowsALaterLog_TakesConnections()
    {
        ConfigurationDriftMonitor watch = Watch("5s", founded: "5s");

        Heard("7s", enforce: true, baselineOf: "7s", since: 9, cluster: 0xC2);
        watch.Enforce();

        watch.Refusal.Should().BeNull();
        _dataPlane.TakesNewFlows.Should().BeTrue();
        watch.Groups.Should().ContainSingle().Which.Replicas.Should().Equal(Own);
    }

    /// <summary>
    /// Only one replica enforces equal files, and all files differ from the log. The other replicas form a quorum and are up to date.
    /// </summary>
    [Fact]
    public void Follow_OnlyAnotherRejectsTheFile_TakesConnectionsWhileALeaderIsHeard()
    {
        _hearsLeader = true;
        ConfigurationDriftMonitor watch = Watch("7s", founded: "5s", enforce: false);
        Heard("7s", enforce: true);

        watch.Enforce();
        watch.Refusal.Should().BeNull();
        _dataPlane.TakesNewFlows.Should().BeTrue();

        _hearsLeader = false;
        watch.Enforce();
        watch.Refusal.Should().Contain("node_health.checks_timeout");
        _dataPlane.TakesNewFlows.Should().BeFalse();
    }

    [Fact]
    public void Groups_ThreeKindsOfFiles_AreDistinguished()
    {
        ConfigurationDriftMonitor watch = Watch("5s", founded: null);
        Heard("7s", enforce: true);
        Heard("7s", enforce: true, address: "10.98.2.3:9090");

        watch.Groups.Select(g => string.Join(" ", g.Replicas)).Should().Equal("10.98.2.2:9090 10.98.2.3:9090", Own);
    }

    [Fact]
    public void Follow_NobodyHasTheFileOfTheLaterLog_NamesTheEntry()
    {
        ConfigurationDriftMonitor watch = Watch("5s", founded: "5s");
        Heard("7s", enforce: true, baselineOf: "9s", since: 9);

        watch.Enforce();

        watch.Refusal.Should().Contain("differs from the cluster's in the settings in log entry 9;");
    }

    [Fact]
    public void Follow_AnotherRunsWithAFormerFile_DoesNotShowItAsTheClusters()
    {
        ConfigurationDriftMonitor watch = Watch("5s", founded: "5s");
        Heard("7s", enforce: true, baselineOf: "9s", since: 9);
        Introduction theirs = _directory.Find(Other)!.Introduction!;
        theirs.MemberFiles.Add(new MemberFileDigest { MemberId = theirs.MemberId, Digest = theirs.ConfigDigest });

        watch.Enforce();

        watch.Refusal.Should().Contain("the settings in log entry 9;");
    }

    [Theory]
    [InlineData("7s", "The replicas have 2 different configuration files: ")]
    [InlineData("9s", "The replicas have 3 different configuration files, and no majority uses the same one: ")]
    public void Follow_FilesDiffer_LogsTheGroupsOnce(string third, string line)
    {
        ConfigurationDriftMonitor watch = Watch("5s", founded: null);
        Heard("7s", enforce: true);
        Heard(third, enforce: true, address: "10.98.2.3:9090");

        watch.Enforce();
        watch.Enforce();

        _log.Lines.Should().ContainSingle().Which.Should().StartWith(line);
    }

    [Theory]
    [InlineData("5s")]
    [InlineData("7s")]
    public void Follow_TheOtherReplicaStopsEnforcing_TakesConnectionsAgainAndSaysSo(string theirs)
    {
        Heard(theirs, enforce: true);
        ConfigurationDriftMonitor watch = Watch("7s", founded: "5s", enforce: false);
        _log.Lines.Last().Should().Contain("accepts no new connections");

        Heard(theirs, enforce: false);
        watch.Enforce();

        _dataPlane.TakesNewFlows.Should().BeTrue();
        _log.Lines.Last().Should().EndWith("it accepts new connections");
    }

    [Fact]
    public void Follow_OwnFileEnforcesAndDiffers_RefusesAlsoWithALeader()
    {
        _hearsLeader = true;

        Watch("7s", founded: "5s").Refusal.Should().NotBeNull();
    }

    /// <summary>Starts later than time zero, which means "never".</summary>
    private static ManualTime Started()
    {
        ManualTime time = new();
        time.Advance(TimeSpan.FromSeconds(1));
        return time;
    }

    public async ValueTask DisposeAsync()
    {
        _dataPlane.Dispose();
        if (_network is not null)
            await _network.DisposeAsync();
    }

    private ConfigurationDriftMonitor Watch(string checksTimeout, string? founded, bool enforce = true, params string[] addresses)
    {
        if (founded is not null)
            _store.Apply(1, new Bootstrap(new ClusterId(0xC1), 42, new FileSettings(SampleOptions.Of(checksTimeout: founded)).Cluster));
        ReplicaIdentity identity = new(
            IPEndPoint.Parse(Own), addresses.Length == 0 ? [Own, Other, "10.98.2.3:9090"] : [.. addresses], "10.98.2.1:5555", "1.0");
        FileSettings file = new(SampleOptions.Of(checksTimeout: checksTimeout, enforce: enforce));
        TableView view = new(ForwardingTableBuilder.Derive(ClusterState.Empty), InKernel: false, Error: null);
        ReplicaStatus status = new(
            new MemberId(1), RaftRole.Follower, Term.Zero, MemberId.None, LogIndex.Zero, LogIndex.Zero, LogIndex.Zero, LogIndex.Zero,
            LogIndex.Zero,
            _members, [], LeaderContact: false, DirectoryEmpty: true, new BootstrapStatus(false, ""));
        PeerHandshake introductions = new(
            identity, file, Given.Status(() => status), _store, Given.View(() => view), Given.Heard(() => _network!.Heard));
        _network = new PeerNetwork(identity, _directory, tls: null, _time, NullLogger<PeerNetwork>.Instance);
        ConfigurationDriftMonitor watch = new(
            identity, file, introductions, _network, Given.LeaderContact(() => _hearsLeader), _dataPlane, _time,
            _log);
        watch.Enforce();
        return watch;
    }

    private void Heard(
        string checksTimeout, bool enforce, string? baselineOf = null, ulong since = 0, string address = Other, ulong cluster = 0xC1)
    {
        FileSettings file = new(SampleOptions.Of(checksTimeout: checksTimeout));
        Introduction said = new()
        {
            Address = address,
            ClusterId = cluster,
            ConfigDigest = file.Digest,
            EnforceSingleConfiguration = enforce,
            SettingsIndex = since,
        };
        if (baselineOf is not null)
            said.BaselineDigest = new FileSettings(SampleOptions.Of(checksTimeout: baselineOf)).Digest;
        said.Settings.AddRange(file.List.Select(s => new Setting { Key = s.Key, Value = s.Value }));
        _directory.Update(address, record => record with { Introduction = said, IntroducedAt = _time.GetTimestamp() });
    }
}
