using System.Net;
using System.Text.Json;
using GaleLb.Api;
using GaleLb.Kube.Planning;
using GaleLb.Kube.Reconciling;
using GaleLb.Kube.Tests.Planning;
using static GaleLb.Kube.Tests.Reconciling.AddressFixture;

namespace GaleLb.Kube.Tests.Reconciling;

public sealed class StableAddressTests : IDisposable
{
    private const string Key = "share-address=k";

    private readonly AddressFixture _test = new();

    private TestCluster Cluster => _test.Cluster;

    public void Dispose() => _test.Dispose();

    [Theory]
    [InlineData("share-address=team/k", "InvalidAnnotation")]
    [InlineData("share-adress=k", "InvalidAnnotation")]
    [InlineData($"{Key};pool=other;addresses=x", "InvalidAnnotation")]
    [InlineData($"{Key};share-namespaces=*", "InvalidAnnotation")]
    [InlineData("share-address=renamed", "AddressKept")]
    [InlineData("forwarding=l4", "AddressKept")]
    [InlineData($"{Key};addresses={Net}7", "AddressUnavailable")]
    [InlineData($"{Key};pool=other", "AddressUnavailable")]
    public async Task Write_OneOfTwoPartnersChanges_BothKeepTheAddress(string annotations, string reason)
    {
        await ShareAsync();

        Cluster.Annotate("a", annotations.Split(';'));

        (await _test.SettleAsync()).Should().Be($"a 1 {reason}, b 1 Served");
    }

    [Theory]
    [InlineData($"addresses={Net}7", 7)]
    [InlineData("pool=other", 21)]
    public async Task Write_AllPartnersAskInTurn_MoveTogether(string request, int address)
    {
        await ShareAsync();
        Cluster.Annotate("a", Key, request);
        await _test.SettleAsync();
        _test.Message("a").Should().Contain("with default/b, which does not ask for");

        Cluster.Annotate("b", Key, request);

        (await _test.SettleAsync()).Should().Be($"a {address} Served, b {address} Served");
    }

    [Fact]
    public async Task Write_PartnerDropsTheKeyAndNamesAPool_LeavesAlone()
    {
        await ShareAsync();

        Cluster.Annotate("a", "pool=other");

        (await _test.SettleAsync()).Should().Be("a 21 Served, b 1 Served");
    }

    [Theory]
    [InlineData(82, "old 2 Served, a 2 Served, b 2 Served")]
    [InlineData(81, "old 1 PortInUse, a 2 Served, b 2 Served")]
    public async Task Write_OlderServiceAddsAKeyInUse_JoinsIfItsPortsAreFree(int port, string expected)
    {
        _test.Add("old", port);
        await ShareAsync();

        Cluster.Annotate("old", Key);

        (await _test.SettleAsync()).Should().Be(expected);
    }

    [Theory]
    [InlineData(1, "default/share:k")]
    [InlineData(5, "default/a")]
    public async Task Write_NewKey_RenamesTheClaimOnlyIfThePoolStillHasTheAddress(int first, string key)
    {
        _test.Add("a", 80);
        await _test.SettleAsync();
        _test.SetPublicPool(first, 9);

        Cluster.Annotate("a", Key);
        _test.Add("b", 81, Key);

        (await _test.SettleAsync()).Should().Be("a 1 Served, b 1 Served");
        _test.Keys.Should().Equal(key);
    }

    [Fact]
    public async Task Write_NamedPoolWasRenamedBeforeTheUpgrade_MovesNobody()
    {
        _test.Add("a", 80, "pool=public");
        await _test.SettleAsync();

        _test.SetPublicPool(1, 9, "renamed");
        _test.ForgetRequests("a");

        (await _test.SettleAsync()).Should().Be("a 1 Served");
    }

    [Fact]
    public async Task Write_MoveIsInterruptedAndTakenBack_StillHasTheAddressOutsideThePool()
    {
        _test.Add("a", 80);
        await _test.SettleAsync();
        _test.SetPublicPool(5, 9);
        Cluster.Annotate("a", "pool=other");
        _test.Balancer.Failure = HttpStatusCode.ServiceUnavailable;
        await Assert.ThrowsAsync<HttpRequestException>(() => _test.RoundAsync());

        _test.Balancer.Failure = null;
        Cluster.Annotate("a");

        (await _test.SettleAsync()).Should().Be("a 1 Served");
    }

    [Fact]
    public async Task Write_NewKeyOfAServiceThatAsksForThisAddress_SwapsNothing()
    {
        _test.Add("a", 80);
        _test.Add("b", 81, Key);
        await _test.SettleAsync();

        Cluster.Annotate("a", Key);
        Cluster.Annotate("b", Key, $"addresses={Net}1");

        (await _test.SettleAsync()).Should().Be("a 1 Served, b 1 Served");
    }

