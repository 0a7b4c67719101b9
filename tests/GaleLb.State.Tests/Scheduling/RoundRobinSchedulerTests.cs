using GaleLb.State.Forwarding;
using GaleLb.State.Scheduling;

namespace GaleLb.State.Tests.Scheduling;

public sealed class RoundRobinSchedulerTests
{
    [Theory]
    [InlineData("0", 7u)]
    [InlineData("012", 10_000u, 10_000u, 10_000u)]
    [InlineData("010", 100_000u, 50_000u)]
    [InlineData("010210", 60u, 40u, 20u)]
    public void Turns_TheseWeights_RepeatsOneRound(string round, params uint[] weights)
    {
        IEnumerable<NodeIndex> slots =
            RoundRobinScheduler.Turns([.. weights.Select((weight, n) => new RingWeight(new NodeIndex((ushort)n), weight))]);

        string.Concat(slots.Select(slot => slot.Value)).Should()
            .Be(string.Concat(Enumerable.Repeat(round, ForwardingTable.RingSlots))[..ForwardingTable.RingSlots]);
    }
}
