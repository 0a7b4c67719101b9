using GaleLb.Api;
using GaleLb.Kube.Planning;
using static GaleLb.Kube.Tests.Planning.TestCluster;

namespace GaleLb.Kube.Tests.Planning;

public sealed class AddressPlanTests
{
    private readonly TestCluster _cluster = new();

    [Fact]
    public void Claims_AddressesInStatusesOrRequested_ComeBeforeNewOnes()
    {
        _cluster.Add("any", null, "pool=internal");
        _cluster.Add("field", spec => spec.LoadBalancerIp = "203.0.113.7");
        _cluster.Add("adopted");
        _cluster.Publish("adopted", "203.0.113.9");

        _cluster.Claims.Should().Equal(
            new ClaimRequest("default/adopted", "ipv4", Address: "203.0.113.9", Preferred: "203.0.113.9"),
            new ClaimRequest("default/field", "ipv4", Address: "203.0.113.7"),
            new ClaimRequest("default/any", "ipv4", Pool: "internal"));
    }

    [Fact]
    public void Plan_FieldAndAnnotationDisagree_IsInvalid()
    {
        _cluster.Add("web", spec => spec.LoadBalancerIp = "203.0.113.7", "addresses=203.0.113.8");

        _cluster.Plan("web").Verdict.Message.Should().StartWith("spec.loadBalancerIP is \"203.0.113.7\"; expected an address of");
    }

    [Fact]
    public void Plan_NoAddress_WaitsWithTheReason()
    {
        _cluster.Add("web");
        _cluster.Refuse("web", "the pool public has no free address");

        ServicePlan plan = _cluster.Plan("web");

        plan.Services.Should().BeEmpty();
        plan.Ingress.Should().BeEmpty();
        plan.Verdict.Should().Be(
            new Verdict(Reason.AddressUnavailable, "The Service does not get its ipv4 address: the pool public has no free address."));
    }

    [Fact]
    public void Plan_WantedAddressIsTaken_KeepsServingAtThePresentOne()
    {
        _cluster.Add("web", null, "addresses=203.0.113.7");
        _cluster.Publish("web", "203.0.113.9");
        _cluster.Refuse("web#2", "it is taken");

        ServicePlan plan = _cluster.Plan("web");

        plan.Services.Single().Addresses.Should().Equal("203.0.113.9");
        plan.Verdict.Reason.Should().Be(Reason.AddressUnavailable);
    }

    [Theory]
    [InlineData("PreferDualStack", "Served")]
    [InlineData("RequireDualStack", "AddressUnavailable")]
    public void Plan_OneFamilyHasNoAddress_ServesTheOther(string policy, string reason)
    {
        _cluster.Add("web", spec => (spec.IpFamilies, spec.IpFamilyPolicy) = (["IPv4", "IPv6"], policy));
        _cluster.Refuse("web", "no pool has one", "ipv6");

        ServicePlan plan = _cluster.Plan("web");

        plan.Services.Single().Nodes!.Single().Name.Should().Be("prod.ipv4.*");
        plan.Verdict.Reason.ToString().Should().Be(reason);
    }

    [Theory]
    [InlineData("pool=other", "2001:db8::9")]
    [InlineData("addresses=2001:db8::7", null)]
    public void Plan_PreferDualStackAndARequestIsRefused_SaysSo(string annotation, string? kept)
    {
        _cluster.Options = _cluster.Options with { Pools = ["public", "other"] };
        _cluster.Add("web", spec => (spec.IpFamilies, spec.IpFamilyPolicy) = (["IPv4", "IPv6"], "PreferDualStack"), annotation);
        _cluster.Refuse("web", "it is taken", "ipv6", kept);

        Verdict verdict = _cluster.Plan("web").Verdict;

        verdict.Reason.Should().Be(Reason.AddressUnavailable);
        verdict.Message.Should().Contain("does not get its ipv6 address: it is taken");
    }

    [Fact]
    public void Plan_OneKey_SharesAnAddressWithinANamespace()
    {
        _cluster.Add("a", null, "share-address=k");
        _cluster.Add("b", spec => spec.Ports = [Port(80, "UDP")], "share-address=k");
        _cluster.Put(_cluster["a"] with { Metadata = _cluster["a"].Metadata with { Namespace = "other" } });

        _cluster.Plan().Group.Services!.Select(service => $"{service.Name} {service.Addresses!.Single()}").Should().Equal(
            "prod.default.a.80-tcp 203.0.113.1", "prod.default.b.80-udp 203.0.113.1", "prod.other.a.80-tcp 203.0.113.2");
    }

