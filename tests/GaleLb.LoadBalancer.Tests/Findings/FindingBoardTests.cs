using System.Collections.Immutable;
using System.Net;
using GaleLb.Consensus;
using GaleLb.LoadBalancer.FindingModel;
using GaleLb.LoadBalancer.Findings;
using GaleLb.LoadBalancer.Paths;
using GaleLb.LoadBalancer.Tests.Support;
using GaleLb.State.Commands;
using GaleLb.State.Events;
using GaleLb.State.Forwarding;
using GaleLb.State.Log;

namespace GaleLb.LoadBalancer.Tests.Findings;

/// <summary>The way of findings and verdicts from three replicas to the log and to the REST API of their leader.</summary>
public sealed class FindingBoardTests : IAsyncLifetime
{
    private static readonly Finding Silent = new("node_silent", "why") { Service = "default", Node = "node-1" };

    private readonly LatestPaths _paths = new();
    private readonly FindingSources _sources = new();
    private readonly ToldLogger<FindingBoard> _log = new();
    private readonly ToldLogger<FindingLeader> _leaderLog = new();
    private readonly Dictionary<int, Rpc.V1.Introduction> _others = [];
    private ApiHarness _api = null!;
    private LatestFindings _latest = null!;
    private Finding[] _own = [];

    private FindingBoard Board { get; set; } = null!;

    private FindingLeader Leader { get; set; } = null!;

    private IEnumerable<EventKind> Events => _api.State.Events.Where(e => FindingKey.Of(e) is not null).Select(e => e.Kind);

    public async Task InitializeAsync()
    {
        _api = (await ApiHarness.StartAsync()).WithRoutable(2);
        _api.Replica.Membership = new([.. Enumerable.Range(1, 3).Select(n => new Member(Id(n), Address(n), MemberRole.Voter))]);
        _latest = new LatestFindings(_api.Time);
        Board = new FindingBoard(
            Address(1), forwards: true, _api.Replica, _api.Store, _api.Network, _sources, _paths, readServed: null, _latest, _api.Time,
            _log);
        _sources.Add(() => _own);
        Leader = NewLeader();
    }

    public async Task DisposeAsync()
    {
        await Leader.DisposeAsync();
        await Board.DisposeAsync();
        await _api.DisposeAsync();
    }

    [Fact]
    public async Task Status_WithoutALeader_HasTheFindingsOfReachableMembers()
    {
        (_api.Replica.Role, _api.Replica.HasLeaderContact) = (RaftRole.Follower, false);
        _own = [Silent, new("controller_silent", "why") { Subject = "shop", IsOfCluster = true, After = TimeSpan.Zero }];
        Report(2, _own, []);
        Report(3, [], []).Fitness = null;
        Report(4, _own, []);

        await RunAsync(1);
        (await _api.GetAsync("status")).Column("findings", "replica").Should().Equal("", Address(1), Address(2));
        (await _api.GetAsync("services/default?consistency=local")).Column("findings", "node").Should().Equal("node-1", "node-1");
        (await _api.GetAsync("services/default/nodes?consistency=local")).Column("findings", "node").Should().HaveCount(2);
        (await _api.GetAsync("status")).Json.GetProperty("warnings").ToString().Should().Contain("findings: controller_silent, ");

        _others.Clear();
        await RunAsync(3);
        (await _api.GetAsync("status")).Column("findings", "replica").Should().Equal("", Address(1));
    }

    [Fact]
    public async Task Findings_OfAMemberThatOnlyAnotherOneReaches_AreShown()
    {
        Rpc.V1.Introduction third = Report(3, [Silent], []);
        _others.Remove(3);
        Report(2, [], []).Relayed.Add(third);

        await RunAsync(1);

        _latest.View.Visible.Select(finding => finding.Key.Replica).Should().Equal(Address(3));
    }

    [Theory]
    [InlineData(true, true, "clients have just failed, and may still do so")]
    [InlineData(true, false, "clients are served")]
    [InlineData(false, true, "clients are served")]
    public async Task Summary_BetweenTwoOutages_DoesNotSayThatClientsAreServed(bool hasFailed, bool failsAgain, string summary)
    {
        Report(2, [], []);
        _own = hasFailed ? [Silent] : [];
        await RunAsync(1);

        _own = failsAgain ? [new(FindingCode.NodesSuspect, "why") { After = TimeSpan.FromMinutes(1) }] : [];
        await RunAsync(4);
        _latest.View.Summary.Should().Be(summary);

        await RunAsync(1);
        _latest.View.Summary.Should().Be("clients are served");
    }

