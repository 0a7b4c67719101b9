using System.Collections.Immutable;
using GaleLb.State.Commands;
using GaleLb.State.Forwarding;
using GaleLb.State.Scheduling;

namespace GaleLb.State.Tests.Scheduling;

[Trait("Category", "Extended")]
public sealed class LoadSharesTests
{
    private const int Minute = 60;

    [Fact]
    public void Decide_SlowNode_GetsLessTraffic()
    {
        Traffic traffic = new(nodes: 3, perSecond: 300, seconds: 1);
        traffic.Lasting["n2"] = 4;

        traffic.Run(5 * Minute);

        traffic.PartOf("n2").Should().BeLessThan(0.2);
        traffic.PartOf("n1").Should().BeGreaterThan(0.39);
    }

    [Fact]
    public void Decide_SlowNodeIsFastAgain_GetsItsWholeWeight()
    {
        Traffic traffic = new(nodes: 4, perSecond: 400, seconds: 1);
        traffic.Lasting["n2"] = 10;
        traffic.Run(5 * Minute);
        traffic.HealthSimulation.Record("n2").LoadShare.Should().BeLessThan(50);

        traffic.Lasting["n2"] = 1;
        traffic.Run(5 * Minute);

        traffic.HealthSimulation.State.Nodes.Values.Should().OnlyContain(n => n.LoadShare == 100);
    }

    /// <summary>This node has most of the weight in the ring, so that a round may increase its share by less than one percent.</summary>
    [Fact]
    public void Decide_HeavyNodeIsFastAgain_GetsItsWholeWeight()
    {
        Traffic traffic = new(nodes: 3, perSecond: 1200, seconds: 1);
        traffic.HealthSimulation.Apply(new SetNodeWeight("n1", 1000, Force: false)).IsOk.Should().BeTrue();
        traffic.Lasting["n1"] = 10;
        traffic.Run(10 * Minute);
        traffic.HealthSimulation.Record("n1").LoadShare.Should().BeLessThan(50);

        traffic.Lasting["n1"] = 1;
        traffic.Run(20 * Minute);

        traffic.HealthSimulation.Record("n1").LoadShare.Should().Be(100);
    }

    [Fact]
    public void Decide_NoServiceUsesLoadAnyMore_WholeWeightsReturn()
    {
        Traffic traffic = new(nodes: 3, perSecond: 300, seconds: 1);
        traffic.Lasting["n2"] = 10;
        traffic.Run(5 * Minute);
        traffic.HealthSimulation.Record("n2").LoadShare.Should().BeLessThan(50);

        traffic.HealthSimulation.Apply(new ReplaceService(Cluster.Web with { Scheduler = Scheduler.Maglev })).IsOk.Should().BeTrue();
        traffic.Run(Minute);

        traffic.HealthSimulation.Record("n2").LoadShare.Should().Be(100);
    }

    /// <summary>A node that fails immediately has no connections. The other nodes must not be regarded as slow in comparison.</summary>
    [Theory]
    [InlineData(3, 1)]
    [InlineData(4, 2)]
    [InlineData(7, 3)]
    public void Decide_NodesFailFast_ChangesNothing(int nodes, int failing)
    {
        Traffic traffic = new(nodes, perSecond: 100 * nodes, seconds: 1);
        for (int i = 1; i <= failing; i++)
            traffic.Lasting[$"n{i}"] = 0.001;

        traffic.Run(5 * Minute);

        traffic.HealthSimulation.Proposed.OfType<SetLoadShare>().Should().BeEmpty();
    }

    [Fact]
    public void Decide_OneNodeFailsFastAndAnotherIsSlow_TheFirstGetsNoMoreThanItsWeight()
    {
        Traffic traffic = new(nodes: 5, perSecond: 500, seconds: 1);
        traffic.Lasting["n1"] = 0.001;
        traffic.Lasting["n2"] = 10;

        double most = 0;
        traffic.Run(10 * Minute, () => most = Math.Max(most, traffic.PartOf("n1")));

        most.Should().BeInRange(0.2, 0.203);
        traffic.PartOf("n2").Should().BeLessThan(0.1);
        traffic.PartOf("n3").Should().BeGreaterThan(0.22);
    }

