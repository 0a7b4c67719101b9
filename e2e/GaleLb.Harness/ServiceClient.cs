using System.Collections.Concurrent;
using System.Collections.Immutable;
using System.Diagnostics;
using System.Net;
using System.Net.Sockets;
using System.Text;

namespace GaleLb.Harness;

/// <summary>The result of one request to a service: its start time, the address, and the node that answered or the error.</summary>
public sealed record Answer(DateTime At, IPEndPoint Through, string? Node, string? Failure);

/// <summary>Sends requests to services, each on its own connection.</summary>
/// <param name="connect">Opens a connection.</param>
/// <param name="timeout">The timeout of a request, including connecting.</param>
public sealed class ServiceClient(Func<IPEndPoint, CancellationToken, Task<Socket>> connect, TimeSpan timeout)
{
    /// <summary>The length of a header that makes each request larger.</summary>
    public int Padding { get; init; }

    public async Task<Answer> GetAsync(IPEndPoint through)
    {
        var at = DateTime.UtcNow;
        using CancellationTokenSource deadline = new(timeout);
        try
        {
            using var socket = await connect(through, deadline.Token);
            await using NetworkStream stream = new(socket);
            var padding = Padding == 0 ? "" : $"X-Padding: {new string('x', Padding)}\r\n";
            await stream.WriteAsync(
                Encoding.ASCII.GetBytes($"GET / HTTP/1.1\r\nHost: service\r\n{padding}Connection: close\r\n\r\n"), deadline.Token);
            using StreamReader reader = new(stream, Encoding.ASCII);
            var parts = (await reader.ReadToEndAsync(deadline.Token)).Split("\r\n\r\n", 2);
            return parts.Length == 2 && parts[0].StartsWith("HTTP/1.1 200 ", StringComparison.Ordinal)
                ? new(at, through, parts[1].Trim(), null)
                : new(at, through, null, $"not the answer of a node: {parts[0]}");
        }
        catch (OperationCanceledException)
        {
            return new(at, through, null, $"no answer within {timeout.TotalSeconds} s");
        }
        catch (Exception error) when (error is SocketException or IOException)
        {
            return new(at, through, null, error.Message);
        }
    }

    public async Task<ImmutableArray<Answer>> GetAsync(IPEndPoint through, int count)
    {
        var answers = ImmutableArray.CreateBuilder<Answer>(count);
        foreach (var batch in Enumerable.Range(0, count).Chunk(16))
        {
            answers.AddRange(await Task.WhenAll(batch.Select(_ => GetAsync(through))));
        }

        return answers.ToImmutable();
    }
}

/// <summary>Sends requests in the background, to each of the given addresses in turn.</summary>
public sealed class Load : IAsyncDisposable
{
    private readonly CancellationTokenSource _stop = new();
    private readonly ConcurrentQueue<Answer> _answers = new();
    private readonly Task _running;

    public Load(ServiceClient client, TimeSpan interval, IReadOnlyList<IPEndPoint> through)
        : this(client.GetAsync, interval, through)
    {
    }

    public Load(Func<IPEndPoint, Task<Answer>> ask, TimeSpan interval, IReadOnlyList<IPEndPoint> through) =>
        _running = Task.Run(() => RunAsync(ask, interval, through));

    /// <summary>No request begins while so many are under way, so that a slow machine is not overloaded more and more.</summary>
    public int RunningMax { get; init; } = int.MaxValue;

    /// <summary>The results of the requests that have ended so far, ordered by their start.</summary>
    public ImmutableArray<Answer> Answers => [.. _answers.OrderBy(answer => answer.At)];

    /// <summary>Waits until this number of requests have begun and ended, with or without success.</summary>
    public Task ContinueAsync(int requests)
    {
        var since = DateTime.UtcNow;
        return Eventually.HoldsAsync(
            $"{requests} more requests have ended", () => Task.FromResult(_answers.Count(answer => answer.At > since) >= requests));
    }

    /// <summary>Ends the load and returns all results, ordered by the start of the requests.</summary>
    public async Task<ImmutableArray<Answer>> StopAsync()
    {
        await _stop.CancelAsync();
        await _running;
        return Answers;
    }

    public async ValueTask DisposeAsync()
    {
        await StopAsync();
        _stop.Dispose();
    }

    private async Task RunAsync(Func<IPEndPoint, Task<Answer>> ask, TimeSpan interval, IReadOnlyList<IPEndPoint> through)
    {
        var watch = Stopwatch.StartNew();
        List<Task> running = [];
        for (var number = 0; !_stop.IsCancellationRequested; number++)
        {
            var next = through[number % through.Count];
            if (running.Count < RunningMax)
            {
                running.Add(Task.Run(async () => _answers.Enqueue(await ask(next))));
            }

            running.RemoveAll(task => task.IsCompletedSuccessfully);
            var ahead = (interval * number) - watch.Elapsed;
            if (ahead > TimeSpan.Zero)
            {
                await Task.Delay(ahead);
            }
        }

        await Task.WhenAll(running);
    }
}
