using GaleLb.Consensus.Bootstrapping;
using GaleLb.Consensus.Wire;
using GaleLb.State.Log;

namespace GaleLb.Consensus.Tests;

/// <summary>Replica 0 is the first leader. It has written the first entry, and nobody has received it.</summary>
[Trait("Category", "Extended")]
public sealed class InterruptedBootstrapTests
{
    private readonly TaskCompletionSource _sent = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private bool _isLost = true;

    [Fact]
    public async Task Bootstrap_AllRestartBeforeTheFirstEntryArrives_ClusterForms()
    {
        await using TestCluster cluster = Cluster();
        cluster.StartAll();
        await _sent.Task.WaitAsync(TestCluster.Patience);
        await cluster.EventuallyAsync(
            "the first entry is written", () => cluster.Running.FirstOrDefault(n => !n.Replica.Status.DirectoryEmpty));
        await cluster.KillAsync(0, 1, 2);
        Volatile.Write(ref _isLost, false);

        cluster.StartAll();

        await cluster.WriteAsync("one");
    }

    [Fact]
    public async Task Bootstrap_TheFirstEntryArrivesLate_ClusterForms()
    {
        await using TestCluster cluster = Cluster();
        cluster.StartAll();
        await _sent.Task.WaitAsync(TestCluster.Patience);
        TestCluster.Node[] empty = [.. cluster.Running.Where(n => n.Replica.Status.DirectoryEmpty)];
        // As often as in gale-lb, whose replicas introduce themselves all the time.
        using CancellationTokenSource ended = new();
        Task introducing = cluster.IntroduceAsync(ended.Token);
        await cluster.UntilAsync(
            "the others know of the log",
            () => empty.All(n => n.Replica.Status.Bootstrap.Reason.Contains("belongs to a cluster", StringComparison.Ordinal)));
        await Task.Delay(TimeSpan.FromMilliseconds(300)); // Longer than Arrival.
        Volatile.Write(ref _isLost, false);

        await cluster.WriteAsync("one");

        await ended.CancelAsync();
        await introducing.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing | ConfigureAwaitOptions.ContinueOnCapturedContext);
    }

    /// <summary>The others have begun a bootstrap without the first leader, and one of them stops.</summary>
    [Fact]
    public async Task Bootstrap_TheFirstLeaderReturnsDuringAnotherAttempt_IsElectedWithoutWaitingForItsEntries()
    {
        await using TestCluster cluster = Cluster(arrival: TimeSpan.FromHours(1));
        cluster.StartAll();
        await _sent.Task.WaitAsync(TestCluster.Patience);
        await ((DotNextReplica)cluster.Running.First().Replica).Log.DurableAsync(new LogIndex(1));
        await cluster.KillAsync(0, 1, 2);
        TestCluster.Node second = cluster.Start(1);
        cluster.Start(2);
        await cluster.EventuallyAsync(
            "another bootstrap begins", () => second.Replica.Status.Bootstrap.Reason == "bootstrap: waits for votes" ? "" : null);
        await cluster.KillAsync(2);
        Volatile.Write(ref _isLost, false);

        cluster.Start(0);

        await cluster.WriteAsync("one");
    }

    [Fact]
    public async Task Bootstrap_AListedReplicaRefusesDuringTheAttempt_EndsAtOnce()
    {
        await using TestCluster cluster = new(3)
        {
            Configure = options => options with
            {
                Bootstrap = new() { Grace = default, Arrival = TimeSpan.FromHours(1), RefusalMemory = TimeSpan.FromHours(1) },
            },
            Carry = static (_, _, _, _) => { },
        };
        DotNextReplica first = cluster.Start(0).Engine;
        cluster.Start(1);
        await cluster.UntilAsync("the attempt begins", () => first.Membership.IsVoter(first.Self));

        first.Refused(TestCluster.AddressOf(2), "it refuses");

        await cluster.UntilAsync("the replica neither campaigns nor votes", () => first.Membership.IsEmpty);
    }

    private TestCluster Cluster(TimeSpan? arrival = null) => new(3)
    {
        ElectsByTimeout = true,
        Configure = options => options with { Bootstrap = new BootstrapOptions { Arrival = arrival ?? TimeSpan.FromMilliseconds(100) } },
        Carry = (from, _, message, deliver) =>
        {
            if (from != 0 && !_sent.Task.IsCompleted && message is CalledMessage { Body: VoteRequest })
                return;
            if (message is CalledMessage { Body: AppendRequest })
                _sent.TrySetResult();
            if (!_sent.Task.IsCompleted || !Volatile.Read(ref _isLost))
                deliver();
        },
    };
}
