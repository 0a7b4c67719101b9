using System.Globalization;
using System.Net;
using GaleLb.LoadBalancer.Access;
using GaleLb.LoadBalancer.Tests.Support;
using GaleLb.Rpc.Security;

namespace GaleLb.LoadBalancer.Tests.Access;

public sealed class RefusalsTests
{
    private readonly ToldLogger<Refusals> _log = new();
    private readonly ManualTime _time = new();
    private readonly Refusals _refusals;

    public RefusalsTests() => _refusals = new Refusals(_time, _log);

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

    [Theory]
    [InlineData(true, ClientOpening.PlainHttp2, "node_token_refused: The node at 10.0.0.7 is refused: *has no token*")]
    [InlineData(true, ClientOpening.Tls, "node_token_refused: The node at 10.0.0.7 is refused: the cause")]
    [InlineData(false, ClientOpening.PlainHttp2, "node_refused: The node at 10.0.0.7 is refused: the cause")]
    public void Handshakes_OfANodeFailForLong_AreAFindingUntilTheyEnd(bool hasKey, ClientOpening opening, string expected)
    {
        Refusals refusals = new(_time, _log) { HasKey = hasKey };

        Repeat(() => refusals.OfHandshakes(ListenerKind.Node)(
            IPEndPoint.Parse("[::ffff:10.0.0.7]:1"), new(IsCertificate: false, "the cause") { Opening = opening }));

        refusals.ReadFindings().Select(one => $"{one.Code}: {one.Message}").Should().ContainSingle().Which.Should().Match(expected);
        _time.Advance(RefusedNodes.EndAfter);
        refusals.ReadFindings().Should().BeEmpty();
    }

    [Theory]
    [InlineData(ListenerKind.Node, ClientOpening.Nothing)]
    [InlineData(ListenerKind.Node, ClientOpening.OtherPlain)]
    [InlineData(ListenerKind.Peer, ClientOpening.Tls)]
    internal void Handshakes_OfOtherCallers_AreNoFinding(ListenerKind port, ClientOpening opening)
    {
        Repeat(() => _refusals.OfHandshakes(port)(IPEndPoint.Parse("10.0.0.7:1"), new(IsCertificate: false, "") { Opening = opening }));

        _refusals.ReadFindings().Should().BeEmpty();
    }

    [Theory]
    [InlineData(false, ListenerKind.Node, RefusalReason.Token, "node_token_refused")]
    [InlineData(true, ListenerKind.Node, RefusalReason.Address, "node_refused")]
    [InlineData(true, ListenerKind.Api, RefusalReason.Token, "")]
    internal void Add_ForLong_HasTheFindingOfItsReason(bool hasKey, ListenerKind port, RefusalReason reason, string code)
    {
        Refusals refusals = new(_time, _log) { HasKey = hasKey };

        Repeat(() => refusals.Add(port, reason, IPAddress.Loopback, "the cause"));

        string.Concat(refusals.ReadFindings().Select(one => one.Code)).Should().Be(code);
    }

    [Fact]
    public void Add_NowAndThen_IsNoFinding()
    {
        Refuse(1);
        _time.Advance(RefusedNodes.EndAfter);
        Refuse(1);
        _time.Advance(RefusedNodes.ReportAfter);

        _refusals.ReadFindings().Should().BeEmpty();
    }

    [Fact]
    public void Add_ByManyNodes_NamesTheFirstAndCountsABoundedNumber()
    {
        Repeat(() => Refuse(1500));
        Repeat(() => Enumerable.Range(1, 2 * RefusedNodes.TrackedMax).ToList().ForEach(Refuse));

        _refusals.ReadFindings().Should().HaveCount(RefusedNodes.NamedMax + 1);
        _refusals.ReadFindings().First().Subject.Should().Be(new IPAddress(1500).ToString());
        _refusals.ReadFindings().Last().Message.Should().Be("Further nodes are refused: at least 990");
    }

    private void Refuse(int caller) => _refusals.Add(ListenerKind.Node, RefusalReason.Token, new IPAddress(caller), "unknown");

    private void Repeat(Action call)
    {
        call();
        _time.Advance(RefusedNodes.ReportAfter);
        call();
    }
}
