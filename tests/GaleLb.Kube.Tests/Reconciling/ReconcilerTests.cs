using System.Net;
using GaleLb.Kube.Model;
using GaleLb.Kube.Planning;
using GaleLb.Kube.Reconciling;
using GaleLb.Kube.Tests.Planning;

namespace GaleLb.Kube.Tests.Reconciling;

public sealed class ReconcilerTests : IDisposable
{
    private const string Served = "group prod.default.web.80-tcp l4 prod.ipv4.*";

    private readonly ReconcilerFixture _test = new();

    private TestCluster Cluster => _test.Cluster;

    public void Dispose() => _test.Dispose();

    [Fact]
    public async Task Round_NewService_GetsItsAddressAfterChecksAndNodePortsAnswer()
    {
        (_test.Balancer.Passes, _test.NodePortsAnswer) = (false, false);
        Cluster.Add("web");
        (await _test.RunAsync(1)).Should().Equal(Served, "status web Pending");
        _test.Balancer.Passes = true;
        (await _test.RunAsync(2)).Should().BeEmpty();

        _test.NodePortsAnswer = true;

        (await _test.RunAsync(0.1)).Should().Equal("status web Served 203.0.113.1 Proxy", "event web Served");
        Cluster["web"].Metadata.Finalizers.Should().Equal(ServiceStatusPatch.Finalizer);
    }

    [Fact]
    public async Task Round_NewServiceThatFallsBackToL4_IsNotReadyBeforeItsAddress()
    {
        _test.NodePortsAnswer = false;
        Cluster.AddNode("far", "10.9.0.1");
        await _test.RunAsync(1);
        Cluster.Add("web", spec => spec.SessionAffinity = "ClientIP");
        (await _test.RunAsync(1)).Should().Equal(Served, "status web Pending");

        _test.NodePortsAnswer = true;

        (await _test.RunAsync(0.2)).Should().Equal("status web ServedWithL4 203.0.113.1 Proxy", "warning web ServedWithL4");
    }

    [Fact]
    public async Task Round_NewServiceWithL2_WritesTheStatusBeforeTheNodes()
    {
        Cluster.Add("web", spec => spec.ExternalTrafficPolicy = "Local");

        (await _test.RunAsync(0.1)).Should().Equal("group prod.default.web.80-tcp l2 (none)", "status web Pending 203.0.113.1 VIP");
        (await _test.RunAsync(1)).Should().BeEmpty();
        (await _test.RunAsync(0.5)).Should().Equal(
            "group prod.default.web.80-tcp l2 prod.ipv4.w1", "status web Served 203.0.113.1 VIP", "event web Served");
    }

    [Fact]
    public async Task Round_SliceFollowsItsService_PublishesNoAddressThatRefuses()
    {
        Cluster.Add("web");
        Cluster.SetPods("web");
        (await _test.RunAsync(0.5)).Should().Equal("group prod.default.web.80-tcp l4 (none)", "status web Pending");

        Cluster.SetPods("web", "w1");

        (await _test.RunAsync(2)).Should().Equal(Served, "status web Served 203.0.113.1 Proxy", "event web Served");
    }

    [Fact]
    public async Task Round_ServiceWithoutPods_GetsItsAddress()
    {
        Cluster.Add("web");
        Cluster.SetPods("web");

        (await _test.RunAsync(1.5)).Should().EndWith(["status web NoPods 203.0.113.1 Proxy", "event web NoPods"]);
    }

    [Fact]
    public async Task Round_NoNodePassesItsCheck_SaysSoAfterAWhileAndAgainBeforeTheEventExpires()
    {
        await _test.ServeAsync();
        _test.Balancer.Passes = false;

        (await _test.RunAsync(4)).Should().BeEmpty();
        (await _test.RunAsync(60)).Should().Equal("status web NoNodes 203.0.113.1 Proxy", "warning web NoNodes");
        _test.Time.Advance(StatusWriter.ReminderInterval);
        (await _test.RunAsync(60)).Should().Equal("warning web NoNodes");
        _test.Balancer.Passes = true;
        (await _test.RunAsync(1)).Should().Equal("status web Served 203.0.113.1 Proxy", "event web Served");
    }

