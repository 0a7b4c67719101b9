using System.Text.Json.Serialization.Metadata;
using Microsoft.AspNetCore.Http.Features;

namespace GaleLb.LoadBalancer.Rest.Requests;

/// <summary>Receives the bodies of requests.</summary>
internal static class RequestBody
{
    public const int BytesMax = 64 << 10;

    /// <summary>Reads the raw body, up to a maximum size.</summary>
    public static async Task<byte[]> ReadBytesAsync(HttpRequest request, int bytesMax)
    {
        // No limit in the server: it would reset the connection, and the caller would not see the response. Now it discards the rest
        // of the body.
        if (request.HttpContext.Features.Get<IHttpMaxRequestBodySizeFeature>() is { IsReadOnly: false } server)
            server.MaxRequestBodySize = null;
        if (request.ContentLength > bytesMax)
            throw TooLarge(bytesMax);
        if (request.Headers.ContentEncoding.ToString() is { Length: > 0 } encoding
            && !encoding.Equals("identity", StringComparison.OrdinalIgnoreCase))
        {
            throw Problem.UnsupportedEncoding(encoding);
        }

        // A caller can announce more than it sends, but memory is used only as it is written.
        using MemoryStream body = new((int)(request.ContentLength ?? 0));
        byte[] buffer = new byte[Math.Clamp(request.ContentLength ?? bytesMax, 1, 4096)];
        int length;
        while ((length = await request.Body.ReadAsync(buffer, request.HttpContext.RequestAborted)) > 0)
        {
            if (body.Length + length > bytesMax)
                throw TooLarge(bytesMax);
            body.Write(buffer, 0, length);
        }
        return body.Length == body.Capacity ? body.GetBuffer() : body.ToArray();
    }

    private static Problem TooLarge(int bytesMax) =>
        new(StatusCodes.Status413PayloadTooLarge, "Body too large", $"The body of this request may have at most {bytesMax} bytes.");

    /// <summary>Reads the fields of a body.</summary>
    /// <param name="whenEmpty">The value for an empty body; null if a body is required.</param>
    public static async Task<T> ReadAsync<T>(HttpRequest request, JsonTypeInfo<T> type, T? whenEmpty = null)
        where T : class
    {
        byte[] body = await ReadBytesAsync(request, BytesMax);
        return body.Length == 0 && whenEmpty is not null ? whenEmpty : RequestFields.Read(body, request.ContentType, type);
    }
}
