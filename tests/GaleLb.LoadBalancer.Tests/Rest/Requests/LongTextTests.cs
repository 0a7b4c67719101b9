using GaleLb.LoadBalancer.Tests.Support;
using GaleLb.State.Log;

namespace GaleLb.LoadBalancer.Tests.Rest.Requests;

/// <summary>
/// Tests that texts that are too long for the log are rejected with the name of their field, and that nothing is proposed.
/// </summary>
public sealed class LongTextTests : IAsyncLifetime
{
    private ApiHarness _api = null!;

    public async Task InitializeAsync() => _api = (await ApiHarness.StartAsync()).WithRoutable(2);

    public Task DisposeAsync() => _api.DisposeAsync().AsTask();

    [Theory]
    [InlineData("POST", "blocks", """{"cidr":"192.0.2.0/24","reason":"LONG"}""", "reason")]
    [InlineData("POST", "blacklist", """{"node":"node-1","reason":"LONG"}""", "reason")]
    [InlineData("POST", "blacklist", """{"node":"LONG"}""", "node")]
    [InlineData("DELETE", "blacklist/LONG", null, "node")]
    [InlineData("POST", "nodes/LONG/drain", null, "node")]
    [InlineData("POST", "nodes/LONG/undrain", null, "node")]
    [InlineData("PUT", "nodes/LONG/weight", """{"weight":1}""", "node")]
    [InlineData("DELETE", "nodes/LONG", null, "node")]
    [InlineData("POST", "services", """{"name":"LONG","port":80}""", "name")]
    [InlineData("PUT", "services/LONG", """{"port":80}""", "name")]
    [InlineData("DELETE", "services/LONG", null, "name")]
    public async Task Write_WithALongText_IsInvalidAndNotProposed(string method, string path, string? body, string field)
    {
        LogIndex before = _api.State.AppliedIndex;
        foreach (string text in new[] { new string('x', 1_025), new string('x', 5_000) })
        {
            string Of(string template) => template.Replace("LONG", text, StringComparison.Ordinal);

            foreach (string query in new[] { "", "?dry_run=true" })
            {
                (await _api.SendAsync(method, Of(path) + query, body is null ? null : Of(body), key: "k")).Being(422)["field"]
                    .Should().Be(field);
            }
        }

        _api.State.AppliedIndex.Should().Be(before);
    }
}
