using System.IO.Compression;
using Grpc.Core;
using Grpc.Health.V1;
using Grpc.Net.Client;
using Grpc.Net.Compression;

namespace GaleLb.Rpc.Client;

/// <summary>Asks the health service of any gRPC server, through a connection that the caller has made.</summary>
public static class HealthCall
{
    private const int MessageBytesMax = 64 * 1024;

    /// <param name="stream">A new connection. If it has TLS, the handshake is complete and has chosen HTTP/2.</param>
    /// <param name="server">The address that the request names. Nothing connects to it.</param>
    /// <param name="service">Empty for the whole server.</param>
    /// <exception cref="RpcException">The call has failed. Its status has a DebugException if that is not the server's answer.</exception>
    public static async Task<HealthCheckResponse.Types.ServingStatus> AskAsync(
        Stream stream, Uri server, string service, CancellationToken cancellation)
    {
        Stream? unused = stream;
        using GrpcChannel channel = GrpcChannel.ForAddress(server, new GrpcChannelOptions
        {
            DisposeHttpClient = true,
            MaxReceiveMessageSize = MessageBytesMax,
            CompressionProviders = [new BoundedGzip()],
            HttpHandler = new SocketsHttpHandler
            {
                UseProxy = false,
                UseCookies = false,
                AllowAutoRedirect = false,
                ActivityHeadersPropagator = null,
                // The handler asks for a second connection if the server turns the call away unprocessed.
                ConnectCallback = (_, _) => new(Interlocked.Exchange(ref unused, null) ?? throw new IOException("it takes no calls")),
            },
        });
        using AsyncUnaryCall<HealthCheckResponse> call =
            new Health.HealthClient(channel).CheckAsync(new HealthCheckRequest { Service = service }, cancellationToken: cancellation);
        return (await call).Status;
    }

    /// <summary>The library limits only the packed size of a message.</summary>
    private sealed class BoundedGzip : ICompressionProvider
    {
        public string EncodingName => "gzip";

        public Stream CreateCompressionStream(Stream stream, CompressionLevel? compressionLevel) =>
            new GZipStream(stream, CompressionMode.Compress, leaveOpen: true);

        public Stream CreateDecompressionStream(Stream stream)
        {
            using GZipStream unpacking = new(stream, CompressionMode.Decompress);
            byte[] message = new byte[MessageBytesMax + 1];
            int length = unpacking.ReadAtLeast(message, message.Length, throwOnEndOfStream: false);
            return length <= MessageBytesMax
                ? new MemoryStream(message, 0, length)
                : throw new InvalidDataException($"the message unpacks to more than {MessageBytesMax / 1024} KiB");
        }
    }
}
