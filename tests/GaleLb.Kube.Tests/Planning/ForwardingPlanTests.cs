using GaleLb.Api;
using GaleLb.Kube.Model;
using GaleLb.Kube.Planning;
using static GaleLb.Kube.Tests.Planning.TestCluster;

namespace GaleLb.Kube.Tests.Planning;

public sealed class ForwardingPlanTests
{
    private readonly TestCluster _cluster = new();

    [Fact]
    public void Plan_PlainService_ForwardsEachPortToItsNodePortOnAllNodes()
    {
        _cluster.Add("web", spec => spec.Ports = [Port(53), Port(53, "UDP")]);

        ServicePlan plan = _cluster.Plan("web");

        plan.Verdict.Reason.Should().Be(Reason.Served);
        plan.Ingress.Should().Equal(new Ingress("203.0.113.1", "Proxy"));
        plan.Services.Select(s => $"{s.Name} {s.Protocol} {s.Forwarding} {s.Port}>{s.TargetPort} {s.Nodes!.Single().Name} {s.FlowGrace}")
            .Should().Equal(
                "prod.default.web.53-tcp tcp l4 53>30053 prod.ipv4.* ", "prod.default.web.53-udp udp l4 53>30053 prod.ipv4.* 0s");
        plan.Services[0].Check.Should().Be(new CheckFields
        {
            Type = "http",
            Port = 10256,
            Path = "/healthz",
            DrainStatus = 503,
            Interval = "1s",
            Rise = 1,
            FallbackPort = 30053,
            PortOptional = true,
        });
        plan.NodePorts.Select(port => $"{port}").Should().Equal("10.0.0.1:30053", "10.0.0.2:30053", "10.0.0.3:30053", "10.0.0.4:30053");
    }

    [Theory]
    [InlineData("galelb.io/lb", "LoadBalancer", false, true)]
    [InlineData("other", "LoadBalancer", true, false)]
    [InlineData(null, "LoadBalancer", false, false)]
    [InlineData(null, "LoadBalancer", true, true)]
    [InlineData(null, "NodePort", true, false)]
    public void Plan_ClassAndType_DecideWhetherItIsServed(string? named, string type, bool withoutClass, bool isServed)
    {
        _cluster.Options = _cluster.Options with { WithoutClass = withoutClass };
        _cluster.Add("web", spec => (spec.LoadBalancerClass, spec.Type) = (named, type));

        _cluster.Plan().Group.Services.Should().HaveCount(isServed ? 1 : 0);
    }

    [Fact]
    public void Plan_ServiceThatIsBeingDeleted_HasNoServiceAndNoClaim()
    {
        _cluster.Add("web").Metadata.DeletionTimestamp = DateTimeOffset.UnixEpoch;

        _cluster.Plan().Group.Services.Should().BeEmpty();
        _cluster.Claims.Should().BeEmpty();
    }

    [Theory]
    [InlineData("local", "", "l2 five_tuple")]
    [InlineData("affinity", "", "l2 source")]
    [InlineData("no node ports", "", "l2 five_tuple")]
    [InlineData("", "forwarding= L2 ", "l2 five_tuple")]
    [InlineData("affinity", "forwarding=l4", "l4 source")]
    [InlineData("local", "proxy-protocol=true", "l4 five_tuple")]
    public void Plan_FieldsAndAnnotations_ChooseTheForwarding(string field, string annotation, string expected)
    {
        _cluster.Add("web", spec => Set(spec, field), annotation.Length > 0 ? [annotation] : []);
        _cluster.Publish("web", "203.0.113.9", "VIP");

        ServicePlan plan = _cluster.Plan("web");

        $"{plan.Services.Single().Forwarding} {plan.Services[0].Hash}".Should().Be(expected);
        plan.Ingress.Single().IpMode.Should().Be(expected.StartsWith("l2") ? "VIP" : "Proxy");
        (plan.Services[0].TargetPort is null).Should().Be(plan.WantsVip);
        plan.Verdict.Reason.Should().Be(Reason.Served);
    }

    [Fact]
    public void Plan_NewServiceWithL2_GetsNodesOnlyAfterKubeProxyHasItsAddress()
    {
        _cluster.Add("web", spec => Set(spec, "local"));
        string Nodes() => string.Join(' ', _cluster.Plan("web").Services.Single().Nodes!.Select(node => node.Name));

        Nodes().Should().Be("(none)");
        _cluster.Put(_cluster["web"] with { Status = new() { LoadBalancer = new() { Ingress = _cluster.Plan("web").Ingress } } });
        _cluster.Unsettled.Add(KeyOf("web"));
        Nodes().Should().Be("(none)");
        _cluster.Unsettled.Clear();
        Nodes().Should().Be("prod.ipv4.w1");
    }

