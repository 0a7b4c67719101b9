using GaleLb.LoadBalancer.FindingModel;
using GaleLb.LoadBalancer.Findings;
using GaleLb.LoadBalancer.Tests.Support;
using GaleLb.State.Commands;
using static GaleLb.LoadBalancer.Tests.Support.Databases;

namespace GaleLb.LoadBalancer.Tests.Nodes.Checks;

/// <summary>Databases that are full, or refuse the login of the check.</summary>
[Trait("Category", "Extended")]
public sealed class KeptVerdictTests
{
    [Theory]
    [InlineData(true, "server_full a *too many connections*too many", true)]
    [InlineData(false, "login_refused a *cannot log in*wrong password", false)]
    public async Task Writer_TurnsTheCheckAway_StaysWithAFinding(bool isFull, string finding, bool isOfCluster)
    {
        await using Databases db = await StartAsync(First, Primary, Standby, Standby);
        int failures = db.Failures;

        (await db.AnswerAsync(isFull ? Full : Denied, Standby, Standby, seconds: 60)).Should().Be("a");

        db.Failures.Should().Be(failures);
        Finding found = FindingsOf(db).Should().ContainSingle().Which;
        $"{found.Code} {found.Node} {found.Message}".Should().Match(finding);
        (found.Service, found.IsOfCluster).Should().Be(("db", isOfCluster));
        await db.AnswerAsync(Primary, Standby, Standby, seconds: 5);
        FindingsOf(db).Should().ContainSingle("a full server lets a check in now and then");
        await db.AnswerAsync(Primary, Standby, Standby);
        FindingsOf(db).Should().BeEmpty();
    }

    [Fact]
    public async Task Node_IsFullWhileOthersPass_Stays()
    {
        await using Databases db = await StartAsync(Spread, Primary, Primary, Primary);

        (await db.AnswerAsync(Full, Primary, Primary)).Should().Be("abc");
    }

    [Fact]
    public async Task Node_RefusesTheLoginWhileOthersPass_Leaves()
    {
        await using Databases db = await StartAsync(Spread, Primary, Primary, Primary);

        (await db.AnswerAsync(Denied, Primary, Primary)).Should().Be("abc bc");
        (await db.AnswerAsync(Denied, Denied, Denied)).Should().Be("bc");
        (await db.AnswerAsync(Primary, Primary, Primary)).Should().Be("bc abc");
    }

