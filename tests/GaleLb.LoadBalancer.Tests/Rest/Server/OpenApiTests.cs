using System.Text.Json;
using GaleLb.Api;
using GaleLb.LoadBalancer.Rest.Requests;
using GaleLb.LoadBalancer.Rest.Server;
using GaleLb.LoadBalancer.Tests.Support;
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
