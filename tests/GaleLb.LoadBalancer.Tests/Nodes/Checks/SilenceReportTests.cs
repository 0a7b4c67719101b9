using System.Net;
using GaleLb.Checks;
using GaleLb.Consensus;
using GaleLb.Decisions.Health;
using GaleLb.LoadBalancer.Tests.Support;
using GaleLb.State;
using GaleLb.State.Commands;
using GaleLb.State.Forwarding;
using GaleLb.State.Nodes;

namespace GaleLb.LoadBalancer.Tests.Nodes.Checks;

/// <summary>How a follower reports an address of a static node that does not answer. No check opens a connection.</summary>
public sealed class SilenceReportTests
{
    private static readonly IPAddress Six = IPAddress.Parse("fd00::21");

    /// <param name="answers">A letter for each check: + passes, - gets no answer, x is refused.</param>
    [Theory]
    [InlineData("-", "passes silent")]
    [InlineData("-+", "passes")]
    [InlineData("---", "fails silent")]
    [InlineData("---+", "fails silent")]
    [InlineData("---++", "passes")]
    [InlineData("---x", "fails")]
    [InlineData("xxx+", "fails")]
    public Task Report_AfterTheseAnswers_IsTheSameAtBothAddresses(string answers, string expected) => Task.Run(async () =>
    {
        Heartbeat first = await ReportAsync(answers, isAtSecond: false), second = await ReportAsync(answers, isAtSecond: true);

        Describe(first.NotServing, first.Silent).Should().Be(expected);
        Describe(first.Second!.NotServing, first.SecondSilent).Should().Be("passes");
        Describe(second.Second!.NotServing, second.SecondSilent).Should().Be(expected);
        Describe(second.NotServing, second.Silent).Should().Be("passes");
    });

    /// <param name="answers">As above, and w for a wrong answer.</param>
    [Theory]
    [InlineData("w", null)]
    [InlineData("---", false)]
    [InlineData("www", true)]
    [InlineData("---w", true)]
    [InlineData("www-", false)]
    public Task Report_OfAFailingNode_SaysWhetherItsLastAnswerWasWrong(string answers, bool? expected) =>
        Task.Run(async () => (await ReportAsync(answers, isAtSecond: false)).HasWrongAnswer.Should().Be(expected));

    private static string Describe(IEnumerable<string> failing, IEnumerable<string> silent) =>
        (failing.Contains("db") ? "fails" : "passes") + (silent.Contains("db") ? " silent" : "");

    private static async Task<Heartbeat> ReportAsync(string answers, bool isAtSecond)
    {
        await using NodeSide side = new();
        side.Access.Allowed = [IPNetwork.Parse("10.0.0.0/24"), IPNetwork.Parse("fd00::/64")];
        side.Apply(new RaiseStateVersion(ClusterState.StateVersionMax));
        IPAddress vip6 = IPAddress.Parse("2001:db8::1");
        side.Apply(new AddService(new("db", [HolderSide.Vip, vip6], 5432, Protocol.Tcp, ForwardingMode.L4, HashPolicy.FiveTuple, 5432)));
        side.Apply(new DefineNode(new NodeDefinition("a", IPAddress.Parse("10.0.0.21"), 0, 100, ["db"]) { SecondAddress = Six }));
        side.Replica.Role = RaftRole.Follower;
        Heartbeat? last = null;
        foreach (char answer in "+++" + answers)
        {
            CheckResult result = answer switch
            {
                '+' => CheckResult.Passed,
                '-' => ControlledGroup.NoAnswer,
                'w' => new CheckResult(CheckOutcome.Failed, "answered 503"),
                _ => ControlledGroup.Refused,
            };
            side.Checks.Run = (to, _) => Task.FromResult(to.EndPoint.Address.Equals(Six) == isAtSecond ? result : CheckResult.Passed);
            side.Time.Advance(TimeSpan.FromSeconds(3));
            await side.Checker.RunOnceAsync(CancellationToken.None);
            last = side.Registry.TakeUnsent(1).SingleOrDefault()?.Heartbeat ?? last;
        }

        return last!;
    }
}
