using System.Text.Json;
using System.Text.Json.Nodes;
using GaleLb.Kube.Connecting;
using GaleLb.Kube.Model;
using GaleLb.Kube.Planning;
using GaleLb.Kube.Reconciling;
using GaleLb.Kube.Tests.Planning;

namespace GaleLb.Kube.Tests.Reconciling;

/// <summary>The cluster of these tests remembers no former version of an object, like the mirror of a new process.</summary>
public sealed class UnreadableObjectTests : IDisposable
{
    private readonly ReconcilerFixture _test = new();

    private TestCluster Cluster => _test.Cluster;

    private string Group => JsonSerializer.Serialize(_test.Balancer.Group, BalancerJson.Default.GroupRequest);

    public void Dispose() => _test.Dispose();

    [Theory]
    [InlineData("spec/ports", "pool=public")]
    [InlineData("spec", "pool=public")]
    [InlineData("spec/loadBalancerClass", "pool=public")]
    [InlineData("metadata/annotations", "share-address=k")]
    public async Task Round_ServiceCannotBeReadAfterARestart_KeepsItsServiceAndAddressWhileOthersGoOn(string field, string annotation)
    {
        Cluster.Add("web", spec => spec.LoadBalancerSourceRanges = ["10.0.0.0/8"], annotation);
        await _test.RunAsync(2);
        (Service readable, string before) = (Cluster["web"], Group);
        Cluster.Put(Spoil(readable, field));
        _test.Restart();

        (await _test.RunAsync(30)).Should().Equal("status web Unreadable", "warning web Unreadable");
        Group.Should().Be(before);
        ServiceStatusPatch.FindCondition(Cluster["web"])!.Message.Should().Contain($": {field.Replace('/', '.')} has a value of");

        Cluster.Add("next");
        (await _test.RunAsync(2)).Should().EndWith(["status next Served 203.0.113.2 Proxy", "event next Served"]);
        _test.Balancer.Claims.Should().HaveCount(2);

        Cluster.Put(readable with { Status = readable.Status with { Conditions = Cluster["web"].Status.Conditions } });
        (await _test.RunAsync(2)).Should().Equal("status web Served 203.0.113.1 Proxy", "event web Served");
    }

    [Fact]
    public async Task Round_ConditionsCannotBeRead_AreWrittenOnce()
    {
        await _test.ServeAsync();
        Service spoiled = Spoil(Cluster["web"], "status/conditions");
        Cluster.Put(spoiled);
        (await _test.RunAsync(2)).Should().NotBeEmpty();

        Cluster.Put(spoiled);

        (await _test.RunAsync(30)).Should().BeEmpty();
    }

