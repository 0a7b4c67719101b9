using System.Text.Json;
using GaleLb.Kube.Connecting;
using GaleLb.Kube.Model;
using GaleLb.Kube.Planning;
using static GaleLb.Kube.Tests.Planning.TestCluster;

namespace GaleLb.Kube.Tests.Planning;

public sealed class LargeObjectTests
{
    private readonly TestCluster _cluster = new();

    [Theory]
    [InlineData("UDP", "There is no room for 1/UDP, *, 10/UDP and 29990 more.")]
    [InlineData("SCTP", "does not serve 1/SCTP, *, 10/SCTP and 29990 more.")]
    public void Plan_ThousandsOfPorts_NamesTheFirstOnes(string protocol, string end)
    {
        _cluster.Add("rtp", spec => spec.Ports = [.. Enumerable.Range(1, 30_000).Select(port => Port(port, protocol))]);

        _cluster.Plan("rtp").Verdict.Message.Should().Match($"*{end}");
    }

    [Fact]
    public void Plan_LongTexts_AreCutBetweenCharacters()
    {
        _cluster.Add("pool", null, $"pool={new string('x', 99)}😀😀😀");
        _cluster.Add("range", spec => spec.LoadBalancerSourceRanges = [new string('x', 100_000)]);
        _cluster.Add("key", null, $"{new string('x', 100_000)}=1");

        _cluster.Plan("pool").Verdict.Message.Should().EndWith("xx...\"; expected the name of a pool.");
        _cluster.Plan("range").Verdict.Message.Should().EndWith("xx...\" is no network; expected one like 10.0.0.0/24.");
        _cluster.Plan("key").Verdict.Message.Should().HaveLength(1024);
    }

    [Theory]
    [InlineData("a.b", "Served")]
    [InlineData("-a", "InvalidAnnotation")]
    public void Plan_NameOfAPool_FollowsTheRuleOfGaleLb(string pool, string reason)
    {
        _cluster.Add("web", null, $"pool={pool}");

        _cluster.Plan("web").Verdict.Reason.ToString().Should().Be(reason);
    }

    [Theory]
    [InlineData(50, "Served")]
    [InlineData(500, "LimitReached")]
    public void Plan_ManyPortsWithPodsOnManyNodes_FitIntoOneRequestAndCutNoOtherService(int ports, string reason)
    {
        string[] nodes = [.. Enumerable.Range(0, 200).Select(i => $"{new string('n', 200)}{i}")];
        foreach ((int i, string node) in nodes.Index())
            _cluster.AddNode(node, $"10.0.1.{i}");
        foreach ((string name, int count) in new[] { ("wide", ports), ("web", 2) })
        {
            _cluster.Add(
                name, spec => (spec.ExternalTrafficPolicy, spec.Ports) = ("Local", [.. Enumerable.Range(1, count).Select(p => Port(p))]),
                "forwarding=l4");
            _cluster.SetPods(name, nodes);
        }

        GroupPlan plan = _cluster.Plan();

        plan.Group.Services!.Sum(service => service.Nodes!.Sum(node => node.Name!.Length)).Should().BeInRange(2 << 20, 7 << 20);
        plan.Services.Select(service => $"{service.Services.Length} {service.Verdict.Reason}")
            .Should().Equal($"{ports} {reason}", "2 Served");
        plan.Services[1].Services[0].Nodes.Should().HaveCount(200);
        plan.Services[0].Verdict.Message.Should().EndWith(reason == "Served" ? "with L4." : "because the Service has so many ports.");
    }

    [Fact]
    public void Plan_NodeWithTheAddressOfAnotherInIpv6Form_IsOneNode()
    {
        _cluster.AddNode("twin", "::ffff:10.0.0.1");

        _cluster.Plan().Group.Nodes.Should().ContainSingle(node => node.Address!.EndsWith("10.0.0.1"));
    }

    [Theory]
    [InlineData("""[{"port":80},{"port":80,"protocol":"UDP"}]""", null)]
    [InlineData("""[{"port":80},{"port":80}]""", "spec.ports has the port 80 twice with one protocol")]
    [InlineData("""[{"port":80}],"ipFamilies":["IPv6","IPv6"]""",
        "spec.ipFamilies has other items than IPv4 and IPv6, or one of them twice")]
    [InlineData("""[{"port":80,"name":"\ud800"}]""", "spec.ports[0].name has a value of an unexpected type or form")]
    [InlineData("[]", "spec.ports is empty")]
    [InlineData("""[{"port":0}]""", "spec.ports has the port 0; expected 1 to 65535")]
    [InlineData("""[{"port":65536}]""", "spec.ports has the port 65536; expected 1 to 65535")]
    [InlineData("""[{"port":80,"nodePort":65536}]""", "spec.ports has the node port 65536; expected 1 to 65535")]
    [InlineData("""[{"port":65535,"nodePort":65535}],"ipFamilies":["IPv6","IPv4"]""", null)]
    [InlineData("""[{"port":80}],"loadBalancerSourceRanges":[null]""", "spec.loadBalancerSourceRanges has an item that is null")]
    public void Read_WhatAnApiServerWouldRefuse_IsAFault(string ports, string? fault)
    {
        string json = $$$"""{"metadata":{"name":"web"},"spec":{"type":"LoadBalancer","ports":{{{ports}}}}}""";

        Service service = JsonSerializer.Deserialize(json, WireJson.Default.ReceivedService)!.Object;

        (service.Metadata.Name, service.Fault).Should().Be(("web", fault));
    }
}