    /// <summary>Many or few connections that last between milliseconds and hours.</summary>
    [Theory]
    [InlineData(0.1, 1000)]
    [InlineData(1, 100)]
    [InlineData(5, 30)]
    [InlineData(20, 100)]
    [InlineData(100, 50)]
    [InlineData(600, 10)]
    public void Decide_SteadyLoad_SharesSettle(double seconds, int perSecondAndNode)
    {
        Traffic traffic = new(nodes: 6, perSecond: 6 * perSecondAndNode, seconds);
        traffic.Lasting["n2"] = 4 * seconds;
        traffic.Run(10 * Minute + (int)(20 * seconds));
        traffic.HealthSimulation.Proposed.Clear();

        List<int> shares = [];
        traffic.Run(20 * Minute, () => shares.Add(traffic.HealthSimulation.Record("n2").LoadShare));

        (shares.Max() - shares.Min()).Should().BeLessThan(20, "its load does not change");
        shares.Average().Should().BeInRange(30, 60);
        traffic.HealthSimulation.Proposed.OfType<SetLoadShare>().Count().Should().BeLessThan(20);
        traffic.HealthSimulation.State.Nodes.Values.Count(n => n.LoadShare == 100).Should().Be(5);
    }

    [Fact]
    public void Decide_EqualNodes_ChangesNothing()
    {
        foreach (int perSecond in new[] { 3, 30, 300 })
        {
            Traffic traffic = new(nodes: 10, perSecond, seconds: 10, seed: perSecond);

            traffic.Run(20 * Minute);

            traffic.HealthSimulation.Proposed.OfType<SetLoadShare>().Should().BeEmpty();
        }
    }

    [Fact]
    public void Decide_NewNodeWithoutConnections_GetsNoMoreThanItsWeight()
    {
        Traffic traffic = new(nodes: 4, perSecond: 4, seconds: 600);
        traffic.Run(60 * Minute);
        traffic.Add("n5", "10.0.0.5", 600);

        double most = 0;
        traffic.Run(30 * Minute, () => most = Math.Max(most, traffic.PartOf("n5")));

        most.Should().BeInRange(0.2, 0.203);
    }

    [Fact]
    public void Decide_NodeReportsNothing_KeepsItsWeight()
    {
        Traffic traffic = new(nodes: 5, perSecond: 500, seconds: 1);
        traffic.Lasting["n2"] = traffic.Lasting["n3"] = 10;
        traffic.Quiet.Add("n2");

        traffic.Run(5 * Minute);
        traffic.HealthSimulation.Record("n2").LoadShare.Should().Be(100);
        traffic.HealthSimulation.Record("n3").LoadShare.Should().BeLessThan(60);

        traffic.Quiet.Add("n3");
        traffic.Run(5 * Minute);
        traffic.HealthSimulation.Record("n3").LoadShare.Should().Be(100);
    }

    /// <summary>With two nodes, it is unclear whether one is slow or the other one fails quickly.</summary>
    [Fact]
    public void Decide_TwoNodes_KeepTheirWeights()
    {
        Traffic traffic = new(nodes: 2, perSecond: 200, seconds: 1);
        traffic.Lasting["n2"] = 10;

        traffic.Run(5 * Minute);

        traffic.HealthSimulation.Proposed.OfType<SetLoadShare>().Should().BeEmpty();
    }

    [Fact]
    public void Decide_AnotherLeader_GoesOnFromTheSameShares()
    {
        Traffic traffic = new(nodes: 3, perSecond: 300, seconds: 1);
        traffic.Lasting["n2"] = 10;
        traffic.Run(10 * Minute);
        int before = traffic.HealthSimulation.Record("n2").LoadShare;

        traffic.HealthSimulation.ChangeLeader();
        List<int> shares = [];
        traffic.Run(5 * Minute, () => shares.Add(traffic.HealthSimulation.Record("n2").LoadShare));

        shares.Should().OnlyContain(share => Math.Abs(share - before) < 15);
    }

    [Fact]
    public void Decide_SlowNode_MovesABoundedNumberOfSlotsAMinute()
    {
        Traffic traffic = new(nodes: 3, perSecond: 300, seconds: 1);
        traffic.Lasting["n2"] = 20;
        ForwardingTableBuilder tables = new();
        ImmutableArray<NodeIndex> last = tables.Next(traffic.HealthSimulation.State).Rings.Single().Slots;
        List<int> moved = [];

        traffic.Run(5 * Minute, () =>
        {
            ImmutableArray<NodeIndex> slots = tables.Next(traffic.HealthSimulation.State).Rings.Single().Slots;
            moved.Add(slots.Zip(last).Count(pair => pair.First != pair.Second));
            last = slots;
        });

        int most = Enumerable.Range(0, moved.Count - Minute).Max(start => moved.Skip(start).Take(Minute).Sum());
        most.Should().BeInRange(ForwardingTable.RingSlots / 10, ForwardingTable.RingSlots / 4);
    }
}
