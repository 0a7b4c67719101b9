using GaleLb.State.Commands;
using GaleLb.State.Events;
using GaleLb.State.Log;
using GaleLb.State.Nodes;
using GaleLb.State.Settings;

namespace GaleLb.State.Tests.Rules;

/// <summary>Rows of docs/internals/node-transitions.md in which the last node of a service is not blacklisted.</summary>
public sealed class LastNodeTests
{
    private static readonly NodeHealthSettings OneFail = new() { BlackListAfterFails = 1, MaxEjectSharePermille = 1000 };

    [Fact]
    public void Down_LimitReachedByTheLastNode_IsDownAndReturns()
    {
        Cluster cluster = Cluster.Bootstrapped(OneFail).WithRoutable(1);

        cluster.Flap("node-1");
        cluster.Flap("node-1");

        cluster.Node("node-1").Should().Match<NodeRecord>(n => n.Phase == NodePhase.Routable && n.Fails == 2);
        cluster.State.Events.Last(e => e.Kind == EventKind.NodeDown).Cause
            .Should().Contain("not blacklisted, because service 'web' has no other node");
    }

    [Fact]
    public void Down_LimitReachedByAllInOneEntry_BlacklistsNone()
    {
        Cluster cluster = Cluster.Bootstrapped(OneFail).WithRoutable(4);

        cluster.Apply(new Batch([.. cluster.State.Nodes.Keys.Select(n => new NodeDown(n, cluster.Seen(n), DownReason.NotServing))]));

        cluster.State.Tally.Should().Match<NodeTally>(t => t.Down == 4 && t.Blacklisted == 0);
    }

    [Fact]
    public void Down_LimitReachedBefore_IsBlacklistedAsSoonAsOthersServe()
    {
        Cluster cluster = Cluster.Bootstrapped(OneFail).WithRoutable(1);
        cluster.Flap("node-1");
        cluster.Route("other", "10.9.9.9");

        cluster.Flap("node-1");

        cluster.Node("node-1").Phase.Should().Be(NodePhase.Blacklisted);
    }

    /// <summary>
    /// However the last node leaves: a node that was blacklisted while others served is down again, and keeps its failures.
    /// </summary>
    [Theory]
    [InlineData("timeout")]
    [InlineData("leaving")]
    [InlineData("address lost")]
    [InlineData("drain")]
    [InlineData("weight 0")]
    [InlineData("remove")]
    [InlineData("ban")]
    [InlineData("another address")]
    [InlineData("service checked bad")]
    [InlineData("other services")]
    public void BlacklistedForFails_LastOtherNodeGoes_IsDownAndReturns(string how)
    {
        Cluster cluster = Cluster.Bootstrapped(OneFail).WithRoutable(2);
        cluster.Down("node-1");
        cluster.Node("node-1").Phase.Should().Be(NodePhase.Blacklisted);
        cluster.Wait(5_001);
        LogIndex seen = cluster.Seen("node-2");

        cluster.Apply(how switch
        {
            "timeout" => new NodeDown("node-2", seen, DownReason.Timeout),
            "leaving" => new NodeDown("node-2", seen, DownReason.Leaving),
            "address lost" => new NodeDown("node-2", seen, DownReason.AddressLost),
            "drain" => new DrainNode("node-2", Force: true),
            "weight 0" => new SetNodeWeight("node-2", 0, Force: true),
            "remove" => new RemoveNode("node-2", Force: true),
            "ban" => new BanNode("node-2", null, "", Force: true),
            "another address" => new NodeRegister("node-2", seen, Cluster.At("10.8.8.8"), Serving: true),
            "service checked bad" => new NodeServiceHealth("node-2", seen, ["web"]),
            _ => new NodeRegister("node-2", seen, Cluster.At("10.0.0.3", services: "dns"), Serving: true),
        }).IsOk.Should().BeTrue();

        cluster.Node("node-1").Should().Match<NodeRecord>(
            n => n.Phase == NodePhase.Down && n.DownReason == DownReason.Timeout && n.Fails == 1);
        cluster.State.Blacklist.Keys.Should().Equal(how == "ban" ? ["node-2"] : []);
        cluster.State.Events.Last(e => e.Kind == EventKind.NodeBlacklistEnded).Cause
            .Should().Be("early, because service 'web' has no other node");
        cluster.Apply(new NodeReturned("node-1", cluster.Seen("node-1"))).IsOk.Should().BeTrue();
    }

