using System.Net;
using GaleLb.Checks;
using GaleLb.LoadBalancer.Nodes.Checks;
using GaleLb.State.Forwarding;
using GaleLb.State.Scheduling;
using GaleLb.State.Services;

namespace GaleLb.LoadBalancer.Tests.Nodes.Checks;

public sealed class CheckedServiceTests
{
    private static readonly CheckResult Failed = new(CheckOutcome.Failed, "refused");

    private static readonly CheckResult Draining = new(CheckOutcome.Draining, "503");

    /// <summary>
    /// "+" is a passed check, "-" a failed one, "d" asks for a drain. Below each is the state after it: 1 works, 0 fails, ? is not known.
    /// </summary>
    [Theory]
    [InlineData(null, "+++", "?11")]
    [InlineData(null, "-++", "001")]
    [InlineData(CheckOutcome.Passed, "--+---+", "1111100")]
    [InlineData(CheckOutcome.Passed, "---++", "11001")]
    [InlineData(CheckOutcome.Failed, "+-++", "0001")]
    [InlineData(CheckOutcome.Passed, "+d+d++", "1dddd1")]
    [InlineData(CheckOutcome.Draining, "--d---d++", "ddddd0001")]
    [InlineData(null, "d-", "dd")]
    public void Take_Results_FollowRiseAndFall(CheckOutcome? state, string results, string expected)
    {
        CheckedService service = new("web", new ServiceCheck { Rise = 2, Fall = 3 }, new IPEndPoint(IPAddress.Loopback, 1), state);

        string states = string.Concat(results.Select(result =>
        {
            service.Take(result switch { '+' => CheckResult.Passed, 'd' => Draining, _ => Failed });
            return service.State switch { null => '?', CheckOutcome.Failed => '0', CheckOutcome.Draining => 'd', _ => '1' };
        }));

        states.Should().Be(expected);
    }

    [Theory]
    [InlineData(CheckType.Tcp, CheckOutcome.Failed, true)]
    [InlineData(CheckType.Dns, CheckOutcome.Passed, true)]
    [InlineData(CheckType.Dns, CheckOutcome.Failed, false)]
    [InlineData(CheckType.Udp, CheckOutcome.Passed, false)]
    public void Pace_ResultContradictsTheState_UsesUpNoErrorsOfClosedUdpPorts(CheckType type, CheckOutcome state, bool isEarly)
    {
        CheckedService service = new("web", new ServiceCheck { Type = type }, new IPEndPoint(IPAddress.Loopback, 1), state);
        service.Turn.MoveTo(TimeSpan.FromSeconds(2));
        service.Take(state == CheckOutcome.Passed ? Failed : CheckResult.Passed);

        service.Pace(TimeSpan.Zero, mayHurry: () => true);

        service.Turn.NextAt.Should().Be(TimeSpan.FromMilliseconds(isEarly ? 200 : 2000));
    }

    [Theory]
    [InlineData(Scheduler.First, 2000)]
    [InlineData(Scheduler.RoundRobin, 200)]
    public void Pace_FirstFailure_LeavesAWriterItsWholeInterval(Scheduler scheduler, int nextMs)
    {
        CheckedService service = new("db", new ServiceCheck(), new IPEndPoint(IPAddress.Loopback, 1), CheckOutcome.Passed);
        service.Use(new("db", [], 1, Protocol.Tcp, ForwardingMode.L4, HashPolicy.FiveTuple, 1, scheduler), isTrial: false);
        service.Turn.MoveTo(TimeSpan.FromSeconds(2));
        service.Take(Failed);

        service.Pace(TimeSpan.Zero, mayHurry: () => true);

        service.Turn.NextAt.Should().Be(TimeSpan.FromMilliseconds(nextMs));
    }

    [Theory]
    [InlineData("nothing", CheckOutcome.Failed)]
    [InlineData("discard", CheckOutcome.Draining)]
    [InlineData("restart", CheckOutcome.Draining)]
    public void Follow_AfterAFailure_TakesTheLogOnlyIfThatWasForgotten(string then, CheckOutcome expected)
    {
        CheckedService first = new("web", new ServiceCheck(), new IPEndPoint(IPAddress.Loopback, 1), null);
        CheckedService equal = new("api", first.Check, first.Target, null);
        first.Take(Failed);
        if (then == "discard")
            first.Discard(CheckOutcome.Passed);
        if (then == "restart")
            first.Restart();
        equal.Join(first);

        first.Follow(CheckOutcome.Draining);
        equal.Follow(CheckOutcome.Draining);

        (first.State, equal.State).Should().Be((expected, expected));
    }

    [Theory]
    [InlineData(true, true, CheckOutcome.Failed, null)]
    [InlineData(false, true, CheckOutcome.Failed, CheckOutcome.Failed)]
    [InlineData(true, false, CheckOutcome.Failed, CheckOutcome.Failed)]
    [InlineData(true, true, CheckOutcome.Unreached, CheckOutcome.Failed)]
    public void Take_FirstResultIsAFailure_WaitsOnlyForThePortOfAChangedCheckToOpen(
        bool isStarting, bool isChanged, CheckOutcome outcome, CheckOutcome? expected)
    {
        CheckedService service = new("web", new ServiceCheck(), new IPEndPoint(IPAddress.Loopback, 1), null) { ReplacesCheck = isChanged };

        service.Take(new CheckResult(outcome, ""), isStarting);

        service.State.Should().Be(expected);
    }
}
