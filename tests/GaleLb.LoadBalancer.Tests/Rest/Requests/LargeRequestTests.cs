using System.Text;
using GaleLb.LoadBalancer.Rest;
using GaleLb.LoadBalancer.Rest.Requests;
using GaleLb.LoadBalancer.Tests.Support;
using GaleLb.State;

namespace GaleLb.LoadBalancer.Tests.Rest.Requests;

[Trait("Category", "Extended")]
public sealed class LargeRequestTests : IAsyncLifetime
{
    private ApiHarness _api = null!;

    public async Task InitializeAsync()
    {
        _api = await ApiHarness.StartAsync();
    }

    public async Task DisposeAsync() => await _api.DisposeAsync();

    [Fact]
    public async Task Put_ChangeOfMegabytes_IsTakenAndExportedWhole()
    {
        (await _api.SendAsync("PUT", "groups/prod", Group(25))).Being(200);

        string export = await ExportAsync("?group=prod");
        (await _api.SendAsync("DELETE", "groups/prod?force=true")).Being(200);
        await ApplyAsync("groups/prod", export);

        export.Should().NotContain("# Warning");
        (await ExportAsync("?group=prod")).Split('\n')[1..].Should().Equal(export.Split('\n')[1..]);
    }

    [Fact]
    public async Task Export_OfCommandsAboveOneMiB_IsAppliedWithAWarning()
    {
        for (int i = 0; i < 18; i++)
            (await _api.SendAsync("POST", "services", Service(i, nodes: 240))).Being(200);
        string export = await ExportAsync("");

        string answer = await ApplyAsync("config", export);

        export.Split('\n')[1].Should().StartWith("# Warning: the file is larger than 1 MiB");
        answer.Should().Contain("\"changes\":[]").And.Contain("cannot be the lb.toml of a replica");
    }

    [Theory]
    [InlineData("groups/prod", "{\"services\":[", "{}", 513, "]}", "services", "at most 512 expected")]
    [InlineData("groups/prod", "{\"Nodes\":[", "{}", 16_384, "]}", "Nodes", "at most 16383 expected")]
    [InlineData("groups/prod/addresses", "{\"claims\":[", "{}", 16_385, "]}", "claims", "at most 16384 expected")]
    [InlineData("groups/prod", "{\"services\":[{},{\"allow\":[", "1", 16_385, "]}]}", "services[1]", "too many items")]
    [InlineData("groups/prod", "{", "\"a\":1", 16_385, "}", "body", "too many items")]
    [InlineData("groups/prod", "{\"services\":[", "{}", 512, "]}", "services[0].name", "a name expected")]
    public async Task Put_ListAtOrBeyondItsLimit_NamesIt(
        string path, string start, string item, int count, string end, string field, string detail)
    {
        ApiAnswer answer = (await _api.SendAsync("PUT", path, start + string.Join(',', Enumerable.Repeat(item, count)) + end)).Being(422);

        answer["field"].Should().Be(field);
        answer["detail"].Should().Contain(detail);
    }

    [Theory]
    [InlineData(1_400_000, 0, "at most 512 expected")]
    [InlineData(512, 4100, "values expected in all lists")]
    public void Read_MillionsOfValues_BuildsNothing(int services, int nodes, string detail)
    {
        string service = nodes == 0 ? "{}" : $"{{\"nodes\":[{string.Join(',', Enumerable.Repeat('1', nodes))}]}}";
        byte[] body = Encoding.UTF8.GetBytes($"{{\"services\":[{string.Join(',', Enumerable.Repeat(service, services))}]}}");
        long before = GC.GetAllocatedBytesForCurrentThread();

        Problem problem = Assert.Throws<Problem>(() => RequestFields.Read(body, "application/json", RestJson.Default.GroupRequest));

        (GC.GetAllocatedBytesForCurrentThread() - before).Should().BeLessThan(1 << 20);
        problem.Message.Should().Contain(detail);
    }

    [Theory]
    [InlineData(0, 200)]
    [InlineData(1, 413)]
    public async Task Post_BodyWithoutALength_HasTheSameLimit(int excess, int status)
    {
        string body = """{"cidr":"192.0.2.0/24"}""".PadRight(RequestBody.BytesMax + excess);

        using HttpResponseMessage response = await _api.SendRawAsync(
            "POST", "/api/v1/blocks", new StringContent(body, Encoding.UTF8, "application/json"), ("Transfer-Encoding", "chunked"));

        ((int)response.StatusCode).Should().Be(status);
        _api.State.Blocks.Should().HaveCount(1 - excess);
    }

    [Fact]
    public void Read_LargeForm_IsRefused()
    {
        byte[] body = Encoding.UTF8.GetBytes(string.Concat(Enumerable.Repeat("services=a&", 6000)));

        Assert.Throws<Problem>(() => RequestFields.Read(body, "application/x-www-form-urlencoded", RestJson.Default.GroupRequest))
            .Message.Should().Contain("A form may have at most 65536 bytes");
    }

    private static string Service(int i, int nodes)
    {
        IEnumerable<string> names = Enumerable.Range(0, nodes).Select(node => $"\"{$"{node}".PadRight(NameRules.NodeNameMax, 'n')}\"");
        return $$"""{"name":"s{{i}}","port":{{100 + i}},"nodes":[{{string.Join(',', names)}}]}""";
    }

    private static string Group(int services) =>
        $$"""{"services":[{{string.Join(',', Enumerable.Range(0, services).Select(i => Service(i, nodes: 1024)))}}]}""";

    private async Task<string> ExportAsync(string query)
    {
        using HttpResponseMessage response = await _api.SendRawAsync("GET", $"/api/v1/config/export{query}");
        return await response.Content.ReadAsStringAsync();
    }

    private async Task<string> ApplyAsync(string path, string file)
    {
        using HttpResponseMessage response = await _api.SendRawAsync(
            "PUT", $"/api/v1/{path}", new StringContent(file, Encoding.UTF8, "application/toml"));
        string answer = await response.Content.ReadAsStringAsync();
        response.IsSuccessStatusCode.Should().BeTrue("the answer is {0}", answer[..Math.Min(answer.Length, 500)]);
        return answer;
    }
}
