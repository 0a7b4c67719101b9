using GaleLb.Kube.Model;
using GaleLb.Kube.Tests.Planning;

namespace GaleLb.Kube.Tests.Reconciling;

public sealed class BindingTests : IDisposable
{
    private const string First = "first:galelb.io/lb", Second = "second:galelb.io/lb", Command = "galectl groups bind prod ";

    private readonly ReconcilerFixture _test = new() { Balancer = { ListsBindings = true } };

    public BindingTests() => SetUid("first");

    private TestCluster Cluster => _test.Cluster;

    public void Dispose() => _test.Dispose();

    [Fact]
    public async Task Round_NewGroup_BindsItBeforeItWrites()
    {
        Cluster.Add("web");

        (await _test.RunAsync(2)).Should().StartWith($"bind {First}").And.EndWith("event web Served");
    }

    [Theory]
    [InlineData(true, "cluster")]
    [InlineData(false, "cluster")]
    [InlineData(true, "class")]
    [InlineData(false, "class")]
    [InlineData(true, "namesake")]
    [InlineData(false, "namesake")]
    [InlineData(true, "claim")]
    [InlineData(true, "no identity")]
    public async Task Round_GroupOfAnother_ChangesNothingAndNamesTheCommand(bool isBound, string other)
    {
        await ServeAsync(isBound);
        SetUid(other == "class" ? "first" : "second");
        if (other == "class")
            Cluster.Options = Cluster.Options with { Class = "other" };
        else if (other == "namesake")
            Cluster.Publish("web", "203.0.113.99");
        else
            Cluster.Remove("web");
        if (other == "claim")
            _test.Balancer.Replace(new([], []));
        if (other == "no identity")
            Cluster.Remove("kubernetes");
        _test.Restart();

        (await _test.RunAsync(120)).Should().BeEmpty();

        _test.Balancer.Claims.Should().ContainSingle();
        _test.Log.Should().ContainSingle(line => line.Contains(Command)).Which.Should().Contain("default/web");
        await _test.ReportAsync();
        _test.Balancer.Report.Should().Contain(Command);
    }

    [Theory]
    [InlineData(false, "LoadBalancer", null)]
    [InlineData(true, "LoadBalancer", "198.51.100.1")]
    [InlineData(true, "ClusterIP", null)]
    public async Task Round_NamesakeDoesNotShowARebuiltCluster_TakesNothingOver(bool isBound, string type, string? address)
    {
        await ServeAsync(isBound);
        SetUid("second");
        Cluster.Add("web", spec => spec.Type = type).Status.LoadBalancer.Ingress = address is null ? [] : [new(address, "VIP")];
        _test.Restart();

        await _test.RunAsync(120);

        _test.Balancer.Controller.Should().Be(isBound ? First : null);
    }

    [Fact]
    public async Task Round_GroupReservesTheAddressOfAnotherBalancer_IsTakenOverAllTheSame()
    {
        Cluster.Add("foreign", spec => spec.LoadBalancerClass = "other").Status.LoadBalancer.Ingress = [new("203.0.113.7", "VIP")];
        await ServeAsync();
        SetUid("second");

        (await _test.RunAsync(20)).Should().StartWith($"bind {Second}");
    }

    [Fact]
    public async Task Round_RefusedUntilHandedOver_TellsNewServicesAndThenServesThem()
    {
        await ServeAsync();
        SetUid("second");
        Cluster.Remove("web");
        Cluster.Add("new");

        (await _test.RunAsync(60)).Should().Equal("status new Rejected", "warning new Rejected");
        Cluster["new"].Status.Conditions[0].Message.Should().Contain(Command + Second);

        _test.Balancer.Bind(Second);
        (await _test.RunAsync(2)).Should().EndWith("event new Served");
        await _test.ReportAsync();
        _test.Balancer.Report.Should().Be(Second + """ {"nodes":{}}""");
    }

    [Fact]
    public async Task Round_UnboundGroupWithAServiceThatIsGone_KnowsItByAnotherAddress()
    {
        Cluster.Add("gone");
        await ServeAsync(isBound: false);
        Cluster.Remove("gone");

        (await _test.RunAsync(1)).Should().Equal($"bind {First}", "group prod.default.web.80-tcp l4 prod.ipv4.*");
    }

