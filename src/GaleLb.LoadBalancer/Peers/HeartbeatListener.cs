using System.Collections.Concurrent;
using GaleLb.Rpc.Server;
using GaleLb.Rpc.V1;
using GaleLb.State.Log;

namespace GaleLb.LoadBalancer.Peers;

/// <summary>
/// Receives heartbeats from leaders that have opened a <see cref="HeartbeatConnection"/>, and sends the answers back on it.
/// </summary>
/// <param name="admits">Whether the client is the member that it says.</param>
/// <param name="take">Called with each message. An <see cref="InvalidDataException"/> ends the connection.</param>
internal sealed class HeartbeatListener(Func<MemberId, BlockingClient, bool> admits, Action<MemberId, RaftFrame> take)
{
    private readonly ConcurrentDictionary<MemberId, Leader> _open = [];

    /// <summary>Whether the member waits for an answer on such a connection.</summary>
    public bool IsAwaited(MemberId by) => _open.TryGetValue(by, out Leader? leader) && leader.IsWaiting;

    /// <summary>Returns false if the answer must take another way.</summary>
    public bool TryAnswer(MemberId to, RaftFrame message) => _open.TryGetValue(to, out Leader? leader) && leader.TryAnswer(message);

    /// <summary>Returns what receives the client's heartbeats; null if it is not admitted.</summary>
    /// <exception cref="IOException">The client has disconnected.</exception>
    public Action? Greet(BlockingClient client)
    {
        MemberId caller = HeartbeatFormat.ReadCaller(client.Stream);
        return admits(caller, client) ? () => Receive(caller, client.Stream) : null;
    }

    private void Receive(MemberId caller, Stream stream)
    {
        Leader leader = new(stream);
        // It connects again only if the earlier connection has failed.
        _open.AddOrUpdate(caller, leader, (_, earlier) =>
        {
            earlier.Dispose();
            return leader;
        });
        try
        {
            stream.WriteByte(HeartbeatFormat.Admitted);
            HeartbeatFormat.ReadAll(stream, message =>
            {
                leader.IsWaiting = true;
                take(caller, message);
            });
        }
        catch (InvalidDataException)
        {
            // The leader goes on through gRPC, which reports the fault.
        }
        finally
        {
            _open.TryRemove(new KeyValuePair<MemberId, Leader>(caller, leader));
        }
    }

    private sealed class Leader(Stream stream) : IDisposable
    {
        private readonly Lock _gate = new();
        private bool _isWaiting;

        public bool IsWaiting { get => Volatile.Read(ref _isWaiting); set => Volatile.Write(ref _isWaiting, value); }

        public bool TryAnswer(RaftFrame message)
        {
            lock (_gate)
            {
                if (!IsWaiting)
                    return false;
                // Before the answer leaves, since the next heartbeat may follow at once.
                IsWaiting = false;
                if (HeartbeatFormat.TryWrite(message, stream))
                    return true;
                IsWaiting = true;
                return false;
            }
        }

        public void Dispose() => stream.Dispose();
    }
}
