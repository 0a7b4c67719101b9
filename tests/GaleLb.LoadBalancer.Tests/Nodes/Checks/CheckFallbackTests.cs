using System.Net;
using System.Net.Sockets;
using GaleLb.Checks;
using GaleLb.LoadBalancer.Tests.Support;
using GaleLb.State.Nodes;
using GaleLb.State.Scheduling;
using GaleLb.State.Services;
using static GaleLb.LoadBalancer.Tests.Support.ControlledGroup;

namespace GaleLb.LoadBalancer.Tests.Nodes.Checks;

/// <summary>The checker, the leader and the state machine together, while health ports refuse connections.</summary>
[Trait("Category", "Extended")]
public sealed class CheckFallbackTests : IAsyncLifetime
{
    private const string All = "w1 w2 w3";

    private readonly ControlledGroup _group = new(workers: 3);

    /// <summary>By node, the results at its health ports and at its node ports. The others pass.</summary>
    private readonly Dictionary<string, CheckResult?> _health = [], _nodePorts = [];
    private int _handshakes;

    public static TheoryData<string> Kinds => ["local tcp", "local udp", "cluster tcp", "cluster udp"];

    public async Task InitializeAsync()
    {
        _group.Answers = (node, port) =>
        {
            bool isNodePort = port is > 30_000 and < 31_000;
            _handshakes += isNodePort ? 1 : 0;
            return (isNodePort ? _nodePorts : _health).GetValueOrDefault(node, CheckResult.Passed);
        };
        await _group.Side.RoundAsync();
        await PutAsync();
    }

    public async Task DisposeAsync() => await _group.DisposeAsync();

    [Theory]
    [MemberData(nameof(Kinds))]
    public async Task Refusal_AfterAHealthyAnswer_KeepsTheNodeAlsoWithANewChecker(string kind)
    {
        await PutAsync(Of(kind));
        _handshakes.Should().Be(0, "the health ports answer");
        _health["w1"] = new CheckResult(CheckOutcome.Failed, "the server has ended during the check");
        await StaysAsync(1, All);

        _health["w1"] = Refused;
        await StaysAsync(10, All);
        _group.RestartChecker();
        await StaysAsync(10, All);
    }

    [Theory]
    [MemberData(nameof(Kinds))]
    public async Task Refusal_AfterADrainRequest_DoesNotBringTheNodeBack(string kind)
    {
        await PutAsync(Of(kind));
        _health["w1"] = NoPod;
        await _group.RunAsync(2);

        _health["w1"] = Refused;
        await StaysAsync(6, "w2 w3");
        _group.RestartChecker();
        await StaysAsync(6, "w2 w3");
    }

    [Theory]
    [MemberData(nameof(Kinds))]
    public async Task Silence_FollowedByRefusalsOfAllPorts_RemovesTheNodeUntilItAnswers(string kind)
    {
        await PutAsync(Of(kind));
        _health["w1"] = NoAnswer;
        await _group.RunAsync(4);
        (_group.Ring(1), _handshakes).Should().Be(("w2 w3", 0));

        _health["w1"] = _nodePorts["w1"] = Refused;
        await StaysAsync(5, "w2 w3");
        _health.Clear();
        await _group.RunAsync(4);
        _group.Ring(1).Should().Be(All);
    }

    [Theory]
    [MemberData(nameof(Kinds))]
    public async Task Refusal_ThatLasts_EndsWithTheGraceOrTheHandshake(string kind)
    {
        await PutAsync(Of(kind));
        _health["w1"] = Refused;
        await _group.RunAsync(36);
        _group.Ring(1).Should().Be(kind.EndsWith("tcp") ? All : "w2 w3");

        _nodePorts["w1"] = NoAnswer;
        await _group.RunAsync(4);
        _group.Ring(1).Should().Be("w2 w3");
    }

    [Theory]
    [MemberData(nameof(Kinds))]
    public async Task Port_ThatHasNeverAnsweredOnAnyNode_PassesOnlyIfItIsOptional(string kind)
    {
        _health["w1"] = _health["w2"] = _health["w3"] = Refused;

        await PutAsync(Of(kind));

        await StaysAsync(40, kind.StartsWith("cluster") ? All : "");
    }

    [Fact]
    public async Task OptionalPort_AnswersOnOtherNodes_GivesANewNodeNoGrace()
    {
        _health["w1"] = Refused;

        _group.Put(Of("cluster udp"));
        await _group.RunAsync(6, () => _group.Ring(1).Should().NotContain("w1"));
        _group.Put(Of("cluster udp"), Of("cluster udp", number: 2));
        await _group.RunAsync(6, () => _group.Ring(2).Should().NotContain("w1"));

        (_group.Ring(1), _group.Ring(2)).Should().Be(("w2 w3", "w2 w3"));
    }

    [Fact]
    public async Task Handshake_FailsWhileNoNodeHasTheOptionalPort_DrainsTheNodeWithoutAFailure()
    {
        _health["w1"] = _health["w2"] = _health["w3"] = Refused;
        await PutAsync(Of("cluster tcp"));

        _nodePorts["w1"] = Refused;
        await StaysAsync(1.5, All);
        await _group.RunAsync(3);

        (_group.Ring(1), _group.State.Nodes["w1"].Phase).Should().Be(("w2 w3", NodePhase.Routable));
        _nodePorts.Clear();
        await _group.RunAsync(2);
        _group.Ring(1).Should().Be(All);
    }

