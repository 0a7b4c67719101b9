using GaleLb.Kube.Connecting;
using GaleLb.Kube.Mirroring;
using GaleLb.Kube.Model;
using GaleLb.Kube.Tests.Support;
using GaleLb.Platform;

namespace GaleLb.Kube.Tests.Mirroring;

public sealed class ClusterMirrorTests : IAsyncLifetime
{
    private static readonly TimeSpan FirstPause = TimeSpan.FromMilliseconds(250);

    private readonly ManualTime _time = new();
    private readonly StringWriter _log = new();
    private readonly CancellationTokenSource _stop = new(ScriptedApiServer.Limit);
    private ScriptedApiServer _server = null!;
    private HttpClient _http = null!;
    private ClusterMirror _mirror = null!;
    private Task _running = null!;
    private ApiExchange _services = null!, _slices = null!, _nodes = null!;

    public async Task InitializeAsync()
    {
        _server = await ScriptedApiServer.StartAsync();
        _http = _server.CreateClient();
        _mirror = new ClusterMirror(new KubeApi(_http, _time), new LineLog(_log, _time), _time);
        _running = _mirror.RunAsync(_stop.Token);
    }

    public async Task DisposeAsync()
    {
        await _stop.CancelAsync();
        await _running.WaitAsync(ScriptedApiServer.Limit);
        _mirror.Dispose();
        _http.Dispose();
        await _server.DisposeAsync();
    }

    [Fact]
    public async Task Current_UntilAllPagesAndWatchesAreThere_IsNull()
    {
        await ServeOthersAsync();
        (await _server.NextAsync("services")).Answer(200, List("Service", [Service("a", 1)], next: "x/y="));
        ApiExchange second = await _server.NextAsync("services");
        second.Line.Should().Be("GET /api/v1/services?limit=500&continue=x%2Fy%3D HTTP/2");
        _mirror.Current.Should().BeNull();
        second.Answer(200, List("Service", [Service("b", 2)]));
        ApiExchange watch = await _server.NextAsync("services");
        watch.Line.Should().Contain("watch=true&allowWatchBookmarks=true").And.Contain("resourceVersion=10 ");
        _mirror.Current.Should().BeNull();

        watch.Send();

        Names(await NextAsync(null)).Should().Equal("a", "b");
    }

    [Fact]
    public async Task Events_OfAllTypes_ChangeOnlyTheirObject()
    {
        ClusterSnapshot first = await StartAsync();

        _services.Event("ADDED", Service("c", 11));
        ClusterSnapshot added = await NextAsync(first);
        _services.Event("MODIFIED", Service("c", 12, port: "81"));
        ClusterSnapshot modified = await NextAsync(added);
        _services.Event("DELETED", Service("b", 13));
        ClusterSnapshot deleted = await NextAsync(modified);

        Names(added).Should().Equal("a", "b", "c");
        modified.Services[new("default", "c")].Spec.Ports.Single().Port.Should().Be(81);
        Names(deleted).Should().Equal("a", "c");
        deleted.Services[new("default", "a")].Should().BeSameAs(first.Services[new("default", "a")]);
        deleted.Nodes.Should().BeSameAs(first.Nodes);
    }

    [Fact]
    public async Task Event_LargeAndInPieces_IsRead()
    {
        ClusterSnapshot first = await StartAsync();
        string large = Service("c", 11).Replace("kubectl", new string('x', 200_000), StringComparison.Ordinal);

        _services.Send("{\"object\":" + large[..70_000]).Send(large[70_000..] + ",\"type\":\"ADDED\"}\n");

        Names(await NextAsync(first)).Should().Equal("a", "b", "c");
    }

    [Fact]
    public async Task HeartbeatAndBookmark_ThenTheEndOfTheWatch_WakeNobodyAndResumeThere()
    {
        Task woken = _mirror.WaitForChangeAsync(await StartAsync(), _stop.Token);

        _nodes.Event("MODIFIED", Node(11));
        _nodes.Event("BOOKMARK", """{"kind":"Node","metadata":{"resourceVersion":"40","creationTimestamp":null},"status":{}}""");
        _nodes.End();
        ApiExchange resumed = await _server.NextAsync("nodes");

        resumed.Line.Should().Contain("watch=true").And.Contain("resourceVersion=40 ");
        woken.IsCompleted.Should().BeFalse();
        resumed.Event("MODIFIED", Node(41, "10.0.0.2"));
        await woken;
        _mirror.Current!.Nodes.Values.Single().Status.Addresses.Single().Address.Should().Be("10.0.0.2");
    }

