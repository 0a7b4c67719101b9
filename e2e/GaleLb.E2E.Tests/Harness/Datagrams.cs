using System.Collections.Immutable;
using System.Net;
using System.Net.Sockets;
using System.Text;

namespace GaleLb.E2E.Tests.Harness;

/// <summary>UDP flows from the client to udp_node.py, each with its own source port.</summary>
public sealed class Datagrams(IPEndPoint to, int flows) : IDisposable
{
    private static readonly TimeSpan Patience = Eventually.Patience;
    private readonly ImmutableArray<Socket> _sockets = Topology.Client.OpenDatagrams(to, flows);

    /// <summary>Sends this number of requests in each flow. Returns the names of the responding nodes, one list per flow.</summary>
    /// <param name="bytes">The length of each request.</param>
    /// <exception cref="IOException">A request was not answered in time, or the response does not belong to it.</exception>
    public async Task<ImmutableArray<ImmutableArray<string>>> AskAsync(int times, int bytes)
    {
        var answers = ImmutableArray.CreateBuilder<ImmutableArray<string>>(_sockets.Length);
        foreach (var batch in _sockets.Chunk(16))
        {
            answers.AddRange(await Task.WhenAll(batch.Select(socket => AskAsync(socket, times, bytes))));
        }

        return answers.ToImmutable();
    }

    public void Dispose()
    {
        foreach (var socket in _sockets)
        {
            socket.Dispose();
        }
    }

    private static async Task<ImmutableArray<string>> AskAsync(Socket socket, int times, int bytes)
    {
        var names = ImmutableArray.CreateBuilder<string>(times);
        var answer = new byte[ushort.MaxValue];
        for (var time = 0; time < times; time++)
        {
            var question = $"{time}".PadLeft(bytes, '-');
            using var deadline = new CancellationTokenSource(Patience);
            try
            {
                await socket.SendAsync(Encoding.ASCII.GetBytes(question), deadline.Token);
                var length = await socket.ReceiveAsync(answer, deadline.Token);
                var parts = Encoding.ASCII.GetString(answer, 0, length).Split(' ', 2);
                names.Add(parts.Length == 2 && parts[1] == question
                    ? parts[0]
                    : throw new IOException($"{socket.LocalEndPoint}: question {time} of {bytes} bytes came back as {length} other bytes"));
            }
            catch (OperationCanceledException late)
            {
                throw new IOException(
                    $"{socket.LocalEndPoint}: no answer to question {time} of {bytes} bytes within {Patience.TotalSeconds} s", late);
            }
            catch (SocketException error)
            {
                throw new IOException($"{socket.LocalEndPoint}: question {time} of {bytes} bytes: {error.Message}", error);
            }
        }

        return names.ToImmutable();
    }
}
