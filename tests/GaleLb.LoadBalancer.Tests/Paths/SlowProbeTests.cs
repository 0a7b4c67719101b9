using GaleLb.Configuration.Options;
using GaleLb.State.Nodes;
using static GaleLb.DataPlane.Probes.ProbeAnswer;

namespace GaleLb.LoadBalancer.Tests.Paths;

/// <summary>The probes of n1 take longer than a round.</summary>
public sealed class SlowProbeTests : IAsyncLifetime
{
    private static readonly TimeSpan Watchdog = TimeSpan.FromMinutes(1);
    private readonly WatchedPaths _paths = new(nodes: 2, failover: AddressFailover.Arp);
    private readonly TaskCompletionSource _answer = new();

    public Task InitializeAsync() => Task.CompletedTask;

    public Task DisposeAsync() => _paths.DisposeAsync().AsTask();

    [Fact]
    public async Task Probe_OutlastsItsRound_DelaysNoOtherFindingAndCountsLater()
    {
        await FailBothAsync();

        _paths.Found.Should().Equal("node_unreached n2");
        _paths.Sent.Should().ContainSingle(probe => probe.Node.Value == 1);

        _answer.SetResult();
        await _paths.RunAsync(2);
        _paths.Latest.Verdicts.Select(verdict => $"{verdict.State} {verdict.Node}").Should().BeEquivalentTo("Suspect n1", "Fails n2");
    }

    [Fact]
    public async Task Probe_EndsAfterItsNodeHasGoneDown_DoesNotCount()
    {
        await FailBothAsync();

        _paths.ChangeFirst(node => node with { Phase = NodePhase.Down });
        _answer.SetResult();
        await _paths.RunAsync(2);

        _paths.Latest.Verdicts.Select(verdict => verdict.Node).Should().Equal("n2");
    }

    [Fact]
    public async Task Probe_ThrowsAfterItsRound_FailsOneRoundAndIsSentAgain()
    {
        await FailBothAsync();

        _paths.BeforeAnswer = _ => Task.CompletedTask;
        _answer.SetException(new IOException("no socket"));

        await _paths.Awaiting(paths => paths.RunAsync(2)).Should().ThrowAsync<IOException>();
        (await _paths.RunAsync()).Should().Contain("node_unreached n1");
    }

    [Fact]
    public async Task Probe_ThrowsAfterItsNodeHasGoneDown_FailsOneRound()
    {
        await FailBothAsync();
        _paths.ChangeFirst(node => node with { Phase = NodePhase.Down });
        await _paths.RunAsync(2).WaitAsync(Watchdog);

        _answer.SetException(new IOException("no socket"));

        await FluentActions.Awaiting(RunRoundsAsync).Should().ThrowAsync<IOException>();
        await _paths.Awaiting(paths => paths.RunAsync(2)).Should().NotThrowAsync();

        // No round waits for this probe, so any of them may be the first to see its end.
        async Task RunRoundsAsync()
        {
            using CancellationTokenSource watchdog = new(Watchdog);
            while (!watchdog.IsCancellationRequested)
            {
                await _paths.RunAsync(2);
                await Task.Yield();
            }
        }
    }

    [Fact]
    public async Task Probe_PassesBesideOneThatStillRuns_CountsTogetherWithIt()
    {
        await _paths.RunAsync(10);
        Silence();
        _paths.BreakFirst(direct: Silent);

        await _paths.RunWhileTimePassesAsync().WaitAsync(Watchdog);
        await _paths.RunWhileTimePassesAsync().WaitAsync(Watchdog);
        _paths.Fitness.Services["web"].Should().BeEquivalentTo(new { Answering = 2, Span = new { Last = TimeSpan.FromSeconds(12) } });

        _answer.SetResult();
        await _paths.RunAsync(2);
        _paths.Fitness.Services["web"].Should().BeEquivalentTo(new { Answering = 1, Span = new { Last = TimeSpan.FromSeconds(4) } });
    }

    [Fact]
    public async Task Round_FirstOne_ReportsTheResultsOfAllProbes()
    {
        Silence();

        // Without a synchronization context, a round that gave up would end while the time passes.
        Task round = await Task.Run<Task>(_paths.RunWhileTimePassesAsync);
        _paths.Monitor.ReadReach().Should().BeNull();
        _answer.SetResult();
        await round.WaitAsync(Watchdog);

        _paths.Fitness.Services["web"].Answering.Should().Be(0);
    }

    private void Silence()
    {
        _paths.Answers = _ => Silent;
        _paths.BeforeAnswer = probe => probe.Node.Value == 1 ? _answer.Task : Task.CompletedTask;
    }

    private async Task FailBothAsync()
    {
        await _paths.RunAsync(2);
        _paths.Sent.Clear();
        Silence();
        for (int round = 0; round < 13; round++)
            await _paths.RunWhileTimePassesAsync().WaitAsync(Watchdog);
    }
}
