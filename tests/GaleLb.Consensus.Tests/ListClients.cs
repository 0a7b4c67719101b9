using System.Collections.Concurrent;
using System.Collections.Immutable;
using System.Diagnostics;
using System.Text;

namespace GaleLb.Consensus.Tests;

/// <summary>
/// Clients that append to the cluster's list of commands, and read it through any replica. What they saw must be linearizable, and the list
/// must have every acknowledged command.
/// </summary>
internal sealed class ListClients : IAsyncDisposable
{
    /// <param name="Length">Of the list, as far as the client knows it by the answer.</param>
    /// <param name="Last">The last command of that length.</param>
    private sealed record Operation(bool IsWrite, int Length, string? Last, long Invoked, long Answered);

    private readonly TestCluster _cluster;
    private readonly TimeSpan _patience;
    private readonly ConcurrentQueue<Operation> _history = [];
    private readonly CancellationTokenSource _stop = new();
    private readonly Task[] _running;
    private int _acknowledged;

    public ListClients(TestCluster cluster, int clients, int seed, TimeSpan patience)
    {
        _cluster = cluster;
        _patience = patience;
        _running = [.. Enumerable.Range(0, clients).Select(
            client => Task.Run(() => ActAsync($"{client}", new Random((seed * 100) + client))))];
    }

    public int Acknowledged => Volatile.Read(ref _acknowledged);

    /// <summary>Compares what the clients saw with the list that all replicas have now. Returns one line for each fault.</summary>
    public ImmutableArray<string> Check(IReadOnlyList<string> list)
    {
        ImmutableArray<string>.Builder faults = ImmutableArray.CreateBuilder<string>();
        if (list.Distinct(StringComparer.Ordinal).Count() != list.Count)
            faults.Add("a command was applied twice");

        // Each operation must see at least what had been seen before it began; a write must add to that.
        Queue<Operation> ended = new(_history.OrderBy(o => o.Answered));
        int seen = 0;
        foreach (Operation operation in _history.OrderBy(o => o.Invoked))
        {
            while (ended.TryPeek(out Operation? before) && before.Answered < operation.Invoked)
                seen = Math.Max(seen, ended.Dequeue().Length);
            if (operation.Length < seen + (operation.IsWrite ? 1 : 0))
                faults.Add($"stale: {operation} ignores that the list had {seen} commands before");
            if (operation.Length > list.Count || (operation.Length > 0 && list[operation.Length - 1] != operation.Last))
                faults.Add($"lost: {operation}, but the list has {list.Count} commands, and another one at this place");
        }

        return faults.ToImmutable();
    }

    public async ValueTask DisposeAsync()
    {
        await StopAsync();
        _stop.Dispose();
    }

    public async Task StopAsync()
    {
        await _stop.CancelAsync();
        await Task.WhenAll(_running);
    }

    private async Task ActAsync(string client, Random random)
    {
        for (int number = 0; !_stop.IsCancellationRequested; number++)
        {
            try
            {
                TestCluster.Node[] running = [.. _cluster.Running];
                TestCluster.Node[] leaders = [.. running.Where(n => n.Replica.IsLeading)];
                if (leaders.Length > 0)
                    await WriteAsync(leaders[random.Next(leaders.Length)], $"{client}-{number}");
                if (running.Length > 0)
                    await ReadAsync(running[random.Next(running.Length)]);
                await Task.Delay(random.Next(5, 30), _stop.Token);
            }
            catch (Exception e) when (e is TimeoutException or OperationCanceledException or ObjectDisposedException)
            {
                // The replica was killed, or has no majority: nobody knows what became of it.
            }
        }
    }

    private async Task WriteAsync(TestCluster.Node leader, string command)
    {
        long invoked = Stopwatch.GetTimestamp();
        ProposalResult result = await leader.Replica.ProposeAsync(Encoding.UTF8.GetBytes(command), CancellationToken.None)
            .WaitAsync(_patience, _stop.Token);
        if (result.Outcome != ProposalOutcome.Committed)
            return;
        _history.Enqueue(
            new Operation(IsWrite: true, BitConverter.ToInt32(result.Answer.Span), command, invoked, Stopwatch.GetTimestamp()));
        Interlocked.Increment(ref _acknowledged);
    }

    private async Task ReadAsync(TestCluster.Node node)
    {
        long invoked = Stopwatch.GetTimestamp();
        if ((await node.Replica.ReadBarrierAsync(CancellationToken.None).WaitAsync(_patience, _stop.Token)).Index is null)
            return;
        (int length, string? last) = node.Machine.Latest;
        _history.Enqueue(new Operation(IsWrite: false, length, last, invoked, Stopwatch.GetTimestamp()));
    }
}