    [Fact]
    public void Plan_ChangeToL2_KeepsL4UntilKubeProxyHasTheAddress()
    {
        _cluster.Add("web", spec => Set(spec, "local"));
        _cluster.Publish("web", "203.0.113.9");

        ServicePlan plan = _cluster.Plan("web");

        plan.Ingress.Should().Equal(new Ingress("203.0.113.9", "VIP"));
        plan.WithNodes.Single().Forwarding.Should().Be("l4");
        plan.Verdict.Message.Should().EndWith("with L4.");
    }

    [Fact]
    public void Plan_NodeOnAnotherSegment_UsesL4AndSaysWhatIsLost()
    {
        _cluster.AddNode("far", "10.9.0.1");
        _cluster.Add("web", spec => Set(spec, "affinity"));

        ServicePlan plan = _cluster.Plan("web");

        plan.Services.Single().Forwarding.Should().Be("l4");
        plan.Verdict.Should().Match<Verdict>(v => v.Reason == Reason.ServedWithL4 && v.IsReady && v.IsWarning);
        plan.Verdict.Message.Should().Match("*far (10.9.0.1)*addresses of clients*same pod.");
    }

    [Theory]
    [InlineData("forwarding=l4", false)]
    [InlineData("proxy-protocol=true", false)]
    [InlineData("forwarding=l2", true)]
    public void Plan_L4WithoutNodePorts_IsNotServed(string annotation, bool hasDistantNode)
    {
        if (hasDistantNode)
            _cluster.AddNode("far", "10.9.0.1");
        _cluster.Add("web", spec => Set(spec, "no node ports"), annotation);

        ServicePlan plan = _cluster.Plan("web");

        plan.Verdict.Reason.Should().Be(Reason.NoNodePorts);
        plan.Services.Should().BeEmpty();
        plan.Ingress.Should().BeEmpty();
    }

    [Fact]
    public void Plan_ProxyProtocol_IsOnlyForTcp()
    {
        _cluster.Add("web", spec => spec.Ports = [Port(443), Port(443, "UDP")], "proxy-protocol=true");

        _cluster.Plan("web").Services.Select(service => service.ProxyProtocol).Should().Equal(true, false);
    }

    [Theory]
    [InlineData("syn-cookies=false", false)]
    [InlineData("syn-cookies=true", true)]
    [InlineData("forwarding=l4", null)]
    public void Plan_SynCookies_IsOnlyForTcp(string annotation, bool? expected)
    {
        _cluster.Add("web", spec => spec.Ports = [Port(443), Port(443, "UDP")], annotation);

        _cluster.Plan("web").Services.Select(service => service.SynCookies).Should().Equal(expected, null);
    }

    [Fact]
    public void Plan_SynCookiesWithL2_LeavesOutTheKeyThatTheClusterWouldRefuse()
    {
        _cluster.Add("web", spec => Set(spec, "local"), "syn-cookies=true");

        _cluster.Plan("web").Services.Select(service => $"{service.Forwarding} {service.SynCookies}").Should().Equal("l2 ");
    }

    [Theory]
    [InlineData("syn-cookies=off")]
    [InlineData("syn-cokies=false")]
    public void Keeping_WrongSynCookies_HasThePresentValue(string annotation)
    {
        _cluster.Add("web", null, annotation);
        ServiceAnnotations wrong = new(_cluster.Snapshot.Services.Values.Single(), [System.Net.Sockets.AddressFamily.InterNetwork]);

        wrong.Keeping([new() { SynCookies = null }, new() { SynCookies = false }], new("", "", "", ""), hasNodePorts: true)
            .SynCookies.Should().BeFalse();
    }

    [Fact]
    public void Plan_Sctp_ServesTheOtherPortsAndSaysSo()
    {
        _cluster.Add("web", spec => spec.Ports = [Port(80), Port(9, "SCTP")]);
        _cluster.Add("only", spec => spec.Ports = [Port(9, "SCTP")]);

        _cluster.Plan().Group.Services!.Select(service => service.Name).Should().Equal("prod.default.web.80-tcp");
        _cluster.Plan().Services.Should().OnlyContain(
            p => p.Verdict.Reason == Reason.UnsupportedProtocol && p.Verdict.Message.Contains("9/SCTP"));
        _cluster.Claims.Should().ContainSingle();
    }

