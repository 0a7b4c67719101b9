using System.Collections.Concurrent;
using GaleLb.Consensus.Wire;

namespace GaleLb.Consensus.Tests;

public sealed class BulkMessageTests
{
    [Fact]
    public async Task Entries_AreBulkOnlyIfTheyAreLarge()
    {
        ConcurrentQueue<CalledMessage> sent = [];
        await using TestCluster cluster = new(3)
        {
            Carry = (_, _, message, deliver) =>
            {
                sent.Enqueue((CalledMessage)message);
                deliver();
            },
        };
        await cluster.StartAllAsync();

        await cluster.WriteAsync("small");
        sent.ToArray().Should().NotContain(message => message.IsBulk);

        await cluster.WriteAsync(new string('x', 40_000));
        sent.Where(message => message.Body is AppendRequest append && append.Entries.Any(entry => entry.Payload.Length >= 40_000))
            .Select(message => message.IsBulk).Distinct().Should().Equal(true);
    }
}
