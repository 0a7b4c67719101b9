using GaleLb.Api;
using GaleLb.Kube.Model;
using GaleLb.Kube.Planning;
using GaleLb.State;

namespace GaleLb.Kube.Tests.Planning;

public sealed class NodePlanTests
{
    private readonly TestCluster _cluster = new();

    [Theory]
    [InlineData("w1,w1,w1,w2", "w1=3 w2=1", "")]
    [InlineData("w1,w1 terminating,w2 terminating,w3 starting", "w1=1", "w2")]
    [InlineData("w1 terminating,w2 starting", "(none)=", "w1")]
    [InlineData("w4,gone", "w4=1", "")]
    public void Plan_PolicyLocal_WeighsNodesByTheirReadyPods(string pods, string listed, string backups)
    {
        AddLocal("web");
        _cluster.SetPods("web", pods.Split(','));

        ServicePlan plan = _cluster.Plan("web");

        Listed(plan).Should().Be(listed);
        string.Join(' ', plan.Services[0].BackupNodes!).Replace("prod.ipv4.", "").Should().Be(backups);
        plan.Services[0].Check!.Port.Should().Be(31000);
        plan.Verdict.Reason.Should().Be(Reason.Served);
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void Plan_NoPodServes_ListsNoNode(bool isLocal)
    {
        AddLocal("web").Spec.ExternalTrafficPolicy = isLocal ? "Local" : "Cluster";
        _cluster.SetPods("web", "w1 starting");

        ServicePlan plan = _cluster.Plan("web");

        Listed(plan).Should().Be("(none)=");
        plan.Verdict.Reason.Should().Be(Reason.NoPods);
        plan.Ingress.Should().ContainSingle();
    }

    [Fact]
    public void Plan_SlicesAsTheApiServerHasThem_CountEachPodOfThePortOnce()
    {
        AddLocal("web");
        const string pod = """{"addresses": ["10.1.0.1"], "nodeName": "w2", "conditions": {}}""";
        const string head = """ "addressType": "IPv4", "ports": [{"name": "TCP-80"}] """;
        _cluster.SetSlice("web", $$"""{{{head}}, "endpoints": [{{pod}}]}""");
        _cluster.SetSlice("web", $$"""{{{head}}, "endpoints": [{{pod}}, {"addresses": ["10.1.0.2"], "nodeName": "w3"}]}""", "moving");
        _cluster.SetSlice("web", """{"addressType": "IPv4", "ports": null, "endpoints": null}""", "empty");
        _cluster.SetSlice(
            "web", """{"addressType": "IPv4", "ports": [{"name": "x"}], "endpoints": [{"addresses": ["10.1.0.3"], "nodeName": "w4"}]}""", "x");

        Listed(_cluster.Plan("web")).Should().Be("w2=1 w3=1");
    }

    [Fact]
    public void Plan_EndpointOutsideOfTheCluster_IsServedThroughAllNodes()
    {
        _cluster.Add("db").Spec.Ports[0].Name = "";
        _cluster.SetSlice("db", """{"addressType": "IPv4", "ports": [{"port": 80}], "endpoints": [{"addresses": ["192.0.2.1"]}]}""");

        Listed(_cluster.Plan("db")).Should().Be("*=");
    }

    [Fact]
    public void Plan_DualStack_IsOneServiceWithNodesOfBothFamilies()
    {
        _cluster.Add("web", spec => spec.IpFamilies = ["IPv6", "IPv4"]);

        ServiceRequest service = _cluster.Plan("web").Services.Single();

        service.Addresses.Should().Equal("2001:db8::1", "203.0.113.2");
        service.Nodes!.Select(node => node.Name).Should().Equal("prod.ipv6.*", "prod.ipv4.*");
    }

    [Theory]
    [InlineData("", false, 0)]
    [InlineData("true", false, 0)]
    [InlineData("false", false, null)]
    [InlineData("", true, null)]
    public void Plan_ExcludingLabel_DrainsTheNode(string value, bool isIgnored, int? weight)
    {
        _cluster.Options = _cluster.Options with { IgnoreExcludeLabel = isIgnored };
        Label("w1", value);

        _cluster.Plan().Group.Nodes!.Where(node => node.Name!.EndsWith(".w1")).Select(node => node.Weight).Should().Equal(weight, weight);
    }

    [Fact]
    public void Plan_NodesThatLeave_DrainButCordonedOnesStay()
    {
        _cluster.Node("w1").Spec.Taints = [new("ToBeDeletedByClusterAutoscaler")];
        _cluster.Node("w2").Metadata.DeletionTimestamp = DateTimeOffset.UnixEpoch;
        _cluster.Node("w3").Spec.Taints = [new("node.kubernetes.io/unschedulable"), new("node.kubernetes.io/not-ready")];

        _cluster.Plan().Group.Nodes!.Take(4).Select(node => node.Weight).Should().Equal(0, 0, null, null);
    }

    [Fact]
    public void Plan_LabelOnAllNodes_NamesTheSetting()
    {
        _cluster.Options = _cluster.Options with { IgnoreExcludeLabel = false };
        _cluster.Add("web");
        foreach (string node in (string[])["w1", "w2", "w3", "w4"])
            Label(node, "");

        Verdict verdict = _cluster.Plan("web").Verdict;

        verdict.Reason.Should().Be(Reason.NoNodes);
        verdict.Message.Should().Contain("ignore_exclude_label");
    }

    [Fact]
    public void Plan_TwoNodesWithOneAddress_DefinesTheNewerOne()
    {
        _cluster.AddNode("w1-again", "10.0.0.1");

        _cluster.Plan().Group.Nodes!.Single(node => node.Address == "10.0.0.1").Name.Should().Be("prod.ipv4.w1-again");
    }

    [Fact]
    public void Plan_NodeWithSeveralAddresses_UsesTheFirstInternalOne()
    {
        _cluster.Node("w1").Status.Addresses =
            [new("ExternalIP", "192.0.2.1"), new("InternalIP", "10.0.0.1"), new("InternalIP", "10.0.1.1")];
        _cluster.Node("w2").Status.Addresses = [new("ExternalIP", "192.0.2.2")];

        _cluster.Plan().Group.Nodes!.Take(2).Select(node => node.Address).Should().Equal("10.0.0.1", "192.0.2.2");
    }

    [Fact]
    public void Plan_RejectedNode_IsLeftOutAndExplained()
    {
        _cluster.AddNode("w1.example", "10.9.0.1");
        AddLocal("web");
        _cluster.SetPods("web", "w1.example");
        _cluster.Rejections = Rejections.None.With(
            _cluster.Plan().Group, [new() { Field = "nodes.prod.ipv4.w1.example.address", Detail = "it is not allowed" }]);

        _cluster.Plan().Group.Nodes!.Select(node => node.Name).Should().Contain("prod.ipv4.w1").And.NotContain("prod.ipv4.w1.example");
        _cluster.Plan("web").Verdict.Should().Be(new Verdict(
            Reason.NoNodes, "No node with a pod can get connections over ipv4. GaleLB refuses the node w1.example: it is not allowed."));
    }

    [Fact]
    public void Plan_LongestNamesOfKubernetes_AreValidAndDistinct()
    {
        _cluster.Options = _cluster.Options with { Group = new string('g', 63) };
        _cluster.AddNode(new string('n', 252) + "1", "10.0.0.11");
        _cluster.AddNode(new string('n', 252) + "2", "10.0.0.12");
        Service service = _cluster.Add("web");
        _cluster.Put(service with { Metadata = service.Metadata with { Name = new string('s', 63), Namespace = new string('n', 63) } });

        GroupRequest group = _cluster.Plan().Group;

        group.Nodes!.Select(node => node.Name!).Should().OnlyHaveUniqueItems().And.OnlyContain(name => NameRules.CheckNode(name) == null);
        group.Services!.Should().HaveCount(2).And.OnlyContain(one => NameRules.CheckService(one.Name!) == null);
    }

    [Fact]
    public void Plan_NoPathForTheCheck_OnlyConnects()
    {
        _cluster.Options = _cluster.Options with { NodeCheckPort = 10250, NodeCheckPath = "" };
        _cluster.Add("web");

        _cluster.Plan("web").Services.Single().Check.Should().Be(new CheckFields
        {
            Type = "tcp",
            Port = 10250,
            Interval = "1s",
            Rise = 1,
            FallbackPort = 30080,
            PortOptional = false,
        });
    }

    [Fact]
    public void Plan_PolicyClusterWithAHealthCheckPort_ChecksKubeProxy()
    {
        _cluster.Add("web", spec => spec.HealthCheckNodePort = 31000);

        _cluster.Plan("web").Services.Single().Check!.Port.Should().Be(10256);
    }

    [Theory]
    [InlineData("l2", "only-ipv4", "*with L2.")]
    [InlineData("l4", "only-ipv4", "No node with a pod can get connections over ipv6.")]
    [InlineData("l2", "gone", "No node with a pod can get connections over ipv4.")]
    public void Plan_NodesLackAFamily_AreEnoughOnlyForL2(string forwarding, string node, string message)
    {
        _cluster.AddNode("only-ipv4", "10.0.0.9");
        _cluster.Add(
            "web", spec => (spec.ExternalTrafficPolicy, spec.IpFamilies) = ("Local", ["IPv4", "IPv6"]), $"forwarding={forwarding}");
        _cluster.SetPods("web", node);

        _cluster.Plan("web").Verdict.Message.Should().Match(message);
    }

    [Fact]
    public void Plan_NoNodeAndAnIgnoredLabel_DoesNotBlameTheLabel()
    {
        _cluster.Options = _cluster.Options with { IgnoreExcludeLabel = true };
        Label("w1", "");
        AddLocal("web");
        _cluster.SetPods("web", "gone");

        _cluster.Plan("web").Verdict.Message.Should().Be("No node with a pod can get connections over ipv4.");
    }

    private static string Listed(ServicePlan plan) =>
        string.Join(' ', plan.Services.Single().Nodes!.Select(node => $"{node.Name}={node.Weight}")).Replace("prod.ipv4.", "");

    private Service AddLocal(string name) =>
        _cluster.Add(name, spec => (spec.ExternalTrafficPolicy, spec.HealthCheckNodePort) = ("Local", 31000), "forwarding=l4");

    private void Label(string node, string value) =>
        _cluster.Node(node).Metadata.Labels = new Dictionary<string, string> { [KnownKeys.ExcludeNode] = value };
}
