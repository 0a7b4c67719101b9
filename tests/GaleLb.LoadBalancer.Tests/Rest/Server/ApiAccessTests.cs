using System.Net;
using GaleLb.LoadBalancer.Access;
using GaleLb.LoadBalancer.Rest;
using GaleLb.LoadBalancer.Rest.Server;
using GaleLb.LoadBalancer.Tests.Support;
using GaleLb.Rpc.Tests.Support;
using Microsoft.AspNetCore.Http;

namespace GaleLb.LoadBalancer.Tests.Rest.Server;

public sealed class ApiAccessTests : IDisposable
{
    private readonly string _path = Path.GetTempFileName();
    private readonly ToldLogger<Refusals> _told = new();
    private readonly Refusals _refusals;

    public ApiAccessTests()
    {
        _refusals = new Refusals(new ManualTime(), _told);
        File.WriteAllText(_path, "read watcher\norder secret\n");
    }

    public void Dispose() => File.Delete(_path);

    [Theory]
    [InlineData("GET", "10.98.2.11", null)]
    [InlineData("HEAD", "10.98.2.11", null)]
    [InlineData("DELETE", "127.0.0.1", null)]
    [InlineData("DELETE", "::1", null)]
    [InlineData("DELETE", "::ffff:127.0.0.1", null)]
    [InlineData("DELETE", "10.98.2.11", 403)]
    [InlineData("DELETE", "192.0.0.8", 403)]
    [InlineData("DELETE", "fd67:616c:6500::8", 403)]
    [InlineData("POST", "::ffff:10.98.2.11", 403)]
    public void Refuse_WithTheLocalToken_LetsAnybodyReadAndLoopbackChange(string method, string caller, int? status)
    {
        ApiAccess access = WithoutKey.Api(tokens: null, mutualTls: false, _refusals);
        IPAddress address = IPAddress.Parse(caller);

        Problem? problem = access.Refuse(Request(method, "/api/v1/nodes/node-1", address, $"Bearer {WithoutKey.Local}"));

        (problem?.Status).Should().Be(status);
        _refusals.Count(ListenerKind.Api, RefusalReason.Address).Should().Be(status is null ? 0UL : 1);
    }

    [Theory]
    [InlineData("127.0.0.1:5555", null)]
    [InlineData("10.98.2.1", null)]
    [InlineData("[::1]:5555", null)]
    [InlineData("[fd00::1]", null)]
    [InlineData("localhost", null)]
    [InlineData("LocalHost:5555", null)]
    [InlineData("lb-1:5555", null)]
    [InlineData("LB-1.example.:5555", null)]
    [InlineData("lb-2.example", 403)]
    [InlineData("other.example", 403)]
    [InlineData("lb-1.page.example", 403)]
    [InlineData("page.example:5555", 403)]
    [InlineData("127.0.0.1.page.example", 403)]
    [InlineData("localhost.page.example", 403)]
    public void Refuse_WithoutToken_TakesNoRequestByANameThatAWebPageCouldHave(string host, int? status)
    {
        ApiAccess access = WithoutKey.Api(tokens: null, mutualTls: false, _refusals);

        (Refuse("/api/v1/nodes")?.Status).Should().Be(status);

        _refusals.Count(ListenerKind.Api, RefusalReason.Page).Should().Be(status is null ? 0UL : 1);
        Refuse("/metrics").Should().BeNull("Prometheus calls replicas by their names");
        Refuse("/api/v1/status").Should().BeNull();
        Refuse("/api/v1/nodes", $"Bearer {WithoutKey.Local}").Should().BeNull();

        Problem? Refuse(string path, string? authorization = null)
        {
            HttpRequest request = Request("GET", path, IPAddress.Loopback, authorization);
            request.Host = new HostString(host);
            return access.Refuse(request);
        }
    }

    [Theory]
    [InlineData("/api/v1/nodes", true)]
    [InlineData("/readyz", true)]
    [InlineData("/metrics", false)]
    [InlineData("/openapi/v1.json", false)]
    public void Refuse_WithoutToken_FiltersOnlyAnswersThatMayQuoteChecks(string path, bool isFiltered)
    {
        HttpRequest request = Request("GET", path, IPAddress.Loopback, authorization: null);
        request.Host = new HostString("localhost");

        WithoutKey.Api(tokens: null, mutualTls: false, _refusals).Refuse(request).Should().BeNull();

        (request.HttpContext.Features.Get<CheckTextFilter>() is not null).Should().Be(isFiltered);
    }

