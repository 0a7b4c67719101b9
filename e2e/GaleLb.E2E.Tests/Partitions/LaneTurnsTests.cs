namespace GaleLb.E2E.Tests.Partitions;

public sealed class LaneTurnsTests
{
    [Fact]
    public async Task Change_WhileSetsAreWatched_RunsAfterThemAndBeforeLaterOnes()
    {
        LaneTurns turns = new();
        TaskCompletionSource<bool> end = new();
        var watch = turns.WatchAsync(() => end.Task);
        var change = turns.ChangeAsync(() => Task.FromResult(watch.IsCompleted));
        var later = turns.WatchAsync(() => Task.FromResult(change.IsCompleted));

        end.SetException(new TimeoutException());

        (await change, await later, watch.IsFaulted).Should().Be((true, true, true));
    }

    [Fact]
    public async Task Watch_BesideAnotherOne_DoesNotWaitForIt()
    {
        LaneTurns turns = new();
        TaskCompletionSource<bool> end = new();
        var first = turns.WatchAsync(() => end.Task);

        await turns.WatchAsync(() => Task.FromResult(end.TrySetResult(true)));

        (await first).Should().BeTrue();
    }
}
