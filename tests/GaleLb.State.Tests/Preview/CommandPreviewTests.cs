using System.Net;
using GaleLb.Decisions.Preview;
using GaleLb.State.Commands;
using GaleLb.State.Forwarding;
using GaleLb.State.Nodes;
using GaleLb.State.Scheduling;

namespace GaleLb.State.Tests.Preview;

public sealed class CommandPreviewTests
{
    [Fact]
    public void Of_DrainOfOneOfFour_MovesAQuarterAndLittleMoreAndChangesNothing()
    {
        Cluster cluster = Cluster.Bootstrapped().WithRoutable(4);
        ClusterState before = cluster.State;

        CommandPreview preview = CommandPreview.Of(cluster.State, new CommandEnvelope(new DrainNode("node-2", Force: false)));

        preview.Answer.IsOk.Should().BeTrue();
        ServiceImpact web = preview.Impacts.Should().ContainSingle().Subject;
        web.Moved.Should().BeInRange(ForwardingTable.RingSlots / 4, ForwardingTable.RingSlots * 2 / 5);
        web.Moves.Where(m => m.From == "node-2").Sum(m => m.Slots).Should().BeCloseTo(ForwardingTable.RingSlots / 4, 1);
        web.Moves.Should().NotContain(m => m.To == "node-2").And.BeInDescendingOrder(m => m.Slots);
        web.ToString().Should().MatchRegex(@"^\d\d\.\d % of slots of service web move: \d+ from node-2 to node-\d");
        cluster.State.Should().BeSameAs(before);
    }

    [Fact]
    public void Of_RoundRobin_MovesOnlyTheDifferenceOfTheShares()
    {
        Cluster cluster = Cluster.Bootstrapped().WithRoutable(3);
        cluster.Apply(new ReplaceService(Cluster.Web with { Scheduler = Scheduler.RoundRobin }));

        ServiceImpact drain = CommandPreview.Of(cluster.State, new(new DrainNode("node-3", Force: false))).Impacts.Single();
        ServiceImpact weight = CommandPreview.Of(cluster.State, new(new SetNodeWeight("node-3", 101, Force: false))).Impacts.Single();

        drain.ToString().Should().StartWith("33.3 % of slots");
        drain.Moves.Select(move => move.From).Should().Equal("node-3", "node-3");
        weight.ToString().Should().StartWith("0.2 % of slots");
        weight.Moves.Select(move => move.To).Should().Equal("node-3", "node-3");
    }

    [Theory]
    [InlineData(Scheduler.Maglev)]
    [InlineData(Scheduler.RoundRobin)]
    public void Of_Request_SaysWhatThenHappens(Scheduler scheduler)
    {
        Cluster cluster = Cluster.Bootstrapped().WithRoutable(3);
        cluster.Apply(new ReplaceService(Cluster.Web with { Scheduler = scheduler }));
        SetNodeWeight command = new("node-1", 10, Force: false);
        Dictionary<string, int> expected = cluster.Shares("web").ToDictionary(s => s.Key, s => s.Value);

        foreach (SlotMove move in CommandPreview.Of(cluster.State, new CommandEnvelope(command)).Impacts.Single().Moves)
        {
            expected[move.From!] -= move.Slots;
            expected[move.To!] += move.Slots;
        }

        cluster.Apply(command);
        cluster.Shares("web").Should().Equal(expected);
    }

    [Fact]
    public void Of_LastNodeForced_LeavesTheSlotsToNoNode()
    {
        Cluster cluster = Cluster.Bootstrapped().WithRoutable(1);

        CommandPreview preview = CommandPreview.Of(cluster.State, new CommandEnvelope(new DrainNode("node-1", Force: true)));

        preview.Impacts.Single().Moves.Should().Equal(new SlotMove("node-1", null, ForwardingTable.RingSlots));
        preview.Impacts.Single().ToString().Should().Be("100.0 % of slots of service web move: 65537 from node-1 to no node");
    }

    [Fact]
    public void Of_RequestThatAGuardRefuses_SaysSoAndMovesNothing()
    {
        Cluster cluster = Cluster.Bootstrapped().WithRoutable(1);

        CommandPreview preview = CommandPreview.Of(cluster.State, new CommandEnvelope(new RemoveNode("node-1", Force: false)));

        preview.Answer.Outcome.Should().Be(CommandOutcome.Conflict);
        preview.Impacts.Should().BeEmpty();
    }

    [Fact]
    public void Of_FileWithANewNode_AssumesThatOnlyThisOnePasses()
    {
        Cluster cluster = Cluster.Bootstrapped();
        cluster.Register("probing", "10.0.0.1");
        ApplySettings apply =
            new(cluster.State.Baseline with { Nodes = [new("new", IPAddress.Loopback, 0, 100, [])] }, [], false, Overrides.None);

        CommandPreview.Of(cluster.State, new(apply)).Impacts.Single().Moves.Select(move => move.To).Should().Equal("new");
    }

    [Fact]
    public void Of_NewService_LeavesOutNodesThatFailItOrHaveNoAddress()
    {
        Cluster cluster = Cluster.Bootstrapped().WithRoutable(3);
        cluster.Down("node-1", DownReason.AddressLost);
        cluster.Apply(new NodeServiceHealth("node-2", cluster.Seen("node-2"), ["db"]));

        CommandPreview.Of(cluster.State, new(new AddService(Cluster.Shared("db", 5432)))).Impacts.Single().Moves.Select(move => move.To)
            .Should().Equal("node-3");
    }
}