    [Fact]
    public async Task Service_OfTheApiServers_IsKeptForItsUid()
    {
        ClusterSnapshot first = await StartAsync();

        _services.Event("ADDED", Service("kubernetes", 11, "ClusterIP"));

        Names(await NextAsync(first)).Should().Contain("kubernetes");
    }

    [Fact]
    public async Task Service_WithOnlyANewVersion_HasItForPatches()
    {
        ClusterSnapshot first = await StartAsync();

        _services.Event("MODIFIED", Service("a", 11));

        (await NextAsync(first)).Services[new("default", "a")].Metadata.ResourceVersion.Should().Be("11");
    }

    [Theory]
    [InlineData("410", null)]
    [InlineData("504", "the API server answered 504: too large")]
    [InlineData("broken", "the connection broke")]
    [InlineData("cut", "ended within an event")]
    [InlineData("html", "not that of an API server")]
    [InlineData("at once", "ended the watch at once")]
    public async Task Watch_ThatFails_HidesTheSnapshotUntilANewList(string failure, string? logged)
    {
        ClusterSnapshot first = await StartAsync();

        if (int.TryParse(failure, out int code))
            _services.Event("ERROR", ApiExchange.Status(code, "too large"));
        else if (failure == "broken")
            _services.Break();
        else
            _services.Send(failure switch { "cut" => "{\"type\":", "html" => "<html>\n", _ => "" }).End();
        await PauseAsync(FirstPause);

        _mirror.Current.Should().BeNull();
        await ServeAsync("services", List("Service", [Service("a", 1)]));
        ClusterSnapshot again = await NextAsync(null);
        Names(again).Should().Equal("a");
        again.Services.Values.Single().Should().BeSameAs(first.Services[new("default", "a")]);
        if (logged is null)
            _log.ToString().Should().NotContain("cannot");
        else
            _log.ToString().Should().Contain(logged);
    }

    [Fact]
    public async Task Watch_ThatNeverEnds_IsReplaced()
    {
        ClusterSnapshot first = await StartAsync();

        _time.Advance(TimeSpan.FromSeconds(330));

        await _time.UntilDueAsync(FirstPause, 3).WaitAsync(_stop.Token);
        _mirror.Current.Should().BeNull();
        _time.Advance(FirstPause);
        (await StartAsync()).Should().BeSameAs(first);
    }

    [Theory]
    [InlineData(410, """{"kind":"Status","message":"the continue token has expired"}""")]
    [InlineData(200, """{"kind":"ServiceList","metadata":{"resourceVersion":"10"},"items":[""")]
    [InlineData(200, "{}")]
    [InlineData(200, "null")]
    [InlineData(502, "<html>Bad Gateway</html>")]
    [InlineData(200, """{"kind":"NodeList","metadata":{"resourceVersion":"10"},"items":[]}""")]
    [InlineData(200, """{"kind":"ServiceList","metadata":{"resourceVersion":""},"items":[]}""")]
    public async Task List_WhoseSecondPageFails_ReplacesNothing(int status, string page)
    {
        ClusterSnapshot first = await StartAsync();
        _services.Break();
        await PauseAsync(FirstPause);

        (await _server.NextAsync("services")).Answer(200, List("Service", [Service("c", 3)], next: "more"));
        (await _server.NextAsync("services")).Answer(status, page);
        await PauseAsync(FirstPause * 2);

        _mirror.Current.Should().BeNull();
        await ServeAsync("services", List("Service", [Service("a", 1), Service("b", 2)]));
        (await NextAsync(null)).Should().BeSameAs(first);
    }