    [Fact]
    public async Task Round_UnreadableServiceOfAnotherClass_GetsNoCondition()
    {
        Cluster.Put(Spoil(Cluster.Add("web", spec => spec.LoadBalancerClass = "other"), "spec/ports"));

        (await _test.RunAsync(10)).Should().Equal("group");
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task Round_UnreadableServiceIsDeletedOrGetsAnotherType_IsReleased(bool isDeleted)
    {
        await _test.ServeAsync();
        Service service = Cluster["web"];

        Cluster.Put(Spoil(
            isDeleted
                ? service with { Metadata = service.Metadata with { DeletionTimestamp = DateTimeOffset.UnixEpoch } }
                : service with { Spec = new() { Type = "ClusterIP" } },
            "spec/ports"));

        (await _test.RunAsync(10)).Should().Equal("group", "status web released");
        _test.Balancer.Claims.Should().BeEmpty();
    }

    [Fact]
    public async Task Round_InstanceBesideAFollower_FindsNoWorkInAnUnreadableService()
    {
        await _test.ServeAsync();
        Cluster.Put(Spoil(Cluster["web"], "spec/ports"));
        _test.Balancer.IsLeader = false;
        _test.Restart();

        (await _test.RunAsync(30)).Should().BeEmpty();
        _test.Log[^1].Should().EndWith("stands by");
    }

    [Fact]
    public async Task Round_SliceAndNodeCannotBeReadAfterARestart_KeepTheNodesOfTheService()
    {
        Cluster.Add("web", spec => spec.ExternalTrafficPolicy = "Local");
        Cluster.SetPods("web", "w1", "w1", "w2 terminating");
        Cluster.Node("w1").Spec.Taints = [new("ToBeDeletedByClusterAutoscaler")];
        await _test.RunAsync(10);
        string before = Group;

        Cluster.Receive(Change(Cluster.Snapshot.Slices.Values.Single(), "endpoints", 7), typeof(EndpointSlice));
        Cluster.Receive(Change(Cluster.Node("w1"), "status/addresses", 7), typeof(KubeNode));
        _test.Restart();

        (await _test.RunAsync(30)).Should().Equal("status web Unreadable 203.0.113.1 VIP", "warning web Unreadable");
        Group.Should().Be(before);
    }

    [Fact]
    [Trait("Category", "Extended")]
    public async Task Round_AnyFieldOfAnyObjectHasAnOddValue_ServesAnotherService()
    {
        Cluster.Add("odd", spec => (spec.ExternalTrafficPolicy, spec.LoadBalancerSourceRanges) = ("Local", ["::/0"]), "forwarding=l4");
        await _test.ServeAsync();
        ClusterSnapshot sound = Cluster.Snapshot;
        IKubeObject[] objects = [Cluster["odd"], sound.Slices[TestCluster.KeyOf("odd-IPv4")], Cluster.Node("w4")];
        foreach (IKubeObject item in objects)
        {
            foreach (string field in FieldsOf(JsonOf(item), "").Where(field => field is not ("metadata/name" or "metadata/namespace")))
            {
                foreach (string odd in (string[])["null", "-1", "70000", "\"\"", "\"x\"", "[]", "{}"])
                {
                    Cluster.Snapshot = sound;
                    Cluster.Receive(Change(item, field, JsonNode.Parse(odd)), item.GetType());

                    await _test.RunAsync(0.1);

                    _test.Balancer.Group.Services.Should().Contain(s => s.Name == "prod.default.web.80-tcp", $"{field} is {odd}");
                }
            }
        }
    }

    [Theory]
    [InlineData("w1", "w1", "")]
    [InlineData("w1 terminating", "(none)", "w1")]
    [InlineData("w1 starting", "w2", "")]
    public async Task Round_OneOfTwoSlicesCannotBeRead_KeepsTheNodesUnlessThereAreNone(string pod, string listed, string backups)
    {
        Cluster.Add("web", spec => spec.ExternalTrafficPolicy = "Local");
        Cluster.SetPods("web", pod);
        await _test.RunAsync(10);

        Cluster.Receive(Change(Cluster.Snapshot.Slices.Values.Single(), "endpoints", 7), typeof(EndpointSlice));
        Cluster.SetSlice(
            "web", """{"addressType":"IPv4","ports":[{"name":"TCP-80"}],"endpoints":[{"addresses":["a"],"nodeName":"w2"}]}""", "second");
        await _test.RunAsync(2);

        _test.Balancer.Group.Services![0].Nodes!.Single().Name.Should().EndWith(listed);
        string.Concat(_test.Balancer.Group.Services[0].BackupNodes!).Replace("prod.ipv4.", "").Should().Be(backups);
    }

    [Fact]
    public async Task Round_OnlyANodeCannotBeRead_ChangesNothing()
    {
        await _test.ServeAsync();

        Cluster.Receive(Change(Cluster.Node("w1"), "status/addresses", 7), typeof(KubeNode));

        (await _test.RunAsync(3)).Should().BeEmpty();
    }

    [Fact]
    public async Task Round_NodesReportNoAddresses_ChangesNothing()
    {
        await _test.ServeAsync();

        foreach (KubeNode node in Cluster.Snapshot.Nodes.Values)
            Cluster.Receive(Change(node, "status/addresses", new JsonArray()), typeof(KubeNode));

        (await _test.RunAsync(3)).Should().BeEmpty();
    }

    [Fact]
    public async Task Round_ClosedServiceWithASharedAddressCannotBeRead_KeepsTheAddress()
    {
        Cluster.Add("web", spec => spec.LoadBalancerSourceRanges = ["wrong"], "share-address=k");
        Cluster.Publish("web", "203.0.113.9");
        await _test.RunAsync(2);

        Cluster.Put(Spoil(Cluster["web"], "spec/ports"));
        await _test.RunAsync(2);

        _test.Balancer.Claims.Select(claim => claim.Address).Should().Equal("203.0.113.9");
    }

    [Theory]
    [InlineData("spec/ports", true)]
    [InlineData("spec/type", false)]
    public async Task Round_NewServiceCannotBeRead_IsToldOnlyIfItIsALoadBalancer(string field, bool isTold)
    {
        Cluster.Put(Spoil(Cluster.Add("web"), field));

        (await _test.RunAsync(2)).Contains("status web Unreadable").Should().Be(isTold);
    }

    private static Service Spoil(Service service, string field) =>
        Change(service, field, 7).Deserialize(WireJson.Default.ReceivedService)!.Object;

    private static JsonNode JsonOf(IKubeObject item) => JsonSerializer.SerializeToNode(item, item.GetType(), KubeJson.Default)!;

    private static JsonNode Change(IKubeObject item, string field, JsonNode? value)
    {
        JsonNode root = JsonOf(item);
        string[] path = field.Split('/');
        JsonNode parent = path[..^1].Aggregate(root, (node, name) => node is JsonArray ? node[0]! : node[name]!);
        if (parent is JsonArray)
            parent[0] = value;
        else
            parent[path[^1]] = value;
        return root;
    }

    /// <summary>Returns the paths of all fields, and of the first item of each list.</summary>
    private static IEnumerable<string> FieldsOf(JsonNode? node, string prefix) => node switch
    {
        JsonObject fields => fields.Where(field => !field.Key.Contains('/', StringComparison.Ordinal))
            .SelectMany(field => FieldsOf(field.Value, $"{prefix}{field.Key}/").Prepend(prefix + field.Key)),
        JsonArray and [var first, ..] => FieldsOf(first, $"{prefix}0/").Prepend($"{prefix}0"),
        _ => [],
    };
}
