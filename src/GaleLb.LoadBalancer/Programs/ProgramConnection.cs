using System.Net.Sockets;
using System.Text.Json;
using System.Text.Json.Serialization.Metadata;

namespace GaleLb.LoadBalancer.Programs;

/// <summary>Carries lines of JSON between a replica and the runner of its programs.</summary>
internal sealed class ProgramConnection(Socket socket) : IDisposable
{
    private readonly StreamReader _lines = new(new NetworkStream(socket, ownsSocket: true));

    /// <summary>Has the socket, and what the runner stores. A boot empties it.</summary>
    public static string DefaultDirectory =>
        Environment.GetEnvironmentVariable("GALE_PROGRAMS_DIRECTORY") is { Length: > 0 } directory ? directory : "/run/gale-lb-programs";

    public static string SocketIn(string directory) => Path.Combine(directory, "socket");

    /// <summary>Whether an exception says that the other side is gone, or is not understood.</summary>
    public static bool IsFailure(Exception error) => error is IOException or SocketException or JsonException;

    public static async Task<ProgramConnection> OpenAsync(string directory, CancellationToken cancellation)
    {
        Socket opened = new(AddressFamily.Unix, SocketType.Stream, ProtocolType.Unspecified);
        try
        {
            await opened.ConnectAsync(new UnixDomainSocketEndPoint(SocketIn(directory)), cancellation);
            return new ProgramConnection(opened);
        }
        catch
        {
            opened.Dispose();
            throw;
        }
    }

    public async Task<T> AskAsync<T>(ProgramRequest request, JsonTypeInfo<T> answer, CancellationToken cancellation)
    {
        await SendAsync(request, ProgramJson.Default.ProgramRequest, cancellation);
        return await ReceiveAsync(answer, cancellation) ?? throw new IOException("it has closed the connection");
    }

    public ValueTask SendAsync<T>(T message, JsonTypeInfo<T> type, CancellationToken cancellation) =>
        _lines.BaseStream.WriteAsync((byte[])[.. JsonSerializer.SerializeToUtf8Bytes(message, type), (byte)'\n'], cancellation);

    /// <summary>Returns null at the end of the connection.</summary>
    public async Task<T?> ReceiveAsync<T>(JsonTypeInfo<T> type, CancellationToken cancellation) =>
        await _lines.ReadLineAsync(cancellation) is { } line ? JsonSerializer.Deserialize(line, type) : default;

    public void Dispose() => _lines.Dispose();
}
