using GaleLb.Api;
using GaleLb.Kube.Model;
using GaleLb.Kube.Planning;
using static GaleLb.Kube.Tests.Planning.TestCluster;

namespace GaleLb.Kube.Tests.Planning;

public sealed class NodeHealthPlanTests
{
    private readonly TestCluster _cluster = new();

    [Theory]
    [InlineData("Cluster", "TCP", "30080 True, 30053 True, 30053 True")]
    [InlineData("Local", "TCP", "30080 False, 30053 False, 30053 False")]
    [InlineData("Cluster", "SCTP", "5m True")]
    public void Plan_Checks_FallBackToATcpNodePortOrATime(string policy, string protocol, string expected)
    {
        _cluster.Add("web", spec => (spec.ExternalTrafficPolicy, spec.HealthCheckNodePort, spec.Ports) =
            (policy, 32000, [Port(80, protocol), Port(53, protocol), Port(53, "UDP")]));

        ServicePlan plan = _cluster.Plan("web");

        string.Join(", ", plan.Services.Select(s => $"{s.Check!.FallbackPort}{s.Check.RefusalGrace} {s.Check.PortOptional}"))
            .Should().Be(expected);
    }

    [Theory]
    [InlineData("Cluster", "w1", "* | w1")]
    [InlineData("Cluster", "w1 w2 w3 w4", "* | ")]
    [InlineData("Local", "w1", "w2 | w1")]
    [InlineData("Local", "w1 w2", "w1 w2 | ")]
    public void Plan_BrokenPodNetwork_MakesABackupNodeWhileOthersCanServe(string policy, string broken, string expected)
    {
        _cluster.Add("web", spec => spec.ExternalTrafficPolicy = policy, "forwarding=l4");
        _cluster.SetPods("web", "w1", "w2");
        _cluster.Node("w2").Status.Conditions = [new("NetworkUnavailable", "False"), new("Ready", "True"), null];
        foreach (string node in broken.Split(' '))
            _cluster.Node(node).Status.Conditions = [new("NetworkUnavailable", "True")];

        NodesAndBackups().Should().Be(expected);
    }

    [Theory]
    [InlineData("Cluster", "w1", "w2", null, true, "* | w1 w2")]
    [InlineData("Cluster", "w1", "w2", true, false, "* | w1")]
    [InlineData("Cluster", "w1", "w1 w2 w3 w4", null, false, "* | w1")]
    [InlineData("Cluster", "w3 w4", "w1 w2", null, false, "* | w3 w4")]
    [InlineData("Cluster", "w1 w2 w3 w4", "w1 w2 w3 w4", null, false, "* | ")]
    [InlineData("Local", "w1", "w2", null, false, "w1 | w2")]
    [InlineData("Local", "w1", "w2", null, true, "w1 w2 | ")]
    [InlineData("Local", "w1", "w1 w2", null, false, "w1 w2 | ")]
    public void Plan_CordonedAndLabelledNodes_AreTheLastResort(
        string policy, string cordoned, string labelled, bool? ignores, bool localIgnores, string expected)
    {
        _cluster.Options = _cluster.Options with { IgnoreExcludeLabel = ignores, LocalIgnoresExcludeLabel = localIgnores };
        _cluster.Add("web", spec => spec.ExternalTrafficPolicy = policy, "forwarding=l4");
        _cluster.SetPods("web", "w1", "w2");
        Array.ForEach(cordoned.Split(' '), node => _cluster.Node(node).Spec.Unschedulable = true);
        Array.ForEach(labelled.Split(' '), node => Label(_cluster.Node(node)));

        NodesAndBackups().Should().Be(expected);
    }