    [Fact]
    public async Task Write_KeyBecomesWrong_StillAdmitsNewPartners()
    {
        _test.Add("a", 80, Key);
        await _test.SettleAsync();

        Cluster.Annotate("a", "share-address=/");
        _test.Add("b", 81, Key);

        (await _test.SettleAsync()).Should().Be("a 1 InvalidAnnotation, b 1 Served");
    }

    [Theory]
    [InlineData("proxy-protocol=true", "proxy-protocol=v2")]
    [InlineData("proxy-protocol=true", "proxy-protocl=true")]
    [InlineData("proxy-protocol=false", "proxy-protocol=v2")]
    [InlineData("proxy-protocol=true", "proxy-protocol=true;forwarding=l2")]
    [InlineData("proxy-protocol=true", "proxy-protocol=no;forwarding=l2")]
    [InlineData("forwarding=l2", "proxy-protocol=true;forwarding=l2")]
    [InlineData("forwarding=l2", "forwarding=dsr")]
    public async Task Write_AnnotationBecomesWrong_KeepsItsLastGoodMeaning(string good, string wrong)
    {
        _test.Add("a", 80, good);
        await _test.SettleAsync();
        string before = Text(_test.Balancer.Group);

        Cluster.Annotate("a", wrong.Split(';'));

        (await _test.SettleAsync()).Should().Be("a 1 InvalidAnnotation");
        Text(_test.Balancer.Group).Should().Be(before);
    }

    [Theory]
    [InlineData(99, "is not in pool", "VIP")]
    [InlineData(1, "is assigned to default/a", "Proxy")]
    public async Task Write_PublishedAddressCannotBeHad_StaysUntilTheOwnerAsks(int address, string why, string mode)
    {
        _test.Add("a", 80);
        await _test.SettleAsync();
        _test.Add("x/b", 81);
        _test.SetStatus("x/b", Net + address);
        (await _test.SettleAsync()).Should().Be($"a 1 Served, x/b ({address}) AddressUnavailable");
        _test.Message("x/b").Should().Contain(why);
        Cluster["x/b"].Status.LoadBalancer.Ingress.Single().IpMode.Should().Be(mode);

        Cluster.Annotate("x/b", "pool=public");

        (await _test.SettleAsync()).Should().Be("a 1 Served, x/b 2 Served");
    }

    [Fact]
    public async Task Write_OneOfTwoPublishedFamiliesIsInNoPool_ServesTheOtherAndKeepsBoth()
    {
        Cluster.Add("a", spec => (spec.IpFamilies, spec.IpFamilyPolicy) = (["IPv4", "IPv6"], "PreferDualStack"));
        _test.SetStatus("a", $"{Net}99", "2001:db8::7");

        (await _test.SettleAsync()).Should().Be("a (99,2001:db8::7) AddressUnavailable");
        _test.Definition("a")!.Addresses.Should().Equal("2001:db8::7");
    }

    [Fact]
    public async Task Write_AnotherProgramOverwritesTheStatus_RestoresIt()
    {
        await ShareAsync();

        _test.SetStatus("a", $"{Net}7");

        (await _test.SettleAsync()).Should().Be("a 1 Served, b 1 Served");
    }

    [Theory]
    [InlineData("share-namespaces=z, y", $"{Key};share-namespaces=x", "1 Served")]
    [InlineData("share-namespaces=y", $"{Key};share-namespaces=x;addresses={Net}1", "1 Served")]
    [InlineData("share-namespaces=y", Key, "2 Served")]
    [InlineData("share-namespaces=y", "share-address=j;share-namespaces=x", "2 Served")]
    [InlineData("share-namespaces=z", $"{Key};share-namespaces=x", "2 Served")]
    [InlineData("pool=public", $"{Key};share-namespaces=x;addresses={Net}1", "() AddressUnavailable")]
    [InlineData("pool=public", $"metallb.io/allow-shared-ip=k;addresses={Net}1", "() AddressUnavailable")]
    public async Task Write_TwoNamespaces_ShareOnlyIfBothAgree(string first, string second, string expected)
    {
        _test.Add("x/a", 80, Key, first);
        await _test.SettleAsync();

        _test.Add("y/b", 81, second.Split(';'));

        (await _test.SettleAsync()).Should().Be($"x/a 1 Served, y/b {expected}");
    }

