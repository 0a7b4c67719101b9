using System.Net;
using GaleLb.State.Commands;
using GaleLb.State.Nodes;
using GaleLb.State.Services;
using GaleLb.State.Settings;

namespace GaleLb.State.Tests.Health;

public sealed class SecondAddressHealthTests
{
    private static readonly IPAddress Six = IPAddress.Parse("fd00::1");

    private readonly HealthSimulation _cluster = new HealthSimulation().AddRoutable(1);

    [Fact]
    public void Decide_SecondAddressComesFailsAndGoes_ChangesNoRing()
    {
        var services = _cluster.State.Services;

        Report("web", "unknown").SecondNotServing.Should().Equal("web");
        Report().SecondNotServing.Should().BeEmpty();
        _cluster["n1"].Second = null;

        _cluster.Run(2).Record("n1").SecondPlace.Should().BeNull();
        _cluster.State.Services.Should().BeSameAs(services);
        _cluster.Proposed.OfType<NodeSecondAddress>().Should().HaveCount(3);
    }

    [Fact]
    public void Decide_OneProcessForEachVersion_BothStayNodesWithOneAddress()
    {
        Report().SecondPlace.Should().NotBeNull();

        _cluster.Add("n1-six", $"{Six}").Second = new(IPAddress.Parse("10.0.0.1"), []);

        _cluster.Run(10).Ring("web").Should().Equal("n1", "n1-six");
        _cluster.State.Nodes.Values.Should().OnlyContain(node => node.SecondPlace == null);
        _cluster.Proposed.OfType<NodeSecondAddress>().Should().ContainSingle();
    }

    [Fact]
    public void Decide_ResultForAPortThatIsStillChanging_DoesNotCount()
    {
        Report();
        _cluster["n1"].ChecksIndex = _cluster.State.FindChecksIndex().Value;
        _cluster.Apply(new ReplaceService(Cluster.Web with { TargetPort = 9 }));

        Report("web").SecondNotServing.Should().BeEmpty();
    }

    [Theory]
    [InlineData("lb-3", "lb-1", false)]
    [InlineData("lb-3", "lb-1 lb-2", true)]
    [InlineData("witness", "witness", false)]
    [InlineData("witness", "lb-1", false)]
    [InlineData("witness", "lb-1 witness", true)]
    public void Combine_NewSecondAddressOfADefinedNode_NeedsAMajority(string third, string failing, bool isOut)
    {
        CheckedNodes nodes = new(ClusterState.StateVersionMax, 1) { Replicas = ["lb-1", "lb-2", third] };
        nodes.FindsAtSecond = (replica, _) => failing.Split(' ').Contains(replica) ? Finding.Refused : Finding.Passes;
        nodes.Simulation.Apply(new DefineNode(nodes.Simulation.Record("n1").Definition! with { SecondAddress = Six }));
        nodes.Simulation.Record("n1").SecondNotServing.Should().Equal("web");

        nodes.Run(5);

        nodes.Simulation.Record("n1").SecondNotServing.Contains("web").Should().Be(isOut);
        nodes.Simulation.Ring("web").Should().Equal("n1");
    }

    [Fact]
    public void Decide_ServiceReturnsAtBothAddresses_BeginsWithTheSecond()
    {
        HealthSimulation cluster = WithTwoServices();
        cluster["n1"].NotServing = ["web"];
        cluster.Run(2).Proposed.Clear();

        (cluster["n1"].NotServing, cluster["n1"].Second) = ([], new(Six, []));

        cluster.Run(2).ProposedFor("n1").Select(c => c.GetType()).Should().Equal(typeof(NodeSecondAddress), typeof(NodeServiceHealth));
    }

    [Fact]
    public void Decide_ServiceFailsWhileOnlyASecondAddressReturns_BeginsWithTheFailure()
    {
        HealthSimulation cluster = WithTwoServices();

        (cluster["n1"].NotServing, cluster["n1"].Second) = (["other"], new(Six, []));

        cluster.Run(2).ProposedFor("n1").Select(c => c.GetType()).Should().Equal(typeof(NodeServiceHealth), typeof(NodeSecondAddress));
    }

    [Theory]
    [InlineData("2001:db8::1", "n1", true)]
    [InlineData("192.0.2.1", "n1", false)]
    [InlineData("2001:db8::1", "n2", false)]
    public void Decide_FailureAtTheSecondAddress_CountsOnlyForServicesThatUseIt(string address, string listed, bool counts)
    {
        _cluster.Apply(new AddService(Cluster.Service("db", 5432, address) with { Nodes = new([new ListedNode(listed)]) }))
            .IsOk.Should().BeTrue();
        _cluster.Run(3);

        Report("db").SecondNotServing.Contains("db").Should().Be(counts);
    }

    /// <summary>"web" fails at the second address of n1, and one passed check is enough.</summary>
    private static HealthSimulation WithTwoServices()
    {
        HealthSimulation cluster = new(
            new NodeHealthSettings { ChecksBeforeRouting = 1 }, Cluster.Web, Cluster.Web with { Name = "other", Port = 81 });
        cluster.AddRoutable(3)["n1"].Second = new(Six, ["web"]);
        cluster.Run(2).Proposed.Clear();
        return cluster;
    }

    private NodeRecord Report(params string[] failing)
    {
        _cluster["n1"].Second = new(Six, NodeDescription.Canonical([.. failing]));
        return _cluster.Run(2).Record("n1");
    }
}
