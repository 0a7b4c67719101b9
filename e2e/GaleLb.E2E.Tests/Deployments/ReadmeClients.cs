using System.Collections.Concurrent;
using System.Collections.Immutable;
using System.Net;
using System.Net.Sockets;
using System.Text;
using GaleLb.E2E.Tests.Harness;

namespace GaleLb.E2E.Tests.Deployments;

/// <summary>Opens 20 connections a second to the service of a <see cref="ReadmeCluster"/>.</summary>
public sealed class ReadmeClients(ProtocolType protocol, IPEndPoint[] services)
{
    /// <summary>With so many requests, the chance that one of five nodes gets none is about one in a billion.</summary>
    private const int RequestsForAll = 100;

    /// <summary>The length of a TCP download, whose server sends ten lines a second.</summary>
    private const int Lines = 30;

    private static readonly TimeSpan Interval = TimeSpan.FromMilliseconds(50), Patience = TimeSpan.FromSeconds(10);
    private readonly ConcurrentDictionary<EndPoint, bool> _usedPorts = [];

    /// <summary>Runs steps under load, and returns the results of all requests.</summary>
    public async Task<ImmutableArray<Answer>> DuringAsync(Func<Task> steps)
    {
        await using var load = new Load(AskAsync, Interval, services);
        await load.ContinueAsync(services.Length);
        await steps();
        await load.ContinueAsync(RequestsForAll);
        return await load.StopAsync();
    }

    /// <summary>Runs steps during which no request may fail, and after which exactly these nodes serve.</summary>
    public async Task UnnoticedAsync(IEnumerable<string> serving, Func<Task> steps) =>
        (await EndingWithAsync(serving, steps)).Where(answer => answer.Failure is not null).Should().BeEmpty();

    /// <summary>Runs steps after which exactly these nodes serve, and no new request fails. Returns the results of all requests.</summary>
    public async Task<ImmutableArray<Answer>> EndingWithAsync(IEnumerable<string> serving, Func<Task> steps)
    {
        var ended = DateTime.MaxValue;
        var answers = await DuringAsync(async () =>
        {
            await steps();
            ended = DateTime.UtcNow;
        });
        var later = answers.Where(answer => answer.At > ended).ToList();
        later.Where(answer => answer.Failure is not null).Should().BeEmpty("the steps have ended at {0:O}", ended);
        later.Select(answer => answer.Node).Distinct().Should().BeEquivalentTo(serving);
        return answers;
    }

    /// <summary>A download that breaks off has both a node and a failure.</summary>
    private async Task<Answer> AskAsync(IPEndPoint through)
    {
        var at = DateTime.UtcNow;
        List<string> lines = [];
        string? failure = null;
        using var deadline = new CancellationTokenSource(Patience);
        try
        {
            await (protocol == ProtocolType.Udp ? EchoAsync(through, lines, deadline.Token) : FetchAsync(through, lines, deadline.Token));
        }
        catch (Exception error) when (error is SocketException or IOException or OperationCanceledException)
        {
            failure = error.Message;
        }

        return new(at, through, lines.FirstOrDefault()?.Split(' ')[0], failure);
    }

    /// <summary>A port that was used before would continue its flow, which stays with a dead node for flow_grace.</summary>
    private Socket OpenNewFlow(IPEndPoint through)
    {
        while (true)
        {
            var socket = Topology.Client.OpenDatagrams(through, 1)[0];
            if (_usedPorts.TryAdd(socket.LocalEndPoint!, true))
            {
                return socket;
            }

            socket.Dispose();
        }
    }

    private async Task EchoAsync(IPEndPoint through, List<string> lines, CancellationToken cancellation)
    {
        using var socket = OpenNewFlow(through);
        await socket.SendAsync("hello"u8.ToArray(), cancellation);
        var answer = new byte[100];
        lines.Add(Encoding.ASCII.GetString(answer, 0, await socket.ReceiveAsync(answer, cancellation)));
    }

    private static async Task FetchAsync(IPEndPoint through, List<string> lines, CancellationToken cancellation)
    {
        using var socket = await Topology.Client.ConnectAsync(through, cancellation);
        await socket.SendAsync(Encoding.ASCII.GetBytes($"GET /drip/{Lines} HTTP/1.1\r\nHost: web\r\n\r\n"), cancellation);
        using var reader = new StreamReader(new NetworkStream(socket), Encoding.ASCII);
        var isBody = false;
        while (await reader.ReadLineAsync(cancellation) is { } line)
        {
            if (isBody)
            {
                lines.Add(line);
            }

            isBody |= line.Length == 0;
        }

        if (lines.Count != Lines)
        {
            throw new IOException($"the download ended after {lines.Count} of {Lines} lines");
        }
    }
}
