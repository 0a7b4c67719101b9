using GaleLb.Checks.Protocols;

namespace GaleLb.Checks.Tests.Protocols;

public sealed class SaltedPasswordsTests
{
    [Fact]
    public async Task Get_ChangingSalts_KeepsOnlyWhatIsInUse()
    {
        byte runs = 0;
        SaltedPasswords cache = new(2, (_, _, _) => [++runs]);
        for (byte salt = 1; salt <= 9; salt++)
        {
            (await cache.GetAsync("a", [0], 1, default)).Should().Equal(1);
            await cache.GetAsync("a", [salt], 1, default);
        }

        (await cache.GetAsync("b", [0], 1, default)).Should().Equal(11);
        (await cache.GetAsync("b", [0], 2, default)).Should().Equal(12);
        (await cache.GetAsync("a", [1], 1, default)).Should().Equal(13);
    }

    [Fact]
    public async Task Get_WhileAMissRuns_WaitsForItOrForTheTimeout()
    {
        using ManualResetEventSlim finish = new();
        using CancellationTokenSource timeout = new();
        int runs = 0;
        SaltedPasswords cache = new(2, (_, salt, _) =>
        {
            Interlocked.Increment(ref runs);
            finish.Wait();
            return salt;
        });
        Task first = cache.GetAsync("a", [0], 1, default), late = cache.GetAsync("a", [1], 1, timeout.Token);
        Task same = cache.GetAsync("a", [0], 1, default);

        await timeout.CancelAsync();
        await Assert.ThrowsAnyAsync<OperationCanceledException>(() => late);
        finish.Set();
        await Task.WhenAll(first, same);

        runs.Should().Be(1);
    }
}
