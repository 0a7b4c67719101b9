using System.Text.Json;
using GaleLb.Kube.Model;
using GaleLb.Kube.Tests.Planning;
using static GaleLb.Kube.Tests.Reconciling.AddressFixture;

namespace GaleLb.Kube.Tests.Reconciling;

public sealed class MetalLbTests : IDisposable
{
    private const string Shared = "metallb.io/allow-shared-ip=any text / ü", At = $"metallb.io/loadBalancerIPs={Net}";
    private const string OtherPool = "metallb.io/address-pool=other";

    private readonly AddressFixture _test = new();

    private TestCluster Cluster => _test.Cluster;

    public void Dispose() => _test.Dispose();

    [Theory]
    [InlineData("metallb.io/loadBalancerIPs", 1)]
    [InlineData("metallb.io/address-pool", 1)]
    [InlineData("metallb.universe.tf/allow-shared-ip", 1)]
    [InlineData("metallb.io/address-pools", 1)]
    [InlineData("metallb.io/ip-allocated-from-pool", 0)]
    public void Read_Annotation_IsKeptIfItIsARequest(string key, int count) =>
        JsonSerializer.Deserialize($$"""{"annotations": {"{{key}}": "x"} }""", KubeJson.Default.ObjectMeta)!.Annotations
            .Should().HaveCount(count);

    [Theory]
    [InlineData($"{At}7", "7 Served")]
    [InlineData($"metallb.universe.tf/loadBalancerIPs= {Net}8", "8 Served")]
    [InlineData($"{At}7;metallb.universe.tf/loadBalancerIPs={Net}8", "7 Served")]
    [InlineData("metallb.universe.tf/address-pool=other", "21 Served")]
    [InlineData("metallb.io/address-pool=;metallb.universe.tf/address-pool=other", "1 Served")]
    [InlineData($"{At}7;{OtherPool};addresses={Net}8", "8 Served")]
    [InlineData($"{At}7;pool=other", "21 Served")]
    [InlineData($"{At}x;pool=other", "21 Served")]
    [InlineData($"{At}x", "() InvalidAnnotation")]
    [InlineData("metallb.io/address-pool=a b", "() InvalidAnnotation")]
    [InlineData($"{At}7;metallb.io/address-pool=a b", "7 Served")]
    [InlineData("metallb.io/address-pools=other", "1 AddressKept")]
    [InlineData($"{At}99", "() AddressUnavailable")]
    [InlineData("metallb.io/address-pool=unknown", "() AddressUnavailable")]
    public async Task Write_NewService_FollowsTheAnnotationThatWins(string annotations, string expected)
    {
        _test.Add("a", 80, annotations.Split(';'));

        (await _test.SettleAsync()).Should().Be($"a {expected}");
    }

    [Theory]
    [InlineData("b", 81, Shared, "7 Served")]
    [InlineData("b", 80, Shared, "1 Served")]
    [InlineData("b", 81, $"{Shared};{At}8", "8 Served")]
    [InlineData("b", 81, $"{Shared};{OtherPool}", "21 Served")]
    [InlineData("b", 81, $"{Shared};share-address=k", "1 Served")]
    [InlineData("b", 80, $"{Shared};{At}7", "() PortInUse")]
    [InlineData("b", 81, $"{Shared}2;{At}7", "() AddressUnavailable")]
    [InlineData("x/b", 81, $"{Shared};{At}7", "7 Served")]
    [InlineData("x/b", 81, Shared, "1 Served")]
    public async Task Write_SharingKey_PermitsAndDoesNotDemand(string name, int port, string annotations, string expected)
    {
        _test.Add("a", 80, Shared, $"{At}7");
        _test.Add(name, port, annotations.Split(';'));

        (await _test.SettleAsync()).Should().Be($"a 7 Served, {name} {expected}");
    }

