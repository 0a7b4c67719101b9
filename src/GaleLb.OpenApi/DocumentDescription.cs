using GaleLb.Api;
using Microsoft.AspNetCore.OpenApi;
using Microsoft.OpenApi;

namespace GaleLb.OpenApi;

/// <summary>Adds the parts of the OpenAPI document that are common to all operations.</summary>
internal static class DocumentDescription
{
    public static Task CompleteAsync(OpenApiDocument document, OpenApiDocumentTransformerContext context, CancellationToken cancellation)
    {
        document.Info = new OpenApiInfo
        {
            Title = "GaleLB",
            Version = "1",
            Summary = "The REST API of a gale-lb replica. Any replica takes any call; write requests are passed to the leader.",
            Description = "Whatever answers GET answers HEAD as well. Bodies may be forms instead of JSON.",
            License = new OpenApiLicense { Name = "Apache-2.0", Identifier = "Apache-2.0" },
        };
        document.Servers = null;
        document.Tags = null;
        document.AddComponent("token", new OpenApiSecurityScheme
        {
            Type = SecuritySchemeType.Http,
            Scheme = "bearer",
            Description = "With a cluster key: a token of galectl tokens create, with the role reader, operator or group:NAME. "
                + "Otherwise, a token of [security] api_token_file. Without both, write requests are accepted only from loopback.",
        });
        document.AddComponent("certificate", new OpenApiSecurityScheme
        {
            Type = SecuritySchemeType.MutualTLS,
            Description = "With [security] ca, certificate and key, on the private interface: "
                + "a certificate of that authority. It may read.",
        });
        document.Security =
        [
            [],
            new() { [new OpenApiSecuritySchemeReference("token", document)] = [] },
            new() { [new OpenApiSecuritySchemeReference("certificate", document)] = [] },
        ];
        Problems.AddTo(document, new OpenApiSchemaReference(SchemaDescription.NameOf(typeof(ProblemDocument)), document));
        return Task.CompletedTask;
    }
}
