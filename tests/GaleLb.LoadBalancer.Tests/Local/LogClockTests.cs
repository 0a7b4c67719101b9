using GaleLb.LoadBalancer.Local;

namespace GaleLb.LoadBalancer.Tests.Local;

public sealed class LogClockTests
{
    private readonly ManualTime _time = new();

    [Fact]
    public void NowMs_BetweenEntries_AdvancesByElapsedTime()
    {
        LogClock clock = Running();
        clock.Reach(1_000);

        _time.Advance(TimeSpan.FromMilliseconds(250));

        clock.NowMs.Should().Be(1_250);
    }

    [Fact]
    public void NowMs_WhileNobodyLeads_StandsStill()
    {
        LogClock clock = Running();
        clock.Reach(1_000);
        clock.Run(false);

        _time.Advance(TimeSpan.FromHours(3));
        clock.NowMs.Should().Be(1_000);

        clock.Run(true);
        _time.Advance(TimeSpan.FromMilliseconds(10));
        clock.NowMs.Should().Be(1_010);
    }

    /// <summary>A change of leader or members adds an entry without its own time. It must not restart the time of a ban.</summary>
    [Fact]
    public void Reach_WhatIsPast_TakesNoTimeBack()
    {
        LogClock clock = Running();
        clock.Reach(1_000);
        _time.Advance(TimeSpan.FromMinutes(59));

        clock.Reach(1_000);

        clock.NowMs.Should().Be(1_000 + (59 * 60_000));
    }

    private LogClock Running()
    {
        LogClock clock = new(_time);
        clock.Run(true);
        return clock;
    }
}
