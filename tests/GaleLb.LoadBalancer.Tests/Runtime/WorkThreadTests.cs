using GaleLb.LoadBalancer.Findings;
using GaleLb.LoadBalancer.Runtime;
using GaleLb.LoadBalancer.Tests.Support;

namespace GaleLb.LoadBalancer.Tests.Runtime;

public sealed class WorkThreadTests
{
    private readonly WorkThread _thread = new("checks");
    private readonly ManualTime _time = new();

    [Fact]
    public async Task RunAsync_TasksThatWait_TakeTurnsOnTheThread()
    {
        List<string> steps = [];
        Task both;
        using (new BlockedThread(_thread))
            both = Task.WhenAll(_thread.RunAsync(() => StepAsync("a")), _thread.RunAsync(() => StepAsync("b")));
        await both;

        steps.Should().Equal("a", "b", "a checks", "b checks");

        async Task StepAsync(string name)
        {
            steps.Add(name);
            await Task.Yield();
            steps.Add($"{name} {Thread.CurrentThread.Name}");
        }
    }

    [Fact]
    public void Delay_OfStepsThatWaitTogether_CountsOnceAndIsForgotten()
    {
        long now = 20;
        WorkDelay delay = new(() => now);
        (double, double) Read() => (delay.Longest.TotalMilliseconds, delay.Late.TotalMilliseconds);
        delay.Begin(dueAt: 0);
        Read().Should().Be((20, 0));

        now = 300;
        delay.End();
        delay.Begin(dueAt: 100);
        now = 350;
        delay.End();
        now = 1999;
        Read().Should().Be((300, 330));

        delay.Note(TimeSpan.FromSeconds(4));
        Read().Should().Be((4000, 330));
        now = 3000;
        Read().Should().Be((0, 330));
    }

    [Fact]
    public void Findings_WorkStaysBehind_NameIt()
    {
        OverloadFindings findings = new([new WorkThread("tables"), _thread], _time);
        _thread.Delay.Begin(WorkThread.Now - 1000);
        findings.Read().Should().BeEmpty();

        _time.Advance(TimeSpan.FromSeconds(10));

        findings.Read().Should().ContainSingle().Which.Should().Match<Finding>(
            found => found.Code == "overloaded" && found.Subject == "checks" && found.Message.Contains("lengthen the intervals"));
    }

    [Fact]
    public async Task Admission_ManyConnections_WaitForTheNextIntervalInTheirOrder()
    {
        ConnectionAdmission admission = new(_thread, _time);
        for (int i = 1; i < ConnectionAdmission.ConnectionsMax; i++)
            (await admission.WaitAsync(CancellationToken.None)).Should().BeTrue();
        Task<bool>[] later = [admission.WaitAsync(default), admission.WaitAsync(new(canceled: true)), admission.WaitAsync(default)];
        while (_time.NextDue != WorkThread.Interval && !later[0].IsCompleted)
            await Task.Delay(1);

        _time.Advance(WorkThread.Interval / 2);
        admission.Lag.Should().Be(WorkThread.Interval / 2);
        later.Should().NotContain(task => task.IsCompleted);
        _time.Advance(WorkThread.Interval / 2);

        (await Task.WhenAll(later)).Should().Equal(true, false, true);
        admission.Lag.Should().Be(TimeSpan.Zero);
    }

    [Fact]
    public async Task Admission_ConnectionHasWaitedLong_LetsANewOneGoFirstAndExcusesSilenceOnlyForAMinute()
    {
        ConnectionAdmission admission = new(_thread, _time);
        Task<bool>[] old;
        using (new BlockedThread(_thread))
        {
            old = [.. Enumerable.Range(0, 9).Select(_ => admission.WaitAsync(default))];
            _time.Advance(TimeSpan.FromSeconds(59));
            admission.Lag.Should().Be(TimeSpan.FromSeconds(59));
            _time.Advance(TimeSpan.FromSeconds(1));
            admission.Lag.Should().Be(TimeSpan.Zero);
        }

        (await admission.WaitAsync(default)).Should().BeTrue();
        old[^1].IsCompleted.Should().BeFalse();
        while (!old[^1].IsCompleted)
        {
            _time.Advance(WorkThread.Interval);
            await Task.Delay(1);
        }
        (await Task.WhenAll(old)).Should().NotContain(false);
    }
}
