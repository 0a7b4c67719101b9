using System.Net;
using GaleLb.Kube.Hosting;
using GaleLb.Kube.Model;
using GaleLb.Kube.Tests.Planning;
using GaleLb.Kube.Tests.Reconciling;
using GaleLb.Kube.Tests.Support;

namespace GaleLb.Kube.Tests.Hosting;

public sealed class PlanCommandTests : IDisposable
{
    private readonly TestCluster _cluster = new();
    private readonly FakeBalancer _balancer;

    public PlanCommandTests() => _balancer = new FakeBalancer(_cluster, []);

    public void Dispose() => _balancer.Dispose();

    [Fact]
    public async Task RunAsync_BeforeTheFirstStart_ShowsOwnAndOtherServices()
    {
        _cluster.Add("new", spec => spec.ExternalTrafficPolicy = "Local");
        _cluster.Add("other", spec => (spec.LoadBalancerClass, spec.Ports) = (null, [TestCluster.Port(80), TestCluster.Port(9, "SCTP")]))
            .Status.LoadBalancer.Ingress = [new("203.0.113.77", "VIP")];

        (await RunAsync()).Should().Match("""
            default/new: would be added
              gets 203.0.113.? with L2 for 80/tcp
            default/other: left to another load balancer (class: none); after a move to GaleLB:
              gets 203.0.113.77 with L4 for 80/tcp
              ports: 80/tcp, 9/sctp -> 80/tcp
              UnsupportedProtocol: *
            Nodes to add: prod.ipv4.w1, *
            Services: 2; losing an address: 0; with a warning: 1; removed: 0. Nothing was changed.
            """);
    }

    [Fact]
    public async Task RunAsync_ServedServices_ShowsOnlyWhatDiffers()
    {
        foreach (string name in (string[])["edited", "gone", "same", "unreadable"])
            _cluster.Add(name);
        _balancer.Replace(_cluster.Plan().Group);
        _cluster.Remove("gone");
        _cluster["edited"].Spec.LoadBalancerSourceRanges = ["192.0.2.0/24"];
        _cluster["unreadable"].Fault = "it is odd";

        (await RunAsync()).Should().Be("""
            default/edited: would change
              gets 203.0.113.1 with L4 for 80/tcp
              source ranges: none -> 192.0.2.0/24
            default/same: no change
              gets 203.0.113.3 with L4 for 80/tcp
            default/gone: would be removed from GaleLB, at 203.0.113.2
            default/unreadable: this Service cannot be read, so GaleLB would keep what it has for it: it is odd
            Services: 3; losing an address: 0; with a warning: 1; removed: 1. Nothing was changed.
            """);
    }

    [Fact]
    public async Task RunAsync_PublishedAddressInNoPool_CountsAsLost()
    {
        _cluster.Add("web").Status.LoadBalancer.Ingress = [new("192.0.2.1", "VIP")];
        _cluster.Refuse("web", "it is in no pool");

        (await RunAsync()).Should().Match(
            "default/web: would not be served\n  gets nothing\n  addresses: 192.0.2.1 -> none*in no pool*losing an address: 1;*");
    }

    [Fact]
    public async Task RunAsync_ServedServiceLacksTheClass_CountsAsLost()
    {
        _cluster.Add("web");
        _balancer.Replace(_cluster.Plan().Group);
        _cluster.Publish("web", "203.0.113.1");
        _cluster["web"].Spec.LoadBalancerClass = null;

        (await RunAsync()).Should().Match("default/web: would lose its addresses*losing an address: 1;*");
    }

    [Fact]
    public async Task RunAsync_TooManyForeignAddresses_NamesTheLimit()
    {
        _cluster.Add("other", spec => spec.LoadBalancerClass = null).Status.LoadBalancer.Ingress =
            [.. Enumerable.Range(0, 513).Select(i => new Ingress($"10.7.{i / 256}.{i % 256}"))];

        (await RunAsync()).Should().Contain("have 513 ipv4 addresses. GaleLB reserves at most 512");
    }