    [Theory]
    [InlineData(" 10.0.0.7/24 ,10.0.0.0/24", "10.0.0.0/24")]
    [InlineData("010.001.0.0/16", "10.1.0.0/16")]
    [InlineData("::ffff:192.0.2.9/120,2001:DB8::1/33", "192.0.2.0/24,2001:db8::/33")]
    [InlineData("1.2.3.4/0", "0.0.0.0/0")]
    [InlineData("2001:db8::c000:209/120,2001:db8::1/128", "2001:db8::1/128,2001:db8::c000:200/120")]
    [InlineData("::ffff:192.0.2.9/96", "0.0.0.0/0")]
    [InlineData("::ffff:192.0.2.9/64", "::/64")]
    public void Plan_SourceRangesAsKubernetesAcceptsThem_BecomeNetworks(string ranges, string allow)
    {
        _cluster.Add("field", spec => spec.LoadBalancerSourceRanges = ranges.Split(','));
        _cluster.Add("annotation").Metadata.Annotations = new Dictionary<string, string> { [KnownKeys.SourceRanges] = ranges };

        _cluster.Plan().Group.Services!.Select(service => string.Join(',', service.Allow!)).Should().Equal(allow, allow);
    }

    [Theory]
    [InlineData(128, "10.0.0.0/8", "TooManySourceRanges")]
    [InlineData(1, "10.1/8", "InvalidAnnotation")]
    [InlineData(0, "10.0.0.0/33", "InvalidAnnotation")]
    [InlineData(0, "10.0.0.0", "InvalidAnnotation")]
    [InlineData(0, "10.0.0.0/", "InvalidAnnotation")]
    [InlineData(0, "10.0.0.0/+8", "InvalidAnnotation")]
    [InlineData(0, "10.0.0.0/256", "InvalidAnnotation")]
    [InlineData(0, "10.0.0.0/8/8", "InvalidAnnotation")]
    [InlineData(0, "10.0.256.0/24", "InvalidAnnotation")]
    [InlineData(0, "10.0.0.0.1/8", "InvalidAnnotation")]
    [InlineData(0, "fe80::1%1/64", "InvalidAnnotation")]
    [InlineData(0, "[fd00::1]/64", "InvalidAnnotation")]
    [InlineData(0, "fd00:::1/64", "InvalidAnnotation")]
    [InlineData(0, "", "InvalidAnnotation")]
    public void Plan_SourceRangesThatCannotBeEnforced_CloseTheServiceAndKeepItsAddress(int others, string last, string reason)
    {
        _cluster.Add("web", spec => spec.LoadBalancerSourceRanges = [.. Enumerable.Range(0, others).Select(i => $"11.{i}.0.0/16"), last]);
        _cluster.Publish("web", "203.0.113.9");

        ServicePlan plan = _cluster.Plan("web");

        plan.Services.Should().BeEmpty();
        plan.Verdict.Reason.ToString().Should().Be(reason);
        plan.Ingress.Single().Ip.Should().Be("203.0.113.9");
    }

    [Theory]
    [InlineData("address=203.0.113.5", "The annotation galelb.io/address is \"203.0.113.5\"; expected one of the annotations pool, *")]
    [InlineData("addresses=203.0.113.1/32", "*expected addresses without a prefix length.")]
    [InlineData("addresses=203.0.113", "*expected at most one address for each family of the Service (ipv4).")]
    [InlineData("addresses=2001:db8::1", "*each family of the Service (ipv4).")]
    [InlineData("addresses=203.0.113.5,203.0.113.6", "*each family of the Service (ipv4).")]
    [InlineData("pool=", "*expected the name of a pool.")]
    [InlineData("share-address=a b", "*expected a key of 1 to 63 letters*")]
    [InlineData("forwarding=l3", "*expected \"l4\" or \"l2\".")]
    [InlineData("proxy-protocol=v2", "*expected \"true\" or \"false\".")]
    [InlineData("proxy-protocol=true;forwarding=l2", "*forwarding is \"l2\"; expected \"l4\"*")]
    [InlineData("share-address=kkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkk", "*expected a key of 1 to 63*")]
    public void Plan_WrongAnnotation_HoldsANewServiceBackAndEndsNoServedOne(string annotations, string message)
    {
        _cluster.Add("new", null, annotations.Split(';'));
        _cluster.Add("old", null, annotations.Split(';'));
        _cluster.Publish("old", "203.0.113.9");

        GroupPlan plan = _cluster.Plan();

        plan.Group.Services!.Select(service => $"{service.Name} {service.Addresses!.Single()}")
            .Should().Equal("prod.default.old.80-tcp 203.0.113.9");
        plan.Services.Select(service => service.Verdict.Reason).Should().Equal(Reason.InvalidAnnotation, Reason.InvalidAnnotation);
        plan.Services[0].Verdict.Message.Should().Match(message);
    }

