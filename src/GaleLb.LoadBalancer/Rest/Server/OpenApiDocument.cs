namespace GaleLb.LoadBalancer.Rest.Server;

/// <summary>The OpenAPI document of the REST API, which GaleLb.OpenApi writes when gale-lb is built.</summary>
internal static class OpenApiDocument
{
    private const string Resource = "openapi.json";

    public static Stream Open() =>
        typeof(OpenApiDocument).Assembly.GetManifestResourceStream(Resource)
        ?? throw new InvalidOperationException($"{Resource} is not part of this build.");

    public static IResult Serve() => Results.Stream(Open(), "application/json");
}
