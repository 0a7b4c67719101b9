using System.Collections.Concurrent;
using GaleLb.E2E.Tests.Harness;

namespace GaleLb.E2E.Tests.Changes;

/// <summary>Runs changes under open and new connections, and stops at the first one that costs a connection without notice.</summary>
internal sealed class ChangeRun : IDisposable
{
    private const int HeldMax = 300;
    private const int RunningMax = 200;
    private static readonly TimeSpan Interval = TimeSpan.FromMilliseconds(25);
    private static readonly ServiceKind[] Services = Enum.GetValues<ServiceKind>();

    private readonly ChangeFixture _fixture;
    private readonly ChangeOperator _operator;
    private readonly List<WatchedConnection> _held = [];
    private readonly ConcurrentQueue<WatchedConnection> _new = [];
    private readonly List<string> _lines = [];
    private readonly ConcurrentQueue<string> _faults = [];
    private int _step;

    public ChangeRun(ChangeFixture fixture)
    {
        _fixture = fixture;
        _operator = new(fixture.Cluster, _faults.Enqueue);
    }

    private Cluster Cluster => _fixture.Cluster;

    public bool Allows(Change change) => _operator.Allows(change);

    /// <exception cref="InvalidOperationException">A step failed. The message has the title, the steps and lost connections.</exception>
    public async Task RunAsync(string title, IEnumerable<Change> changes)
    {
        Tell(title);
        try
        {
            await _operator.BeginAsync(_fixture.StartGaleNodeAsync);
            await OpenAsync();
            FindLosses(await HadTakeoverAsync(after: 0));
            foreach (var change in changes.TakeWhile(_ => _faults.IsEmpty))
            {
                Tell($"step {++_step}: {change}");
                await StepAsync(change);
            }
        }
        catch (Exception error)
        {
            _faults.Enqueue(error.Message);
            FindLosses(hadTakeover: false);
            throw new InvalidOperationException(Report(), error);
        }

        if (!_faults.IsEmpty)
        {
            throw new InvalidOperationException(Report());
        }

        string Report() => string.Join('\n', [.. _lines, $"Step {_step} failed ({title}):", .. _faults]);
    }

    public void Dispose() => _held.ForEach(connection => connection.Dispose());

    private async Task StepAsync(Change change)
    {
        var index = await Cluster.Api(1).CatchUpAsync();
        var changing = _operator.CarryOutAsync(change, () => Task.WhenAll(Services.Select(AskOnceAsync)));
        await Task.WhenAll(changing, ConnectUntilAsync(changing), TalkUntilAsync(changing));
        await Task.WhenAll(_held.Select(connection => connection.AskAsync()));
        var (open, ended) = (_held.Count, _held.Count(connection => connection.Failure is not null));
        Close(_held.Where(connection => _operator.Announced.Contains((connection.Service, DefinedNode.MachineOf(connection.Server)))));
        await OpenAsync();

        var hadTakeover = await HadTakeoverAsync(index);
        Tell($"    {ended} of {open} open connections ended, {_new.Count(c => c.Failure is not null)} of {_new.Count} new ones failed; "
            + $"announced: [{string.Join(", ", _operator.Announced)}]{(hadTakeover ? "; a replica lost its lease" : "")}");
        FindLosses(hadTakeover);
    }

    private async Task<bool> HadTakeoverAsync(long after) => (await Cluster.Api(1).EventsAsync(after))
        .Exists(e => e.Kind == "address_assigned" && e.Cause.Contains("did not renew its lease", StringComparison.Ordinal));

    /// <param name="hadTakeover">Whether a busy machine has let a lease run out. That resets connections that are not copied yet.</param>
    private void FindLosses(bool hadTakeover)
    {
        foreach (var connection in _held.Where(connection => connection.Failure is not null))
        {
            _faults.Enqueue($"lost open connection: {connection}");
        }

        foreach (var connection in _new.Where(connection => connection.Failure is not null && !MayEnd(connection)))
        {
            _faults.Enqueue($"failed new connection: {connection}");
        }

        Close(_held.Where(connection => connection.Failure is not null));
        _new.Clear();

        // A connection is open after its handshake, but its node is unknown until it has answered.
        bool MayEnd(WatchedConnection connection) =>
            connection.HadHandshake && (hadTakeover || _operator.Announced.Any(pair => pair.Service == connection.Service));
    }

    /// <summary>Opens connections to all servers in use. Random others make room, so that some outlive many changes.</summary>
    private async Task OpenAsync()
    {
        Close(_held.Where(connection => connection.Failure is null).Shuffle().Skip(HeldMax));
        var older = _held.Count;
        foreach (var service in Services)
        {
            await ReachEachServerAsync(service);
        }

        var opened = _held[older..];
        await Eventually.HoldsAsync("all replicas have copies of the new L4 connections", async () =>
        {
            await Task.WhenAll(opened.Select(connection => connection.AskAsync()));
            var copied = opened.Where(connection => connection is { Failure: null, Service: ServiceKind.L4 or ServiceKind.First });
            return await Cluster.HasCopiesAsync([.. copied.Select(connection => connection.Name)], Cluster.AllReplicas);
        });
        var failed = opened.FindAll(connection => connection.Failure is not null);
        failed.ForEach(_new.Enqueue);
        Close(failed);
    }

    private Task<TimeSpan> ReachEachServerAsync(ServiceKind service)
    {
        var expected = _operator.ServersOf(service);
        var missing = expected.ToHashSet(StringComparer.Ordinal);
        return Eventually.HoldsAsync($"new connections of {service} reach each of {string.Join(", ", expected)}", async () =>
        {
            var batch = expected.Select(_ => new WatchedConnection(service, _step)).ToList();
            _held.AddRange(batch);
            await Task.WhenAll(batch.Select(connection => connection.AskAsync()));
            var reached = batch.Where(connection => connection.Failure is null).Select(connection => connection.Server).ToList();
            reached.Should().BeSubsetOf(expected, "only these servers are in use for {0}", service);
            missing.ExceptWith(reached);
            return missing.Count == 0 || batch.Exists(connection => !connection.HadHandshake);
        });
    }

    private async Task ConnectUntilAsync(Task end)
    {
        List<Task> running = [];
        while (!end.IsCompleted)
        {
            running.RemoveAll(task => task.IsCompletedSuccessfully);
            running.AddRange(Services.Take(RunningMax - running.Count).Select(AskOnceAsync));
            await Task.Delay(Interval);
        }

        await Task.WhenAll(running);
    }

    /// <summary>Uses every second open connection in turn. The others are idle during the change.</summary>
    private async Task TalkUntilAsync(Task end)
    {
        var groups = _held.Where((_, n) => n % 2 == 0).Chunk(8).ToList();
        for (var n = 0; !end.IsCompleted; n++)
        {
            await Task.WhenAll(groups[n % groups.Count].Select(connection => connection.AskAsync()).Append(Task.Delay(Interval)));
        }
    }

    private async Task AskOnceAsync(ServiceKind service)
    {
        using var connection = new WatchedConnection(service, _step);
        await connection.AskAsync();
        _new.Enqueue(connection);
    }

    private void Close(IEnumerable<WatchedConnection> connections)
    {
        foreach (var connection in connections.ToList())
        {
            connection.Dispose();
            _held.Remove(connection);
        }
    }

    private void Tell(string line)
    {
        _lines.Add($"{DateTime.UtcNow:HH:mm:ss.fff} {line}");
        File.AppendAllLines(Path.Combine(Cluster.Directory, "soak.log"), [_lines[^1]]);
    }
}
