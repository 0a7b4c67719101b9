using System.Net;
using System.Net.Http.Headers;
using System.Text;
using System.Text.Json;
using System.Text.RegularExpressions;
using GaleLb.Api;
using GaleLb.LoadBalancer.Rest.Server;
using GaleLb.LoadBalancer.Tests.Support;
using GaleLb.State.Commands;

namespace GaleLb.LoadBalancer.Tests.Rest.Requests;

/// <summary>Tests request bodies as templates, shells and other languages write them.</summary>
public sealed partial class RequestFieldsTests : IAsyncLifetime
{
    private const string Form = "application/x-www-form-urlencoded";
    private static readonly string[] WrongValues =
        ["true", "{}", "[]", "[[1]]", "[null]", "1.5", "-1", "1e400", "99999999999", "\"\"", "\"\\u0000\"", "{\"a\":[1]}"];
    private static readonly string[] WrongBodies =
        ["", " ", "null", "5", "\"text\"", "[]", "[{}]", "{", "{\"a\"}", "<a/>", "a=b", "=", "{\"\\ud800\":1}", "{\"name\":\"\\ud800\"}",
            "{\"reason\":\"\\udc00\"}", "\u0000"];

    private ApiHarness _api = null!;

    public async Task InitializeAsync() => _api = (await ApiHarness.StartAsync()).WithRoutable(2);

    public async Task DisposeAsync() => await _api.DisposeAsync();

    [Theory]
    [InlineData("application/json", """{"weight":"50"}""")]
    [InlineData("application/json", """{"weight":" 50 "}""")]
    [InlineData("application/json", """{"weight":50.0}""")]
    [InlineData("application/json", """{"weight":5e1}""")]
    [InlineData("application/json", """{"weight":50,}""")]
    [InlineData("application/json", """{"Weight":50}""")]
    [InlineData("application/json", """{"weight":50,"weight":50}""")]
    [InlineData("application/json", "\uFEFF{\"weight\":50}")]
    [InlineData("text/plain", """{"weight":50}""")]
    [InlineData(Form, """{"weight":50}""")]
    [InlineData(Form, "weight=50")]
    [InlineData(Form, "weight=50\n")]
    [InlineData(null, """{"weight":50}""")]
    public async Task Put_AWeightInAnySpellingThatIsClear_IsTaken(string? type, string body)
    {
        (HttpStatusCode status, string answer) = await SendAsync(
            HttpMethod.Put, "/api/v1/nodes/node-1/weight", type, Encoding.UTF8.GetBytes(body));

        status.Should().Be(HttpStatusCode.OK, answer);
        _api.State.FindNode("node-1")!.EffectiveWeight.Should().Be(50);
    }

    [Theory]
    [InlineData(
        "application/json",
        """{"name":"web","port":"443","target_port":"8443","protocol":"TCP","forwarding":"L4","addresses":"203.0.113.10"}""")]
    [InlineData("application/json", """{"Name":"web","Port":443,"TargetPort":8443,"Addresses":["203.0.113.10"]}""")]
    [InlineData("application/json", """{"name":"web","port":443,"targetPort":8443,"addresses":["203.0.113.10"]}""")]
    [InlineData(Form, "name=web&port=443&target-port=8443&addresses=203.0.113.10")]
    public async Task Post_AServiceInAnySpellingThatIsClear_IsTaken(string type, string body)
    {
        (HttpStatusCode status, string answer) = await SendAsync(HttpMethod.Post, "/api/v1/services", type, Encoding.UTF8.GetBytes(body));

        status.Should().Be(HttpStatusCode.OK, answer);
        State.Services.ServiceDefinition web = _api.State.FindService("web")!.Definition;
        (web.Port, web.TargetPort, web.Addresses.Single().ToString()).Should().Be(((ushort)443, (ushort)8443, "203.0.113.10"));
    }