    [Fact]
    public void BlacklistedForFails_AllOthersAreSuspect_IsDown()
    {
        Cluster cluster = Cluster.Bootstrapped(new NodeHealthSettings { BlackListAfterFails = 1 }).WithRoutable(4);
        cluster.Down("node-1");
        cluster.Down("node-2");
        cluster.Down("node-3");
        cluster.State.Tally.Should().Match<NodeTally>(t => t.Blacklisted == 2 && t.Suspect == 1);

        cluster.Down("node-4");

        cluster.State.Tally.Should().Match<NodeTally>(t => t.Down == 2 && t.Suspect == 2);
    }

    [Fact]
    public void Ban_LastOtherNodeGoes_Stays()
    {
        Cluster cluster = Cluster.Bootstrapped(OneFail).WithRoutable(2);
        cluster.Apply(new BanNode("node-1", null, "broken disk", Force: false));

        cluster.Down("node-2");

        cluster.Node("node-1").Phase.Should().Be(NodePhase.Blacklisted);
        cluster.Node("node-2").Phase.Should().Be(NodePhase.Down, "it is the last one that may serve");
    }

    [Fact]
    public void BlacklistedForFails_ServiceOfOthersHasNoNode_Stays()
    {
        Cluster cluster = Cluster.Bootstrapped(OneFail, Cluster.Service("dns", 53), Cluster.Service("web", 80));
        cluster.Route("d1", "10.0.0.1", services: "dns");
        cluster.Route("w1", "10.0.0.2", services: "web");
        cluster.Route("w2", "10.0.0.3", services: "web");
        cluster.Down("w1");

        cluster.Down("d1");

        cluster.Node("d1").Phase.Should().Be(NodePhase.Down);
        cluster.Node("w1").Phase.Should().Be(NodePhase.Blacklisted, "w2 serves web, and w1 cannot serve dns");
    }

    [Fact]
    public void BlacklistedForFails_ServesTheDesertedServiceAgain_IsDown()
    {
        Cluster cluster = Cluster.Bootstrapped(OneFail, Cluster.Service("dns", 53), Cluster.Service("web", 80));
        cluster.Route("both", "10.0.0.1");
        cluster.Route("w1", "10.0.0.2", services: "web");
        cluster.Apply(new NodeServiceHealth("both", cluster.Seen("both"), ["dns"]));
        cluster.Down("both");
        cluster.Node("both").Phase.Should().Be(NodePhase.Blacklisted, "it does not serve dns either");

        cluster.Apply(new NodeServiceHealth("both", cluster.Seen("both"), []));

        cluster.Node("both").Phase.Should().Be(NodePhase.Down);
    }

    [Fact]
    public void BlacklistedForFails_Drained_StaysUntilItMayServe()
    {
        Cluster cluster = Cluster.Bootstrapped(OneFail).WithRoutable(2);
        cluster.Down("node-1");
        cluster.Apply(new DrainNode("node-1", Force: false));
        cluster.Down("node-2");
        cluster.Node("node-1").Phase.Should().Be(NodePhase.Blacklisted);

        cluster.Apply(new UndrainNode("node-1"));

        cluster.Node("node-1").Phase.Should().Be(NodePhase.Down);
    }

    [Fact]
    public void RaiseStateVersion_ServiceIsDesertedByThen_EndsAutomaticBlacklistings()
    {
        Cluster cluster = Cluster.BootstrappedAt(3, OneFail).WithRoutable(3);
        cluster.Apply(new BanNode("node-3", null, "", Force: false));
        cluster.Down("node-1");
        cluster.Down("node-2");
        cluster.State.Tally.Blacklisted.Should().Be(3, "replicas of the last release go by the former rule");

        cluster.Apply(new RaiseStateVersion(4)).IsOk.Should().BeTrue();

        cluster.State.Tally.Should().Match<NodeTally>(t => t.Down == 2 && t.Blacklisted == 1);
    }

    [Fact]
    public void Down_BesideAHealthyNodeAndABypassedSuspect_IsBlacklisted()
    {
        Cluster cluster = Cluster.Bootstrapped(OneFail with { MaxEjectSharePermille = 100 }).WithRoutable(3);
        cluster.Apply(new SetBypass("node-1", "web", IsBypassed: true)).IsOk.Should().BeTrue();
        cluster.Down("node-1");
        cluster.Node("node-1").IsSuspect.Should().BeTrue();

        cluster.Wait(cluster.State.NodeHealth.ChecksTimeoutMs + 1).Down("node-3");

        cluster.Node("node-3").Phase.Should().Be(NodePhase.Blacklisted);
    }
}