    [Fact]
    public async Task Round_IdleCluster_SendsNoWriteAndARestartChangesNothing()
    {
        await _test.ServeAsync();
        int puts = _test.Balancer.Puts;

        (await _test.RunAsync(60)).Should().BeEmpty();
        _test.Balancer.Puts.Should().Be(puts);
        _test.Restart();
        (await _test.RunAsync(60)).Should().BeEmpty();
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task Round_DeletedOrOfAnotherTypeWhileStopped_LeavesTheGroupBeforeItIsReleased(bool isDeleted)
    {
        await _test.ServeAsync();
        Service service = Cluster["web"];
        Cluster.Put(isDeleted
            ? service with { Metadata = service.Metadata with { DeletionTimestamp = DateTimeOffset.UnixEpoch } }
            : service with { Spec = new() { Type = "ClusterIP" } });

        _test.Restart();

        (await _test.RunAsync(10)).Should().Equal("group", "status web released");
        Cluster["web"].Metadata.Finalizers.Should().BeEmpty();
    }

    [Fact]
    public async Task Round_ClassIsNoLongerServed_ReleasesItsServices()
    {
        await _test.ServeAsync();
        Cluster.Options = Cluster.Options with { Class = "other" };
        _test.Balancer.Bind("unknown:other");

        _test.Restart();

        (await _test.RunAsync(10)).Should().Equal("group", "status web released");
    }

    [Fact]
    public async Task Round_ManualChangeOfTheGroup_IsUndone()
    {
        await _test.ServeAsync();

        _test.Balancer.Replace(new([], []));

        (await _test.RunAsync(10)).Should().Equal(Served);
    }

    [Fact]
    public async Task Round_ApiServerIsAway_ChangesNothingUntilItReturns()
    {
        await _test.ServeAsync();
        _test.Kubernetes.IsAway = true;
        Cluster.Remove("web");

        (await _test.RunAsync(60)).Should().BeEmpty();
        _test.Kubernetes.IsAway = false;
        (await _test.RunAsync(1)).Should().Equal("group");
    }

    [Fact]
    public async Task Round_RejectedChange_RemovesTheMoreOpenDefinitionAndIsTriedAgain()
    {
        await _test.ServeAsync();
        _test.Balancer.Rejects = "prod.default.web.80-tcp";
        Cluster.Put(Cluster["web"] with { Spec = Cluster["web"].Spec with { LoadBalancerSourceRanges = ["10.0.0.0/8"] } });

        (await _test.RunAsync(60)).Should().Equal("group", "status web Rejected 203.0.113.1 Proxy", "warning web Rejected");
        _test.Log.Should().ContainSingle(line => line.EndsWith("GaleLB refuses services.prod.default.web.80-tcp.port: it is taken"));

        _test.Balancer.Rejects = null;
        (await _test.RunAsync(11)).Should().Equal(Served, "status web Served 203.0.113.1 Proxy", "event web Served");
    }

    [Fact]
    public async Task Round_DistantNodeThatGaleLbRefuses_NeverChangesAServiceToL4()
    {
        Cluster.Add("web", spec => spec.SessionAffinity = "ClientIP");
        await _test.RunAsync(2);
        _test.Balancer.Rejects = "prod.ipv4.far";

        Cluster.AddNode("far", "10.9.0.1");

        (await _test.RunAsync(60)).Should().BeEmpty();
        _test.Log.Should().ContainSingle(line => line.Contains("GaleLB refuses nodes.prod.ipv4.far"));
        _test.Balancer.Rejects = null;
        (await _test.RunAsync(11)).Should().EndWith("warning web ServedWithL4");
    }

    [Fact]
    public async Task Round_AddressBecomesFreeWithoutALogEntry_IsClaimedAgain()
    {
        Cluster.Add("web");
        Cluster.Refuse("web", "it is a gateway");
        (await _test.RunAsync(2)).Should().EndWith("warning web AddressUnavailable");

        Cluster.Answers.Clear();

        (await _test.RunAsync(11)).Should().EndWith("event web Served");
    }

    [Theory]
    [InlineData(HttpStatusCode.Forbidden, "status new Rejected,warning new Rejected")]
    [InlineData(HttpStatusCode.ServiceUnavailable, "")]
    public async Task Round_GaleLbRefusesAllWrites_LogsItOnceAndLeavesServedServicesAlone(HttpStatusCode status, string writes)
    {
        await _test.ServeAsync();
        _test.Balancer.Failure = status;
        Cluster.Add("new");

        string.Join(',', await _test.RunAsync(30)).Should().Be(writes);
        _test.Log.Should().ContainSingle(line => line.EndsWith($"GaleLB answers PUT groups/prod/addresses with {(int)status}: no")
            && !line.Contains("Service"));

        _test.Balancer.Failure = null;
        (await _test.RunAsync(2)).Should().EndWith("event new Served");
    }

    [Theory]
    [InlineData("patch")]
    [InlineData("event")]
    public async Task Round_ApiServerRefusesAWrite_LogsItOnceAndRepeatsIt(string write)
    {
        _test.Kubernetes.Fails = write;
        await _test.ServeAsync();
        await _test.RunAsync(30);

        _test.Kubernetes.Fails = null;

        (await _test.RunAsync(30)).Should().EndWith("event web Served").And.OnlyHaveUniqueItems();
        _test.Log.Should().ContainSingle(line => line.EndsWith("Service default/web: it is forbidden"));
    }

    [Fact]
    public async Task Round_PatchOfOneServiceHangs_ServesOthersMeanwhile()
    {
        _test.Kubernetes.Hangs = "slow";
        Cluster.Add("slow");
        Task<string[]> first = _test.RunAsync(0.1);
        await _test.Time.UntilDueAsync(StatusWriter.WaitMax);
        _test.Time.Advance(StatusWriter.WaitMax);
        (await first).Should().EndWith("hanging slow");

        Cluster.Add("web");

        (await _test.RunAsync(10)).Should().EndWith("event web Served").And.NotContain("hanging slow");
    }

    [Fact]
    public async Task Round_StatusForL2IsRefusedForGood_ReturnsToOneRoundASecond()
    {
        _test.Kubernetes.Fails = "patch";
        Cluster.Add("web", spec => spec.ExternalTrafficPolicy = "Local");
        await _test.RunAsync(10);
        int before = _test.Balancer.Requests;

        await _test.RunAsync(10);

        _test.Balancer.Requests.Should().Be(before + 10);
    }

    [Fact]
    public async Task Round_ManyNewServices_NeedOneEntryOfTheLog()
    {
        for (int i = 0; i < 50; i++)
            Cluster.Add($"web-{i}");

        string[] writes = await _test.RunAsync(0.1);

        writes.Should().ContainSingle(write => write.StartsWith("group"));
        writes.Count(write => write.StartsWith("event")).Should().Be(50);
    }

    [Fact]
    public async Task Round_ReplicaWithoutAPrivateInterface_WritesNothing()
    {
        _test.Balancer.Networks = [];
        Cluster.Add("web");

        (await _test.RunAsync(60)).Should().BeEmpty();
        _test.Log.Should().ContainSingle().Which.Should().Contain("no private interface");
    }

    [Theory]
    [InlineData(null)]
    [InlineData(10u)]
    public async Task Round_ClusterWithAnEarlierStateVersion_WritesNothingUntilItRises(uint? version)
    {
        _test.Balancer.StateVersion = version;
        Cluster.Add("web");

        (await _test.RunAsync(60)).Should().BeEmpty();
        _test.Log.Should().ContainSingle().Which.Should().Contain("finish the upgrade");

        _test.Balancer.StateVersion = 11;
        (await _test.RunAsync(3)).Should().EndWith("event web Served");
    }

    [Fact]
    public async Task Round_NewService_WaitsForTheKernelsOnceAndLogsEachStep()
    {
        _test.NodePortsAnswer = false;
        await _test.ServeAsync();
        _test.Balancer.Waits.Should().Be(0);

        _test.NodePortsAnswer = true;
        await _test.RunAsync(10);

        _test.Balancer.Waits.Should().Be(1);
        _test.Log.Select(line => line.Split(' ', 2)[1]).Should().Equal(
            "the group prod is now bound to this cluster and class, unknown:galelb.io/lb",
            "this instance writes the group prod, because its replica leads",
            "index 3: changed",
            "Service default/web 203.0.113.1: Served: GaleLB serves the Service in the group prod, with L4.");
    }

    [Fact]
    public async Task Round_AfterAFailure_SaysThatGaleLbAnswersOnlyOnceItWasAsked()
    {
        _test.Balancer.Failure = HttpStatusCode.ServiceUnavailable;
        await _test.RunAsync(1);
        (_test.Balancer.Failure, _test.Kubernetes.IsAway) = (null, true);
        int requests = _test.Balancer.Requests;

        await _test.RunAsync(3);
        _test.Balancer.Requests.Should().Be(requests);
        _test.Log.Should().NotContain(line => line.EndsWith("GaleLB answers again"));

        _test.Kubernetes.IsAway = false;
        await _test.RunAsync(3);
        _test.Log.Should().ContainSingle(line => line.EndsWith("GaleLB answers again"));
    }

    [Theory]
    [InlineData(false, "galelb.io/lb")]
    [InlineData(true, "other")]
    public async Task Round_GaleLbRefusesAllWrites_TellsNoServiceOfAnotherInstance(bool isLeader, string named)
    {
        Cluster.Add("web", spec => spec.LoadBalancerClass = named);
        Cluster["web"].Status.Conditions = [new() { Type = Condition.Ready, Reason = "NoPods" }];
        (_test.Balancer.IsLeader, _test.Balancer.Failure) = (isLeader, HttpStatusCode.Forbidden);

        (await _test.RunAsync(10)).Should().BeEmpty();
        _test.Log[^1].Should().EndWith("with 403: no");
    }

    [Fact]
    public async Task Round_OnlyTheSegmentChanges_ChangesToL4()
    {
        Cluster.Add("web", spec => spec.ExternalTrafficPolicy = "Local");
        await _test.RunAsync(5);

        _test.Balancer.Networks = ["10.8.0.0/24"];

        (await _test.RunAsync(1)).Should().StartWith("group prod.default.web.80-tcp l4 prod.ipv4.w1");
    }

    [Fact]
    public async Task Round_AddressBecomesFreeWithALogEntry_IsClaimedAtOnce()
    {
        Cluster.Refuse("web", "it is taken");
        await _test.ServeAsync();
        await _test.RunAsync(2);

        Cluster.Answers.Clear();
        _test.Balancer.Replace(_test.Balancer.Group);

        (await _test.RunAsync(1)).Should().EndWith("event web Served");
    }

    [Fact]
    public async Task Round_ReleasedServiceIsTakenByAnotherInstance_LeavesItAlone()
    {
        await _test.ServeAsync();
        Cluster.Put(Cluster["web"] with { Spec = Cluster["web"].Spec with { LoadBalancerClass = "other" } });
        await _test.RunAsync(3);
        _test.Log[^1].Should().EndWith("Service default/web: released");

        Cluster.Publish("web", "198.51.100.1");

        (await _test.RunAsync(3)).Should().BeEmpty();
    }
}