    [Theory]
    [InlineData("""{"weight":"fifty"}""", 422, "weight", "a whole number expected, not \"fifty\"")]
    [InlineData("""{"weight":50.5}""", 422, "weight", "a whole number expected, not 50.5")]
    [InlineData("""{"weight":"5000"}""", 422, "weight", "0 to 1000")]
    [InlineData("""{"weight":true}""", 422, "weight", "not true")]
    [InlineData("""{"weight":50,"Weight":60}""", 400, "weight", "given twice: 50 and 60")]
    [InlineData("""{"wieght":50}""", 400, "wieght", "expected weight")]
    [InlineData("""{"weight":50,"dry_run":true}""", 400, "dry_run", "belongs in the query")]
    [InlineData("""{"weight":50""", 400, null, "Line 1")]
    [InlineData("", 400, null, "The body is empty; expected a JSON object with weight")]
    [InlineData("[50]", 400, null, "not [50]")]
    [InlineData("""{"weight":-1}""", 422, "weight", "0 to 1000")]
    [InlineData("""{"weight":-99999999999}""", 422, "weight", "at most nine digits")]
    public async Task Put_AWeightThatIsNotClear_IsRefusedByFieldWithWhatWasExpected(string body, int status, string? field, string detail)
    {
        ApiAnswer answer = await _api.SendAsync("PUT", "nodes/node-1/weight", body);

        answer.Being(status)["field"].Should().Be(field);
        answer["detail"].Should().Contain(detail);
        _api.State.FindNode("node-1")!.EffectiveWeight.Should().Be(100);
    }

    [Fact]
    public async Task Post_ARequestWithoutFields_IsNotCarriedOutWhereItsBodyAsksForADryRun()
    {
        (await _api.SendAsync("POST", "nodes/node-1/drain", """{"dry_run":true}""")).Being(400)["detail"].Should().Contain("?dry_run=");
        _api.State.FindNode("node-1")!.Draining.Should().BeFalse();

        (await _api.SendAsync("POST", "nodes/node-1/drain", "{}")).Being(200);
        _api.State.FindNode("node-1")!.Draining.Should().BeTrue();
    }

    [Fact]
    public async Task Post_ADurationWithoutAUnit_IsRefusedWithAnExample()
    {
        ApiAnswer answer = await _api.SendAsync("POST", "blacklist", """{"node":"node-1","duration":600}""");

        answer.Being(422)["field"].Should().Be("duration");
        answer["detail"].Should().Contain("with its unit").And.Contain("\"10m\"").And.Contain("600");
    }

    /// <summary>
    /// For any body, the error message must use the terms of the API. Type names of .NET and stack traces do not help a caller.
    /// </summary>
    [Fact]
    [Trait("Category", "Extended")]
    public async Task Any_RequestWithWrongTypes_IsAnsweredInTheTermsOfTheApi()
    {
        int refused = 0;
        foreach ((HttpMethod method, string path, string[] fields) in Writes())
        {
            string[] bodies = [.. WrongBodies, .. fields.SelectMany(field => WrongValues.Select(value => $"{{\"{field}\":{value}}}"))];
            foreach (byte[] body in bodies.Select(Encoding.UTF8.GetBytes).Append([0xFF, 0xFE, 0x7B]))
            {
                foreach (string? type in new[] { "application/json", Form, null })
                {
                    (HttpStatusCode status, string answer) = await SendAsync(method, path, type, body);

                    string what = $"{method} {path} {type} {Encoding.UTF8.GetString(body)}: {answer}";
                    ((int)status).Should().BeLessThan(500, what);
                    Inner().IsMatch(answer).Should().BeFalse(what);
                    JsonDocument.Parse(answer).RootElement.ValueKind.Should().Be(JsonValueKind.Object, what);
                    refused += status >= HttpStatusCode.BadRequest ? 1 : 0;
                }
            }
        }
        refused.Should().BeGreaterThan(500);
    }

