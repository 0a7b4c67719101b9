using System.Net;
using GaleLb.LoadBalancer.Cluster;
using GaleLb.LoadBalancer.Forwarding;
using GaleLb.LoadBalancer.Local;
using GaleLb.LoadBalancer.Peers;
using GaleLb.LoadBalancer.Tests.Support;
using GaleLb.Rpc.V1;
using GaleLb.State;
using GaleLb.State.Forwarding;
using GaleLb.State.Log;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Logging.Abstractions;

namespace GaleLb.LoadBalancer.Tests.Cluster;

/// <summary>Tests a replica that compares its forwarding table and its state with those of two others.</summary>
public sealed class DivergenceMonitorTests : IAsyncDisposable
{
    private const string Own = "10.98.2.1:9090";
    private const string Second = "10.98.2.2:9090";
    private const string Third = "10.98.2.3:9090";

    private readonly ManualTime _time = new();
    private readonly PeerDirectory _directory = new();
    private readonly RecordedLog _log = new();
    private readonly PeerNetwork _network;
    private readonly DigestedStore _own;
    private readonly DivergenceMonitor _watch;
    private Membership _members = new([
        new Member(new MemberId(1), Own, MemberRole.Voter), new Member(new MemberId(2), Second, MemberRole.Voter),
        new Member(new MemberId(3), Third, MemberRole.Voter)]);

    private TableView _view = At(7);
    private bool _hasOtherHistory;

    public DivergenceMonitorTests()
    {
        // Time zero means "never".
        _time.Advance(TimeSpan.FromSeconds(1));
        ReplicaIdentity identity = new(IPEndPoint.Parse(Own), [Own, Second, Third], "10.98.2.1:5555", "1.0");
        _network = new PeerNetwork(identity, _directory, tls: null, _time, NullLogger<PeerNetwork>.Instance);
        _own = new DigestedStore(_time);
        _watch = new DivergenceMonitor(
            Given.Status(() => Given.Follower with { Self = new MemberId(1), Membership = _members }), Given.View(() => _view),
            _own.Digester, _network, _time, _log)
        {
            Lacks = _ => _hasOtherHistory,
        };
    }

    public ValueTask DisposeAsync() => _network.DisposeAsync();

    [Fact]
    public void Follow_EqualTables_IsNoAlarm()
    {
        Heard(2, Second, 7, _view.Digest);
        Heard(3, Third, 7, _view.Digest);

        Look().Should().BeNull();
        _log.Lines.Should().BeEmpty();
    }

    [Fact]
    public void Follow_DifferentTablesAtUnequalIndexes_IsNoAlarm()
    {
        Heard(2, Second, 6, "another");

        Look().Should().BeNull();
    }

    [Fact]
    public void Follow_DifferentTablesAtOneIndex_IsAnAlarmThatNamesTheReplica()
    {
        Heard(2, Second, 7, "another");
        Heard(3, Third, 7, _view.Digest);

        Look().Should().StartWith("ALARM: ").And.Contain($"at 7 {Second} has another, this replica "
            + $"{_view.Digest[..12]}").And.NotContain(Third);
    }

    [Fact]
    public void Follow_ADifferenceThatStays_IsLoggedOnce()
    {
        Heard(2, Second, 7, "another");
        Look();
        _view = At(8);
        Heard(2, Second, 8, "another one");
        Look();

        _log.Lines.Should().ContainSingle().Which.Should().StartWith("Error: ALARM: ");
    }

    [Fact]
    public void Follow_ASecondReplicaThatDiffers_IsLoggedToo()
    {
        Heard(2, Second, 7, "another");
        Look();
        Heard(3, Third, 7, "another");

        Look().Should().Contain(Second).And.Contain(Third);
        _log.Lines.Should().HaveCount(2);
    }

    [Fact]
    public void Follow_UnequalIndexesAfterADifference_KeepsTheAlarm()
    {
        Heard(2, Second, 7, "another");
        Look();
        _view = At(8);

        Look().Should().NotBeNull("nothing has shown that they agree again");
    }

