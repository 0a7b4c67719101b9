using System.Collections.Concurrent;
using System.Collections.Immutable;
using GaleLb.E2E.Tests.Harness;

namespace GaleLb.E2E.Tests.Soak;

/// <summary>Keeps connections to all servers in use, and opens new ones all the time.</summary>
internal sealed class Clients(Site site, Oracle oracle, bool isPatient) : IDisposable
{
    /// <summary>The kernels of the clients choose only ports from here on.</summary>
    public const int PortsEnd = 61_000;
    private const int FirstPort = 5_000;
    private const int HeldMax = 150;
    private const int RunningMax = 200;
    private static readonly TimeSpan Interval = TimeSpan.FromMilliseconds(20);

    private readonly List<WatchedConnection> _held = [];
    private readonly ConcurrentQueue<WatchedConnection> _ended = [];
    private readonly ConcurrentDictionary<int, DateTime> _failingSince = [];
    private int _opened;

    /// <summary>Enough for one lost packet.</summary>
    private TimeSpan Patience => isPatient ? Eventually.Patience : TimeSpan.FromSeconds(1.8);

    /// <summary>Whether all new connections of a service have been failing for so long.</summary>
    public bool HaveFailedFor(TimeSpan time) => _failingSince.Values.Any(since => DateTime.UtcNow - since > time);

    /// <summary>Uses the services during an event. Every second open connection is idle until its end.</summary>
    public async Task UseDuringAsync(Task step)
    {
        var talking = _held.Select((connection, n) => TalkAsync(connection, n % 2 == 0)).ToList();
        List<Task> running = [];
        for (var n = 0; !step.IsCompleted; n++)
        {
            running.RemoveAll(task => task.IsCompletedSuccessfully);
            if (running.Count < RunningMax)
            {
                var targets = site.Present.Targets;
                running.Add(AskOnceAsync(targets[n % targets.Length]));
            }

            await Task.Delay(Interval);
        }

        // Nobody waits for a connection that may have been dropped.
        Close(_held.Where(oracle.MayEnd));
        await Task.WhenAll([.. running, .. talking, step]);

        async Task TalkAsync(WatchedConnection connection, bool isBusy)
        {
            while (!step.IsCompleted && connection is { IsLeft: false, Failure: null })
            {
                await Task.WhenAny(step, connection.Finishing, isBusy ? Task.Delay(Random.Shared.Next(100, 1000)) : step);
                var asking = connection.AskAsync(Timeout.InfiniteTimeSpan);
                await Task.WhenAny(asking, step);
                await asking.WaitAsync(Eventually.Patience).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
                if (!asking.IsCompleted)
                {
                    connection.Dispose();
                }

                await asking;
            }
        }
    }

    public Task AskEachAsync() => Task.WhenAll(site.Present.Targets.Select(AskOnceAsync));

    /// <summary>Opens connections during an event, and keeps them for the next ones.</summary>
    public Task HoldAsync(DefinedService service)
    {
        var batch = Enumerable.Range(0, 8).Select(_ => Create(service)).ToList();
        _held.AddRange(batch);
        return Task.WhenAll(batch.Select(connection => connection.AskAsync(Patience)));
    }

    /// <summary>Lets the clients of a drained server finish.</summary>
    public async Task LeaveAsync(int server)
    {
        await Task.Delay(TimeSpan.FromSeconds(2));
        var leaving = _held.FindAll(c => c.Server == server && !c.Service.IsFloating);
        leaving.ForEach(connection => connection.Finish());
        await Eventually.HoldsAsync(
            "the clients of the drained server have their last answers",
            () => Task.FromResult(leaving.TrueForAll(c => c.IsLeft || c.Failure is not null || oracle.MayEnd(c))));
    }

    /// <summary>Whether a server answers one new connection, which the oracle does not judge.</summary>
    public async Task<bool> IsAnsweredAsync(DefinedService service)
    {
        using var connection = Create(service);
        await connection.AskAsync(TimeSpan.FromSeconds(0.5));
        return connection.Server != 0;
    }

    /// <summary>Waits until each service answers several times in a row, and by each server that it must use.</summary>
    public Task WaitForServicesAsync() => Task.WhenAll(site.Present.Targets.Select(service =>
    {
        var inUse = site.InUse(service);
        var missing = inUse.Where(_ => service.Spreads).ToHashSet();
        return Eventually.HoldsAsync($"{service.Name} answers by the servers {string.Join(", ", inUse)}", async () =>
        {
            var batch = await Task.WhenAll(Enumerable.Range(0, 8).Select(_ => AskOnceAsync(service)));
            missing.ExceptWith(batch.Select(connection => connection.Server));
            return missing.Count == 0 && batch.All(c => inUse.Contains(c.Server) && c.ServerPort == site.Present.PortOf(service, c.Server));
        });
    }));

