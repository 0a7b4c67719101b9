using System.Buffers.Binary;
using System.Collections.Concurrent;
using System.Net;
using System.Net.Sockets;
using System.Text;

namespace GaleLb.DataPlane.Tests.Support;

/// <summary>
/// A TCP server for both IP versions. It greets each connection with one line, and then echoes all data. It has threads of its own, because
/// the tests block those of the pool.
/// </summary>
internal sealed class EchoServer : IDisposable
{
    private readonly Socket _listener;
    private readonly Thread _accepting;
    private readonly ConcurrentBag<Socket> _connections = [];

    public EchoServer(NetworkNamespace space, ushort port, Func<NetworkStream, string> greeting)
    {
        _listener = space.Do(() => new Socket(SocketType.Stream, ProtocolType.Tcp));
        _listener.Bind(new IPEndPoint(IPAddress.IPv6Any, port));
        _listener.Listen(512);
        _accepting = RunUntilClosed(() =>
        {
            while (true)
            {
                Socket connection = _listener.Accept();
                _connections.Add(connection);
                RunUntilClosed(() => Serve(connection, greeting));
            }
        });
    }

    /// <summary>Reads a header of the PROXY protocol, and returns its source address, destination address and destination port.</summary>
    /// <exception cref="IOException">The connection begins with something else.</exception>
    public static string ReadProxyHeader(NetworkStream stream)
    {
        byte[] head = new byte[16];
        stream.ReadExactly(head);
        int length = Convert.ToHexString(head) switch
        {
            "0D0A0D0A000D0A515549540A2111000C" => 4,
            "0D0A0D0A000D0A515549540A21210024" => 16,
            string other => throw new IOException($"{other} is no header"),
        };
        Span<byte> body = new byte[(2 * length) + 4];
        stream.ReadExactly(body);
        return $"{new IPAddress(body[..length])} {new IPAddress(body[length..^4])} {BinaryPrimitives.ReadUInt16BigEndian(body[^2..])}";
    }

    public void Dispose()
    {
        _listener.Dispose();
        _accepting.Join();
        foreach (Socket connection in _connections)
            connection.Dispose();
    }

    private static void Serve(Socket connection, Func<NetworkStream, string> greeting)
    {
        using NetworkStream stream = new(connection, ownsSocket: true);
        stream.Write(Encoding.ASCII.GetBytes(greeting(stream) + '\n'));
        stream.CopyTo(stream);
    }

    private static Thread RunUntilClosed(Action work)
    {
        Thread thread = new(() =>
        {
            try
            {
                work();
            }
            catch (Exception e) when (e is IOException or SocketException or ObjectDisposedException)
            {
                // Tests end connections in every way, and assert what the client sees.
            }
        });
        thread.IsBackground = true;
        thread.Start();
        return thread;
    }
}
