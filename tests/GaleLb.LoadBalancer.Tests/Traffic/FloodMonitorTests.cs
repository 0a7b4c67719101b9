using GaleLb.DataPlane;
using GaleLb.LoadBalancer.FindingModel;
using GaleLb.LoadBalancer.Tests.Support;
using GaleLb.LoadBalancer.Traffic;
using GaleLb.State.Commands;

namespace GaleLb.LoadBalancer.Tests.Traffic;

/// <summary>Tests what a replica says about floods of SYNs.</summary>
public sealed class FloodMonitorTests : IAsyncLifetime
{
    private ApiHarness _api = null!;
    private FloodMonitor _monitor = null!;

    public async Task InitializeAsync()
    {
        _api = await ApiHarness.StartAsync();
        _monitor = new(Given.State(() => _api.State), _api.Time);
        await AddAsync("""{"name":"mail","port":25}""");
    }

    public Task DisposeAsync() => _api.DisposeAsync().AsTask();

    [Fact]
    public void Measure_DefenceBeginsAndEnds_IsANoteOfItsService()
    {
        Measure(dropped: 0, Counter("mail", cookies: 1), Counter("default"));
        _monitor.Findings.Should().BeEmpty("an earlier process has counted these");

        ServiceCounter[] grown = [Counter("mail", cookies: 1), Counter("mail", cookies: 1), Counter("default")];
        Measure(dropped: 0, grown);
        Found().Should().Equal("Note mail");
        _monitor.Findings.Single().Message.Should().Match("*answered with SYN cookies*");

        Measure(dropped: 0, grown);
        Found().Should().Equal(["Note mail"], "the next wave may follow");
        _api.Time.Advance(FloodMonitor.EndAfter);
        Measure(dropped: 0, grown);
        _monitor.Findings.Should().BeEmpty();
    }

    [Fact]
    public void Measure_OnlyLateCookiesAndRefusalsOfOtherKinds_FindsNothing()
    {
        Measure(dropped: 3, Counter("mail", cookies: 9));

        Measure(dropped: 3, Counter("mail", cookies: 9, refused: 100) with { CookiesAccepted = 1 });

        _monitor.Findings.Should().BeEmpty();
    }

    [Fact]
    public void Measure_ServiceLosesAnAddress_FindsNothing()
    {
        Measure(dropped: 0, Counter("mail", cookies: 9, refused: 9), Counter("mail", cookies: 9, refused: 9));

        Measure(dropped: 1, Counter("mail", cookies: 9, refused: 9));

        _monitor.Findings.Should().BeEmpty();
    }

    [Theory]
    [InlineData(",\"syn_cookies\":false", "*are off; set syn_cookies = true*")]
    [InlineData(",\"allow\":[\"10.0.0.0/8\"]", "*with allow gets SYN cookies only with syn_cookies = true*")]
    [InlineData(",\"allow\":[\"10.0.0.0/8\"],\"syn_cookies\":true", "*raise half_open_flows*")]
    [InlineData("", "*raise half_open_flows*")]
    public async Task Measure_SynsAreDroppedWithoutCookies_IsARiskWithTheRemedy(string keys, string message)
    {
        await AddAsync($$"""{"name":"db","port":5432{{keys}}}""");
        await AddAsync("""{"name":"dns","port":53,"protocol":"udp"}""");
        Measure(dropped: 0, Counter("db"), Counter("mail"), Counter("dns"));

        Measure(dropped: 1000, Counter("db", refused: 1000), Counter("mail", refused: 20), Counter("dns", refused: 5000));

        Found().Should().Equal("Risk db");
        _monitor.Findings.Single().Message.Should().Match(message);
    }

    [Fact]
    public void Measure_CookiesBeginAfterSomeDrops_TurnsIntoANote()
    {
        Measure(dropped: 0, Counter("mail"));
        Measure(dropped: 1, Counter("mail", refused: 1));
        Found().Should().Equal("Risk mail");

        Measure(dropped: 2, Counter("mail", cookies: 500, refused: 2));

        Found().Should().Equal("Note mail");
    }