    [Fact]
    public async Task Write_TakeOver_KeepsEachAddressAlsoWhenAPartnerIsDeleted()
    {
        foreach ((string name, int port, int address) in new[] { ("a", 80, 7), ("x/b", 81, 7), ("c", 82, 8) })
        {
            _test.Add(name, port, Shared);
            _test.SetStatus(name, Net + address);
        }

        (await _test.SettleAsync()).Should().Be("a 7 Served, x/b 7 Served, c 8 Served");
        _test.SetPublicPool(1, 5);
        Cluster.Remove("a");
        await _test.SettleAsync();
        _test.Add("a", 80);

        (await _test.SettleAsync()).Should().Be("x/b 7 Served, c 8 Served, a 1 Served");
    }

    [Theory]
    [InlineData($"{At}7", $"asks for {Net}7")]
    [InlineData(OtherPool, "asks for an address of the pool other")]
    [InlineData($"{At}x", "expected at most one address")]
    public async Task Write_AnnotationFromBeforeTheUpgrade_GivesAnEventAndOnlyItsChangeMoves(string annotation, string message)
    {
        _test.Add("a", 80);
        await _test.SettleAsync();
        Cluster.Annotate("a", annotation);
        _test.ForgetRequests("a");
        (await _test.SettleAsync()).Should().Be("a 1 AddressKept");
        _test.Writes.Should().EndWith("warning a AddressKept");
        _test.Message("a").Should().Contain(message);

        Cluster.Annotate("a", $"{At}8");

        (await _test.SettleAsync()).Should().Be("a 8 Served");
    }

    [Fact]
    public async Task Write_PartnersChangeTheirAddressInTurn_EachMovesWhenItAsks()
    {
        _test.Add("a", 80, Shared, $"{At}7");
        _test.Add("b", 81, Shared, $"{At}7");
        await _test.SettleAsync();

        Cluster.Annotate("a", Shared, $"{At}8");
        (await _test.SettleAsync()).Should().Be("a 8 Served, b 7 Served");
        Cluster.Annotate("b", Shared, $"{At}8");
        (await _test.SettleAsync()).Should().Be("a 8 Served, b 8 Served");
        _test.Keys.Should().Equal("default/a");
    }

    [Fact]
    public async Task Write_AddressOfAServiceOfMetalLb_IsForNobodyUntilThatLeavesIt()
    {
        Cluster.Add("theirs", spec => spec.LoadBalancerClass = null);
        _test.SetStatus("theirs", $"{Net}1");
        _test.Add("a", 81);
        (await _test.SettleAsync()).Should().Be("theirs (1), a 2 Served");
        Cluster.Annotate("a", $"{At}1");
        (await _test.SettleAsync()).Should().Be("theirs (1), a 2 AddressUnavailable");

        Cluster.Remove("theirs");

        (await _test.SettleAsync()).Should().Be("a 1 Served");
    }

    [Fact]
    public async Task Write_WrongListIsOverriddenForOneOfTwoFamilies_Refuses()
    {
        Cluster.Add("a", spec => (spec.IpFamilies, spec.LoadBalancerIp) = (["IPv4", "IPv6"], $"{Net}7"), $"{At}x");

        (await _test.SettleAsync()).Should().Be("a () InvalidAnnotation");
    }

    [Theory]
    [InlineData("2001:db8::8", "2001:db8::8 AddressKept")]
    [InlineData("2001:db8:1::8", "2001:db8::7 AddressUnavailable")]
    public async Task Write_OneFamilyOfTheListChanges_KeepsTheOther(string address, string expected)
    {
        Cluster.Add("a", spec => spec.IpFamilies = ["IPv4", "IPv6"], $"{At}7,2001:db8::7");
        _test.SetStatus("a", $"{Net}1", "2001:db8::7");
        await _test.SettleAsync();

        Cluster.Annotate("a", $"{At}7,{address}");

        (await _test.SettleAsync()).Should().Be($"a 1,{expected}");
    }

