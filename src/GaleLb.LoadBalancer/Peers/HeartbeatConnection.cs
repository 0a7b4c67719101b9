using System.Net.Sockets;
using System.Security.Authentication;
using GaleLb.Rpc.Client;
using GaleLb.Rpc.V1;
using GaleLb.State.Log;

namespace GaleLb.LoadBalancer.Peers;

/// <summary>
/// A leader's connection to a follower for heartbeats and their answers. One thread waits for the answers. Through gRPC, each message
/// would wake several threads.
/// </summary>
/// <param name="take">Called with each answer. An <see cref="InvalidDataException"/> ends the connection.</param>
internal sealed class HeartbeatConnection(RpcChannelOptions options, MemberId self, MemberId peer, Action<RaftFrame> take) : IDisposable
{
    private readonly Lock _gate = new();
    private Stream? _stream;
    private bool _isReady;
    private bool _isOver;

    public MemberId Peer => peer;

    /// <summary>Whether a message can be sent: the last one has been answered.</summary>
    public bool IsReady => Volatile.Read(ref _isReady);

    public bool IsOver => Volatile.Read(ref _isOver);

    public void Start() => new Thread(Run) { IsBackground = true, Name = "heartbeats" }.Start();

    /// <summary>Returns false if the message must take another way.</summary>
    public bool TrySend(RaftFrame message)
    {
        lock (_gate)
        {
            if (!_isReady || _stream is null)
                return false;
            // Before the message leaves, since its answer may follow at once.
            _isReady = false;
            if (HeartbeatFormat.TryWrite(message, _stream))
                return true;
            _isReady = !_isOver;
            return false;
        }
    }

    public void Dispose()
    {
        lock (_gate)
        {
            _isOver = true;
            _isReady = false;
            _stream?.Dispose();
        }
    }

    private void Run()
    {
        try
        {
            Stream stream = BlockingConnection.Open(options);
            lock (_gate)
            {
                _stream = stream;
                if (_isOver)
                    stream.Dispose();
            }

            HeartbeatFormat.WriteCaller(self, stream);
            if (stream.ReadByte() != HeartbeatFormat.Admitted)
                return;
            Volatile.Write(ref _isReady, true);
            HeartbeatFormat.ReadAll(stream, answer =>
            {
                Volatile.Write(ref _isReady, !IsOver);
                take(answer);
            });
        }
        catch (Exception e) when (
            e is IOException or SocketException or AuthenticationException or ObjectDisposedException or InvalidDataException)
        {
            // Heartbeats go through gRPC until there is another connection.
        }
        finally
        {
            Dispose();
        }
    }
}
