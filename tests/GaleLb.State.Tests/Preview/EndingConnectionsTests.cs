using System.Net;
using GaleLb.Decisions.Preview;
using GaleLb.State.Blocks;
using GaleLb.State.Commands;
using GaleLb.State.Forwarding;
using GaleLb.State.Scheduling;
using GaleLb.State.Services;
using GaleLb.State.Tests.Settings;
using static GaleLb.State.Tests.Settings.EditedCluster;

namespace GaleLb.State.Tests.Preview;

/// <summary>What dry runs announce. The client of L4 connections is 198.51.100.1; those of L2 are unknown.</summary>
public sealed class EndingConnectionsTests
{
    private static readonly ServiceDefinition Direct = Web with { Forwarding = ForwardingMode.L2 };
    private static readonly string[] All = ["web a", "web b", "web c"];

    [Theory]
    [InlineData(ForwardingMode.L4, "198.51.100.0/24", true)]
    [InlineData(ForwardingMode.L4, "203.0.113.0/24", false)]
    [InlineData(ForwardingMode.L2, "203.0.113.0/24", true)]
    public void Block_OfClients_EndsWhatMayBeTheirs(ForwardingMode mode, string network, bool ends)
    {
        EditedCluster edited = new([Web with { Forwarding = mode }]);

        edited.Do(new BlockClients(Prefix(network), DurationMs: null, Reason: ""));

        edited.Ending().Should().Equal(ends ? All : []);
    }

    [Theory]
    [InlineData(ForwardingMode.L4, "198.51.100.0/25", false)]
    [InlineData(ForwardingMode.L4, "198.51.100.128/25", true)]
    [InlineData(ForwardingMode.L2, "198.51.0.0/16", false)]
    [InlineData(ForwardingMode.L2, null, false)]
    [InlineData(ForwardingMode.L2, "198.51.100.0/25", true)]
    [InlineData(ForwardingMode.L2, "203.0.0.0/16", true)]
    public void Allow_Changes_EndsWhatItMayExclude(ForwardingMode mode, string? network, bool ends)
    {
        ServiceDefinition service = Web with { Forwarding = mode, Allow = [Prefix("198.51.100.0/24")] };
        EditedCluster edited = new([service]);

        edited.Do(new ReplaceService(service with { Allow = network is null ? [] : [Prefix(network)] }));

        edited.Ending().Should().Equal(ends ? All : []);
    }

    [Fact]
    public void FindDirect_AnotherHashSeed_EndsAll()
    {
        ClusterState state = new EditedCluster([Direct]).State;

        new EndingConnections(state, state with { HashSeed = 7 }).FindDirect(new HashSet<string>()).Should().HaveCount(All.Length);
    }

    [Theory]
    [InlineData(Scheduler.Maglev, "b", "a b")]
    [InlineData(Scheduler.First, "b", "a")]
    public void FindDirect_UnlistedNodeHasConnections_CountsIfTheyCanBeOfThisService(Scheduler scheduler, string inUse, string nodes)
    {
        ServiceDefinition service = Direct with { Nodes = List("a"), Scheduler = scheduler };
        EditedCluster edited = new([service]);
        if (scheduler == Scheduler.First)
            edited.Cluster.Pass("web");

        edited.Do(new ReplaceService(service with { Forwarding = ForwardingMode.L3 }));

        new EndingConnections(edited.Before, edited.State).FindDirect(new HashSet<string> { inUse }).Select(pair => pair.Node)
            .Should().Equal(nodes.Split(' '));
    }

    [Fact]
    public void Notes_WriterGetsAnotherPort_SayThatConnectionsStay()
    {
        EditedCluster edited = new([Db]);
        edited.Cluster.Pass("db");

        edited.Edit([A with { Port = 82 }, B, C]);

        edited.Ending().Should().BeEmpty();
        edited.Notes.Should().Equal("service db: open connections stay at the writer's former port; galectl disconnect ends them");
    }

    [Fact]
    public void Notes_AnycastAddress_NameOnlyTheLossOfItsLastNode()
    {
        EditedCluster edited = new([Web with { WithdrawAfterMs = 10_000, Nodes = List("a", "b") }]);

        Drain("a").Should().BeEmpty();
        Drain("b").Should().ContainSingle().Which.Should().StartWith("192.0.2.1 loses its last node");
        Drain("c").Should().BeEmpty();

        IEnumerable<string> Drain(string node)
        {
            edited.Do(new DrainNode(node, Force: true));
            return edited.Notes;
        }
    }

    private static ClientPrefix Prefix(string text)
    {
        IPNetwork network = IPNetwork.Parse(text);
        return new(network.BaseAddress, (byte)network.PrefixLength);
    }
}
