using System.Text.Json;
using GaleLb.Api;
using GaleLb.LoadBalancer.Rest.Requests;
using GaleLb.LoadBalancer.Rest.Server;
using GaleLb.LoadBalancer.Tests.Support;
using GaleLb.State;
using GaleLb.State.Commands;
using Microsoft.AspNetCore.Routing;

namespace GaleLb.LoadBalancer.Tests.Rest.Server;

/// <summary>
/// Tests that the OpenAPI document describes the API correctly. <see cref="ApiHarness"/> also compares every answer in the other tests with
/// the document.
/// </summary>
public sealed class OpenApiTests
{
    [Fact]
    public async Task Document_OfARunningReplica_HasEachRouteWithItsAnswers()
    {
        await using ApiHarness api = await ApiHarness.StartAsync();
        using HttpResponseMessage response = await api.SendRawAsync("GET", "/openapi/v1.json");
        using JsonDocument document = JsonDocument.Parse(await response.Content.ReadAsStreamAsync());

        string[] described = [.. document.RootElement.GetProperty("paths").EnumerateObject().SelectMany(path => path.Value.EnumerateObject()
            .Where(operation => operation.Value.GetProperty("responses").TryGetProperty("200", out JsonElement answer)
                && answer.TryGetProperty("content", out _))
            .Select(operation => $"{operation.Name.ToUpperInvariant()} {path.Name}"))];

        response.Content.Headers.ContentType!.MediaType.Should().Be("application/json");
        api.Routes.Should().HaveCountGreaterThan(30);
        described.Should().BeEquivalentTo(api.Routes.Select(route => route.Metadata.GetMetadata<HttpMethodMetadata>()!.HttpMethods[0]
            + " " + route.RoutePattern.RawText!.Replace("{**", "{", StringComparison.Ordinal)));
    }

    [ToolFact("validate-api")]
    [Trait("Category", "Extended")]
    public async Task Document_CheckedByAPublicValidator_IsValid()
    {
        string path = Path.GetTempFileName();
        await using (FileStream file = File.Create(path))
            await OpenApiDocument.Open().CopyToAsync(file);

        (int exitCode, string verdict) = await ToolFactAttribute.RunAsync("validate-api", path);

        File.Delete(path);
        exitCode.Should().Be(0, verdict);
    }

    [Fact]
    public void Document_RequiresNoFieldInAnyPartOfARequest()
    {
        JsonElement document = JsonDocument.Parse(OpenApiDocument.Open()).RootElement;
        JsonElement schemas = document.GetProperty("components").GetProperty("schemas");

        string[] parts = [.. document.GetProperty("paths").EnumerateObject().SelectMany(path => path.Value.EnumerateObject())
            .SelectMany(operation => operation.Value.TryGetProperty("requestBody", out JsonElement body) ? PartsOf(body) : [])];

        parts.Should().Contain(["ServiceRequest", "CheckFields", "CheckStepFields"]);
        parts.Where(name => schemas.GetProperty(name).TryGetProperty("required", out _)).Should().BeEmpty();

        IEnumerable<string> PartsOf(JsonElement schema) => schema.GetRawText().Split("#/components/schemas/").Skip(1)
            .Select(rest => rest.Split('"')[0]).SelectMany(name => PartsOf(schemas.GetProperty(name)).Prepend(name));
    }

    [ToolFact("tsc")]
    [Trait("Category", "Extended")]
    public async Task GeneratedClient_WithAToken_ManagesAService()
    {
        await using KeyedReplica replica = new();
        await replica.StartAsync(new() { ClusterKeyFile = replica.Key("cluster.key") });
        replica.Api.Replica.Apply(new RaiseStateVersion(ClusterState.StateVersionMax));
        string root = Architecture.Tests.Repository.Root, client = Path.Combine(replica.Folder, "client");
        string document = Path.Combine(replica.Folder, "api.json");
        using HttpResponseMessage served = await replica.Api.SendRawAsync("GET", "/openapi/v1.json");
        await File.WriteAllBytesAsync(document, await served.Content.ReadAsByteArrayAsync());
        File.Copy(Path.Combine(root, "tests/openapi/client.mts"), $"{client}.mts");
        Directory.CreateSymbolicLink(Path.Combine(replica.Folder, "node_modules"), Path.Combine(root, ".build/openapi/node_modules"));

        await RunAsync("openapi-typescript", document, "--output", Path.Combine(replica.Folder, "generated.d.ts"));
        await RunAsync("tsc", "--strict", "--skipDefaultLibCheck", "--module", "nodenext", "--target", "es2022", $"{client}.mts");
        string steps = await RunAsync(
            "node", $"{client}.mjs", $"{replica.Api.Address}".TrimEnd('/'), await replica.CreateAsync("generated", "operator"));

        const string added = """{"allow":["10.8.0.0/16"],"scheduler":"round_robin","path":"/up","connections":10,"nodes":["a"]}""";
        steps.TrimEnd().Split('\n').Should().Equal(
            "try would_commit 404",
            $"add committed {added}",
            $"keep committed {added}",
            $"outdated 412 {added}",
            """reset committed {"allow":[],"scheduler":"round_robin","nodes":["a"]}""",
            """replace committed {"allow":[],"scheduler":"maglev"}""",
            "remove committed 404");

        static async Task<string> RunAsync(string tool, params string[] arguments)
        {
            (int exitCode, string output) = await ToolFactAttribute.RunAsync(tool, arguments);
            exitCode.Should().Be(0, "{0}", output);
            return output;
        }
    }

    [Fact]
    public void Writes_TakeTheTermsThatAreRead()
    {
        ApiParameter.WriteTerms.Select(term => term.Name).Should().BeEquivalentTo(RequestOptions.Known);
        ApiParameter.IdempotencyKey.Most.Should().Be(CommandEnvelope.IdempotencyKeyMax);
    }

    [Theory]
    [InlineData("""{"node":"a","slots":1,"share":0.5}""", null)]
    [InlineData("""{"node":"a","slots":1}""", "lacks share")]
    [InlineData("""{"node":null,"slots":1,"share":0.5}""", "node is null")]
    [InlineData("""{"node":"a","slots":1.5,"share":0.5}""", "slots is 1.5")]
    [InlineData("""{"node":"a","slots":1,"share":0.5,"more":1}""", "has more, which is not described")]
    public void Check_PlantedMistake_IsFound(string share, string? wrong)
    {
        string answer = $$"""{"applied_index":1,"table_digest":"","age_ms":0,"service":"web","slots":1,"shares":[{{share}}]}""";

        string? found = DescribedAnswers.Check(
            "GET", "/api/v1/services/web/ring?consistency=local", 200, JsonDocument.Parse(answer).RootElement);

        if (wrong is null)
            found.Should().BeNull();
        else
            found.Should().Contain(wrong);
    }

    [Fact]
    public void StatusCodes_FollowFromThePathTheMethodAndTheBody()
    {
        ApiEndpoint read = new("GET", "/api/v1/nodes", "");

        ApiEndpoint.Text("/healthz", "").StatusCodes.Should().Equal(200);
        read.StatusCodes.Should().Equal(200, 400, 401, 403);
        (read with { Parameters = [ApiParameter.IfNoneMatch] }).StatusCodes.Should().Contain(304);
        (read with { Method = "PUT", Path = "/api/v1/nodes/{id}", Body = typeof(NodeRequest) }).StatusCodes
            .Should().Equal(200, 400, 401, 403, 404, 409, 415, 422, 503);
    }
}