    [Fact]
    public void Follow_AgreementAfterADifference_EndsTheAlarmAndSaysSo()
    {
        Heard(2, Second, 7, "another");
        Look();
        _view = At(8);
        Heard(2, Second, 8, _view.Digest);

        Look().Should().BeNull();
        _log.Lines.Should().HaveCount(2);
        _log.Lines[1].Should().StartWith("Information: ");
    }

    [Fact]
    public void Follow_AReplicaThatDifferedIsRemoved_EndsTheAlarm()
    {
        Heard(2, Second, 7, "another");
        Look();
        _members = _members.Without(new MemberId(2));

        Look().Should().BeNull();
    }

    [Fact]
    public void Follow_AReplicaHeardOfLongAgo_IsNotCompared()
    {
        Heard(2, Second, 7, "another");
        _time.Advance(TimeSpan.FromMinutes(1));

        Look().Should().BeNull();
    }

    [Fact]
    public async Task Api_TablesDiffer_IsReportedByStatusClusterAndMetrics()
    {
        await using ApiHarness api = await ApiHarness.StartAsync();
        api.Time.Advance(TimeSpan.FromSeconds(1));
        (await api.GetAsync("cluster")).Being(200)["digests_agree"].Should().Be("true");
        (await api.GetMetricsAsync()).Should().Contain("\ngalelb_cluster_digests_agree 1\n");

        api.Replica.Membership = api.Replica.Membership.With(new Member(new MemberId(2), Second, MemberRole.Voter));
        Introduction said = new() { Address = Second, MemberId = 2, AppliedIndex = api.Tables.View.Index.Value, TableDigest = "another" };
        api.Directory.Update(Second, record => record with { Introduction = said, IntroducedAt = api.Time.GetTimestamp() });
        api.Digests.Follow();

        (await api.GetAsync("cluster")).Being(200)["digests_agree"].Should().Be("false");
        (await api.GetAsync("status")).Being(200)["warnings"].Should().Contain("ALARM: ").And.Contain(Second);
        (await api.GetMetricsAsync()).Should().Contain("\ngalelb_cluster_digests_agree 0\n");
    }

    [Fact]
    public async Task Follow_EqualStates_IsNoFinding()
    {
        HeardState(2, Second, await DigestAsync());

        LookAtStates().Should().BeNull();
    }

    [Fact]
    public async Task Follow_DifferentStates_NamesTheReplicasAndTheFirstIndex()
    {
        HeardState(3, Third, await DigestAsync() with { Digest = "another" });
        LookAtStates().Should().Be($"The state here differs from that of {Third} at index 1");

        StateDigest next = await DigestAsync() with { Digest = "another" };
        HeardState(2, Second, next);
        HeardState(3, Third, next);

        LookAtStates().Should().Be($"The state here differs from that of {Second} at index 2, and of {Third} at index 1");
        _watch.Alarm.Should().BeNull("the tables are not compared at these indexes");
    }

    [Theory]
    [InlineData(0, "")]
    [InlineData(1, "an earlier one")]
    [InlineData(3, "a later one")]
    public async Task Follow_NoDigestAtTheSameIndex_NeitherRaisesNorEndsTheFinding(ulong index, string digest)
    {
        HeardState(3, Third, await DigestAsync() with { Digest = "another" });
        string? found = LookAtStates();
        await DigestAsync();

        HeardState(2, Second, new(new LogIndex(index), digest));
        HeardState(3, Third, new(new LogIndex(index), digest));

        LookAtStates().Should().NotBeNull().And.Be(found);
    }

    [Fact]
    public void Follow_BeforeTheOwnFirstDigest_IsNoFinding()
    {
        HeardState(2, Second, new(new LogIndex(1), "another"));

        LookAtStates().Should().BeNull();
    }

    [Fact]
    public async Task Follow_ReplicaWithAnotherHistory_IsNotCompared()
    {
        _hasOtherHistory = true;
        HeardState(2, Second, await DigestAsync() with { Digest = "another" });
        Heard(3, Third, 7, "another");

        LookAtStates().Should().BeNull();
        _watch.Alarm.Should().BeNull();
    }