    [Theory]
    [InlineData(Shared)]
    [InlineData("share-address=k")]
    public async Task Write_MoveThroughNodePortAndBack_KeepsTheAddressOfAReservedPool(string sharing)
    {
        _test.ReserveOtherPool("x");
        _test.Add("x/rival", 80, $"{At}21");
        foreach (string name in (string[])["partner", "web"])
        {
            Cluster.Add(name, spec => spec.LoadBalancerClass = null, $"{At}21", sharing);
            _test.SetStatus(name, $"{Net}21");
        }

        await _test.SettleAsync();
        Cluster.Remove("partner");
        await _test.SettleAsync();

        (await ChangeTypeAsync("NodePort")).Should().Be("x/rival () AddressUnavailable, web ()");
        (await ChangeTypeAsync("LoadBalancer", "galelb.io/lb")).Should().Be("x/rival () AddressUnavailable, web 21 Served");
        (await ChangeTypeAsync("NodePort")).Should().Be("x/rival () AddressUnavailable, web ()");
        (await ChangeTypeAsync("LoadBalancer")).Should().Be("x/rival () AddressUnavailable, web ()");
        (await ChangeTypeAsync("ClusterIP")).Should().Be("x/rival 21 Served, web ()");
    }

    [Fact]
    public async Task Write_NodePortWithoutTheAnnotation_FreesTheAddressThatAnotherOneNames()
    {
        _test.Add("web", 80, $"addresses={Net}7");
        Cluster.Add("other", spec => spec.Type = "NodePort", $"{At}7");
        await _test.SettleAsync();

        await ChangeTypeAsync("NodePort");

        _test.Keys.Should().BeEmpty();
    }

    [Fact]
    public async Task Write_TooManyForeignAddresses_KeepsTheClaimedOnes()
    {
        Cluster.Add("z", spec => spec.LoadBalancerClass = null);
        _test.SetStatus("z", $"{Net}1");
        await _test.SettleAsync();

        Cluster.Add("a", spec => spec.LoadBalancerClass = null);
        _test.SetStatus("a", [.. Enumerable.Range(0, 512).Select(i => $"10.7.{i / 256}.{i % 256}")]);
        await _test.SettleAsync();

        _test.Keys.Should().Equal("default/z");
    }

    [Theory]
    [InlineData("s", Shared)]
    [InlineData("/s", "share-address=k")]
    [InlineData("/s", $"{Shared};{At}7")]
    [Trait("Category", "Extended")]
    public void Admit_TwiceTheWaitingServicesWithOneKey_AllocatesAboutTwice(string suffix, string annotations)
    {
        long half = Measure(0);

        Measure(1200).Should().BeLessThan(3 * half);

        long Measure(int first)
        {
            foreach (int i in Enumerable.Range(first, 1200))
                _test.Add($"n{i}{suffix}", 80, annotations.Split(';'));
            long before = GC.GetAllocatedBytesForCurrentThread();
            _ = Cluster.Admitted;
            return GC.GetAllocatedBytesForCurrentThread() - before;
        }
    }

    [Theory]
    [InlineData("galelb.io/lb", "*default/first. To share it, both need the same *")]
    [InlineData("other", "*default/first has it from another load balancer; to share it, move that one too.")]
    public async Task Write_NamedAddressIsTaken_SaysHowToShareIt(string className, string message)
    {
        Cluster.Add("first", spec => spec.LoadBalancerClass = className).Status.LoadBalancer.Ingress = [new($"{Net}7")];
        _test.Add("second", 81, $"{At}7");

        await _test.SettleAsync();

        Cluster["second"].Status.Conditions.Select(condition => condition.Message).Should().ContainMatch(message);
    }

    private Task<string> ChangeTypeAsync(string type, string? className = null)
    {
        Cluster.Put(Cluster["web"] with { Spec = Cluster["web"].Spec with { Type = type, LoadBalancerClass = className }, Status = new() });
        return _test.SettleAsync();
    }
}
