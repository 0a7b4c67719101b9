using GaleLb.LoadBalancer.Runtime;
using GaleLb.LoadBalancer.Tests.Support;

namespace GaleLb.LoadBalancer.Tests.Runtime;

public sealed class IdleCollectorTests
{
    private const long Kilobyte = 1024;

    [Theory]
    [InlineData(10_000, new long[] { 9000, 100, 400, 400, 400, 400 }, "- 2 - - 0 -")]
    [InlineData(200_000, new long[] { 9000, 100, 400, 400, 400, 400 }, "- 0 - - 0 -")]
    [InlineData(10_000, new long[] { 9000, 100, 2000, 2000, 2000, 100 }, "- 2 - - - 0")]
    public async Task Decide_AfterEachSecond_CollectsOnlyWhileLittleIsAllocated(long heap, long[] kilobytes, string generations)
    {
        await using IdleCollector collector = new(new ManualTime(), new ToldLogger<IdleCollector>());
        long allocated = 0;

        IEnumerable<string> decided =
            kilobytes.Select(k => collector.Decide(allocated += k * Kilobyte, heap * Kilobyte)?.ToString() ?? "-");

        string.Join(' ', decided).Should().Be(generations);
    }
}
