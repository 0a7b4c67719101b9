using GaleLb.Api;
using GaleLb.Kube.Planning;
using GaleLb.Kube.Reconciling;
using GaleLb.Kube.Tests.Planning;

namespace GaleLb.Kube.Tests.Reconciling;

public sealed class ReadyDelayTests
{
    private readonly TestCluster _cluster = new();
    private readonly ManualTime _time = new();
    private readonly ReadyDelay _delay;
    private bool _nodePortsAnswer = true;
    private int _probes;

    public ReadyDelayTests() => _delay = new ReadyDelay(
        (_, _) =>
        {
            _probes++;
            return Task.FromResult(_nodePortsAnswer);
        },
        _time);

    [Theory]
    [InlineData("TCP", false, true, "Pending", "NoNodes 203.0.113.1")]
    [InlineData("TCP", true, false, "Pending", "Served 203.0.113.1")]
    [InlineData("SCTP", false, true, "UnsupportedProtocol", "UnsupportedProtocol 203.0.113.1")]
    public void Of_NewServiceDoesNotAnswer_GetsItsAddressAfterFiveSeconds(
        string secondPort, bool passes, bool nodePortsAnswer, string before, string after)
    {
        _nodePortsAnswer = nodePortsAnswer;
        _cluster.Add("web", spec => spec.Ports = [TestCluster.Port(80), TestCluster.Port(81, secondPort)]);

        (Status(passes), _delay.IsWaiting).Should().Be((before, true));
        _time.Advance(TimeSpan.FromSeconds(5));
        (Status(passes), _delay.IsWaiting).Should().Be((after, false));
    }

    [Fact]
    public void Of_NewUdpService_WaitsForKubeProxyWithoutConnecting()
    {
        _cluster.Add("web", spec => spec.Ports = [TestCluster.Port(53, "UDP")]);

        Status().Should().Be("Pending");
        _time.Advance(ReadyDelay.ProxyDelay);
        (Status(), _probes).Should().Be(("Served 203.0.113.1", 0));
    }

    [Theory]
    [InlineData("True", "Served 203.0.113.9")]
    [InlineData("False", "Pending 203.0.113.9")]
    public void Of_PublishedServiceWhoseNodesAreNotCheckedYet_IsReadyOnlyIfItWas(string ready, string expected)
    {
        _cluster.Add("web");
        _cluster.Publish("web", "203.0.113.9", "VIP");
        _cluster["web"].Status.Conditions[0].Status = ready;

        (Status(passes: false), _probes).Should().Be((expected, 0));
        Publish(passes: false).Ingress.Single().IpMode.Should().Be("Proxy");
    }

    [Theory]
    [InlineData("l4", "Pending 203.0.113.9")]
    [InlineData("l2", "Served 203.0.113.7")]
    public void Of_ReadyServiceGetsAnotherAddress_WaitsForTheNodePortsOnlyWithL4(string forwarding, string expected)
    {
        _nodePortsAnswer = false;
        _cluster.Add("web", null, "addresses=203.0.113.7", $"forwarding={forwarding}");
        _cluster.Publish("web", "203.0.113.9");

        Status().Should().Be(expected);
    }

    [Theory]
    [InlineData("l2", true)]
    [InlineData("l4", false)]
    public void IsWaiting_NewService_LastsUntilKubeProxyHasItsAddressForL2(string forwarding, bool waits)
    {
        _cluster.Add("web", null, $"forwarding={forwarding}");
        Publish();
        _cluster.Publish("web", "203.0.113.1", "VIP");
        Publish();

        (_delay.IsWaiting, _delay.Unsettled.Count > 0).Should().Be((waits, waits));
        _time.Advance(ReadyDelay.ProxyDelay);
        _delay.IsWaiting.Should().BeFalse();
    }

    [Fact]
    public void Of_NewServiceWithL2AndNoPods_SaysSoAtOnce()
    {
        _cluster.Add("web", null, "forwarding=l2");
        _cluster.SetPods("web");

        Status().Should().Be("NoPods 203.0.113.1");
    }

    [Fact]
    public void IsWaiting_StatusForL2IsNotWrittenYet_IsTrue()
    {
        _cluster.Add("web", null, "forwarding=l2");

        (Status(), _delay.IsWaiting).Should().Be(("Pending 203.0.113.1", true));
    }

    [Theory]
    [InlineData("True", "203.0.113.7", false)]
    [InlineData("False", "203.0.113.7", true)]
    [InlineData("True", "203.0.113.9", true)]
    public void IsPromise_ReadyService_IsTrueIfItsReadinessOrAddressIsNew(string ready, string published, bool isPromise)
    {
        _cluster.Add("web", null, "addresses=203.0.113.7");
        _cluster.Publish("web", published);
        _cluster["web"].Status.Conditions[0].Status = ready;

        Publish().IsPromise.Should().Be(isPromise);
    }

    private string Status(bool passes = true)
    {
        Publication publication = Publish(passes);
        return publication.Verdict.Reason + string.Concat(publication.Ingress.Select(ingress => $" {ingress.Ip}"));
    }

    /// <param name="passes">Whether a node passes the health check.</param>
    private Publication Publish(bool passes = true)
    {
        ServicePlan plan = _cluster.Plan("web");
        Dictionary<string, ServiceDocument> services =
            plan.Services.ToDictionary(service => service.Name!, _ => new ServiceDocument { Nodes = passes ? 1 : 0 });
        return _delay.Of([plan], new BalancerView(1, 1, services, new HashSet<string>(), 512), CancellationToken.None).Single();
    }
}
