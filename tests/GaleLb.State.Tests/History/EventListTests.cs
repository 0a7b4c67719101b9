using GaleLb.State.Events;

namespace GaleLb.State.Tests.History;

public sealed class EventListTests
{
    private static readonly StateEvent[] All =
        [.. Enumerable.Range(0, ClusterState.EventsMax + 100).Select(n => new StateEvent(default, default, n, default, "", "", ""))];

    [Theory]
    [InlineData(0)]
    [InlineData(32)]
    [InlineData(ClusterState.EventsMax - 5)]
    [Trait("Category", "Extended")]
    public void Add_AcrossPagesAndTheLimit_KeepsTheLastEventsAndChangesNoEarlierList(int first)
    {
        List<EventList> lists = [[.. All[..first]]];
        foreach (StateEvent added in All.Skip(first).Take(80))
            lists.Add(lists[^1].Add(added));

        foreach ((int added, EventList list) in lists.Index())
        {
            StateEvent[] expected = [.. All[..(first + added)].TakeLast(ClusterState.EventsMax)];
            list.SequenceEqual(expected).Should().BeTrue();
            Enumerable.Range(0, list.Count).Select(i => list[i]).SequenceEqual(expected).Should().BeTrue();
            list.FindLast(_ => true).Should().BeSameAs(expected.LastOrDefault());
            list.FindLast(e => e.WallTimeMs == 0).Should().BeSameAs(expected.FirstOrDefault(e => e.WallTimeMs == 0));
            list.Invoking(l => l[-1]).Should().Throw<ArgumentOutOfRangeException>();
        }
    }
}
