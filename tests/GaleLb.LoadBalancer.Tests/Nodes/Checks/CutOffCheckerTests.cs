using GaleLb.Consensus;
using GaleLb.Decisions.Health;
using GaleLb.LoadBalancer.Tests.Support;
using GaleLb.Rpc.V1;
using GaleLb.State.Commands;
using GaleLb.State.Log;
using GaleLb.State.Nodes;
using GaleLb.State.Services;
using static GaleLb.LoadBalancer.Tests.Support.Databases;

namespace GaleLb.LoadBalancer.Tests.Nodes.Checks;

/// <summary>What a replica reports about static nodes during and after an outage of its network.</summary>
public sealed class CutOffCheckerTests
{
    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task Outage_Ends_ItsFailuresTakeNoNodeDown(bool isSilent)
    {
        await using Databases db = await StartAsync(First, Primary, Primary, Primary);
        await db.AnswerAsync(isSilent ? Silent : Stopped, Primary, Primary, seconds: 2);

        db.Side.Checks.ReachesQuorum = false;
        (await db.AnswerAsync(isSilent ? Silent : Stopped, Primary, Primary)).Should().Be("a");
        db.Side.Checks.ReachesQuorum = true;

        (await db.AnswerAsync(Silent, Primary, Primary, seconds: 2)).Should().Be("a");
        (await db.AnswerAsync(Primary, Primary, Primary)).Should().Be("a");
        db.Failures.Should().Be(0);
    }

    [Fact]
    public async Task Outage_ServersDiedMeanwhile_TheyFailAfterIt()
    {
        await using Databases db = await StartAsync(Spread, Primary, Primary, Primary);
        db.Side.Checks.ReachesQuorum = false;
        await db.AnswerAsync(Silent, Silent, Silent);

        db.Side.Checks.ReachesQuorum = true;
        await db.AnswerAsync(Silent, Silent, Silent, seconds: 4);

        db.Failures.Should().Be(3);
    }

    [Fact]
    public async Task Outage_CheckBeganBeforeItsEnd_DoesNotCount()
    {
        await using Databases db = await StartAsync(
            First with { HealthCheck = First.HealthCheck! with { Fall = 1 } }, Primary, Primary, Primary);
        db.Side.Checks.ReachesQuorum = false;
        await db.AnswerAsync(null, Primary, Primary, seconds: 2);
        db.Side.Checks.ReachesQuorum = true;
        await db.AnswerAsync(Primary, Primary, Primary, seconds: 0.2);

        db.Unanswered.SetResult(Silent);
        await db.Side.Time.UntilAsync(() => db.Side.Checker.FindLastResult("a", "db") == Silent);

        (await db.AnswerAsync(Primary, Primary, Primary)).Should().Be("a");
    }

    [Fact]
    public async Task Outage_DuringAChangeOfTheCheck_ItsFailuresRemoveNoNode()
    {
        await using Databases db = await StartAsync(Spread, Primary, Primary, Primary);
        db.Side.Checks.ReachesQuorum = false;
        db.Side.Apply(new ReplaceService(Spread with { HealthCheck = Spread.HealthCheck! with { User = "other" } }));

        (await db.AnswerAsync(Silent, Primary, Primary, seconds: 3)).Should().Be("abc");
        db.Side.Checks.ReachesQuorum = true;

        (await db.AnswerAsync(Primary, Primary, Primary)).Should().Be("abc");
        db.Side.State.Services["db"].Pending.Should().BeNull();
    }

    [Fact]
    public async Task Outage_WriterReportsTheWrongRole_ThatCounts()
    {
        await using Databases db = await StartAsync(First, Primary, Standby, Standby);
        db.Side.Checks.ReachesQuorum = false;

        await db.AnswerAsync(Standby, Primary, Standby);

        (await db.AnswerAsync(Silent, Primary, Standby)).Should().Be("b");
    }

    [Fact]
    public async Task Outage_Begins_TheWaitingReportLosesItsFailuresAndItsVote()
    {
        await using Databases db = await StartAsync(Spread, Primary, Primary, Stopped);
        db.Side.Replica.Role = RaftRole.Follower;
        await db.AnswerAsync(Silent, Primary, Stopped, seconds: 4);

        db.Side.Checks.ReachesQuorum = false;
        await db.AnswerAsync(Silent, Primary, Stopped, seconds: 0.1);
        Reports(db).Should().Equal("a passes without a vote", "b passes", "c fails");

        db.Side.Checks.ReachesQuorum = true;
        await db.AnswerAsync(Primary, Primary, Stopped, seconds: 2);
        Reports(db).Should().Equal("a passes", "b passes", "c fails");
    }

    [Fact]
    public async Task OutageOfAllNodes_QuickCheckPassesFirst_SlowerServiceKeepsTheSuspects()
    {
        await using Databases db = await StartAsync(
            Spread, Primary, Primary, Primary, Spread with { Name = "web", Port = 80, HealthCheck = new() { IntervalMs = 4000 } });
        await db.AnswerAsync(Silent, Silent, Silent, seconds: 30);
        Web().Should().NotBeEmpty("a guard keeps some nodes");

        for (int round = 0; round < 120; round++)
        {
            await db.AnswerAsync(Primary, Primary, Primary, seconds: 0.1);
            Web().Should().NotBeEmpty();
        }

        IEnumerable<NodeRecord> Web() => db.Side.State.Nodes.Values.Where(db.Side.State.Services["web"].HasInRing);
    }

    [Fact]
    public async Task Report_FilesOfTheCheckAreMissing_HasNoVote()
    {
        await using Databases db = await StartAsync(Spread, Primary, Primary, Primary);
        db.Side.Replica.Role = RaftRole.Follower;

        await db.AnswerAsync(Silent with { Login = LoginOutcome.Refused }, Denied, Primary);

        Reports(db).Should().Equal("a passes without a vote", "b passes", "c passes");
    }

    [Fact]
    public async Task ReachesQuorum_OtherVotersAreNotHeard_IsFalse()
    {
        await using NodeSide side = new();
        side.Checks.ReachesQuorum.Should().BeTrue();
        side.AddMember(new MemberId(2), "10.98.2.2:9090");
        side.AddMember(new MemberId(3), "10.98.2.3:9090");
        side.Checks.ReachesQuorum.Should().BeFalse();

        side.Meet(new Introduction { MemberId = 2, Address = "10.98.2.2:9090" });

        side.Checks.ReachesQuorum.Should().BeTrue();
    }

    private static IEnumerable<string> Reports(Databases db) =>
        db.Side.Registry.TakeUnsent(10).Select(heard => Describe(heard.Heartbeat)).Order(StringComparer.Ordinal);

    private static string Describe(Heartbeat report) =>
        $"{report.Node} {(report.NotServing.IsEmpty ? "passes" : "fails")}{(report.Unreached.IsEmpty ? "" : " without a vote")}";
}