    [Fact]
    public async Task Follow_RefusedReplica_IsNotCompared()
    {
        HeardState(2, Second, await DigestAsync() with { Digest = "another" });
        _directory.Update(Second, record => record with { Refusal = "it belongs to another cluster" });

        LookAtStates().Should().BeNull();
    }

    [Fact]
    public async Task Follow_CopyOfThisReplicasDirectory_IsNotCompared()
    {
        HeardState(1, Second, await DigestAsync() with { Digest = "another" });

        LookAtStates().Should().BeNull();
    }

    [Fact]
    public async Task Follow_EqualStateAfterARestart_EndsTheFinding()
    {
        StateDigest own = await DigestAsync();
        HeardState(2, Second, own with { Digest = "another" });
        LookAtStates().Should().NotBeNull();

        HeardState(2, Second, own);

        LookAtStates().Should().BeNull();
    }

    [Fact]
    public async Task Follow_ReplicaWithAnotherStateIsReplacedAtItsAddress_EndsTheFinding()
    {
        HeardState(2, Second, await DigestAsync() with { Digest = "another" });
        LookAtStates().Should().NotBeNull();

        _members = _members.Without(new MemberId(2)).With(new Member(new MemberId(4), Second, MemberRole.Voter));

        LookAtStates().Should().BeNull();
    }

    [Fact]
    public async Task Api_StatesDiffer_IsAWarningOfTheStatus()
    {
        await using ApiHarness api = await ApiHarness.StartAsync();
        api.Store.Clock.Reach(api.Store.LogTimeMs + 60_000);
        await DigestedStore.RestAsync(api.Modules.Cluster.States);
        Introduction said = new() { Address = Second, MemberId = 2 };
        api.Modules.Report.WriteTo(said);
        ApiAnswer state = (await api.GetAsync("state")).Being(200);
        ($"{said.StateIndex}", said.StateDigest).Should().Be((state["applied_index"]!, state["state_digest"]!));

        api.Time.Advance(TimeSpan.FromSeconds(1));
        api.Replica.Membership = api.Replica.Membership.With(new Member(new MemberId(2), Second, MemberRole.Voter));
        said.StateDigest = "another";
        api.Directory.Update(Second, record => record with { Introduction = said, IntroducedAt = api.Time.GetTimestamp() });
        api.Digests.Follow();

        (await api.GetAsync("status")).Being(200)["warnings"].Should().Contain($"differs from that of {Second} at index {said.StateIndex}");
    }

    /// <summary>Applies an entry, and returns this replica's digest of it.</summary>
    private async Task<StateDigest> DigestAsync()
    {
        _own.Write();
        _time.Advance(TimeSpan.FromMinutes(1));
        await DigestedStore.RestAsync(_own.Digester);
        return _own.Digester.Latest!;
    }

    private string? LookAtStates()
    {
        _watch.Follow();
        return _watch.StateDifference;
    }

    private void HeardState(ulong id, string address, StateDigest state)
    {
        Introduction said = new() { Address = address, MemberId = id, StateIndex = state.Index.Value, StateDigest = state.Digest };
        _directory.Update(address, record => record with { Introduction = said, IntroducedAt = _time.GetTimestamp() });
    }

    private static TableView At(ulong index) =>
        new(ForwardingTableBuilder.Derive(ClusterState.Empty with { AppliedIndex = new LogIndex(index) }), InKernel: false, Error: null);

    private string? Look()
    {
        _watch.Follow();
        return _watch.Alarm;
    }

    private void Heard(ulong id, string address, ulong index, string digest)
    {
        Introduction said = new() { Address = address, MemberId = id, AppliedIndex = index, TableDigest = digest };
        _directory.Update(address, record => record with { Introduction = said, IntroducedAt = _time.GetTimestamp() });
    }

    private sealed class RecordedLog : ILogger<DivergenceMonitor>
    {
        public List<string> Lines { get; } = [];

        public IDisposable? BeginScope<TState>(TState state)
            where TState : notnull => null;

        public bool IsEnabled(LogLevel logLevel) => true;

        public void Log<TState>(
            LogLevel logLevel, EventId eventId, TState state, Exception? exception, Func<TState, Exception?, string> formatter) =>
            Lines.Add($"{logLevel}: {formatter(state, exception)}");
    }
}