    /// <summary>Opens connections to all servers in use. Random others make room, so that some outlive many events.</summary>
    /// <returns>The servers that each service uses now.</returns>
    public async Task<Dictionary<DefinedService, ImmutableArray<int>>> OpenAsync()
    {
        _failingSince.Clear();
        Close(_held.Shuffle().Skip(HeldMax));
        Dictionary<DefinedService, ImmutableArray<int>> servers = [];
        foreach (var service in site.Present.Targets)
        {
            await (service.IsPersistent ? WaitForOneServerAsync(service) : Task.CompletedTask);
            List<WatchedConnection> opened = [];
            var inUse = site.InUse(service);
            await Eventually.HoldsAsync($"{service.Name} has connections to its servers", async () =>
            {
                var batch = Enumerable.Range(0, 2 * inUse.Length).Select(_ => Create(service)).ToList();
                _held.AddRange(batch);
                await Task.WhenAll(batch.Select(connection => connection.AskAsync(Patience)));
                opened.AddRange(batch.Where(connection => connection.Failure is null));
                return service.Spreads ? !inUse.Except(opened.Select(connection => connection.Server)).Any() : opened.Count > 0;
            });
            await (service.IsPerDatagram ? RequireSpreadAsync(service, inUse) : Task.CompletedTask);
            servers[service] = service.KeepsServer ? [opened[^1].Server] : inUse;
            Close(opened.GroupBy(connection => connection.Server).SelectMany(same => same.Skip(service.IsUdp ? 0 : 2)));
        }

        // The manual promises copies after 200 ms.
        await (isPatient ? site.Cluster.WaitForCopiesAsync(Translated, site.Balancers) : Task.Delay(TimeSpan.FromSeconds(0.3)));
        return servers;

        List<string> Translated() => [.. _held.Where(c => c is { Failure: null, Service.IsDirect: false }).Select(c => c.Name)];
    }

    /// <summary>Returns the open connections, and those that have ended since the last call.</summary>
    public List<WatchedConnection> Collect()
    {
        Close(_held.Where(connection => connection.Failure is not null || connection.IsLeft));
        List<WatchedConnection> all = [.. _held, .. _ended];
        _ended.Clear();
        return all;
    }

    public void Dispose() => Close(_held);

    /// <summary>A port that is used again soon would continue a UDP flow, or meet what a server has left of an ended connection.</summary>
    private WatchedConnection Create(DefinedService service) =>
        new(service, FirstPort + (Interlocked.Increment(ref _opened) % (PortsEnd - FirstPort)));

    private async Task<WatchedConnection> AskOnceAsync(DefinedService service)
    {
        using var connection = Create(service);
        await connection.AskAsync(Patience);
        _ = connection.Failure is null
            ? _failingSince.TryRemove(service.Number, out _)
            : _failingSince.TryAdd(service.Number, DateTime.UtcNow);
        _ended.Enqueue(connection);
        return connection;
    }

    /// <summary>Replicas that get a client's first connections at the same moment agree on its server only a little later.</summary>
    private Task<TimeSpan> WaitForOneServerAsync(DefinedService service) => Eventually.HoldsAsync(
        $"all replicas send the client of {service.Name} to one server", async () =>
        {
            var batch = await Task.WhenAll(Enumerable.Range(0, 16).Select(_ => AskOnceAsync(service)));
            return batch.DistinctBy(connection => connection.Server).Count() == 1;
        });

    private Task<TimeSpan> RequireSpreadAsync(DefinedService service, ImmutableArray<int> inUse) => Eventually.HoldsAsync(
        $"the datagrams of one sender to {service.Name} reach exactly the servers {string.Join(", ", inUse)}", async () =>
        {
            using var sender = Create(service);
            HashSet<int> reached = [];
            for (var n = 0; n < 40 && !sender.WasRepeated; n++)
            {
                await sender.AskAsync(Patience);
                reached.Add(sender.Server);
            }

            _ended.Enqueue(sender);
            return reached.SetEquals(inUse);
        });

    private void Close(IEnumerable<WatchedConnection> connections)
    {
        foreach (var connection in connections.ToList())
        {
            connection.Dispose();
            _held.Remove(connection);
            _ended.Enqueue(connection);
        }
    }
}
