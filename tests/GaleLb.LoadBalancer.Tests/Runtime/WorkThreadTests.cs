using GaleLb.LoadBalancer.FindingModel;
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
        OverloadFindings findings = new([new WorkThread("tables"), _thread]);
        LastingFindings lasting = new(_time);
        _thread.Delay.Begin(WorkThread.Now - 1000);
        lasting.Of(findings.Read()).Should().BeEmpty();

        _time.Advance(TimeSpan.FromSeconds(10));

        lasting.Of(findings.Read()).Should().ContainSingle().Which.Should().Match<Finding>(
            found => found.Code == "overloaded" && found.Subject == "checks" && found.Message.Contains("lengthen the intervals"));
    }
}
