using GaleLb.Api;
using GaleLb.Configuration.Options;
using GaleLb.Kube.Model;
using GaleLb.Kube.Planning;
using GaleLb.Kube.Tests.Reconciling;

namespace GaleLb.Kube.Tests.Planning;

/// <summary>The cluster has the node "far" on another segment.</summary>
public sealed class ForwardingChoiceTests : IDisposable
{
    private readonly ReconcilerFixture _test = new();

    public ForwardingChoiceTests() => Cluster.AddNode("far", "10.9.0.1");

    private TestCluster Cluster => _test.Cluster;
    private ServiceRequest Defined => _test.Balancer.Group.Services!.Single();
    private Condition Said => ServiceStatusPatch.FindCondition(Cluster["web"])!;

    public void Dispose() => _test.Dispose();

    [Theory]
    [InlineData(false, true)]
    [InlineData(true, true)]
    [InlineData(false, false)]
    [InlineData(true, false)]
    public async Task Round_PodVisitsADistantNode_KeepsL4UntilTheOwnerAsks(bool isAnnotated, bool hasNotes)
    {
        _test.Balancer.ShowsNotes = hasNotes;
        Cluster.Add("web", Local, isAnnotated ? ["forwarding=l2"] : []);
        (await WithPodsAsync("w1", "far starting")).Should().Be("l2 Served");
        (await WithPodsAsync("w1", "far")).Should().Be("l4 ServedWithL4");
        (await WithPodsAsync()).Should().Be("l4 NoPods");
        _test.Balancer.Passes = false;
        (await WithPodsAsync("w1")).Should().Be("l4 NoNodes");
        _test.Balancer.Passes = true;
        _test.Restart();
        (await WithPodsAsync("w1")).Should().Be("l4 ServedWithL4");
        Said.Message.Should().Match("The Service keeps L4*To ask for L2 again*");

        if (isAnnotated)
            (await AnnotateAsync("l4")).Should().Be("l4 Served");
        (await AnnotateAsync("l2")).Should().Be("l2 Served");
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task Round_AnnotationIsWrongForAWhile_KeepsL4(bool hasNotes)
    {
        _test.Balancer.ShowsNotes = hasNotes;
        Cluster.Add("web", Local, "forwarding=l2");
        await WithPodsAsync("far");

        (await AnnotateAsync("l3")).Should().Be("l4 InvalidAnnotation");
        (await AnnotateAsync("l2")).Should().Be("l4 ServedWithL4");
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task Round_FallbackHasNotReachedTheStatus_KeepsL4(bool hasNotes)
    {
        _test.Balancer.ShowsNotes = hasNotes;
        Cluster.Add("web", Local);
        await WithPodsAsync("w1");
        Service before = Cluster["web"];
        await WithPodsAsync("far");

        Cluster.Put(Cluster["web"] with { Status = before.Status });

        (await WithPodsAsync("w1")).Should().Be("l4 ServedWithL4");
    }

    [Theory]
    [InlineData("ServedWithL4")]
    [InlineData("NoNodes")]
    public async Task Round_FallbackOfAnEarlierRelease_KeepsL4(string reason)
    {
        await FallBackInAnEarlierReleaseAsync(reason);

        (await WithPodsAsync("w1")).Should().Be("l4 ServedWithL4");

        Said.Message.Should().Contain("To ask for L2 again");
        Defined.Note.Should().Be("l4=fallback");
    }

    [Fact]
    public async Task Round_PodLeavesTheDistantNode_NoLongerNamesThatNode()
    {
        Cluster.Add("web", Local);
        await WithPodsAsync("far");
        Said.Message.Should().Contain("10.9.0.1");

        await WithPodsAsync("w1");

        Said.Message.Should().Match("The Service keeps L4*").And.NotContain("10.9.0.1");
    }

    [Fact]
    public async Task Round_PolicyBecomesLocalWhileAnEarlierReleaseHasReportedAFault_ChangesToL2()
    {
        _test.Balancer.ShowsNotes = false;
        Cluster.Add("web");
        (await WithPodsAsync("w1 starting")).Should().Be("l4 NoPods");
        ServiceSpec spec = Cluster["web"].Spec with { };
        Local(spec);

        Cluster.Put(Cluster["web"] with { Spec = spec });

        (await WithPodsAsync("w1")).Should().Be("l2 Served");
    }

    [Theory]
    [InlineData("w1", "l2 Served")]
    [InlineData("w1 starting", "l2 NoPods")]
    public async Task Round_OwnerChangesThePolicyToLocal_ChangesToL2(string pod, string expected)
    {
        Cluster.Add("web");
        await WithPodsAsync(pod);
        ServiceSpec spec = Cluster["web"].Spec with { };
        Local(spec);

        Cluster.Put(Cluster["web"] with { Spec = spec });

        (await WithPodsAsync(pod)).Should().Be(expected);
    }

    [Fact]
    public async Task Round_PodOnADistantNodeWithoutNodePorts_KeepsTheOtherPodsInService()
    {
        Cluster.Add("web", Local).Spec.Ports[0].NodePort = 0;
        (await WithPodsAsync("w1")).Should().Be("l2 Served");

        (await WithPodsAsync("w1", "far")).Should().Be("l2 NoNodePorts");

        Defined.Nodes!.Select(node => node.Name).Should().Equal("prod.ipv4.w1");
    }

    [Theory]
    [InlineData(KubeForwarding.L4, "Local", 30080, "pool=public", false)]
    [InlineData(KubeForwarding.L4, "Local", 30080, "forwarding=l2", true)]
    [InlineData(KubeForwarding.L4, "Local", 0, "pool=public", true)]
    [InlineData(KubeForwarding.L2, "Cluster", 30080, "pool=public", true)]
    [InlineData(KubeForwarding.L2, "Cluster", 30080, "forwarding=l4", false)]
    [InlineData(KubeForwarding.L2, "Cluster", 30080, "proxy-protocol=true", false)]
    public void Plan_DefaultForwarding_YieldsToWhatTheServiceNeeds(
        KubeForwarding mode, string policy, int nodePort, string annotation, bool isL2)
    {
        TestCluster cluster = new();
        cluster.Options = cluster.Options with { Forwarding = mode };
        cluster.Add("web", spec => (spec.ExternalTrafficPolicy, spec.Ports[0].NodePort) = (policy, nodePort), annotation);

        (cluster.Plan("web").WantsVip, cluster.Plan("web").Verdict.Reason).Should().Be((isL2, Reason.Served));
    }

    [Fact]
    public async Task Round_ServiceThatKeepsL4LosesItsNodePorts_ReturnsToL2()
    {
        Cluster.Add("web", Local);
        await WithPodsAsync("far");

        Cluster.Put(Cluster["web"] with { Spec = Cluster["web"].Spec with { Ports = [TestCluster.Port(80) with { NodePort = 0 }] } });

        (await WithPodsAsync("w1")).Should().Be("l2 Served");
    }

    [Fact]
    public async Task Round_OwnerAsksForL2AfterAFallbackOfAnEarlierRelease_GetsIt()
    {
        await FallBackInAnEarlierReleaseAsync("NoNodes");

        (await AnnotateAsync("l2")).Should().Be("l2 Served");
    }

    [Fact]
    public async Task Round_WrongAnnotationAndNoNodePorts_ServesWithL2()
    {
        Cluster.Add("web", Local, "forwarding=l4");
        await WithPodsAsync("w1");
        Cluster["web"].Spec.Ports[0].NodePort = 0;

        (await AnnotateAsync("dsr")).Should().Be("l2 InvalidAnnotation");
    }

    [Theory]
    [InlineData("l2")]
    [InlineData("l4")]
    public void Plan_ApiServerDropsIpMode_ServesWithoutAnotherPatch(string forwarding)
    {
        Cluster.Add("web", Local, $"forwarding={forwarding}");
        Cluster.Publish("web", "203.0.113.9", mode: null!);

        ServicePlan plan = Cluster.Plan("web");

        plan.WithNodes.Single().Forwarding.Should().Be(forwarding);
        plan.Ingress.Should().Equal(Cluster["web"].Status.LoadBalancer.Ingress);
    }

    [Theory]
    [InlineData("fd00::/64")]
    [InlineData("fd99::/64")]
    public async Task Round_ServiceWithL2GainsAndLosesIPv6_KeepsL2AndItsNodesForIPv4(string segment)
    {
        _test.Balancer.Networks = ["10.0.0.0/24", segment];
        Cluster.Add("web", Local);
        await WithPodsAsync("w1");
        List<string> seen = [];

        foreach (string[] families in (string[][])[["IPv4", "IPv6"], ["IPv4"]])
        {
            Cluster.Put(Cluster["web"] with { Spec = Cluster["web"].Spec with { IpFamilies = families } });
            Cluster.SetPods("web", "w1");
            for (int round = 0; round < 30; round++)
            {
                await _test.RunAsync(0.1);
                seen.Add($"{Defined.Forwarding} {Defined.Nodes![0].Name} {Defined.Addresses!.Count} {Said.Reason}");
            }
        }

        seen.Where((state, i) => i == 0 || state != seen[i - 1]).Should()
            .Equal("l2 prod.ipv4.w1 1 Served", "l2 prod.ipv4.w1 2 Served", "l2 prod.ipv4.w1 1 Served");
    }

    [Fact]
    public async Task Round_ServiceWithL2GetsAnotherAddress_HasL4UntilKubeProxyKnowsIt()
    {
        Cluster.Add("web", Local);
        await WithPodsAsync("w1");
        List<string> writes = [];

        Cluster.Annotate("web", "addresses=203.0.113.77");
        for (int round = 0; round < 5; round++)
        {
            // Each claim gets the address that it asks for now.
            Cluster.Answers.Clear();
            writes.AddRange(await _test.RunAsync(1));
        }

        writes.Where(write => write.StartsWith("group", StringComparison.Ordinal))
            .Should().Equal("group prod.default.web.80-tcp l4 prod.ipv4.w1", "group prod.default.web.80-tcp l2 prod.ipv4.w1");
    }

    private static void Local(ServiceSpec spec) => (spec.ExternalTrafficPolicy, spec.HealthCheckNodePort) = ("Local", 32000);

    private async Task FallBackInAnEarlierReleaseAsync(string reason)
    {
        _test.Balancer.ShowsNotes = false;
        Cluster.Add("web", Local);
        await WithPodsAsync("far");
        (Said.Reason, Said.Message) = (reason, "an earlier text");
    }

    private Task<string> AnnotateAsync(string forwarding)
    {
        Dictionary<string, string> annotations = new() { ["galelb.io/forwarding"] = forwarding };
        Cluster.Put(Cluster["web"] with { Metadata = Cluster["web"].Metadata with { Annotations = annotations } });
        return WithPodsAsync("w1");
    }

    private async Task<string> WithPodsAsync(params string[] pods)
    {
        Cluster.SetPods("web", pods);
        await _test.RunAsync(8);
        (await _test.RunAsync(2)).Should().BeEmpty();
        return $"{Defined.Forwarding} {Said.Reason}";
    }
}
