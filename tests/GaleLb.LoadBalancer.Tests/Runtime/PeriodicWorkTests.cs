using GaleLb.LoadBalancer.Runtime;
using GaleLb.LoadBalancer.Tests.Support;

namespace GaleLb.LoadBalancer.Tests.Runtime;

public sealed class PeriodicWorkTests
{
    private static readonly TimeSpan Patience = TimeSpan.FromMinutes(2);

    [Fact]
    public async Task Start_RoundFails_NextOneRuns()
    {
        ToldLogger<PeriodicWork> told = new();
        await using Rounds work = new(
            TimeSpan.Zero, told, round => round == 1 ? throw new InvalidOperationException("once") : ValueTask.CompletedTask);

        work.Start();

        await work.ReachedAsync(3).WaitAsync(Patience);
        told.Lines.Should().ContainSingle().Which.Should().StartWith("Rounds failed");
    }

    [Fact]
    public async Task Start_WithAnotherClock_RoundsFollowIt()
    {
        ManualTime time = new();
        TimeSpan interval = TimeSpan.FromHours(1);
        await using Rounds work = new(interval, new ToldLogger<PeriodicWork>(), _ => ValueTask.CompletedTask, time: time);
        work.Start();
        await work.ReachedAsync(1).WaitAsync(Patience);
        time.NextDue.Should().Be(interval);

        time.Advance(interval);

        await work.ReachedAsync(1).WaitAsync(Patience);
    }

    [Fact]
    public async Task Wake_LongInterval_RoundRunsNow()
    {
        await using Rounds work = new(TimeSpan.FromHours(1), new ToldLogger<PeriodicWork>(), _ => ValueTask.CompletedTask);

        work.Wake();

        await work.ReachedAsync(1).WaitAsync(Patience);
    }

    [Fact]
    public async Task Start_BesideWorkWithALongInterval_RoundsRun()
    {
        await using Rounds rare = new(TimeSpan.FromHours(1), new ToldLogger<PeriodicWork>(), _ => ValueTask.CompletedTask);
        await using Rounds work = new(2 * WorkThread.Interval, new ToldLogger<PeriodicWork>(), _ => ValueTask.CompletedTask);
        rare.Start();
        await rare.ReachedAsync(1).WaitAsync(Patience);

        work.Start();

        await work.ReachedAsync(3).WaitAsync(Patience);
    }

    [Fact]
    public async Task RunNow_RoundIsNotDue_RunsNow()
    {
        await using Rounds work = new(WorkThread.Interval, new ToldLogger<PeriodicWork>(), _ => ValueTask.CompletedTask);
        WorkThread rounds = new("hastened");
        rounds.Add(work);
        int before = 0;
        await rounds.RunAsync(() => Task.FromResult((work.Due, before) = (long.MaxValue, work.Count)));

        rounds.RunNow();

        await work.ReachedAsync(before + 1).WaitAsync(Patience);
        rounds.Remove(work);
    }

    [Fact]
    public async Task DisposeAsync_RoundRuns_CancelledAndWaitedFor()
    {
        bool ended = false;
        CancellationToken stop = default;
        Rounds work = new(TimeSpan.Zero, new ToldLogger<PeriodicWork>(), async _ =>
        {
            await Task.Delay(Timeout.Infinite, stop).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            ended = true;
        }, token => stop = token);
        work.Start();
        await work.ReachedAsync(1).WaitAsync(Patience);

        await work.DisposeAsync();

        ended.Should().BeTrue();
    }

    private sealed class Rounds(
        TimeSpan interval, ToldLogger<PeriodicWork> log, Func<int, ValueTask> round, Action<CancellationToken>? begun = null,
        TimeProvider? time = null)
        : PeriodicWork(interval, time ?? TimeProvider.System, log)
    {
        private readonly SemaphoreSlim _rounds = new(0);
        private int _count;

        public int Count => _count;

        public async Task ReachedAsync(int count)
        {
            for (int i = 0; i < count; i++)
                await _rounds.WaitAsync();
        }

        protected override ValueTask RoundAsync(CancellationToken stop)
        {
            begun?.Invoke(stop);
            _rounds.Release();
            return round(++_count);
        }
    }
}
