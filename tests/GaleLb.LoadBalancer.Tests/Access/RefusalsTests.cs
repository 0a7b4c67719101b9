using System.Globalization;
using System.Net;
using GaleLb.LoadBalancer.Access;
using GaleLb.LoadBalancer.Tests.Support;

namespace GaleLb.LoadBalancer.Tests.Access;

public sealed class RefusalsTests
{
    private readonly ToldLogger<Refusals> _log = new();
    private readonly Refusals _refusals;

    public RefusalsTests() => _refusals = new Refusals(_log);

    [Fact]
    public void Add_AgainAndAgain_LogsEachReasonOfACallerOnce()
    {
        foreach (string reason in new[] { "expired", "unknown", "expired", "unknown" })
            _refusals.Add(ListenerKind.Node, RefusalReason.Certificate, IPAddress.Loopback, reason);
        _refusals.Add(ListenerKind.Node, RefusalReason.Certificate, IPAddress.IPv6Loopback, "expired");

        _log.Lines.Should().HaveCount(3);
        _refusals.Count(ListenerKind.Node, RefusalReason.Certificate).Should().Be(5);
    }

    [Fact]
    public void Add_ByEverNewCallers_CountsAllAndLogsABoundedNumber()
    {
        for (int i = 0; i <= Refusals.CallersMax; i++)
            _refusals.Add(ListenerKind.Api, RefusalReason.Token, new IPAddress(i), "unknown");

        _log.Lines.Should().HaveCount(Refusals.CallersMax);
        _refusals.Count(ListenerKind.Api, RefusalReason.Token).Should().Be(Refusals.CallersMax + 1);
    }

    [Fact]
    public void Add_ByACallerWithEverNewReasons_IsBounded()
    {
        for (int i = 0; i < 100; i++)
            _refusals.Add(ListenerKind.Node, RefusalReason.Certificate, IPAddress.Loopback, i.ToString(CultureInfo.InvariantCulture));

        _log.Lines.Should().HaveCount(Refusals.ReasonsMax);
    }
}