    [Fact]
    public async Task Status_SameFindingOnSeveralReplicas_IsSortedByTheValuesOfTheirAddresses()
    {
        int[] others = [9, 10];
        _api.Replica.Membership = new([.. others.Prepend(1).Select(n => new Member(Id(n), Address(n), MemberRole.Voter))]);
        foreach (int other in others)
            Report(other, [Silent], []);

        await RunAsync(1);

        (await _api.GetAsync("status")).Column("findings", "replica").Should().Equal(Address(9), Address(10));
    }

    [Fact]
    public async Task Status_NewKindsOfFindings_AreOnlyInTheNewFieldAndMetric()
    {
        Report(2, [], []);
        _own = [new(FindingCode.NoCertificates, "none."), new(FindingCode.DiskFailed, "full"), new(FindingCode.NoNodes, "gone")];

        await RunAsync(2);
        _latest.View.Summary.Should().Be("clients are served; risks: disk_failed");
        await RunAsync(1);

        ApiAnswer status = await _api.GetAsync("status");
        ApiAnswer health = status with { Json = status.Json.GetProperty("health") };
        (health["state"], health["summary"]).Should().Be(("outage", "clients fail: no_nodes"));
        health.Column("findings", "message").Should().Equal("gone", "full", "none. `galectl key create` makes a cluster_key.");
        status["findings"].Should().Be("[]");
        Board.Report!.Findings.Should().BeEmpty("that field is for faults beyond the checks");
        (await _api.GetMetricsAsync()).Should().Contain("galelb_health_findings{severity=\"risk\",code=\"disk_failed\"")
            .And.NotContain("galelb_findings");
        _api.State.Events.Select(FindingKey.Of).OfType<FindingKey>().Select(key => key.Code).Should().Equal("no_nodes");
    }

    [Theory]
    [InlineData(true, true, "ok", "clients are served")]
    [InlineData(true, false, "unknown", "*cannot call the others*cannot tell*")]
    [InlineData(false, false, "unknown", "*no leader*cannot tell*")]
    public async Task Status_OnlyNotes_IsFineWithALeaderAndReports(bool hasLeader, bool hasReport, string state, string summary)
    {
        if (hasReport)
            Report(2, [], []);
        (_own, _api.Replica.HasLeaderContact) = ([new(FindingCode.NoCertificates, "")], hasLeader);

        await RunAsync(1);

        (await _api.GetAsync("status")).Json.GetProperty("health").GetProperty("state").GetString().Should().Be(state);
        _latest.View.Summary.Should().Match(summary);
        _api.Time.Advance(TimeSpan.FromSeconds(15));
        _latest.View.Summary.Should().Contain("too far behind");
    }

    [Theory]
    [InlineData(2, "ok", "clients are served")]
    [InlineData(3, "unknown", "the holder of an address sends no reports*cannot tell*")]
    public async Task Status_OneReplicaSendsNoReports_IsUnknownIfThatIsAHolder(int holder, string state, string summary)
    {
        IPAddress address = IPAddress.Parse("192.0.2.7");
        _api.Replica.Apply(new AddService(new("web", [address], 81, Protocol.Tcp, ForwardingMode.L4, HashPolicy.FiveTuple, 81)));
        _api.Replica.Apply(new AssignAddress(address, default, Id(holder), default, _api.Replica.Status.Term));
        Report(2, [], []);

        await RunAsync(1);

        (await _api.GetAsync("status")).Json.GetProperty("health").GetProperty("state").GetString().Should().Be(state);
        _latest.View.Summary.Should().Match(summary);
    }

    [Fact]
    public async Task Round_OfAFollower_ShowsItsOwnViewOfServicesOnlyWithoutTheLeaders()
    {
        (_own, _api.Replica.Role) = ([new(FindingCode.NoNodes, "own")], RaftRole.Follower);
        Rpc.V1.FindingReport leader = Report(2, [new(FindingCode.NodeFailed, "") { Severity = Severity.Note }], []).Fitness.Findings;
        leader.Leads = true;
        await RunAsync(3);
        _latest.View.Visible.Select(f => (f.Key.Code, f.Severity)).Should().Equal(("node_failed", Severity.Note));

        leader.Leads = false;
        await RunAsync(1);

        _latest.View.Visible[0].Message.Should().Be("own");
        Board.Report!.Others.Should().BeEmpty();
    }

    [Fact]
    public async Task Round_OfAFollowerWithTheLeadersReport_KeepsTheFindingsAboutItself()
    {
        (_own, _api.Replica.Role) = ([new(FindingCode.CapacityLow, "own")], RaftRole.Follower);
        Report(2, [], []).Fitness.Findings.Leads = true;

        await RunAsync(3);

        _latest.View.Visible.Select(f => f.Key.Code).Should().Equal("capacity_low");
    }

