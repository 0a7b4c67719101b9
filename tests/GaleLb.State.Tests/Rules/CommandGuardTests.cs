using System.Net;
using GaleLb.State.Commands;
using GaleLb.State.Nodes;
using GaleLb.State.Settings;

namespace GaleLb.State.Tests.Rules;

/// <summary>The static nodes n1, n2, … serve "web".</summary>
public sealed class CommandGuardTests
{
    [Theory]
    [InlineData("drain")]
    [InlineData("remove")]
    [InlineData("ban")]
    [InlineData("weight")]
    [InlineData("move")]
    public void Apply_OnlySuspectsWouldRemain_IsRefusedUnlessForced(string request)
    {
        Cluster cluster = WithSuspect(version: 10, nodes: 3);

        CommandAnswer refusal = cluster.Apply(Request(request, "n3", force: false));

        (refusal.Outcome, refusal.Field).Should().Be((CommandOutcome.Conflict, "force"));
        refusal.Message.Should().StartWith("suspect nodes do not count, so ").And.Contain("'web'");
        cluster.Shares("web").Keys.Should().Equal("n2", "n3");
        cluster.Apply(Request(request, "n3", force: true)).IsOk.Should().BeTrue();
        cluster.Shares("web").Keys.Should().Equal("n2");
    }

    [Theory]
    [InlineData(9, 3, 0, "drain", "n3", true)]
    [InlineData(10, 3, 0, "drain", "n2", true)]
    [InlineData(10, 3, 0, "move", "n2", true)]
    [InlineData(10, 4, 1, "drain", "n3", true)]
    [InlineData(10, 4, 1, "move", "n3", true)]
    [InlineData(10, 4, 2, "drain", "n3", false)]
    [InlineData(10, 4, 2, "move", "n3", false)]
    [InlineData(10, 4, 2, "drain", "n2", true)]
    public void Apply_BesideASuspect_CountsTheHealthyNodes(uint version, int nodes, int minRoutable, string request, string node, bool isOk)
    {
        Cluster cluster = WithSuspect(version, nodes, minRoutable);

        cluster.Apply(Request(request, node, force: false)).IsOk.Should().Be(isOk);
    }

    [Theory]
    [InlineData("10.0.0.99", 0, 100, false)]
    [InlineData("10.0.0.1", 0, 0, false)]
    [InlineData("10.0.0.1", 0, 50, true)]
    [InlineData("10.0.0.1", 9000, 100, true)]
    public void Define_LastNodeOfAService_MustStayInItsRing(string address, ushort port, ushort weight, bool isOk)
    {
        Cluster cluster = WithNodes(version: 10, nodes: 1);

        CommandAnswer answer = cluster.Apply(new DefineNode(new("n1", IPAddress.Parse(address), port, weight, [])) { IsGuarded = true });

        answer.IsOk.Should().Be(isOk);
        cluster.Shares("web").Keys.Should().Equal("n1");
    }

    [Fact]
    public void Drain_AllNodesAreSuspect_IsRefused()
    {
        Cluster cluster = WithSuspect(version: 10, nodes: 3);
        cluster.Down("n3");

        cluster.Apply(new DrainNode("n3", Force: false)).Outcome.Should().Be(CommandOutcome.Conflict, "it may be the only one that works");
    }

    [Fact]
    public void Define_RepeatedAfterTheVersionHasRisen_GetsTheFirstAnswer()
    {
        Cluster cluster = WithNodes(version: 9, nodes: 1);
        CommandEnvelope guarded = new(Request("move", "n1", force: false)) { IdempotencyKey = "key" };
        cluster.Apply(guarded).Message.Should().Contain("no command is of kind 39");
        CommandAnswer first = cluster.Apply(guarded with { Command = Request("move", "n1", force: true) });

        cluster.Apply(new RaiseStateVersion(10));

        cluster.Apply(guarded).Index.Should().Be(first.Index);
    }

    [Theory]
    [InlineData("10.0.0.", "fd00::2", "idle backups", null)]
    [InlineData("10.0.0.", "fd00::2", "backups in use", "IPv6")]
    [InlineData("fd00::", "10.0.0.2", "backups in use", "IPv4")]
    [InlineData("10.0.0.", "fd00::2", "all ask for a drain", "IPv6")]
    public void Drain_OnlyNodeWithASecondAddress_IsRefusedWhileItGetsClients(string network, string second, string use, string? lost)
    {
        Cluster cluster = Cluster.Bootstrapped();
        cluster.Apply(new ReplaceService(Cluster.Web with { BackupNodes = use == "all ask for a drain" ? [] : ["n2", "n3"] }));
        foreach (int n in Enumerable.Range(use == "idle backups" ? 1 : 2, use == "idle backups" ? 3 : 2))
        {
            NodeRecord node = cluster.Route($"n{n}", $"{network}{n}");
            if (use == "all ask for a drain")
                cluster.Apply(new NodeDrainRequests(node.Name, node.LastChange, ["web"], ["web"])).IsOk.Should().BeTrue();
        }

        cluster.Apply(new NodeSecondAddress("n2", cluster.Seen("n2"), IPAddress.Parse(second), [])).IsOk.Should().BeTrue();

        cluster.Apply(new DrainNode("n2", Force: false)).Message
            .Should().MatchRegex(lost is null ? "^$" : $"last node for {lost} clients");
    }

    [Theory]
    [InlineData("node-1", true)]
    [InlineData("other", false)]
    public void Replace_Guarded_KeepsANodeInTheService(string listed, bool isOk)
    {
        Cluster cluster = Cluster.Bootstrapped().WithRoutable(2);

        cluster.Apply(new ReplaceService(Cluster.Web with { Nodes = new([new(listed)]) }) { IsGuarded = true }).IsOk.Should().Be(isOk);

        cluster.Shares("web").Should().HaveCount(isOk ? 1 : 2);
    }

    private static Command Request(string request, string node, bool force) => request switch
    {
        "drain" => new DrainNode(node, force),
        "remove" => new RemoveNode(node, force),
        "ban" => new BanNode(node, null, "", force),
        "weight" => new SetNodeWeight(node, 0, force),
        _ => new DefineNode(new(node, IPAddress.Parse("10.0.0.99"), 0, 100, [])) { IsGuarded = !force },
    };

    /// <summary>Returns a cluster in which n1 is down, and n2 is suspect.</summary>
    private static Cluster WithSuspect(uint version, int nodes, int minRoutable = 0)
    {
        Cluster cluster = WithNodes(version, nodes, new NodeHealthSettings { MaxEjectSharePermille = 100, MinRoutable = minRoutable });
        cluster.Down("n1");
        cluster.Down("n2");
        cluster.Node("n2").IsSuspect.Should().BeTrue();
        return cluster;
    }

    private static Cluster WithNodes(uint version, int nodes, NodeHealthSettings? health = null)
    {
        Cluster cluster = Cluster.BootstrappedAt(version, health);
        for (int i = 1; i <= nodes; i++)
        {
            cluster.Apply(new DefineNode(new NodeDefinition($"n{i}", IPAddress.Parse($"10.0.0.{i}"), 0, 100, [])));
            cluster.Apply(new NodeRoutable($"n{i}", cluster.Seen($"n{i}"))).IsOk.Should().BeTrue();
        }

        return cluster;
    }
}
