using System.Collections.Immutable;
using GaleLb.State.Commands;
using GaleLb.State.Forwarding;
using GaleLb.State.Nodes;
using GaleLb.State.Services;
using GaleLb.State.Settings;
using GaleLb.State.Snapshots;
using GaleLb.State.Tests.Health;

namespace GaleLb.State.Tests.Services;

/// <summary>UDP flows leave a node that has left their service but still serves another one.</summary>
public sealed class DepartureTests
{
    private static readonly long Grace = new NodeHealthSettings().FlowGraceMs;
    private static readonly ServiceDefinition Dns =
        Cluster.Service("dns", 53, "203.0.113.1", "2001:db8::1") with { Protocol = Protocol.Udp };
    private static readonly ServiceDefinition Ntp = Cluster.Service("ntp", 123) with { Protocol = Protocol.Udp };

    [Theory]
    [InlineData("check fails")]
    [InlineData("not listed")]
    [InlineData("drained, and check fails")]
    public void Table_NodeHasLeftForFlowGrace_NamesEachAddressOfThatServiceAlone(string how)
    {
        Cluster cluster = Started();
        if (how.StartsWith("drained", StringComparison.Ordinal))
            cluster.Apply(new DrainNode("node-1", Force: false)).IsOk.Should().BeTrue();
        string address = cluster.Node("node-1").Place!.Address.ToString();
        cluster.Apply(how == "not listed"
            ? new NodeRegister("node-1", cluster.Seen("node-1"), Cluster.At(address, services: ["ntp", "web"]), Serving: true)
            : Fails(cluster, "dns", "web")).IsOk.Should().BeTrue();

        Departed(Expire(cluster.Wait(Grace - 1))).Should().BeEmpty();
        string digest = cluster.Table().Digest;

        Departed(Expire(cluster.Wait(1))).Should().Equal("dns", "dns");
        cluster.Table().Digest.Should().NotBe(digest);
    }

    [Fact]
    public void Table_NodeLeavesTwoServicesInTurn_EachHasItsWholeGrace()
    {
        Cluster cluster = Started();
        cluster.Apply(Fails(cluster, "dns"));
        cluster.Wait(Grace / 2).Apply(Fails(cluster, "dns", "ntp"));

        Departed(Expire(cluster.Wait(Grace / 2))).Should().Equal("dns", "dns");
        Departed(Expire(cluster.Wait(Grace / 2))).Should().Equal("dns", "dns", "ntp");
    }

    [Fact]
    public void Table_NodeServesAgain_KeepsItsFlowsAndGetsANewGraceNextTime()
    {
        Cluster cluster = Started();
        cluster.Apply(Fails(cluster, "dns"));
        Expire(cluster.Wait(Grace)).Apply(Fails(cluster));
        Departed(cluster).Should().BeEmpty();

        cluster.Apply(Fails(cluster, "dns"));

        Departed(Expire(cluster.Wait(Grace - 1))).Should().BeEmpty();
    }

    [Fact]
    public void Table_NodeAsksForADrainOfTheService_KeepsItsFlows()
    {
        Cluster cluster = Started();

        cluster.Apply(new NodeDrainRequests("node-1", cluster.Seen("node-1"), ["dns"], ["dns"])).IsOk.Should().BeTrue();

        Departed(Expire(cluster.Wait(Grace))).Should().BeEmpty();
    }

    [Fact]
    public void Apply_BeforeTheVersion_RecordsNoDeparture()
    {
        Cluster cluster = Started(StateVersions.Departures - 1);

        cluster.Apply(Fails(cluster, "dns")).IsOk.Should().BeTrue();

        cluster.Node("node-1").Departures.Should().BeEmpty();
    }

    [Fact]
    public void Snapshot_WithDeparturesBeforeAndAfterTheGrace_HasBoth()
    {
        Cluster cluster = Started();
        cluster.Apply(Fails(cluster, "dns"));
        Expire(cluster.Wait(Grace)).Apply(Fails(cluster, "dns", "ntp"));

        StateSnapshotCodec.Decode(StateSnapshotCodec.Encode(cluster.State)).Nodes["node-1"].Departures
            .Should().Equal(new ServiceDeparture("dns", null), new ServiceDeparture("ntp", cluster.Time));
    }

    [Fact]
    public void Decide_CheckOfOneServiceFails_ProposesTheExpiryOnce()
    {
        HealthSimulation simulation = new(health: null, Cluster.Web, Dns);
        simulation.AddRoutable(2);

        simulation["n1"].NotServing = ["dns"];
        simulation.Run(3.0 * Grace / 1000);

        simulation.Proposed.OfType<DeparturesExpired>().Should().Equal(new DeparturesExpired("n1"));
        simulation.Record("n1").Departures.Should().Equal(new ServiceDeparture("dns", null));
    }

    private static Cluster Started(uint version = ClusterState.StateVersionMax) =>
        Cluster.BootstrappedAt(version, health: null, Cluster.Web, Dns, Ntp).WithRoutable(2);

    private static NodeServiceHealth Fails(Cluster cluster, params ImmutableArray<string> services) =>
        new("node-1", cluster.Seen("node-1"), services);

    private static Cluster Expire(Cluster cluster)
    {
        cluster.Apply(new DeparturesExpired("node-1")).IsOk.Should().BeTrue();
        return cluster;
    }

    /// <summary>The service of each row that the table lists for the first node.</summary>
    private static IEnumerable<string> Departed(Cluster cluster)
    {
        ForwardingTable table = cluster.Table();
        return table.Nodes.Single(node => node.Name == "node-1").DepartedServices.Select(id => table.Services.Single(s => s.Id == id).Name)
            .Order(StringComparer.Ordinal);
    }
}