    [Theory]
    [MemberData(nameof(Kinds))]
    public async Task Silence_OnAllNodes_IsPassedOnlyByHandshakesForAnOptionalPort(string kind)
    {
        _health["w1"] = _health["w2"] = _health["w3"] = NoAnswer;

        await PutAsync(Of(kind));

        await StaysAsync(5, kind == "cluster tcp" ? All : "");
    }

    [Fact]
    public async Task Firewall_ClosesOnAllOtherMachines_KeepsTheNodesThatLive()
    {
        _group.Side.Checks.OwnAddresses = address => address.Equals(_group.State.Nodes["w1"].Place!.Address);
        await PutAsync(Of("cluster tcp"), Of("cluster udp", number: 2));

        _health["w2"] = _health["w3"] = NoAnswer;
        await _group.RunAsync(10, () => (_group.Ring(1), _group.Ring(2)).Should().Be((All, All)));

        _nodePorts["w3"] = NoAnswer;
        await _group.RunAsync(10);
        (_group.Ring(1), _group.Ring(2)).Should().Be(("w1 w2", "w1 w2"));

        _nodePorts["w2"] = Refused;
        await _group.RunAsync(10);
        (_group.Ring(1), _group.Ring(2)).Should().Be(("w1", "w1 w2"), "a refusal is a sign of life");
    }

    /// <summary>Patroni has stopped, and PostgreSQL still accepts connections.</summary>
    [Fact]
    public async Task Refusal_BesideAnOpenServicePortWithoutAFallback_TakesTheWritersAway()
    {
        await PutAsync(Of("cluster tcp"), Everywhere(2) with { Scheduler = Scheduler.First, Nodes = new NodeList([new("w1")]) });
        _group.Ring(2).Should().Be("w1");

        _health["w1"] = Refused;
        await _group.RunAsync(4);

        (_group.Ring(1), _group.Ring(2)).Should().Be((All, ""), "the services share a check, but not its fallback");
    }

    [Fact]
    public async Task Fallback_AddedDuringARefusal_KeepsTheResults()
    {
        await PutAsync(Listing(1, "w1", "w2", "w3"));
        _health["w1"] = Refused;

        _group.Put(Of("local tcp"));

        _group.State.Services["s1"].Pending.Should().BeNull();
        await StaysAsync(10, All);
    }

    [Fact]
    public async Task Services_WithDifferentFallbackPorts_ShareTheirCheckAndItsResults()
    {
        await PutAsync(Of("cluster tcp"));
        _health["w1"] = null;
        int before = _group.Checks;

        _group.Put(Of("cluster tcp"), Of("cluster tcp", number: 2));
        await _group.RunAsync(1);

        (_group.Ring(2), _group.Checks - before).Should().Be((All, 3));
    }

    [Theory]
    [InlineData("", 30_080)]
    [InlineData(""","port_optional":false""", 0)]
    [InlineData(""","rise":1""", 0)]
    public async Task Group_RepeatsACheckWithoutNamingAFallback_KeepsThePresentOne(string keys, ushort expected)
    {
        await using TenantCluster cluster = await TenantCluster.StartAsync();

        foreach (string more in new[] { ""","fallback_port":30080""", keys })
        {
            string body = $$"""{"services":[{"name":"shop","port":81,"check":{"port":10256{{more}} } }]}""";
            (await cluster.PutAsync("plain", body)).Should().BeEmpty();
        }

        cluster.State.Services["shop"].Definition.HealthCheck!.FallbackPort.Should().Be(expected);
    }

    [Theory]
    [InlineData("", "first")]
    [InlineData(""","note":"" """, "")]
    [InlineData(""","hash":"source" """, "")]
    public async Task Group_RepeatsAServiceWithoutItsNote_KeepsTheNoteAndTheFallback(string keys, string expected)
    {
        await using TenantCluster cluster = await TenantCluster.StartAsync();
        const string First = """{"services":[{"name":"shop","port":81,"note":"first","check":{"port":10256,"fallback_port":30080} }]}""";
        (await cluster.PutAsync("plain", First)).Should().BeEmpty();

        string second = $$"""{"services":[{"name":"shop","port":81{{keys}},"check":{"port":10256} }]}""";
        (await cluster.PutAsync("plain", second)).Should().BeEmpty();

        ServiceDefinition shop = cluster.State.Services["shop"].Definition;
        (shop.Note, shop.HealthCheck!.FallbackPort).Should().Be((expected, 30_080));
    }

    [Fact]
    public async Task Connect_PortWithoutAListener_IsARefusal()
    {
        using Socket closed = new(AddressFamily.InterNetwork, SocketType.Stream, ProtocolType.Tcp);
        closed.Bind(new IPEndPoint(IPAddress.Loopback, 0));

        (await CheckRunner.ConnectAsync((IPEndPoint)closed.LocalEndPoint!, [], CancellationToken.None)).IsRefusal.Should().BeTrue();
    }

    private static ServiceDefinition Of(string kind, int number = 1)
    {
        ServiceDefinition service = kind.StartsWith("local") ? Listing(number, "w1", "w2", "w3") : Everywhere(number);
        ServiceCheck check = service.HealthCheck! with { PortOptional = kind.StartsWith("cluster") };
        return service with
        {
            HealthCheck = kind.EndsWith("tcp") ? check with { FallbackPort = service.TargetPort } : check with { RefusalGraceMs = 30_000 },
        };
    }

    private Task PutAsync(params ServiceDefinition[] services)
    {
        _group.Put(services);
        return _group.RunAsync(3);
    }

    private Task StaysAsync(double seconds, string ring) => _group.RunAsync(seconds, () => _group.Ring(1).Should().Be(ring));
}
