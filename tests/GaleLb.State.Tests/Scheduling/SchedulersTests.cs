using GaleLb.State.Commands;
using GaleLb.State.Forwarding;
using GaleLb.State.Scheduling;

namespace GaleLb.State.Tests.Scheduling;

/// <summary>Tests what holds for every scheduler.</summary>
public sealed class SchedulersTests
{
    public static TheoryData<Scheduler> Values => [.. Enum.GetValues<Scheduler>()];

    [Fact]
    public void All_HasTheClassOfEachValue_InTheOrderOfTheirVersions()
    {
        Schedulers.All.Select(kind => kind.GetType().Name).Should().Equal(Enum.GetNames<Scheduler>().Select(name => $"{name}Scheduler"));
        Schedulers.All.Select(kind => kind.StateVersionMin).Should().BeInAscendingOrder();
        Schedulers.All.Select(kind => kind.Name).Should().OnlyHaveUniqueItems();
    }

    [Theory]
    [MemberData(nameof(Values))]
    public void Ring_OfAnyScheduler_IsFullOfNodesThatCanServe(Scheduler scheduler)
    {
        Cluster cluster = Cluster.Bootstrapped().WithRoutable(3);
        cluster.Apply(new AddService(Cluster.Service("db", 5432) with { Scheduler = scheduler })).IsOk.Should().BeTrue();
        cluster.Pass("db");
        cluster.Apply(new DrainNode("node-1", Force: true)).IsOk.Should().BeTrue();

        cluster.Shares("db").Keys.Should().BeSubsetOf(["node-2", "node-3"]);
        cluster.Shares("db").Values.Sum().Should().Be(ForwardingTable.RingSlots);
    }
}