    [Theory]
    [InlineData(401, "does not accept the credentials")]
    [InlineData(403, "(403): no way; the account needs the role")]
    [InlineData(410, "answered 410: no way")]
    public async Task List_RefusedAgainAndAgain_PausesAtMostFourSecondsAndLogsOnce(int status, string logged)
    {
        await ServeOthersAsync();
        await _time.UntilDueAsync(TimeSpan.FromSeconds(330), 2).WaitAsync(_stop.Token);
        foreach (int pause in (int[])[250, 500, 1000, 2000, 4000, 4000])
        {
            (await _server.NextAsync("services")).Answer(status, ApiExchange.Status(status, "no way"));
            await PauseAsync(TimeSpan.FromMilliseconds(pause));
        }

        _mirror.Problem.Should().StartWith("cannot list Services").And.Contain(logged);
        await ServeAsync("services", List("Service", []));

        Names(await NextAsync(null)).Should().BeEmpty();
        _mirror.Problem.Should().BeNull();
        _log.ToString().Split('\n').Where(line => line.Contains("Services")).Should().SatisfyRespectively(
            line => line.Should().Contain("cannot list Services").And.Contain(logged), line => line.Should().EndWith("watching Services"));
    }

    [Fact]
    public async Task RefreshAsync_DuringAList_WaitsForANewerOne()
    {
        await StartAsync();
        _services.Break();
        await PauseAsync(FirstPause);
        ApiExchange outdated = await _server.NextAsync("services");

        Task refreshed = _mirror.RefreshAsync(_stop.Token);
        outdated.Answer(200, List("Service", [Service("old", 3)]));
        await ServeOthersAsync();
        refreshed.IsCompleted.Should().BeFalse();
        await ServeAsync("services", List("Service", [Service("new", 4)]));

        await refreshed;
        Names(_mirror.Current!).Should().Equal("new");
    }

    [Fact]
    public async Task Slice_WhoseLastEndpointLeaves_IsAChange()
    {
        ClusterSnapshot first = await StartAsync();
        first.Slices.Values.Single().Endpoints!.Single().NodeName.Should().Be("w1");

        _slices.Event("MODIFIED", Slice("a", 11, "null"));

        (await NextAsync(first)).Slices.Values.Single().Endpoints.Should().BeNull();
    }