    [Fact]
    public async Task Round_TooManyRisks_DisplaceNoOutage()
    {
        _own =
        [
            Silent, .. Enumerable.Range(0, 150).Select(n => new Finding(FindingCode.CapacityLow, "") { Subject = $"{n}" }),
            .. Enumerable.Range(0, 90).Select(n => new Finding(FindingCode.NotForwarding, "") { Subject = $"{n}" }),
        ];

        await RunAsync(1);

        _latest.View.Visible.CountBy(f => f.Severity).Select(count => count.Value).Should().Equal(91, 10);
        (await _api.GetAsync("status")).Json.GetProperty("health").GetProperty("findings_omitted").GetInt32().Should().Be(140);
    }

    [Fact]
    public async Task Round_CauseChanges_IsShownAtOnceAndLoggedAfterAMinute()
    {
        _own = [new(FindingCode.InterfaceFault, "first")];
        await RunAsync(1);
        _own = [new(FindingCode.InterfaceFault, "second")];
        await RunAsync(59);
        (_latest.View.Visible.Single().Message, _log.Lines.Count).Should().Be(("second", 1));

        await RunAsync(1);
        _own = [.. _own, new(FindingCode.InterfaceFault, "third")];
        await RunAsync(1);
        _own = _own[1..];
        await RunAsync(2);

        _log.Lines.Select(line => line.Split(' ')[^1]).Should().Equal("first", "second", "third", "second");
        _log.Lines.Last().Should().StartWith("No longer found");
    }

    [Fact]
    public async Task Round_AnotherReplicaRefutesTheProbe_EndsItsFindings()
    {
        _own = [Silent with { Code = "source_blocked", IsOfProbe = true }];
        Report(2, [.. _own, Silent], []);
        await RunAsync(2);
        Report(3, [], Vote('R'));
        await RunAsync(2);

        _latest.View.Visible.Select(f => f.Key.Code).Should().Equal("node_silent");
        _log.Lines.Select(line => line.Contains("Finding source_blocked", StringComparison.Ordinal)).Should().Equal(true, false);
    }

    [Fact]
    public async Task Round_TooMany_KeepsRareCodesAndServices()
    {
        _own = [.. Many(2000), Silent with { Service = "rare" }, Silent with { Code = "rare" }];
        _paths.Publish([.. Many(2000).Select(f => new PathVerdict("default", f.Node, PathState.Fails)), .. Vote('R')], []);

        await RunAsync(3);

        _latest.View.Visible.Should().HaveCount(100).And.Contain(f => f.Key.Code == "rare").And.Contain(f => f.Key.Service == "rare");
        Board.Report!.Verdicts.Should().HaveCount(1024).And.Contain(v => v.Node == "node-1");
        (await _api.GetAsync("status"))["findings_omitted"].Should().Be("1902");
        Events.Should().HaveCount(FindingEvents.RaisedPerCodeAndHourMax + 1);
    }

    [Fact]
    public async Task Round_FailingSourceAndInvalidText_StillRecordsTheFinding()
    {
        _sources.Add(() => throw new IOException("broken"));
        _own = [Silent with { Message = '\ud800' + new string('€', 5000) }];

        await RunAsync(1);

        (await _api.GetAsync("events?node=node-1&service=default")).Column("events", "kind").Should().Equal("finding_raised");
        _log.Lines.Should().ContainMatch("*A source of findings failed*");
        _latest.View.Visible.Select(finding => finding.Key.Code).Should().Contain("findings_incomplete");
    }

    [Fact]
    public async Task Events_NewLeaderAndShortGap_AreNotRepeated()
    {
        _own = [Silent];
        await RunAsync(1);
        LogIndex raised = _api.State.AppliedIndex;
        await Leader.DisposeAsync();
        (Leader, _own) = (NewLeader(), []);
        await RunAsync(3);
        _own = [Silent];
        await RunAsync(3);
        _api.State.AppliedIndex.Should().Be(raised);

        _own = [];
        await RunAsync(10);
        Events.Should().Equal(EventKind.FindingRaised, EventKind.FindingEnded);
    }