    [Fact]
    public async Task Measure_FloodedServiceIsRemoved_EndsItsFinding()
    {
        Measure(dropped: 0, Counter("mail"));
        Measure(dropped: 0, Counter("mail", cookies: 1));
        Found().Should().Equal("Note mail");

        (await _api.SendAsync("DELETE", "services/mail")).Being(200);
        Measure(dropped: 0);

        _monitor.Findings.Should().BeEmpty();
    }

    [Fact]
    public async Task Rounds_OfAFloodedReplica_ReachItsFindingsAndMetrics()
    {
        foreach (ulong cookies in (ulong[])[0, 40])
        {
            ServiceCounter address = Counter("mail", cookies) with { CookiesAccepted = cookies / 10 };
            _api.DataPlane.Counted = new([], [], [address, address, Counter("default")], default);
            _api.Time.Advance(TrafficMeter.Step);
            await _api.Modules.Plane.Traffic.RunOnceAsync(CancellationToken.None);
        }

        _api.Facts.Sources.All.SelectMany(source => source()).Should().ContainSingle(finding => finding.Code == FindingCode.SynFlood)
            .Which.Service.Should().Be("mail");
        (await _api.GetMetricsAsync()).Split('\n').Should().Contain(
        [
            "galelb_service_syn_cookies_sent_total{service=\"mail\"} 80", "galelb_service_syn_cookies_accepted_total{service=\"mail\"} 8",
        ]);
    }

    [Theory]
    [InlineData(2, "Outage default")]
    [InlineData(1, "Risk default")]
    public async Task Measure_NodesReachTheirLimit_IsAFindingOfTheirService(long open, string found)
    {
        (await _api.SendAsync("PUT", "nodes/db-1", """{"address":"10.98.2.21","services":["default"],"max_connections":2}""")).Being(200);
        _api.Replica.Apply(new NodeRoutable("db-1", _api.State.FindNode("db-1")!.LastChange)).IsOk.Should().BeTrue();
        NodeCounter node = new(default, "db-1", new TrafficCounter(0, 0, 0, 0, 0, 0)) { Open = open };

        Refuse(dropped: 5, refused: 0);
        Refuse(dropped: 5, refused: 1);
        _monitor.Findings.Should().BeEmpty("that refusal has another reason");
        Refuse(dropped: 6, refused: 2);
        Found().Should().Equal(found);
        _api.Time.Advance(FloodMonitor.EndAfter);
        Refuse(dropped: 6, refused: 2);
        _monitor.Findings.Should().BeEmpty();

        void Refuse(ulong dropped, ulong refused) => _monitor.Measure(new Counters(
            [new ReasonCounter("drop_node_full", dropped, 0)], [node], [Counter("default", 0, refused), Counter("mail", 0, refused)],
            default));
    }

    [Theory]
    [InlineData("drop_client_connections", 9ul, "Risk db")]
    [InlineData("drop_client_rate", 10ul, "Note db")]
    public async Task Measure_ClientsReachTheirLimit_IsARiskIfMostAreRefused(string reason, ulong admitted, string found)
    {
        await AddAsync("""{"name":"db","port":5432,"client_limits":{"connections":1}}""");
        Measure(dropped: 0, Counter("db"), Counter("mail"));

        ServiceCounter limited = new(default, "db", new TrafficCounter(admitted, 0, 0, 0, 0, 10));
        _monitor.Measure(new Counters([new ReasonCounter(reason, 10, 0)], [], [limited, Counter("mail", refused: 1)], default));

        Found().Should().Equal(found);
    }

    private static ServiceCounter Counter(string service, ulong cookies = 0, ulong refused = 0) =>
        new(default, service, new TrafficCounter(0, 0, 0, 0, 0, refused)) { CookiesSent = cookies };

    private async Task AddAsync(string service) => (await _api.SendAsync("POST", "services", service)).Being(200);

    private void Measure(ulong dropped, params ServiceCounter[] services)
    {
        _api.Time.Advance(TrafficMeter.Step);
        _monitor.Measure(new Counters([new ReasonCounter("drop_handshakes", dropped, 0)], [], [.. services], default));
    }

    private IEnumerable<string> Found() => _monitor.Findings.Select(finding => $"{finding.Severity} {finding.Service}");
}
