using System.Collections.Frozen;
using System.IO.Compression;
using System.Reflection;
using System.Security.Cryptography;
using Microsoft.Net.Http.Headers;

namespace GaleLb.LoadBalancer.Rest.Dashboard;

/// <summary>Serves the dashboard, whose files are part of the executable. They need no token. The requests that they make do.</summary>
internal static class DashboardFiles
{
    private const string Folder = "dashboard/";

    /// <summary>
    /// Allows scripts, styles and data only from this replica. Trusted types prevent scripts from writing markup, so that names and reasons
    /// from nodes and callers remain plain text.
    /// </summary>
    private const string ContentSecurityPolicy =
        "default-src 'none'; script-src 'self'; style-src 'self'; img-src 'self'; connect-src 'self'; base-uri 'none'; form-action 'none'; "
        + "frame-ancestors 'none'; require-trusted-types-for 'script'; trusted-types 'none'";

    /// <summary>The files by path. Each is compressed at its first request, so that a replica starts sooner.</summary>
    private static readonly FrozenDictionary<string, Lazy<DashboardFile>> Files = typeof(DashboardFiles).Assembly.GetManifestResourceNames()
        .Where(name => name.StartsWith(Folder, StringComparison.Ordinal))
        .ToFrozenDictionary(
            name => name == Folder + "index.html" ? "/" : "/" + name, name => new Lazy<DashboardFile>(() => DashboardFile.Load(name)),
            StringComparer.Ordinal);

    public static void UseDashboard(this IApplicationBuilder application) => application.Use((context, next) =>
        Files.TryGetValue(context.Request.Path.Value ?? "", out Lazy<DashboardFile>? file)
            ? AnswerAsync(context, file.Value)
            : next(context));

    private static async Task AnswerAsync(HttpContext context, DashboardFile file)
    {
        HttpRequest request = context.Request;
        if (!HttpMethods.IsGet(request.Method) && !HttpMethods.IsHead(request.Method))
        {
            await new Problem(
                StatusCodes.Status405MethodNotAllowed, "Method not allowed", $"{request.Path} supports GET and HEAD, not {request.Method}.")
            {
                Header = (HeaderNames.Allow, "GET, HEAD"),
            }.ExecuteAsync(context);
            return;
        }

        HttpResponse response = context.Response;
        response.Headers.CacheControl = "no-cache"; // kept, and asked for again each time: another release has other files
        response.Headers.Vary = HeaderNames.AcceptEncoding;
        response.Headers.ContentSecurityPolicy = ContentSecurityPolicy;
        response.Headers.XContentTypeOptions = "nosniff";
        response.Headers["Referrer-Policy"] = "no-referrer";
        bool isCompressed = request.GetTypedHeaders().AcceptEncoding.Any(
            encoding => encoding.Value.Equals("gzip", StringComparison.OrdinalIgnoreCase) && encoding.Quality != 0);
        if (isCompressed)
            response.Headers.ContentEncoding = "gzip";
        await Results.Bytes(isCompressed ? file.Compressed : file.Content, file.MediaType, entityTag: file.Tag).ExecuteAsync(context);
    }

    /// <param name="Tag">A weak tag, because it is the same for both encodings.</param>
    private sealed record DashboardFile(string MediaType, EntityTagHeaderValue Tag, byte[] Content, byte[] Compressed)
    {
        public static DashboardFile Load(string name)
        {
            using Stream resource = Assembly.GetExecutingAssembly().GetManifestResourceStream(name)!;
            using MemoryStream content = new();
            resource.CopyTo(content);
            using MemoryStream compressed = new();
            using (GZipStream gzip = new(compressed, CompressionLevel.SmallestSize))
                gzip.Write(content.ToArray());
            string mediaType = Path.GetExtension(name) switch
            {
                ".html" => "text/html; charset=utf-8",
                ".css" => "text/css; charset=utf-8",
                ".js" => "text/javascript; charset=utf-8",
                ".svg" => "image/svg+xml",
                _ => throw new InvalidOperationException($"{name} has no media type."),
            };
            EntityTagHeaderValue tag = new($"\"{Convert.ToHexStringLower(SHA256.HashData(content.ToArray())[..8])}\"", isWeak: true);
            return new DashboardFile(mediaType, tag, content.ToArray(), compressed.ToArray());
        }
    }
}