    [Theory]
    [InlineData(1, FindingEvents.RaisedPerFindingAndDayMax)]
    [InlineData(50, FindingEvents.RaisedPerDayMax)]
    public async Task Events_FindingsComeAndGo_AreBoundedEachDay(int codes, int raised)
    {
        for (int i = 0; i < 24; i++)
        {
            _own = [.. Many(i % 2 == 0 ? codes : 0).Select(f => f with { Code = f.Node })];
            await RunAsync(7);
        }
        Events.Should().HaveCount(2 * raised);

        _api.Time.Advance(TimeSpan.FromDays(1));
        _own = [.. Many(1).Select(f => f with { Code = f.Node })];
        await RunAsync(1);
        Events.Last().Should().Be(EventKind.FindingRaised);
    }

    [Fact]
    public async Task Round_Follower_ProposesNothing()
    {
        (_own, _api.Replica.Role) = ([Silent], RaftRole.Follower);
        SetVotes("CCC");

        await RunAsync(2);

        _leaderLog.Lines.Should().BeEmpty("a proposal would fail, and be logged each second");
        _api.Replica.Role = RaftRole.Leader;
        await RunAsync(1);
        Events.Should().Equal(EventKind.FindingRaised);
    }

    /// <param name="votes">For each replica, the initial of its verdict, or "-" for none, "x" for unreachable, "w" for a witness.</param>
    [Theory]
    [InlineData("CF-", false, true)]
    [InlineData("Cww", false, true)]
    [InlineData("FFF", false, false)]
    [InlineData("CCR", false, false)]
    [InlineData("C-w", false, false)]
    [InlineData("Cxx", false, false)]
    [InlineData("---", true, true)]
    [InlineData("WFF", true, true)]
    [InlineData("WRC", true, false)]
    [InlineData("WCx", true, false)]
    public async Task Round_WithVerdicts_DecidesTheBypass(string votes, bool before, bool after)
    {
        _api.Replica.Apply(new SetBypass("node-1", "default", before));
        SetVotes(votes);

        await RunAsync(1);

        (await _api.GetAsync("services/default/nodes")).Column("nodes", "state").Should().Equal(after ? "failing" : "active", "active");
    }

    [Fact]
    public async Task Round_AllNodesAreConfirmed_ProposesOnlyWhatTheGuardsAllow()
    {
        _paths.Publish([.. Vote('C'), new("default", "node-2", PathState.Confirmed), new("gone", "node-2", PathState.Confirmed)], []);
        Report(2, [], _paths.Verdicts);
        LogIndex before = _api.State.AppliedIndex;

        await RunAsync(10);

        _api.State.AppliedIndex.Should().Be(before.Next());
    }

    [Fact]
    public async Task Introduction_AfterARound_HasTheFindings()
    {
        await using NodeSide side = new();
        var own = side.Cluster.PeerHandshake.Own();
        side.Facts.Sources.Add(() => [Silent]);

        await side.Modules.Findings.Board.RunOnceAsync(CancellationToken.None);
        side.Modules.Report.WriteTo(own);

        FindingCodec.Read(own).Findings.Should().Contain(Silent);
    }

    private static MemberId Id(int replica) => new(0x10 + (ulong)replica);

    private static string Address(int replica) => $"127.0.0.{replica}:9090";

    private static IEnumerable<Finding> Many(int count) => Enumerable.Range(0, count).Select(n => Silent with { Node = $"n{n}" });

    private static ImmutableArray<PathVerdict> Vote(char initial) =>
        [.. Enum.GetValues<PathState>().Where(s => s.ToString()[0] == initial).Select(s => new PathVerdict("default", "node-1", s))];

    private void SetVotes(string votes)
    {
        _paths.Publish(Vote(votes[0]), []);
        foreach (int other in Enumerable.Range(1, 2).Where(other => votes[other] != 'x'))
            Report(other + 1, [], Vote(votes[other])).Witness = votes[other] == 'w';
    }

    private Rpc.V1.Introduction Report(int replica, Finding[] findings, ImmutableArray<PathVerdict> verdicts) => _others[replica] = new()
    {
        MemberId = Id(replica).Value,
        Address = Address(replica),
        Fitness = new() { Findings = FindingCodec.Write(new(Address(replica), Forwards: true, [.. findings], 0, verdicts)) },
    };

    private FindingLeader NewLeader() => new(_latest, _api.Replica, _api.Store, _api.Proposer, _api.Time, _leaderLog);

    private async Task RunAsync(int seconds)
    {
        for (int second = 0; second < seconds; second++)
        {
            _api.Time.Advance(TimeSpan.FromSeconds(1));
            foreach (Rpc.V1.Introduction other in _others.Values)
                _api.Meet(other);
            await Board.RunOnceAsync(CancellationToken.None);
            await Leader.RunOnceAsync(CancellationToken.None);
        }
        _api.Findings = _latest.View;
    }
}