    [Theory]
    [InlineData("unknown:galelb.io/lb", false)]
    [InlineData("other:galelb.io/lb", true)]
    public async Task RunAsync_BoundGroup_WarnsOfAnotherCluster(string controller, bool warns)
    {
        _balancer.Bind(controller);

        (await RunAsync()).Contains("galectl groups bind prod unknown:galelb.io/lb", StringComparison.Ordinal).Should().Be(warns);
    }

    [Theory]
    [InlineData(HttpStatusCode.Unauthorized, 1)]
    [InlineData(HttpStatusCode.PreconditionFailed, 5)]
    public async Task RunAsync_GaleLbRefuses_Fails(HttpStatusCode status, int attempts)
    {
        _balancer.Failure = status;

        (await RunAsync(exitCode: 1)).Should().Match($"gale-kube: no plan: GaleLB answers PUT * with {(int)status}*");
        _balancer.Puts.Should().Be(attempts);
    }

    [Fact]
    public async Task RunAsync_MisspelledPool_NamesIt()
    {
        _cluster.Options = _cluster.Options with { Pools = ["public", "taem"] };

        (await RunAsync()).Should().StartWith("The key pools names taem, but GaleLB has no such pool");
    }

    [Fact]
    public async Task RunAsync_ReplicaWithoutSegment_Fails()
    {
        _balancer.Networks = [];

        (await RunAsync(exitCode: 1)).Should().Contain("reports no private network");
    }

    [Fact]
    public async Task RunAsync_AddressOfAFormerBalancer_WouldBeTakenOver()
    {
        _cluster.Add("web").Status.LoadBalancer.Ingress = [new("203.0.113.77", "VIP")];

        (await RunAsync()).Should().StartWith("default/web: would be taken over\n  gets 203.0.113.77 ");
    }

    [Fact]
    public async Task RunAsync_ProxyProtocolIsAdded_NamesTheChange()
    {
        _cluster.Add("web");
        _balancer.Replace(_cluster.Plan().Group);

        _cluster.Annotate("web", "proxy-protocol=true");

        (await RunAsync()).Should().Contain("PROXY protocol: off -> on");
    }

    [Fact]
    public async Task RunAsync_ChangeToL2AwaitsTheStatus_AnnouncesNoLossOfNodes()
    {
        _cluster.Add("web");
        _balancer.Replace(_cluster.Plan().Group);
        _cluster.Publish("web", "203.0.113.1");

        _cluster.Annotate("web", "forwarding=l2");

        (await RunAsync()).Should().Contain("forwarding: L4 -> L2").And.NotContain("  nodes:");
    }

    [Fact]
    public async Task ReadClusterAsync_ListIsRefused_DoesNotWaitForTheOthers()
    {
        await using ScriptedApiServer server = await ScriptedApiServer.StartAsync();
        using HttpClient http = server.CreateClient();
        Task read = new PlanCommand(_cluster.Options, TextWriter.Null, TextWriter.Null, TimeProvider.System).ReadClusterAsync(http);

        (await server.NextAsync("nodes")).Answer(403, ApiExchange.Status(403, "forbidden"));

        await FluentActions.Awaiting(() => read.WaitAsync(ScriptedApiServer.Limit)).Should().ThrowAsync<HttpRequestException>()
            .WithMessage("API server 127.0.0.1:*: cannot list Nodes: *forbidden*");
    }

    private async Task<string> RunAsync(int exitCode = 0)
    {
        await using StringWriter output = new();
        using WithoutWrites handler = new(_balancer);
        using HttpClient http = new(handler) { BaseAddress = new Uri("http://localhost/") };
        PlanCommand command = new(_cluster.Options, output, output, new ManualTime());

        (await command.RunAsync(() => Task.FromResult(_cluster.Snapshot), http)).Should().Be(exitCode);
        return output.ToString().TrimEnd();
    }

    private sealed class WithoutWrites(HttpMessageHandler inner) : DelegatingHandler(inner)
    {
        protected override Task<HttpResponseMessage> SendAsync(HttpRequestMessage request, CancellationToken cancellationToken)
        {
            if (request.Method != HttpMethod.Get)
                request.RequestUri!.Query.Should().Contain("dry_run=true");
            return base.SendAsync(request, cancellationToken);
        }
    }
}