    [Fact]
    public async Task Post_AFormThatRepeatsAField_GivesAList()
    {
        await SendAsync(HttpMethod.Post, "/api/v1/services", Form, [.. "name=web&port=443&addresses=192.0.2.1&addresses=192.0.2.2"u8]);

        (await _api.GetAsync("services/web")).Being(200)["addresses"].Should().Be("""["192.0.2.1","192.0.2.2"]""");
    }

    [Theory]
    [InlineData("text/plain", "{\"weight\":", "Malformed JSON")]
    [InlineData("application/xml", "<weight/>", "Unsupported media type")]
    [InlineData("application/json", "{\"größe\":1}", "The body is not UTF-8")]
    public async Task Put_AnUnreadableBody_NamesTheLikelyCause(string type, string body, string cause) =>
        (await SendAsync(HttpMethod.Put, "/api/v1/nodes/node-1/weight", type, Encoding.Latin1.GetBytes(body))).Answer
            .Should().Contain(cause);

    [Fact]
    public async Task Put_ALongUnknownField_IsShortenedInTheAnswer() =>
        (await _api.SendAsync("PUT", "nodes/node-1/weight", $$"""{"{{new string('x', 99)}}🙂🙂":1}""")).Being(400)["field"]
            .Should().HaveLength(101).And.EndWith("…");

    [Theory]
    [InlineData(CommandEnvelope.IdempotencyKeyMax, 200, null)]
    [InlineData(CommandEnvelope.IdempotencyKeyMax + 1, 422, "Idempotency-Key")]
    public async Task Post_ALongIdempotencyKey_IsTakenUpToItsLimit(int length, int status, string? field) =>
        (await _api.SendAsync("POST", "nodes/node-1/drain", key: new string('k', length))).Being(status)["field"].Should().Be(field);

    [Theory]
    [InlineData("443")]
    [InlineData("\"80-90\"")]
    public void Port_IsWrittenAsItWasRead(string json) =>
        JsonSerializer.Serialize(JsonSerializer.Deserialize<PortRequest>(json)).Should().Be(json);

    /// <summary>Returns every request that changes something, with the fields of its body.</summary>
    private static List<(HttpMethod Method, string Path, string[] Fields)> Writes()
    {
        using JsonDocument document = JsonDocument.Parse(OpenApiDocument.Open());
        JsonElement schemas = document.RootElement.GetProperty("components").GetProperty("schemas");
        List<(HttpMethod, string, string[])> commands = [];
        foreach (JsonProperty path in document.RootElement.GetProperty("paths").EnumerateObject())
        {
            foreach (JsonProperty operation in path.Value.EnumerateObject().Where(o => o.Name != "get"))
            {
                string? schema = operation.Value.TryGetProperty("requestBody", out JsonElement body)
                    && body.GetProperty("content").EnumerateObject().First().Value.GetProperty("schema")
                        .TryGetProperty("$ref", out JsonElement reference)
                    ? reference.GetString()!.Split('/')[^1] : null;
                commands.Add((
                    new HttpMethod(operation.Name.ToUpperInvariant()),
                    path.Name.Replace("{", "", StringComparison.Ordinal).Replace("}", "", StringComparison.Ordinal),
                    schema is null
                        ? []
                        : [.. schemas.GetProperty(schema).GetProperty("properties").EnumerateObject().Select(p => p.Name)]));
            }
        }
        commands.Should().HaveCountGreaterThan(10);
        return commands;
    }

    private async Task<(HttpStatusCode Status, string Answer)> SendAsync(HttpMethod method, string path, string? type, byte[] body)
    {
        using ByteArrayContent content = new(body);
        content.Headers.ContentType = type is null ? null : new MediaTypeHeaderValue(type);
        using HttpResponseMessage response = await _api.SendRawAsync(method.Method, path, content);
        return (response.StatusCode, await response.Content.ReadAsStringAsync());
    }

    [GeneratedRegex(
        @"System\.|GaleLb\.|Nullable|Int32|JsonElement|Exception|LineNumber|\$\.|\n\s+at |Change the reader", RegexOptions.None,
        Timeout.Infinite)]
    private static partial Regex Inner();
}
