using GaleLb.LoadBalancer.Nodes.Leader;
using GaleLb.State.Log;

namespace GaleLb.LoadBalancer.Tests.Nodes.Leader;

public sealed class PauseTolerantClockTests
{
    private static readonly MemberId Follower = new(0x22);
    private static readonly TimeSpan Patience = TimeSpan.FromSeconds(3);
    private readonly ManualTime _time = new();
    private readonly PauseTolerantClock _clock;
    private TimeSpan _lag;

    public PauseTolerantClockTests() => _clock = new PauseTolerantClock(_time, () => _lag);

    [Fact]
    public void Time_WhileRoundsCome_IsMonotonicTime()
    {
        Run(5);

        _clock.Time.Should().Be(TimeSpan.FromSeconds(5));
    }

    [Fact]
    public void Time_AfterThisProcessStoodStill_HasHardlyPassed()
    {
        _clock.Round();

        _time.Advance(TimeSpan.FromMinutes(10));

        _clock.Time.Should().Be(PauseTolerantClock.RoundMax);
        _clock.Round();
        _clock.Time.Should().Be(PauseTolerantClock.RoundMax);
    }

    [Fact]
    public void Time_WhileInputWaits_StandsStill()
    {
        Run(1);
        _lag = PauseTolerantClock.LagMax + TimeSpan.FromMilliseconds(1);
        _clock.Round();

        Run(60);
        _clock.Time.Should().Be(TimeSpan.FromSeconds(1));
        _lag = PauseTolerantClock.LagMax;
        _clock.Round();
        Run(1);

        _clock.Time.Should().Be(TimeSpan.FromSeconds(2));
    }

    [Fact]
    public void Time_FollowerIsLate_StandsStillUntilItDeliversOrIsGone()
    {
        Expect();
        Run(0.5);
        Run(2);
        _clock.Time.Should().Be(TimeSpan.FromSeconds(0.5), "the batch is overdue");

        Expect();
        _clock.Round();
        Run(0.5);
        _clock.Time.Should().Be(TimeSpan.FromSeconds(1));

        Run(Patience.TotalSeconds);
        Run(1);
        _clock.Time.Should().Be(TimeSpan.FromSeconds(2), "its nodes are elsewhere by now");
    }

    [Fact]
    public void Time_FollowerIsBehind_StandsStillForAsLongAsItSaysSo()
    {
        for (int batch = 0; batch < 100; batch++)
        {
            Expect(isBehind: true);
            _clock.Round();
            Run(0.25);
        }

        _clock.Time.Should().Be(TimeSpan.Zero);
    }

    private void Expect(bool isBehind = false) => _clock.Expect(Follower, TimeSpan.FromMilliseconds(500), isBehind, Patience);

    private void Run(double seconds)
    {
        for (int round = 0; round < seconds * 20; round++)
        {
            _time.Advance(TimeSpan.FromMilliseconds(50));
            _clock.Round();
        }
    }
}