    [Fact]
    public void Plan_RejectedService_IsLeftOutUntilItChanges()
    {
        _cluster.Add("web", spec => spec.Ports = [Port(80), Port(81)]);
        _cluster.Rejections = Rejections.None.With(
            _cluster.Plan().Group, [new() { Field = "services.prod.default.web.81-tcp.port", Detail = "it is taken" }]);

        _cluster.Plan("web").Services.Select(service => service.Name).Should().Equal("prod.default.web.80-tcp");
        _cluster.Plan("web").Verdict.Should().Be(new Verdict(Reason.Rejected, "GaleLB refuses port 81/TCP: it is taken."));
        _cluster["web"].Spec.LoadBalancerSourceRanges = ["10.0.0.0/8"];
        _cluster.Plan("web").Services.Should().HaveCount(2);
    }

    [Theory]
    [InlineData("10.0.0.0/8", "0.0.0.0/0")]
    [InlineData("10.0.0.0/8", "wrong")]
    [InlineData(null, " ")]
    public void Plan_AnnotatedSourceRangesBesideTheFieldOrBlank_AreIgnored(string? field, string annotation)
    {
        Service service = _cluster.Add("web", spec => spec.LoadBalancerSourceRanges = field is null ? [] : [field]);
        service.Metadata.Annotations = new Dictionary<string, string> { [KnownKeys.SourceRanges] = annotation };

        _cluster.Plan("web").Services.Single().Allow.Should().Equal(service.Spec.LoadBalancerSourceRanges);
    }

    [Fact]
    public void Plan_MostSourceRangesAndARepeatedOne_AreEnforced()
    {
        _cluster.Add("web", spec => spec.LoadBalancerSourceRanges = [.. Enumerable.Range(0, 129).Select(i => $"11.{i % 128}.0.0/16")]);

        _cluster.Plan("web").Services.Single().Allow.Should().HaveCount(128);
    }

    [Fact]
    public void Plan_WrongSourceRangeAndNoAddress_NamesTheRange()
    {
        _cluster.Add("web", spec => spec.LoadBalancerSourceRanges = ["wrong"]);
        _cluster.Publish("web", "203.0.113.9");
        _cluster.Refuse("web", "it is taken");

        _cluster.Plan("web").Verdict.Message.Should().StartWith("The source range \"wrong\"");
    }

    [Theory]
    [InlineData("local", "proxy-protocol=false", "* in the group prod, with L2.")]
    [InlineData("local", "proxy-protocol=true", "*with L4. TCP connections begin with a PROXY protocol header.")]
    [InlineData("no node ports", "forwarding=l4", "Its annotations need L4. L4 needs allocateLoadBalancerNodePorts: true.")]
    public void Plan_Forwarding_IsNamedInTheMessage(string field, string annotation, string message)
    {
        _cluster.Add("web", spec => Set(spec, field), annotation);
        _cluster.Publish("web", "203.0.113.9", "VIP");

        _cluster.Plan("web").Verdict.Message.Should().Match(message);
    }

    [Theory]
    [InlineData("local", "Proxy", "l4", false, 1)]
    [InlineData("local", "VIP", "l2", false, 0)]
    [InlineData("no node ports", "Proxy", "l2", true, 0)]
    public void Plan_ServedServiceWantsL2_WaitsWithoutNodesOnlyIfL4IsImpossible(
        string field, string mode, string forwarding, bool waits, int nodePorts)
    {
        _cluster.Add("web", spec => Set(spec, field));
        _cluster.Publish("web", "203.0.113.9", mode);

        ServicePlan plan = _cluster.Plan("web");

        (plan.Services.Single().Forwarding, plan.AwaitsStatus, plan.NodePorts.Length).Should().Be((forwarding, waits, nodePorts));
        plan.WithNodes.Should().HaveCount(waits ? 0 : 1);
        plan.Services[0].Nodes!.Single().Name.Should().Be(waits ? "(none)" : "prod.ipv4.w1");
    }

    [Fact]
    public void Plan_SeveralPorts_TriesTheFirstTcpPortWithPods()
    {
        Service service = _cluster.Add("web", spec => spec.Ports = [Port(53, "UDP"), Port(80), Port(81)]);
        service.Spec.Ports = [Port(22), .. service.Spec.Ports];

        ServicePlan plan = _cluster.Plan("web");

        plan.NodePorts.Select(nodePort => nodePort.Port).Distinct().Should().Equal(30080);
        plan.WithNodes.Select(one => one.TargetPort).Should().Equal(30053, 30080, 30081);
    }

    private static void Set(ServiceSpec spec, string field)
    {
        spec.ExternalTrafficPolicy = field == "local" ? "Local" : "Cluster";
        spec.SessionAffinity = field == "affinity" ? "ClientIP" : "None";
        spec.Ports[0].NodePort = field == "no node ports" ? 0 : 30080;
    }
}