    [Theory]
    [InlineData("rebuilt")]
    [InlineData("only the UID is new")]
    [InlineData("empty")]
    public async Task Round_ClusterHasEveryService_TakesOverAfterUnbrokenSilence(string kind)
    {
        await ServeAsync();
        if (kind == "empty")
            Cluster.Remove("web");
        await _test.RunAsync(1);
        SetUid("second");
        if (kind == "rebuilt")
            Cluster.Add("web");

        foreach (bool isAtWork in new[] { true, true, false, true, false })
        {
            _test.Balancer.IsControllerAtWork = isAtWork;
            await _test.RunAsync(14);
            _test.Balancer.Controller.Should().Be(First);
        }

        (await _test.RunAsync(4)).Should().StartWith($"bind {Second}").And.NotContain(write => write.StartsWith("group"));
    }

    [Fact]
    public async Task Round_ReplicaWasAwayDuringTheSilence_WaitsAgain()
    {
        await ServeAsync();
        SetUid("second");
        await _test.RunAsync(10);
        _test.Balancer.KnowsToken = false;
        await _test.RunAsync(10);
        _test.Balancer.KnowsToken = true;

        (await _test.RunAsync(14)).Should().BeEmpty();
    }

    [Fact]
    public async Task Round_NewListIsOfAnotherCluster_ChangesNothing()
    {
        await ServeAsync();
        _test.Kubernetes.Outdated = Cluster.Snapshot;
        SetUid("second");
        Cluster.Remove("web");
        _test.Restart();

        (await _test.RunAsync(30)).Should().BeEmpty();
    }

    [Theory]
    [InlineData("0b1c2d3e-4f50-6172-8394-a5b6c7d8e9f0", true)]
    [InlineData("a\r\nHeader: b", false)]
    public async Task Round_UidOfTheCluster_IsItsIdentityUnlessItIsOdd(string uid, bool isUsed)
    {
        SetUid(uid);

        await _test.ServeAsync();

        _test.Balancer.Controller.Should().Be($"{(isUsed ? uid : "unknown")}:galelb.io/lb");
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task Round_NamesakeOfAClaimHasAnotherAddress_TakesNothingOver(bool hasClass)
    {
        await ServeAsync();
        _test.Balancer.Replace(new([], []));
        SetUid("second");
        Cluster.Publish("web", "203.0.113.99");
        if (hasClass)
            Cluster["web"].Status.Conditions = [];
        else
            Cluster["web"].Spec.LoadBalancerClass = "other";
        _test.Restart();

        await _test.RunAsync(60);

        _test.Balancer.Controller.Should().Be(First);
    }

    [Fact]
    public async Task Round_RefusalCannotBeWritten_IsLoggedOnceAndWrittenLater()
    {
        (_test.Balancer.KnowsToken, _test.Kubernetes.Fails) = (false, "patch");
        Cluster.Add("new");
        await _test.RunAsync(60);

        _test.Kubernetes.Fails = null;

        (await _test.RunAsync(20)).Should().Equal("status new Rejected", "warning new Rejected");
        _test.Log.Should().ContainSingle(line => line.Contains("Service default/new: it is forbidden"));
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task Round_WrongToken_TellsOnlyUnattendedServicesOnce(bool isFromTheStart)
    {
        await ServeAsync();
        _test.Balancer.KnowsToken = false;
        if (isFromTheStart)
            _test.Restart();
        Cluster.Add("new");

        (await _test.RunAsync(7)).Should().BeEmpty();
        (await _test.RunAsync(3)).Should().Equal("status new Rejected", "warning new Rejected");
        Cluster["new"].Metadata.Finalizers.Should().BeEmpty();
        Cluster["new"].Status.Conditions[0].Message = "what another instance says";
        (await _test.RunAsync(60)).Should().BeEmpty();

        _test.Balancer.KnowsToken = true;
        (await _test.RunAsync(2)).Should().EndWith("event new Served");
    }

    private async Task ServeAsync(bool isBound = true)
    {
        await _test.ServeAsync();
        _test.Balancer.Controller.Should().Be(First);
        if (!isBound)
            _test.Balancer.Bind(null);
    }

    private void SetUid(string uid) => Cluster.Put(
        new Service { Metadata = new() { Namespace = "default", Name = "kubernetes", Uid = uid }, Spec = new() { Type = "ClusterIP" } });
}