    [Fact]
    public async Task Write_PublishedAddressAndPortAreTaken_PublishesProxy()
    {
        _test.Add("a", 80);
        await _test.SettleAsync();
        _test.Add("b", 80, "forwarding=l2");
        _test.SetStatus("b", $"{Net}1");

        (await _test.SettleAsync()).Should().EndWith("b (1) PortInUse");
        Cluster["b"].Status.LoadBalancer.Ingress.Single().IpMode.Should().Be("Proxy");
    }

    [Theory]
    [InlineData("pool=other")]
    [InlineData($"addresses={Net}21")]
    public async Task Write_GuestsAreOlderThanTheHostOfAReservedPool_AllGetItsAddress(string request)
    {
        _test.ReserveOtherPool("z");
        foreach ((string name, int port) in new[] { ("x/a", 80), ("y/b", 81), ("z/c", 82) })
            _test.Add(name, port, Key, "share-namespaces=x,y,z", request);

        (await _test.SettleAsync()).Should().Be("x/a 21 Served, y/b 21 Served, z/c 21 Served");
        _test.Keys.Should().Equal("z/share:k");
    }

    [Fact]
    public async Task Write_InvitationIsWithdrawn_AdmitsNoNewServiceOfTheGuest()
    {
        _test.Add("x/a", 80, Key, "share-namespaces=y");
        _test.Add("y/b", 81, Key, "share-namespaces=x");
        await _test.SettleAsync();

        Cluster.Annotate("x/a", Key);
        _test.Add("y/c", 82, Key, "share-namespaces=x");
        _test.Add("x/d", 83, Key);

        (await _test.SettleAsync()).Should().Be("x/a 1 Served, y/b 1 AddressKept, y/c () AddressUnavailable, x/d 1 Served");
        _test.Keys.Should().Equal("x/share:k");
    }

    [Fact]
    public async Task Write_GuestInvitesAThirdNamespace_DoesNotBringItIn()
    {
        _test.Add("x/a", 80, Key, "share-namespaces=y");
        _test.Add("y/b", 81, Key, "share-namespaces=x,z");
        _test.Add("z/c", 82, Key, "share-namespaces=x,y");

        (await _test.SettleAsync()).Should().Be("x/a 1 Served, y/b 1 Served, z/c 2 Served");
    }

    [Fact]
    public async Task Write_ServedServicesOfTwoNamespacesAgree_OnlyOneThatNamesTheAddressMoves()
    {
        _test.Add("x/a", 80, Key);
        _test.Add("y/b", 81, Key, "share-namespaces=x");
        await _test.SettleAsync();
        Cluster.Annotate("x/a", Key, "share-namespaces=y");
        (await _test.SettleAsync()).Should().Be("x/a 1 Served, y/b 2 AddressKept");

        Cluster.Annotate("y/b", Key, "share-namespaces=x", $"addresses={Net}1");

        (await _test.SettleAsync()).Should().Be("x/a 1 Served, y/b 1 Served");
    }

    [Fact]
    public async Task Write_PartnerCannotBeRead_KeepsItsAddressWhenTheOtherLeaves()
    {
        _test.Add("a", 80, "metallb.io/allow-shared-ip=k");
        _test.Add("b", 81, "metallb.io/allow-shared-ip=k");
        await _test.SettleAsync();

        Cluster.Put(Cluster["b"] with { Fault = "it is odd" });
        Cluster.Annotate("a", "pool=other");

        (await _test.SettleAsync()).Should().Be("a 21 Served, b 1 Served");
        _test.Keys.Should().Equal("default/a", "default/a#2");
    }

    [Theory]
    [InlineData(null)]
    [InlineData("prod.ipv4.w1")]
    [InlineData("prod.default.a.80-tcp")]
    public async Task Plan_WithoutAGroup_ChangesNothingAndForetellsTheWrite(string? rejected)
    {
        (_test.Balancer.Rejects, _test.Balancer.NeedsAssignments) = (rejected, rejected is null);
        _test.Add("a", 80);
        Cluster.Add("b", spec => spec.ExternalTrafficPolicy = "Local");
        _test.SetStatus("b", $"{Net}1");

        GroupPlan plan = await _test.PlanAsync();

        _test.Writes.Should().BeEmpty();
        _test.Balancer.NeedsAssignments = false;
        await _test.SettleAsync();
        Text(plan.Group).Should().Be(Text(_test.Balancer.Group));
        plan.Services.Select(one => one.Verdict.Message).Should().Equal(_test.Message("b"), _test.Message("a"));
    }

    private static string Text(GroupRequest group) => JsonSerializer.Serialize(group, BalancerJson.Default.GroupRequest);

    private Task<string> ShareAsync()
    {
        _test.Add("a", 80, Key);
        _test.Add("b", 81, Key);
        return _test.SettleAsync();
    }
}
