using System.Collections.Immutable;
using GaleLb.State.Commands;
using GaleLb.State.Forwarding;
using GaleLb.State.Nodes;
using GaleLb.State.Services;
using GaleLb.State.Settings;
using GaleLb.State.Tests.Health;

namespace GaleLb.State.Tests.Services;

/// <summary>Nodes that reach their weight over some time after they have begun to get connections.</summary>
public sealed class SlowStartTests
{
    private const int Duration = 40_000;
    private static readonly ServiceDefinition Web = Cluster.Web with { SlowStartMs = Duration };
    private readonly Cluster _cluster = Cluster.Bootstrapped();

    public SlowStartTests() => _cluster.Apply(new ReplaceService(Web)).IsOk.Should().BeTrue();

    [Fact]
    public void Ring_NodeJoinsOthers_ReachesItsWeightInFourSteps()
    {
        _cluster.WithRoutable(4).Wait(Duration);
        _cluster.Route("new", "10.0.9.9");
        List<double> shares = [Share("new")];

        for (int second = 0; second < 40; second++)
        {
            _cluster.Wait(1_000).Apply(new AdvanceSlowStart("web")).IsOk.Should().BeTrue();
            if (Share("new") != shares[^1])
                shares.Add(Share("new"));
        }

        shares.Should().HaveCount(5).And.BeInAscendingOrder();
        shares[0].Should().BeApproximately(0.2 / 4.2, 0.001);
        shares[^1].Should().BeApproximately(0.2, 0.001);
        _cluster.State.Services["web"].SlowStart.Nodes.Should().BeEmpty();
    }

    /// <summary>Otherwise, the first one would get most connections of the others.</summary>
    [Fact]
    public void Ring_AllNodesReturnWithinTheTime_HaveTheirWholeWeight()
    {
        _cluster.WithRoutable(1).Wait(Duration - 1);

        _cluster.Route("second", "10.0.9.9");

        Share("second").Should().BeApproximately(0.5, 0.001);
    }

    [Fact]
    public void Ring_OnlyStartingNodesRemain_HaveTheirWholeWeight()
    {
        _cluster.WithRoutable(1).Wait(Duration);
        _cluster.Route("a", "10.0.9.1");
        _cluster.Wait(Duration / 2).Apply(new AdvanceSlowStart("web"));
        _cluster.Route("b", "10.0.9.2");

        _cluster.Down("node-1", DownReason.Leaving);

        Share("a").Should().BeApproximately(0.5, 0.001);
    }

    [Fact]
    public void Ring_ServiceWithoutSlowStart_IsNotChangedByIt()
    {
        _cluster.Apply(new AddService(Cluster.Service("plain", 1))).IsOk.Should().BeTrue();
        _cluster.WithRoutable(1).Wait(Duration);

        _cluster.Route("new", "10.0.9.9");

        Share("new", "plain").Should().BeApproximately(0.5, 0.001);
        _cluster.State.Services["plain"].Ring.Should().NotBe(_cluster.State.Services["web"].Ring);
    }

    /// <summary>A slot that moves is the next new connection of its clients; open ones stay where they are.</summary>
    [Fact]
    public void Step_OtherNodes_KeepNearlyAllSlotsThatTheNewOneDoesNotTake()
    {
        _cluster.WithRoutable(10).Wait(Duration);
        NodeIndex added = _cluster.Route("new", "10.0.9.9").Place!.Index;
        ImmutableArray<NodeIndex> before = Ring();
        int moved = 0;
        for (int step = 0; step < 4; step++)
        {
            _cluster.Wait(Duration / 4).Apply(new AdvanceSlowStart("web"));
            ImmutableArray<NodeIndex> after = Ring();
            moved += before.Zip(after).Count(slot => slot.First != slot.Second && slot.First != added && slot.Second != added);
            before = after;
        }

        moved.Should().BeLessThan(ForwardingTable.RingSlots / 100);

        ImmutableArray<NodeIndex> Ring() => _cluster.Table().Rings.Single().Slots;
    }

    [Fact]
    public void Decide_NodeStarts_ProposesOnlyTheSteps()
    {
        HealthSimulation simulation = new();
        simulation.Apply(new ReplaceService(Web)).IsOk.Should().BeTrue();
        simulation.AddRoutable(2).Run(Duration / 1000);
        simulation.Proposed.Clear();
        simulation.Add("late", "10.0.0.99");

        simulation.Run(2 * Duration / 1000);

        simulation.Proposed.OfType<AdvanceSlowStart>().Should().HaveCountLessThanOrEqualTo(5);
        simulation.State.Services["web"].SlowStart.Nodes.Should().BeEmpty();
    }

    [Theory]
    [InlineData(999)]
    [InlineData(3_600_001)]
    public void Check_BadDuration_NamesTheField(int milliseconds) =>
        (Web with { SlowStartMs = milliseconds }).Check()!.Value.Field.Should().Be("slow_start");

    [Fact]
    public void List_SettingsWithoutSlowStart_AreThoseOfEarlierReleases()
    {
        Keys(Web).Should().Contain("services.web.slow_start");
        Keys(Cluster.Web).Should().NotContain("services.web.slow_start");

        static IEnumerable<string> Keys(ServiceDefinition service) =>
            SettingsDigest.List(new ClusterSettings(new NodeHealthSettings(), [service])).Select(setting => setting.Key);
    }

    [Fact]
    public void For_EarlierStateVersion_IsRefused() => Web.For(StateVersions.SlowStart - 1).Should().BeNull();

    private double Share(string node, string service = "web") => (double)_cluster.Shares(service)[node] / ForwardingTable.RingSlots;
}
