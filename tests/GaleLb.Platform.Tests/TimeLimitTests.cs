namespace GaleLb.Platform.Tests;

public sealed class TimeLimitTests
{
    private static readonly TimeSpan Hour = TimeSpan.FromHours(1);

    private readonly ManualTime _time = new();

    [Fact]
    public void Token_TimePasses_IsCancelledAtTheLimit()
    {
        using TimeLimit limit = new(Hour, _time, CancellationToken.None);

        _time.Advance(Hour - TimeSpan.FromTicks(1));
        limit.Token.IsCancellationRequested.Should().BeFalse();
        _time.Advance(TimeSpan.FromTicks(1));
        limit.Token.IsCancellationRequested.Should().BeTrue();
    }

    [Fact]
    public void Restart_BeforeTheLimit_CountsFromNowOnTheSameClock()
    {
        using TimeLimit limit = new(Hour, _time, CancellationToken.None);
        _time.Advance(Hour / 2);

        limit.Restart(Hour);

        _time.Advance(Hour / 2);
        limit.Token.IsCancellationRequested.Should().BeFalse();
        _time.Advance(Hour / 2);
        limit.Token.IsCancellationRequested.Should().BeTrue();
    }

    [Fact]
    public void Token_CallerCancels_IsCancelledUnlessDisposed()
    {
        using CancellationTokenSource caller = new();
        using TimeLimit running = new(Hour, _time, caller.Token);
        TimeLimit disposed = new(Hour, _time, caller.Token);
        CancellationToken ended = disposed.Token;
        disposed.Dispose();
        _time.Pending.Should().Be(1);

        caller.Cancel();

        running.Token.IsCancellationRequested.Should().BeTrue();
        ended.IsCancellationRequested.Should().BeFalse();
    }
}