    [Fact]
    public void Plan_OlderServiceWantsAServedPort_DoesNotGetIt()
    {
        _cluster.Add("older", spec => spec.Ports = [Port(80), Port(81)], "share-address=k");
        _cluster.Add("newer", null, "share-address=k");
        _cluster.Present.UnionWith(["prod.default.older.81-tcp", "prod.default.newer.80-tcp"]);

        _cluster.Plan().Group.Services!.Select(service => service.Name).Should().BeEquivalentTo(_cluster.Present);
        _cluster.Plan("older").Verdict.Should().Be(
            new Verdict(Reason.PortInUse, "The Service default/newer has port 80/TCP at the shared address."));
    }

    [Fact]
    public void Plan_SharerWantsAnotherAddress_MovesNobodyAndGetsNone()
    {
        _cluster.Add("first", null, "share-address=k");
        _cluster.Add("second", spec => spec.Ports = [Port(81)], "share-address=k", "addresses=203.0.113.7");

        _cluster.Plan().Group.Services!.Single().Addresses.Should().Equal("203.0.113.1");
        _cluster.Plan("second").Verdict.Message.Should().Contain("the Services with the key k have 203.0.113.1");
    }

    [Fact]
    public void Plan_BeyondTheLimit_KeepsWhatIsServedAndClaimsNothingForTheRest()
    {
        _cluster.Room = 3;
        _cluster.Add("wide", spec => spec.Ports = [Port(80), Port(81), Port(82)]);
        _cluster.Add("fits");
        _cluster.Add("grown", spec => spec.Ports = [Port(80), Port(81), Port(82), Port(83)]);
        _cluster.Present.Add("prod.default.grown.80-tcp");

        _cluster.Plan().Services.Select(plan => $"{plan.Service.Metadata.Name} {plan.Services.Length} {plan.Verdict.Reason}")
            .Should().Equal("grown 1 LimitReached", "wide 0 LimitReached", "fits 1 Served");
        _cluster.Claims.Select(claim => claim.Key).Should().Equal("default/grown", "default/fits");
    }

    [Fact]
    public void Plan_FieldAndAnnotationAgree_IsServedThere()
    {
        _cluster.Add("web", spec => spec.LoadBalancerIp = "203.0.113.7", "addresses=203.0.113.7");

        _cluster.Plan("web").Services.Single().Addresses.Should().Equal("203.0.113.7");
    }

    [Fact]
    public void Claims_ServiceWithoutFamilies_AsksForIpv4()
    {
        _cluster.Add("web", spec => (spec.IpFamilies, spec.LoadBalancerIp) = ([], ""));

        _cluster.Claims.Should().Equal(new ClaimRequest("default/web", "ipv4"));
    }

    [Theory]
    [InlineData("addresses=203.0.113.1", "Served", 1)]
    [InlineData("pool=public", "Served", 1)]
    [InlineData("pool=other", "AddressUnavailable", 0)]
    public void Plan_SharerHasARequest_IsServedIfTheAddressMeetsIt(string annotation, string reason, int services)
    {
        _cluster.Add("first", null, "share-address=k");
        _cluster.Add("second", spec => spec.Ports = [Port(81)], "share-address=k", annotation);

        ServicePlan plan = _cluster.Plan("second");

        (plan.Verdict.Reason.ToString(), plan.Services.Length).Should().Be((reason, services));
    }

    [Fact]
    public void Plan_RequestOfTheFirstSharerIsRefused_ServesTheOtherAtThePresentAddress()
    {
        _cluster.Add("first", null, "share-address=k", "addresses=203.0.113.7");
        _cluster.Add("second", spec => spec.Ports = [Port(81)], "share-address=k");
        _cluster.Refuse("share:k", "it is taken", kept: "203.0.113.9");

        _cluster.Plan().Services.Select(plan => plan.Verdict.Reason).Should().Equal(Reason.AddressUnavailable, Reason.Served);
        _cluster.Plan().Group.Services!.Single().Addresses.Should().Equal("203.0.113.9");
    }

    [Fact]
    public void Plan_GaleLbGrantsAnAddressOfAnotherPool_IsServedThere()
    {
        _cluster.Add("web", null, "pool=public");
        _cluster.Answer(new ClaimRequest("default/web", "ipv4", Pool: "renamed"));

        _cluster.Plan("web").Verdict.Reason.Should().Be(Reason.Served);
        _cluster.Plan("web").Ingress.Single().Ip.Should().Be("203.0.113.1");
    }

    [Theory]
    [InlineData("prod.shop.web.80-tcp", "shop/web")]
    [InlineData("staging.shop.web.80-tcp", null)]
    [InlineData("prod.web", null)]
    public void ServiceOf_Name_IsAServiceOnlyInTheOwnGroup(string name, string? service) =>
        (new GroupNames("prod").ServiceOf(name)?.ToString()).Should().Be(service);
}
