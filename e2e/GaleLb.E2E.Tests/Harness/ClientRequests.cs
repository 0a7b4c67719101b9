using System.Collections.Immutable;
using System.Net;
using System.Net.Sockets;
using System.Text;

namespace GaleLb.E2E.Tests.Harness;

/// <summary>Sends requests from the client to the public addresses of replicas, each on its own connection.</summary>
public static class ClientRequests
{
    private static readonly TimeSpan Patience = Eventually.Patience;

    public static Task<ImmutableArray<Answer>> ManyAsync(int replica, int count) => ManyAsync(EndPoint(replica), count);

    /// <param name="firstSequence">The sequence number of the SYN; null to let the kernel choose it.</param>
    public static Task<ImmutableArray<Answer>> ManyAsync(IPEndPoint to, int count, int? firstSequence = null) =>
        Client(firstSequence).GetAsync(to, count);

    /// <summary>Sends one request from this address and port of the client.</summary>
    public static Task<Answer> FromAsync(IPEndPoint from, IPEndPoint to) => Client(from: from).GetAsync(to);

    /// <summary>Sends 50 requests a second through the given replicas in turn.</summary>
    public static Load LoadThrough(params IEnumerable<int> replicas) => LoadThrough(TimeSpan.FromMilliseconds(20), replicas);

    /// <summary>Sends a request in each interval, through the given replicas in turn.</summary>
    public static Load LoadThrough(TimeSpan interval, IEnumerable<int> replicas) =>
        new(Client(), interval, [.. replicas.Select(EndPoint)]) { RunningMax = 500 };

    /// <summary>Returns whether a request is answered soon. It is for conditions, which are tried again.</summary>
    public static async Task<bool> IsAnsweredAsync(IPAddress address) =>
        (await new ServiceClient((to, cancellation) => Topology.Client.ConnectAsync(to, cancellation), TimeSpan.FromSeconds(2))
            .GetAsync(new IPEndPoint(address, Topology.ClientsPort))).Failure is null;

    /// <summary>Opens a connection on which the node sends a line every 100 ms, <paramref name="lines"/> in total.</summary>
    public static async Task<StreamReader> OpenDripAsync(IPEndPoint to, int lines)
    {
        using var deadline = new CancellationTokenSource(Patience);
        var stream = new NetworkStream(await Topology.Client.ConnectAsync(to, deadline.Token), ownsSocket: true);
        await stream.WriteAsync(Encoding.ASCII.GetBytes($"GET /drip/{lines} HTTP/1.1\r\nHost: service\r\n\r\n"), deadline.Token);
        return new StreamReader(stream, Encoding.ASCII);
    }

    /// <summary>Sends or receives a body of many packets.</summary>
    /// <param name="request">The request line, for example "GET /bytes/1000".</param>
    /// <returns>The body of the response.</returns>
    /// <exception cref="TimeoutException">The transfer was not complete in time.</exception>
    public static async Task<string> TransferAsync(NetworkNamespace from, IPEndPoint to, string request, int bodyBytes = 0)
    {
        using var deadline = new CancellationTokenSource(Patience);
        try
        {
            using var socket = await from.ConnectAsync(to, deadline.Token);
            await using var stream = new NetworkStream(socket);
            await stream.WriteAsync(
                Encoding.ASCII.GetBytes($"{request} HTTP/1.1\r\nHost: service\r\nConnection: close\r\n\r\n"), deadline.Token);
            await stream.WriteAsync(new byte[bodyBytes], deadline.Token);
            using var reader = new StreamReader(stream, Encoding.ASCII);
            var parts = (await reader.ReadToEndAsync(deadline.Token)).Split("\r\n\r\n", 2);
            return parts.Length == 2 && parts[0].StartsWith("HTTP/1.1 200 ", StringComparison.Ordinal)
                ? parts[1]
                : throw new InvalidOperationException($"{request} to {to}: not the answer of a node: {parts[0]}");
        }
        catch (OperationCanceledException late)
        {
            throw new TimeoutException($"{request} to {to} was not done within {Patience.TotalSeconds} s", late);
        }
    }

    private static ServiceClient Client(int? firstSequence = null, IPEndPoint? from = null) =>
        new((to, cancellation) => Topology.Client.ConnectAsync(to, cancellation, firstSequence, from), Patience);

    public static IPEndPoint EndPoint(int replica) => new(Topology.PublicAddress(replica), Topology.ClientsPort);
}