    [Fact]
    public async Task Node_RefusesTheLoginAfterTheLastPassOfAnother_Stays()
    {
        await using Databases db = await StartAsync(Spread, Primary, Primary, Primary);

        (await db.AnswerAsync(Denied, null, null)).Should().Be("abc");
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task FullNode_StopsAnswering_LeavesAndDoesNotReturnFull(bool isSilent)
    {
        await using Databases db = await StartAsync(Spread, Primary, Primary, Primary);
        await db.AnswerAsync(Full, Primary, Primary);

        (await db.AnswerAsync(isSilent ? Silent : Stopped, Primary, Primary, seconds: 2)).Should().Be("abc");
        (await db.AnswerAsync(Full, Primary, Primary)).Should().Be("abc");
        (await db.AnswerAsync(isSilent ? Silent : Stopped, Primary, Primary)).Should().Be("abc bc");
        (await db.AnswerAsync(Full, Primary, Primary)).Should().Be("bc");
    }

    [Theory]
    [InlineData(true, 0)]
    [InlineData(false, 0)]
    [InlineData(false, 1)]
    public async Task Writer_AnswersOnceAsAStandbyAndIsThenFull_Leaves(bool wasFull, int missed)
    {
        await using Databases db = await StartAsync(First, Primary, Standby, Standby);
        await db.AnswerAsync(wasFull ? Full : Primary, Standby, Standby);

        await db.AnswerAsync(Standby, Standby, Standby, seconds: 1);
        await db.AnswerAsync(Silent, Standby, Standby, seconds: missed);
        await db.AnswerAsync(Full, Standby, Standby);

        db.Ring.Should().BeEmpty();
    }

    [Fact]
    public async Task NewNode_IsFull_GetsNoConnections()
    {
        await using Databases db = await StartAsync(Spread, Full, Primary, Denied);

        db.Ring.Should().Be("b");
        FindingsOf(db).Select(finding => finding.Node).Should().BeEquivalentTo("a", "c");
    }

    [Fact]
    public async Task ChangedCheck_WriterIsFull_StaysPendingAndKeepsTheWriter()
    {
        await using Databases db = await StartAsync(First, Primary, Standby, Standby);
        await db.AnswerAsync(Full, Standby, Standby);

        db.Side.Apply(new ReplaceService(First with { HealthCheck = First.HealthCheck! with { User = "other" } }));

        (await db.AnswerAsync(Full, Standby, Standby, seconds: 40)).Should().Be("a");
        db.Side.State.Services["db"].HasFailedChange.Should().BeTrue();
    }

    [Fact]
    public async Task ChangedCheck_OneNodeIsFull_TakesEffectWithoutIt()
    {
        await using Databases db = await StartAsync(Spread, Primary, Primary, Primary);
        await db.AnswerAsync(Full, Primary, Primary);

        db.Side.Apply(new ReplaceService(Spread with { HealthCheck = Spread.HealthCheck! with { User = "other" } }));

        (await db.AnswerAsync(Full, Primary, Primary)).Should().Be("abc bc");
    }

    [Fact]
    public async Task Writer_StopsWhileTheNextNodeIsFull_LosesToTheOneThatPasses()
    {
        await using Databases db = await StartAsync(First, Primary, Primary, Primary);
        await db.AnswerAsync(Primary, Full, Primary);

        (await db.AnswerAsync(Stopped, Full, Primary)).Should().Be("a c");
    }

    [Fact]
    public async Task FullNode_WasNotChosenAndMissesOneCheck_DoesNotBecomeTheWriter()
    {
        await using Databases db = await StartAsync(First, Primary, Primary, Standby);
        await db.AnswerAsync(Primary, Full, Standby);
        await db.AnswerAsync(Stopped, Full, Standby);

        (await db.AnswerAsync(Stopped, Silent, Standby, seconds: 2)).Should().BeEmpty();
    }

    [Fact]
    public async Task FormerWriter_IsUndrainedWhileFull_DoesNotBecomeTheWriter()
    {
        await using Databases db = await StartAsync(First, Primary, Primary, Primary);
        db.Side.Apply(new DrainNode("a", Force: false));

        (await db.AnswerAsync(Full, Primary, Primary)).Should().Be("b");

        db.Side.Apply(new UndrainNode("a"));

        (await db.AnswerAsync(Full, Primary, Primary)).Should().Be("b");
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task FullWriter_StandbyIsPromoted_LosesToIt(bool failback)
    {
        await using Databases db = await StartAsync(First with { Failback = failback }, Standby, Primary, Standby);
        await db.AnswerAsync(Standby, Full, Standby);

        (await db.AnswerAsync(Standby, Full, Primary)).Should().Be("b c");
    }

    [Fact]
    public async Task FullWriter_EarlierStandbyIsPromoted_LosesToIt()
    {
        await using Databases db = await StartAsync(First, Standby, Primary, Standby);
        await db.AnswerAsync(Standby, Full, Standby);

        (await db.AnswerAsync(Primary, Full, Standby)).Should().Be("b a");
    }

    [Fact]
    public async Task FullWriter_NodeReturnsAsAStandbyAndIsPromoted_LosesToIt()
    {
        await using Databases db = await StartAsync(First, Primary, Stopped, Stopped);
        await db.AnswerAsync(Full, Standby, Stopped);

        (await db.AnswerAsync(Full, Primary, Stopped)).Should().Be("a b");
    }

    [Theory]
    [InlineData(10, "a b")]
    [InlineData(90, "a")]
    public async Task Writer_BecomesFullAfterAPromotion_LosesOnlyIfThatIsRecent(int seconds, string rings)
    {
        await using Databases db = await StartAsync(First, Primary, Standby, Standby);
        await db.AnswerAsync(Primary, Primary, Standby, seconds);

        (await db.AnswerAsync(Full, Primary, Standby)).Should().Be(rings);
    }

    [Theory]
    [InlineData(true, false)]
    [InlineData(false, false)]
    [InlineData(true, true)]
    public async Task FullWriter_FormerPrimaryRestarts_Stays(bool failback, bool wasStandby)
    {
        await using Databases db = await StartAsync(First with { Failback = failback }, wasStandby ? Standby : Stopped, Primary, Standby);
        await db.AnswerAsync(Stopped, Primary, Standby, seconds: 1);
        await db.AnswerAsync(Stopped, Full, Standby);

        (await db.AnswerAsync(Primary, Full, Standby)).Should().Be("b");
        (await db.AnswerAsync(Silent, Full, Standby, seconds: 1)).Should().Be("b");
        (await db.AnswerAsync(Primary, Stopped, Standby)).Should().EndWith("a");
    }

    [Fact]
    public async Task FullWriter_EarlierNodeWaits_ItsReasonIsShown()
    {
        await using Databases db = await StartAsync(First with { Failback = true }, Stopped, Primary, Stopped);
        await db.AnswerAsync(Stopped, Full, Stopped);

        await db.AnswerAsync(Primary, Full, Primary);

        db.Side.Registry.Liveness("a").CheckFailure.Should().Contain("waits while b is full");
        db.Side.Node("c").Passes("db").Should().BeTrue("it replaces nobody");
    }

    [Fact]
    public async Task Writer_RefusesTheLoginWhileAnotherNodePasses_LosesToIt()
    {
        await using Databases db = await StartAsync(First, Primary, Primary, Standby);

        (await db.AnswerAsync(Denied, Primary, Standby)).Should().Be("a b");
    }

    private static Finding[] FindingsOf(Databases db) => [.. LoginFindings.Read(db.Side.Registry.BlockedLogins)];
}
