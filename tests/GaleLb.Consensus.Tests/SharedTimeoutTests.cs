namespace GaleLb.Consensus.Tests;

public sealed class SharedTimeoutTests
{
    [Fact]
    public void Tick_RequestTookTwiceTheTime_IsCancelled()
    {
        using SharedTimeout timeout = new(TimeSpan.FromMilliseconds(100));
        timeout.Tick(100);
        CancellationToken request = timeout.Token;

        timeout.Tick(199);
        timeout.Tick(200);
        request.IsCancellationRequested.Should().BeFalse("it may have begun just now");

        timeout.Tick(300);
        request.IsCancellationRequested.Should().BeTrue();
        timeout.Token.IsCancellationRequested.Should().BeFalse();
    }

    [Fact]
    public void Dispose_LaterRequest_IsCancelled()
    {
        SharedTimeout timeout = new(TimeSpan.FromMilliseconds(100));

        timeout.Dispose();

        timeout.Token.IsCancellationRequested.Should().BeTrue();
    }
}