    [Theory]
    [InlineData("Cluster", "far", true)]
    [InlineData("Local", "far w1", true)]
    [InlineData("Local", "far", false)]
    public void Plan_LabelledNodeOnAnotherSegment_EndsL2OnlyWithoutAnotherNode(string policy, string pods, bool hasL2)
    {
        Label(_cluster.AddNode("far", "10.7.0.1"));
        _cluster.Add("web", spec => spec.ExternalTrafficPolicy = policy, "forwarding=l2");
        _cluster.SetPods("web", pods.Split(' '));

        _cluster.Plan("web").WantsVip.Should().Be(hasL2);
    }

    [Fact]
    public void Plan_MoreBrokenNodesThanBackupNodes_GivesWeightOnlyToTheOthers()
    {
        _cluster.Add("web");
        for (int i = 10; i < 80; i++)
            _cluster.AddNode($"b{i}", $"10.0.0.{i}").Status.Conditions = [new("NetworkUnavailable", "True")];

        ServiceRequest service = _cluster.Plan("web").Services.Single();

        (service.Nodes!.Count(node => node.Weight > 0), service.BackupNodes!.Count).Should().Be((4, 64));
    }

    [Theory]
    [InlineData("Cluster", "Unknown", "w1", "* | w1")]
    [InlineData("Cluster", "Unknown", "w1 w2", "* | ")]
    [InlineData("Cluster", "Unknown", "w1 w2 w3 w4", "* | ")]
    [InlineData("Cluster", "False", "w1", "* | ")]
    [InlineData("Local", "Unknown", "w1", "w1 w2 w3 | ")]
    public void Plan_NodesAreNotReady_OnlyASilentMinorityIsTheLastResort(string policy, string ready, string nodes, string expected)
    {
        _cluster.Add("web", spec => spec.ExternalTrafficPolicy = policy, "forwarding=l4");
        _cluster.SetPods("web", "w1", "w2", "w3");
        Array.ForEach(nodes.Split(' '), node => _cluster.Node(node).Status.Conditions = [new("Ready", ready)]);

        NodesAndBackups().Should().Be(expected);
    }

    [Theory]
    [InlineData("w1 w2", "w5", "* | w1 w2 w5")]
    [InlineData("w1 w2", "w4 w5", "* | w4 w5")]
    [InlineData("w1", "w2 w3 w4 w5", "* | w2 w3 w4 w5")]
    public void Plan_SilentAndLabelledNodes_KeepsHalfOfThoseInUse(string silent, string labelled, string expected)
    {
        _cluster.AddNode("w5", "10.0.0.5");
        _cluster.Add("web");
        Array.ForEach(silent.Split(' '), node => _cluster.Node(node).Status.Conditions = [NodeCondition.Silent]);
        Array.ForEach(labelled.Split(' '), node => Label(_cluster.Node(node)));

        NodesAndBackups().Should().Be(expected);
    }

    [Fact]
    public void Report_TooManyNodes_PrefersTheSilentOnes()
    {
        _cluster.Node("w1").Status.Conditions = [NodeCondition.Silent];
        _cluster.AddNode("a", "10.0.0.5");
        for (int i = 1; i <= ControllerRequest.NodesMax; i++)
            _cluster.AddNode($"c{i}", $"10.0.1.{i}").Spec.Unschedulable = true;

        Dictionary<string, string> report = Workers.Report(_cluster.Snapshot.Nodes.Values, new GroupNames("prod"));

        report.Keys.Should().HaveCount(ControllerRequest.NodesMax).And.NotContain("prod.ipv4.a");
        (report["prod.ipv4.w1"], report["prod.ipv6.w1"], report["prod.ipv4.c1"]).Should().Be(("silent", "silent", "cordoned"));
    }

    private static void Label(KubeNode node) => node.Metadata.Labels = new Dictionary<string, string> { [KnownKeys.ExcludeNode] = "" };

    private string NodesAndBackups()
    {
        ServiceRequest service = _cluster.Plan("web").Services.Single();
        return $"{string.Join(' ', service.Nodes!.Select(node => node.Name))} | {string.Join(' ', service.BackupNodes!)}"
            .Replace("prod.ipv4.", "");
    }
}