    [Fact]
    public async Task Service_NestedTenThousandDeep_IsReadFromAListAndFromAnEvent()
    {
        string deep = $"{string.Concat(Enumerable.Repeat("{\"f:a\":", 10_000))}1{new string('}', 10_000)}";
        await ServeOthersAsync();
        _services = await ServeAsync("services", List("Service", [Deep("a", 1)]));
        ClusterSnapshot first = await NextAsync(null);

        _services.Send("{\"object\":" + Deep("b", 11) + ",\"type\":\"ADDED\"}\n");

        (await NextAsync(first)).Services.Values.Select(service => service.Fault).Should().Equal(null, null);

        string Deep(string name, int version) => Service(name, version).Replace("\"kubectl\"", deep, StringComparison.Ordinal);
    }

    [Fact]
    public async Task Service_ThatCannotBeRead_IsNamedOnceAndHidesNoOther()
    {
        await ServeOthersAsync();
        _services = await ServeAsync("services", List("Service", ["null", Service("a", 1, port: "\"x\""), Service("b", 2)]));
        ClusterSnapshot first = await NextAsync(null);
        _services.Event("MODIFIED", Service("a", 11, port: "{}"));
        ClusterSnapshot second = await NextAsync(first);
        _services.Event("MODIFIED", Service("a", 12));
        ClusterSnapshot third = await NextAsync(second);

        Names(first).Should().Equal("a", "b");
        new[] { first, second, third }.Select(cluster => cluster.Services[new("default", "a")].Fault is null)
            .Should().Equal(false, false, true);
        _log.ToString().Split('\n').Where(line => line.Contains("Service ")).Should().SatisfyRespectively(
            line => line.Should().EndWith("Service \"\" is ignored: it has no valid name"),
            line => line.Should().Contain("Service default/a cannot be read, and keeps its last known state: spec.ports[0].port has"),
            line => line.Should().EndWith("Service default/a can be read again"));
    }

    [Fact]
    public async Task SliceAndNode_ThatCannotBeRead_KeepTheirLastVersion()
    {
        ClusterSnapshot first = await StartAsync();

        _slices.Event("MODIFIED", Slice("a", 11, "[null]"));
        _nodes.Event("MODIFIED", """{"metadata":{"name":"w1","resourceVersion":"12"},"status":null}""");
        await ResumeAsync(_slices, "endpointslices");
        await ResumeAsync(_nodes, "nodes");

        _mirror.Current.Should().BeSameAs(first);
        _log.ToString().Should().Contain("EndpointSlice default/a-1 cannot be read").And.Contain("Node w1 cannot be read");
    }

    [Fact]
    public async Task Service_ThatIsNoLoadBalancer_WakesNobodyWithItsSlicesUntilItBecomesOne()
    {
        ClusterSnapshot first = await StartAsync();

        _services.Event("ADDED", Service("c", 11, "ClusterIP"));
        _slices.Event("ADDED", Slice("c", 12));
        _services = await ResumeAsync(_services, "services");
        await ResumeAsync(_slices, "endpointslices");

        _mirror.Current.Should().BeSameAs(first);
        _services.Event("MODIFIED", Service("c", 13));
        (await NextAsync(first)).Slices.Keys.Select(key => key.Name).Should().Contain("c-1");
    }

    [Theory]
    [InlineData("galelb.io/Ready", true)]
    [InlineData("other", false)]
    public async Task Service_ThatGetsAnotherType_StaysWhileItHasTheCondition(string condition, bool stays)
    {
        ClusterSnapshot first = await StartAsync();

        _services.Event("MODIFIED", Service("a", 11, "ClusterIP").Replace(
            "\"loadBalancer\":{}", $$"""  "conditions":[{"type":"{{condition}}","lastTransitionTime":null}]""", StringComparison.Ordinal));

        Names(await NextAsync(first)).Contains("a").Should().Be(stays);
    }

    [Theory]
    [InlineData("""{"type":7,"object":{}}""")]
    [InlineData("""{"kind":"ADDED","object":{}}""")]
    [InlineData("""{"type":"ADDED","object":7}""")]
    [InlineData("""{"type":"ADDED","other":{}}""")]
    public async Task Event_WithoutTypeOrObject_EndsTheWatch(string line)
    {
        await StartAsync();

        _services.Send(line + "\n").End();
        await PauseAsync(FirstPause);

        _log.ToString().Should().Contain("An event has no type or no object.");
    }

    [Fact]
    public async Task Watch_QuietAndWithoutNewVersions_ResumesAtTheLastOne()
    {
        await StartAsync();
        _time.Advance(TimeSpan.FromSeconds(1));

        _services.Event("BOOKMARK", "{}");

        (await ResumeAsync(_services, "services")).Line.Should().Contain("resourceVersion=10 ");
    }

    [Theory]
    [InlineData(10, 0, 500)]
    [InlineData(11, 0, 250)]
    [InlineData(10, 4, 250)]
    public async Task Watch_FailsAgain_PausesLongerUnlessItHasWorked(int version, int seconds, int pause)
    {
        await StartAsync();
        _services.Break();
        await PauseAsync(FirstPause);
        _services = await ServeAsync("services", List("Service", []));
        await NextAsync(null);
        _time.Advance(TimeSpan.FromSeconds(seconds));

        _services.Event("BOOKMARK", Service("a", version));
        _services.Event("ERROR", ApiExchange.Status(410, "expired"));
        await _time.UntilAsync(() => _time.NextDue < TimeSpan.FromSeconds(5)).WaitAsync(_stop.Token);

        _time.NextDue.Should().Be(TimeSpan.FromMilliseconds(pause));
    }

    [Fact]
    public async Task List_ServiceHasGotAnotherType_DropsIt()
    {
        await StartAsync();
        _services.Break();
        await PauseAsync(FirstPause);

        await ServeAsync("services", List("Service", [Service("a", 3, "ClusterIP"), Service("b", 2)]));

        Names(await NextAsync(null)).Should().Equal("b");
    }

    [Fact]
    public async Task Service_UnreadableAndCreatedAgain_IsNamedAgain()
    {
        await StartAsync();

        _services.Event("MODIFIED", Service("a", 11, port: "0"));
        _services.Event("DELETED", Service("a", 12, port: "0"));
        _services.Event("ADDED", Service("a", 13, port: "0"));
        _services.Event("MODIFIED", Service("b", 14, port: "0"));
        await ResumeAsync(_services, "services");

        _log.ToString().Should().Contain("Service default/a cannot be read", Exactly.Twice());
        _mirror.Current!.Services.Values.Should().HaveCount(2).And.OnlyContain(service => service.Fault != null);
    }

    [Fact]
    public async Task Node_BecomesReadableWithoutAnotherChange_LosesItsFault()
    {
        await StartAsync();

        _nodes.Event("ADDED", """{"metadata":{"name":"w2","resourceVersion":"11"},"status":null}""");
        _nodes.Event("MODIFIED", """{"metadata":{"name":"w2","resourceVersion":"12"}}""");
        await ResumeAsync(_nodes, "nodes");

        _mirror.Current!.Nodes[new("", "w2")].Fault.Should().BeNull();
    }

    private static string Slice(string service, int version, string endpoints = """[{"nodeName":"w1"}]""") =>
        $$$"""
        {"metadata":{"name":"{{{service}}}-1","namespace":"default","resourceVersion":"{{{version}}}",
         "labels":{"kubernetes.io/service-name":"{{{service}}}"}},"endpoints":{{{endpoints}}} }
        """;

    private static string Service(string name, int version, string type = "LoadBalancer", string port = "80") =>
        $$$"""{"metadata":{"name":"{{{name}}}","namespace":"default","resourceVersion":"{{{version}}}","managedFields":[{"manager":"kubectl"}]},"spec":{"type":"{{{type}}}","ports":[{"port":{{{port}}} }]},"status":{"loadBalancer":{}} }""";

    private static string Node(int version, string address = "10.0.0.1") =>
        $$$"""
        {"metadata":{"name":"w1","resourceVersion":"{{{version}}}","annotations":{"beat":"{{{version}}}"}},
         "status":{"conditions":[{"type":"Ready","message":"{{{version}}}"}],"addresses":[{"type":"InternalIP","address":"{{{address}}}"}]}}
        """;

    private static string List(string kind, string[] items, string next = "") =>
        $$"""{"kind":"{{kind}}List","metadata":{"resourceVersion":"10","continue":"{{next}}"},"items":[{{string.Join(',', items)}}]}""";

    private static IEnumerable<string> Names(ClusterSnapshot snapshot) => snapshot.Services.Keys.Select(key => key.Name).Order();

    private async Task<ClusterSnapshot> StartAsync()
    {
        await ServeOthersAsync();
        _services = await ServeAsync("services", List("Service", [Service("a", 1), Service("b", 2)]));
        return await NextAsync(null);
    }

    private async Task ServeOthersAsync()
    {
        _slices = await ServeAsync("endpointslices", List("EndpointSlice", [Slice("a", 4)]));
        _nodes = await ServeAsync("nodes", List("Node", [Node(5)]));
    }

    /// <summary>Answers a list, and starts the watch that follows it.</summary>
    private async Task<ApiExchange> ServeAsync(string resource, string list)
    {
        ApiExchange listing = await _server.NextAsync(resource);
        listing.Line.Should().EndWith("limit=500 HTTP/2").And.NotContain("resourceVersion");
        listing.Answer(200, list);
        return (await _server.NextAsync(resource)).Send();
    }

    /// <summary>Ends a watch. The next one shows that the mirror has read all its events.</summary>
    private async Task<ApiExchange> ResumeAsync(ApiExchange watch, string resource)
    {
        watch.End();
        return await _server.NextAsync(resource);
    }

    private async Task<ClusterSnapshot> NextAsync(ClusterSnapshot? seen)
    {
        await _mirror.WaitForChangeAsync(seen, _stop.Token);
        return _mirror.Current ?? throw new InvalidOperationException(_log.ToString());
    }

    private async Task PauseAsync(TimeSpan pause)
    {
        await _time.UntilDueAsync(pause).WaitAsync(_stop.Token);
        _time.Advance(pause);
    }
}
