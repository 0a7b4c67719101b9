using System.IO.Compression;
using System.Net;
using System.Text.RegularExpressions;
using GaleLb.LoadBalancer.Rest.Server;
using GaleLb.LoadBalancer.Rest.Watching;
using GaleLb.LoadBalancer.Tests.Support;

namespace GaleLb.LoadBalancer.Tests.Rest.Dashboard;

/// <summary>Tests the files of the dashboard as a browser requests them. The e2e tests check what it shows.</summary>
public sealed partial class DashboardFilesTests
{
    [Fact]
    public async Task Page_WithoutAToken_IsServedWhileItsDataIsNot()
    {
        string tokens = Path.GetTempFileName();
        await File.WriteAllTextAsync(tokens, "secret\n");
        await using ApiHarness api = await ApiHarness.StartAsync(new WatchOptions(), ApiTokens.Load(tokens));

        using HttpResponseMessage page = await api.SendRawAsync("GET", "/");
        using HttpResponseMessage data = await api.SendRawAsync("GET", "/api/v1/status");

        File.Delete(tokens);
        page.StatusCode.Should().Be(HttpStatusCode.OK);
        page.Content.Headers.ContentType!.ToString().Should().Be("text/html; charset=utf-8");
        page.Headers.GetValues("Content-Security-Policy").Single()
            .Should().StartWith("default-src 'none'; script-src 'self'").And.NotContain("unsafe");
        data.StatusCode.Should().Be(HttpStatusCode.Unauthorized);
    }

    [Fact]
    public async Task Page_WithAllThatItRefersTo_IsServed()
    {
        await using ApiHarness api = await ApiHarness.StartAsync();
        HashSet<string> seen = new(StringComparer.Ordinal);
        Queue<string> paths = new(["/"]);
        while (paths.TryDequeue(out string? path))
        {
            if (!seen.Add(path))
                continue;
            using HttpResponseMessage response = await api.SendRawAsync("GET", path);
            response.StatusCode.Should().Be(HttpStatusCode.OK, path);
            string text = await response.Content.ReadAsStringAsync();
            foreach (Match reference in Reference().Matches(text))
                paths.Enqueue(new Uri(new Uri(api.Address, path), reference.Groups["path"].Value).AbsolutePath);
        }

        seen.Should().Contain(["/dashboard/style.css", "/dashboard/app.js", "/dashboard/nodes.js"]).And.HaveCountGreaterThan(10);
    }

    [Fact]
    public async Task File_AskedForAgain_IsNotSentAgain()
    {
        await using ApiHarness api = await ApiHarness.StartAsync();
        using HttpResponseMessage first = await api.SendRawAsync("GET", "/dashboard/app.js");

        using HttpResponseMessage second = await api.SendRawAsync(
            "GET", "/dashboard/app.js", null, ("If-None-Match", first.Headers.ETag!.ToString()));
        using HttpResponseMessage other = await api.SendRawAsync("GET", "/dashboard/app.js", null, ("If-None-Match", "\"other\""));

        first.Headers.CacheControl!.NoCache.Should().BeTrue();
        (second.StatusCode, (await second.Content.ReadAsByteArrayAsync()).Length).Should().Be((HttpStatusCode.NotModified, 0));
        other.StatusCode.Should().Be(HttpStatusCode.OK);
    }

    [Fact]
    public async Task File_ForWhoeverTakesGzip_IsCompressed()
    {
        await using ApiHarness api = await ApiHarness.StartAsync();
        string plain = await (await api.SendRawAsync("GET", "/dashboard/app.js")).Content.ReadAsStringAsync();

        using HttpResponseMessage response = await api.SendRawAsync("GET", "/dashboard/app.js", null, ("Accept-Encoding", "br, gzip"));
        using HttpResponseMessage refused = await api.SendRawAsync("GET", "/dashboard/app.js", null, ("Accept-Encoding", "gzip;q=0"));

        response.Content.Headers.ContentEncoding.Should().Equal("gzip");
        await using GZipStream content = new(await response.Content.ReadAsStreamAsync(), CompressionMode.Decompress);
        (await new StreamReader(content).ReadToEndAsync()).Should().Be(plain);
        refused.Content.Headers.ContentEncoding.Should().BeEmpty();
    }

    [Theory]
    [InlineData("HEAD", "/", HttpStatusCode.OK, null)]
    [InlineData("POST", "/", HttpStatusCode.MethodNotAllowed, "GET, HEAD")]
    [InlineData("GET", "/dashboard/", HttpStatusCode.NotFound, null)]
    [InlineData("GET", "/dashboard/../dashboard/none.js", HttpStatusCode.NotFound, null)]
    public async Task OtherRequests_HaveTheirAnswer(string method, string path, HttpStatusCode status, string? allowed)
    {
        await using ApiHarness api = await ApiHarness.StartAsync();

        using HttpResponseMessage response = await api.SendRawAsync(method, path);

        response.StatusCode.Should().Be(status);
        (response.Content.Headers.Allow.Count == 0 ? null : string.Join(", ", response.Content.Headers.Allow)).Should().Be(allowed);
        if (method == "HEAD")
            response.Content.Headers.ContentLength.Should().BePositive();
    }

    /// <summary>
    /// Checks the scripts with TypeScript against the OpenAPI document of this build, so that they read only existing fields.
    /// </summary>
    [ToolFact("tsc")]
    [Trait("Category", "Extended")]
    public async Task Scripts_AgreeWithTheOpenApiDocument()
    {
        string tools = Path.Combine(Architecture.Tests.Repository.Root, ".build/openapi");
        await using (FileStream file = File.Create(Path.Combine(tools, "api.json")))
            await OpenApiDocument.Open().CopyToAsync(file);
        (int made, string types) = await ToolFactAttribute.RunAsync(
            "openapi-typescript", Path.Combine(tools, "api.json"), "--output", Path.Combine(tools, "api.d.ts"));
        made.Should().Be(0, types);

        (int exitCode, string errors) = await ToolFactAttribute.RunAsync(
            "tsc", "--project", Path.Combine(Architecture.Tests.Repository.Root, "src/GaleLb.LoadBalancer/Rest/Dashboard"));

        errors.Should().BeEmpty();
        exitCode.Should().Be(0);
    }

    [GeneratedRegex("""(?:src="|href="|from "|url\()(?<path>[./][^")]*|icon\.svg)""", RegexOptions.ExplicitCapture, Timeout.Infinite)]
    private static partial Regex Reference();
}