    [Fact]
    public void Refuse_WithATokenOrACertificate_TakesAnyName()
    {
        using Certificates certificates = new();
        HttpRequest shown = Request("DELETE", "/api/v1/nodes/node-1", IPAddress.Parse("10.98.2.11"), "Bearer secret");
        shown.Host = new HostString("other.example:5555");
        HttpRequest certified = Request("GET", "/api/v1/nodes", IPAddress.Parse("10.98.2.11"), authorization: null);
        certified.Host = new HostString("other.example:5555");
        certified.Scheme = "https";
        certified.HttpContext.Connection.ClientCertificate = certificates.Issue("operator").Certificate;

        WithoutKey.Api(ApiTokens.Load(_path), mutualTls: false, _refusals).Refuse(shown).Should().BeNull();
        WithoutKey.Api(tokens: null, mutualTls: true, _refusals).Refuse(certified).Should().BeNull();
    }

    [Theory]
    [InlineData("/api/v1/nodes", null, 401)]
    [InlineData("/api/v1/nodes", "Bearer wrong", 401)]
    [InlineData("/api/v1/nodes", "Basic c2VjcmV0", 401)]
    [InlineData("/api/v1/nodes", "Bearer secret", null)]
    [InlineData("/api/v1/nodes", "bearer secret", null)]
    [InlineData("/api/v1/nodes", "Bearer watcher", null)]
    [InlineData("/metrics", null, 401)]
    [InlineData("/readyz", null, null)]
    [InlineData("/healthz", null, null)]
    public void Refuse_WithToken_WantsItForAllButTheProbes(string path, string? authorization, int? status)
    {
        ApiAccess access = WithoutKey.Api(ApiTokens.Load(_path), mutualTls: false, _refusals);

        Problem? problem = access.Refuse(Request("GET", path, IPAddress.Loopback, authorization));

        (problem?.Status).Should().Be(status);
        _refusals.Count(ListenerKind.Api, RefusalReason.Token).Should().Be(status is null ? 0UL : 1);
    }

    [Theory]
    [InlineData("POST", "Bearer watcher", 403)]
    [InlineData("PUT", "Bearer watcher", 403)]
    [InlineData("DELETE", "Bearer watcher", 403)]
    [InlineData("DELETE", "Bearer secret", null)]
    public void Refuse_ChangeWithAToken_GoesByItsRole(string method, string authorization, int? status)
    {
        ApiAccess access = WithoutKey.Api(ApiTokens.Load(_path), mutualTls: false, _refusals);

        Problem? problem = access.Refuse(Request(method, "/api/v1/nodes/node-1", IPAddress.Loopback, authorization));

        (problem?.Status).Should().Be(status);
        if (problem is not null)
            problem.Document.Detail.Should().Contain("role").And.Contain(_path).And.NotContain("watcher");
        _refusals.Count(ListenerKind.Api, RefusalReason.Role).Should().Be(status is null ? 0UL : 1);
    }

    [Theory]
    [InlineData("GET", true, false, false, null)]
    [InlineData("GET", false, false, false, 401)]
    [InlineData("DELETE", true, false, false, 403)]
    [InlineData("DELETE", false, false, false, 401)]
    [InlineData("GET", true, true, false, null)]
    [InlineData("DELETE", true, true, false, 403)]
    [InlineData("DELETE", true, true, true, null)]
    [InlineData("DELETE", false, true, true, null)]
    [InlineData("GET", false, true, false, 401)]
    public void Refuse_ByTls_ACertificateReadsAndAWriteTokenChanges(
        string method, bool certified, bool tokens, bool showsToken, int? status)
    {
        using Certificates certificates = new();
        ApiAccess access = WithoutKey.Api(tokens ? ApiTokens.Load(_path) : null, mutualTls: true, _refusals);
        // The request comes from loopback, but loopback has no special rights over TLS.
        HttpRequest request = Request(method, "/api/v1/nodes/node-1", IPAddress.Loopback, showsToken ? "Bearer secret" : null);
        request.Scheme = "https";
        if (certified)
            request.HttpContext.Connection.ClientCertificate = certificates.Issue("node").Certificate;

        Problem? problem = access.Refuse(request);

        (problem?.Status).Should().Be(status);
    }

