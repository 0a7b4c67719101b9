using System.Net;
using System.Net.Security;
using System.Net.Sockets;
using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;

namespace GaleLb.Bench.Cluster;

/// <summary>
/// The servers of simulated nodes. All addresses of one network lead to this process, which answers each HTTP request with 200.
/// </summary>
internal sealed class CheckedServers : IDisposable
{
    public const int HttpPort = 8082;

    /// <summary>By the type of the check.</summary>
    public static readonly (string Type, int Port)[] Ports = [("https", 8083), ("tcp", 8081), ("http", HttpPort)];

    private const string Network = "10.60.0.0/16";

    private readonly X509Certificate2 _certificate = Certify();
    private readonly TcpListener[] _listeners = [.. Ports.Select(port => new TcpListener(IPAddress.Any, port.Port))];

    public CheckedServers(string prefix)
    {
        Command.Succeed("ip", "route", "add", "local", Network, "dev", "lo");
        foreach (int replica in Replicas.All)
            Command.Succeed("ip", "-n", $"{prefix}lb-{replica}", "route", "add", Network, "via", "10.98.2.11");
        foreach ((TcpListener listener, (string type, _)) in _listeners.Zip(Ports))
        {
            listener.Start(4096);
            _ = AcceptAsync(listener, isSecure: type == "https");
        }
    }

    public static string AddressOf(int node) => $"10.60.{node / 250}.{1 + (node % 250)}";

    public void Dispose()
    {
        foreach (TcpListener listener in _listeners)
            listener.Dispose();
        _certificate.Dispose();
    }

    private async Task AcceptAsync(TcpListener listener, bool isSecure)
    {
        while (true)
        {
            Socket socket;
            try
            {
                socket = await listener.AcceptSocketAsync();
            }
            catch (Exception error) when (error is SocketException or ObjectDisposedException)
            {
                return; // The listener was closed.
            }

            _ = AnswerAsync(socket, isSecure);
        }
    }

    private async Task AnswerAsync(Socket socket, bool isSecure)
    {
        try
        {
            await using NetworkStream plain = new(socket, ownsSocket: true);
            await using SslStream? secure = isSecure ? new SslStream(plain) : null;
            if (secure is not null)
                await secure.AuthenticateAsServerAsync(_certificate);
            Stream stream = secure is null ? plain : secure;
            byte[] request = new byte[1024];
            if (await stream.ReadAsync(request) > 0)
                await stream.WriteAsync("HTTP/1.1 200 OK\r\nContent-Length: 0\r\nConnection: close\r\n\r\n"u8.ToArray());
        }
        catch (Exception error) when (error is IOException or SocketException)
        {
            // The replica has closed the connection.
        }
    }

    private static X509Certificate2 Certify()
    {
        using ECDsa key = ECDsa.Create(ECCurve.NamedCurves.nistP256);
        return new CertificateRequest("CN=bench", key, HashAlgorithmName.SHA256)
            .CreateSelfSigned(DateTimeOffset.UtcNow.AddDays(-1), DateTimeOffset.UtcNow.AddDays(1));
    }
}
