using System.Collections.Concurrent;
using System.Collections.Immutable;
using System.Diagnostics;
using System.Net;
using System.Net.Http.Json;
using System.Net.Sockets;
using System.Text.Json;
using GaleLb.TestKit.Histories;

namespace GaleLb.E2E.Tests.Harness;

/// <summary>
/// Clients that send write and read requests to any replica, one after the other, and record times and results. The tested values are the
/// reasons of some blocked ranges and the weights of two nodes. A write request without a response is repeated with the same
/// Idempotency-Key. If it never gets one, its result is recorded as unknown.
/// </summary>
public sealed class WritingClients : IAsyncDisposable
{
    private const int Ranges = 4;
    private const int WeightedNodes = 2;
    private const int FirstWeight = 200;
    private const int WeightMax = 1000;
    private const int AttemptsMax = 8;

    /// <summary>Clients give up early, so that they soon reach another replica than one that hangs.</summary>
    private static readonly TimeSpan Patience = TimeSpan.FromSeconds(1.5);
    private static readonly TimeSpan PauseMax = TimeSpan.FromMilliseconds(20);
    private static readonly TimeSpan PauseAfterFailure = TimeSpan.FromMilliseconds(50);

    private readonly ConcurrentBag<RegisterOperation> _history = [];
    private readonly ConcurrentBag<AcknowledgedWrite> _acknowledged = [];
    private readonly ConcurrentQueue<string> _refusals = [];
    private readonly ImmutableDictionary<int, HttpClient> _http =
        Cluster.AllReplicas.ToImmutableDictionary(replica => replica, replica => ReplicaApi.CreateClient(replica, Patience));

    private readonly CancellationTokenSource _stop = new();
    private readonly int _seed;
    private readonly string _consistency;
    private Dictionary<string, string> _initial = [];
    private ImmutableArray<Task> _running = [];
    private long _flooded;

    /// <summary>The number of the last reason. All clients share it, because no value may occur twice in one cluster.</summary>
    private static long _writes;

    /// <summary>The last weight of each node. All clients share it, because no value may occur twice in one cluster.</summary>
    private static readonly int[] Weights = new int[WeightedNodes + 1];

    private WritingClients(int seed, string consistency) => (_seed, _consistency) = (seed, consistency);

    /// <summary>The number of acknowledged write requests so far.</summary>
    public int Acknowledged => _acknowledged.Count;

    /// <summary>The number of acknowledged write requests of <see cref="FloodAsync"/> so far.</summary>
    public long Flooded => Interlocked.Read(ref _flooded);

    /// <summary>Starts the clients on a healthy cluster.</summary>
    /// <param name="cluster">The cluster, which may need a token.</param>
    /// <param name="seed">Determines the requests of the clients and the ranges that they use. Their timing still varies.</param>
    /// <param name="clients">How many clients run on their own until <see cref="CheckAsync"/> is called.</param>
    /// <param name="consistency">The consistency of reads: linearizable or local.</param>
    public static async Task<WritingClients> StartAsync(Cluster cluster, int seed, int clients, string consistency = "linearizable")
    {
        WritingClients started = new(seed, consistency);
        foreach (var http in started._http.Values.Where(_ => cluster.Shape.IsSecured))
        {
            http.DefaultRequestHeaders.Authorization = new("Bearer", Credentials.WriteToken);
        }

        await Eventually.HoldsAsync("the first values are read", () => started.ReadAsync("first", 1));
        started._initial = started._history.ToDictionary(read => read.Key, read => read.Value, StringComparer.Ordinal);
        started._running =
            [.. Enumerable.Range(1, clients).Select(
                client => Task.Run(() => started.ActAsync($"client-{client}", new Random((seed * 100) + client))))];
        return started;
    }

    /// <summary>Stops the clients, reads from every replica once more, and returns the errors in the recorded results.</summary>
    public async Task<ImmutableArray<string>> CheckAsync()
    {
        await _stop.CancelAsync();
        await Task.WhenAll(_running);
        foreach (var replica in Cluster.AllReplicas)
        {
            await Eventually.HoldsAsync($"lb-{replica} answers when all is well", () => ReadAsync("last", replica));
        }

        return [.. _refusals, .. RegisterChecker.Check(_history, register => _initial[register]), .. IndexChecker.Check(_acknowledged)];
    }

    /// <summary>Returns the numbers of requests as text.</summary>
    public string Summary() =>
        $"{_acknowledged.Count} writes acknowledged, {_history.Count(o => o is { IsWrite: true, Answered: null })} unknown, "
        + $"{_history.Count(o => !o.IsWrite)} values read";

    /// <summary>
    /// Sends write requests of about 3 KiB each as fast as one replica accepts them, until <paramref name="enough"/> returns true.
    /// </summary>
    public async Task FloodAsync(Func<int> replica, int writers, Func<bool> enough)
    {
        var reason = new string('€', 1000);
        await Task.WhenAll(Enumerable.Range(0, writers).Select(async writer =>
        {
            while (!enough())
            {
                try
                {
                    using var response = await _http[replica()]
                        .PostAsJsonAsync(Url("/api/v1/blocks"), new { cidr = $"203.0.113.{writer}", reason });
                    Interlocked.Add(ref _flooded, response.IsSuccessStatusCode ? 1 : 0);
                }
                catch (Exception error) when (IsNoAnswer(error))
                {
                    await Task.Delay(PauseAfterFailure);
                }
            }
        }));
    }