    [Fact]
    public void Refuse_TokenThatNoFileAsksFor_ChangesNothing()
    {
        ApiAccess access = WithoutKey.Api(tokens: null, mutualTls: false, _refusals);

        (access.Refuse(Request("DELETE", "/api/v1/nodes/node-1", IPAddress.Loopback, "Bearer secret"))?.Status).Should().Be(403);
        (access.Refuse(Request("GET", "/api/v1/backup", IPAddress.Loopback, "Bearer secret"))?.Status).Should().Be(403);
        (access.Refuse(Request("DELETE", "/api/v1/nodes/node-1", IPAddress.Parse("10.98.2.11"), "Bearer secret"))?.Status).Should().Be(403);
    }

    [Fact]
    public void Refuse_ChangeByACallerWithoutAnAddress_IsNotFromLoopback() =>
        (WithoutKey.Api(tokens: null, mutualTls: false, _refusals).Refuse(Request("DELETE", "/api/v1/nodes/a", null, null))?.Status)
            .Should().Be(403);

    [Theory]
    [InlineData(false, "Certificate expected", "ClientCertificate realm=\"GaleLB\"")]
    [InlineData(true, "Changes from loopback only", null)]
    public void Refuse_ChangeByTlsWithoutTokens_NamesWhatWouldHelp(bool certified, string title, string? challenge)
    {
        using Certificates certificates = new();
        HttpRequest request = Request("DELETE", "/api/v1/nodes/node-1", IPAddress.Parse("10.98.2.11"), authorization: null);
        (request.Scheme, request.Host) = ("https", new HostString("lb-1.example:5555"));
        request.HttpContext.Connection.ClientCertificate = certified ? certificates.Issue("node").Certificate : null;

        Problem problem = WithoutKey.Api(tokens: null, mutualTls: true, _refusals).Refuse(request)!;

        problem.Document.Title.Should().Be(title);
        problem.Header.Should().Be(challenge is null ? null : ("WWW-Authenticate", challenge));
    }

    [Fact]
    public void Refuse_AWrongTokenBesideACertificate_IsNotHidden()
    {
        using Certificates certificates = new();
        ApiAccess access = WithoutKey.Api(ApiTokens.Load(_path), mutualTls: true, _refusals);
        HttpRequest request = Request("GET", "/api/v1/nodes", IPAddress.Loopback, "Bearer wrong");
        request.HttpContext.Connection.ClientCertificate = certificates.Issue("node").Certificate;

        (access.Refuse(request)?.Status).Should().Be(401);
    }

    [Fact]
    public void Refuse_AgainAndAgain_CountsEachAndReportsOnceWithoutTheToken()
    {
        ApiAccess access = WithoutKey.Api(ApiTokens.Load(_path), mutualTls: false, _refusals);
        for (int i = 0; i < 3; i++)
            access.Refuse(Request("GET", "/api/v1/nodes", IPAddress.Parse("10.98.2.11"), "Bearer wrong-one"));

        _refusals.Count(ListenerKind.Api, RefusalReason.Token).Should().Be(3);
        _told.Lines.Should().ContainSingle().Which.Should().Contain("10.98.2.11").And.Contain("rest").And.NotContain("wrong-one");
    }

    [Theory]
    [InlineData(null, "Bearer realm=\"GaleLB\"")]
    [InlineData("Bearer wrong", "Bearer realm=\"GaleLB\", error=\"invalid_token\"")]
    public void Refuse_ChangeWithoutAKnownToken_SaysWhetherOneWasSent(string? authorization, string challenge)
    {
        ApiAccess access = WithoutKey.Api(ApiTokens.Load(_path), mutualTls: false, _refusals);

        Problem problem = access.Refuse(Request("PUT", "/api/v1/groups/shop", IPAddress.Loopback, authorization))!;

        problem.Status.Should().Be(401);
        problem.Header.Should().Be(("WWW-Authenticate", challenge));
    }

    private static HttpRequest Request(string method, string path, IPAddress? caller, string? authorization)
    {
        DefaultHttpContext context = new();
        context.Request.Method = method;
        context.Request.Path = path;
        context.Connection.RemoteIpAddress = caller;
        if (authorization is not null)
            context.Request.Headers.Authorization = authorization;
        return context.Request;
    }
}