    /// <summary>Sends one write request for one range. Returns whether it was acknowledged.</summary>
    public Task<bool> WriteAsync(string client, int replica) => WriteAsync(client, new Random(replica), _ => replica);

    /// <summary>Reads all values from one replica. Returns whether it answered.</summary>
    public async Task<bool> ReadAsync(string client, int replica)
    {
        try
        {
            var before = Stopwatch.GetTimestamp();
            var blocks = await _http[replica].GetFromJsonAsync<JsonElement>(Url($"/api/v1/blocks?consistency={_consistency}"));
            var between = Stopwatch.GetTimestamp();
            var nodes = await _http[replica].GetFromJsonAsync<JsonElement>(Url($"/api/v1/nodes?consistency={_consistency}"));
            var after = Stopwatch.GetTimestamp();
            var who = $"{client} at lb-{replica}";
            var reasons = blocks.GetProperty("blocks").EnumerateArray().ToDictionary(
                block => block.GetProperty("cidr").GetString()!, block => block.GetProperty("reason").GetString()!, StringComparer.Ordinal);
            for (var range = 0; range < Ranges; range++)
            {
                _history.Add(new(Range(range), IsWrite: false, reasons.GetValueOrDefault(Range(range), ""), before, between, who));
            }

            foreach (var node in nodes.GetProperty("nodes").EnumerateArray())
            {
                var name = node.GetProperty("id").GetString()!;
                if (int.Parse(name.Split('-')[1]) <= WeightedNodes)
                {
                    _history.Add(new($"weight of {name}", IsWrite: false, $"{node.GetProperty("weight").GetInt32()}", between, after, who));
                }
            }

            return true;
        }
        catch (Exception error) when (IsNoAnswer(error))
        {
            return false;
        }
    }

    public async ValueTask DisposeAsync()
    {
        await _stop.CancelAsync();
        await Task.WhenAll(_running);
        foreach (var http in _http.Values)
        {
            http.Dispose();
        }

        _stop.Dispose();
    }

    private async Task ActAsync(string client, Random random)
    {
        while (!_stop.IsCancellationRequested)
        {
            var done = random.Next(2) == 0
                ? await ReadAsync(client, AnyReplica(random)) : await WriteAsync(client, random, AnyReplica);
            await Task.Delay(done ? PauseMax * random.NextDouble() : PauseAfterFailure);
        }
    }

    private Task<bool> WriteAsync(string client, Random random, Func<Random, int> replica)
    {
        var node = random.Next(10) == 0 ? 1 + random.Next(WeightedNodes) : 0;
        var weight = node == 0 ? WeightMax + 1 : FirstWeight + Interlocked.Increment(ref Weights[node]);
        if (weight <= WeightMax)
        {
            return WriteAsync(
                client, $"weight of node-{node}", $"{weight}", () => replica(random),
                () => new(HttpMethod.Put, Url($"/api/v1/nodes/node-{node}/weight")) { Content = JsonContent.Create(new { weight }) });
        }

        var range = Range(random.Next(Ranges));
        var value = $"{client}, {Interlocked.Increment(ref _writes)}";
        return WriteAsync(
            client, range, value, () => replica(random),
            () => new(HttpMethod.Post, Url("/api/v1/blocks")) { Content = JsonContent.Create(new { cidr = range, reason = value }) });
    }

    private async Task<bool> WriteAsync(string client, string register, string value, Func<int> replica, Func<HttpRequestMessage> write)
    {
        var key = Guid.NewGuid().ToString();
        var invoked = Stopwatch.GetTimestamp();
        for (var attempt = 0; attempt < AttemptsMax; attempt++)
        {
            if (await AttemptAsync(replica(), write(), key, $"{client}: {register} = {value}") is { } index)
            {
                var answered = Stopwatch.GetTimestamp();
                _acknowledged.Add(new(index, invoked, answered, $"{register} = {value}"));
                _history.Add(new(register, IsWrite: true, value, invoked, answered, client));
                return true;
            }

            await Task.Delay(PauseAfterFailure);
        }

        _history.Add(new(register, IsWrite: true, value, invoked, Answered: null, client));
        return false;
    }

    /// <summary>Returns the index of the write request, or null if its result is unknown.</summary>
    private async Task<ulong?> AttemptAsync(int replica, HttpRequestMessage write, string key, string name)
    {
        try
        {
            using (write)
            {
                write.Headers.Add("Idempotency-Key", key);
                using var response = await _http[replica].SendAsync(write);
                if (response.StatusCode == HttpStatusCode.OK)
                {
                    return (await response.Content.ReadFromJsonAsync<JsonElement>()).GetProperty("index").GetUInt64();
                }

                if (response.StatusCode != HttpStatusCode.ServiceUnavailable)
                {
                    _refusals.Enqueue(
                        $"{name} was refused by lb-{replica}: {(int)response.StatusCode} {await response.Content.ReadAsStringAsync()}");
                }
            }
        }
        catch (Exception error) when (IsNoAnswer(error))
        {
            // It is unknown whether the request has arrived, so it is repeated.
        }

        return null;
    }

    private string Range(int range) => $"198.51.{_seed % 256}.{range}/32";

    private static Uri Url(string path) => new($"http://127.0.0.1:{Topology.ApiPort}{path}");

    private static int AnyReplica(Random random) => Cluster.AllReplicas[random.Next(Cluster.AllReplicas.Length)];

    /// <summary>HttpClient throws a SocketException if a replica ends a connection as soon as it is open.</summary>
    private static bool IsNoAnswer(Exception error) =>
        error is HttpRequestException or OperationCanceledException or IOException or SocketException;
}
