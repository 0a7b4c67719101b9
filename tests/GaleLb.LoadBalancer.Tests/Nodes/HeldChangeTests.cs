using System.Net;
using GaleLb.Checks;
using GaleLb.LoadBalancer.Nodes.Heartbeats;
using GaleLb.LoadBalancer.Tests.Support;
using GaleLb.Rpc.V1;
using GaleLb.State.Commands;
using GaleLb.State.Forwarding;
using GaleLb.State.Nodes;
using GaleLb.State.Services;
using GaleLb.State.Settings;
using GaleLb.State.Snapshots;

namespace GaleLb.LoadBalancer.Tests.Nodes;

/// <summary>The checker, the leader and the state machine together, while a service gets a check or port that no node passes.</summary>
[Trait("Category", "Extended")]
public sealed class HeldChangeTests : IAsyncLifetime
{
    private static readonly ServiceCheck Http = new() { Type = CheckType.Http, IntervalMs = 500, TimeoutMs = 500 };

    private static readonly ServiceDefinition Web =
        new("s1", [IPAddress.Parse("203.0.113.1")], 80, Protocol.Tcp, ForwardingMode.L4, HashPolicy.FiveTuple, 80) { HealthCheck = Http };

    private static readonly ServiceDefinition Moved = Web with { TargetPort = 81, TargetPortSet = true };

    private readonly ControlledGroup _group = new(workers: 0);
    private readonly HashSet<string> _open = ["w1:80", "w2:80", "w1:8008", "w2:8008"];
    private readonly List<int> _askedPorts = [];

    private ServiceRecord Service => _group.State.Services["s1"];

    /// <summary>Where new connections go.</summary>
    private string Targets => string.Join(' ', _group.State.Nodes.Values.Where(Service.HasInRing)
        .Select(node => $"{node.Name}:{Service.Forwarded.PortOn(node.ForwardedPort)}"));

    public async Task InitializeAsync()
    {
        _group.Side.Checks.Run = (target, _) =>
        {
            _askedPorts.Add(target.EndPoint.Port);
            bool isOpen = _open.Contains($"w{target.EndPoint.Address.GetAddressBytes()[3]}:{target.EndPoint.Port}");
            bool passes = isOpen && target.Check.Path != "/no" && !target.ExpectsHeader;
            return Task.FromResult(passes ? CheckResult.Passed : ControlledGroup.Refused);
        };
        await _group.Side.RoundAsync();
        Put(Web);
        await _group.RunAsync(2);
    }

    public async Task DisposeAsync() => await _group.DisposeAsync();

    [Theory]
    [InlineData("target_port")]
    [InlineData("ports of nodes")]
    [InlineData("path")]
    [InlineData("proxy_protocol")]
    [InlineData("target_port beside the port of the check")]
    public async Task Slip_KeepsTheNodes_AndTheFormerCheckGoesOn(string slip)
    {
        ServiceDefinition changed = slip switch
        {
            "target_port" => Moved,
            "ports of nodes" => Web,
            "path" => Web with { HealthCheck = Http with { Path = "/no" } },
            "proxy_protocol" => Web with { ProxyProtocol = true },
            _ => Moved with { HealthCheck = Http with { Port = 8008 } },
        };

        Put(changed, ports: changed == Web ? [81, 81] : null);

        await _group.RunAsync(1, () => Targets.Should().Be("w1:80 w2:80"));
        Service.IsHeld.Should().BeTrue();
        _group.Side.Checker.FindFailureOfChange("s1").Should().Be("w1: refused");
        StateSnapshotCodec.Decode(StateSnapshotCodec.Encode(_group.State)).Services["s1"].Pending.Should().Be(Service.Pending);
        ulong written = _group.State.AppliedIndex.Value;
        await _group.RunAsync(10);
        _group.State.AppliedIndex.Value.Should().Be(written);
        _open.Remove("w1:80");
        await _group.RunAsync(3);
        Targets.Should().Be("w2:80");
        _open.Add("w1:80");
        await _group.RunAsync(3);

        Put(Web);
        await _group.RunAsync(1, () => Targets.Should().Be("w1:80 w2:80"));
        Service.Pending.Should().BeNull();
    }

    [Theory]
    [InlineData(false, false)]
    [InlineData(false, true)]
    [InlineData(true, false)]
    [InlineData(true, true)]
    public async Task HeldChange_OneNodePassesLater_TakesEffect(bool isOfNodes, bool closesFormerPorts)
    {
        Put(isOfNodes ? Web : Moved, ports: isOfNodes ? [81, 81] : null);
        await _group.RunAsync(1);
        _open.RemoveWhere(_ => closesFormerPorts);
        await _group.RunAsync(4);
        Service.IsHeld.Should().BeTrue();

        _open.Add("w2:81");
        await _group.RunAsync(2);

        (Targets, Service.Pending).Should().Be(("w2:81", null));
    }

    [Fact]
    public async Task Port_BesideThatOfTheCheckIsOpenOnOneNode_KeepsTheOtherOutUntilItOpens()
    {
        _open.Add("w2:81");

        Put(Moved with { HealthCheck = Http with { Port = 8008 } });

        await _group.RunAsync(5);
        Targets.Should().Be("w2:81");
        _open.Add("w1:81");
        await _group.RunAsync(5);
        Targets.Should().Be("w1:81 w2:81");
    }

    [Fact]
    public async Task Port_OfTheOnlyNodeIsRight_ChangesWithoutAGap()
    {
        Put(Web, ports: [0]);
        _open.Add("w1:81");

        Put(Web, ports: [81]);

        PortInTable(_group.State).Should().Be(0);
        PortInTable(StateSnapshotCodec.Decode(StateSnapshotCodec.Encode(_group.State))).Should().Be(0);
        await _group.RunAsync(1, () => Targets.Should().NotBeEmpty());
        PortInTable(_group.State).Should().Be(81);

        static int PortInTable(State.ClusterState state) => ForwardingTableBuilder.Derive(state).Nodes.Single(n => n.Name == "w1").Port;
    }

    [Fact]
    public async Task Port_OfOneOfTwoNodesIsWrong_IsHeldWhileThatNodeWorks()
    {
        Put(Web, ports: [81, 0]);
        await _group.RunAsync(1);
        await _group.RunAsync(5, () => (Targets, Service.IsHeld).Should().Be(("w1:80 w2:80", true)));

        _open.Remove("w1:80");
        await _group.RunAsync(4);

        (Targets, Service.Pending).Should().Be(("w2:80", null));
    }

    [Fact]
    public async Task Change_BesideANodeThatAsksForADrain_IsHeld()
    {
        _group.Side.Apply(new NodeDrainRequests("w2", _group.State.Nodes["w2"].LastChange, ["s1"], ["s1"]));

        Put(Moved);
        await _group.RunAsync(1, () => Targets.Should().StartWith("w1:80"));

        Service.IsHeld.Should().BeTrue();
    }

    [Fact]
    public async Task Restore_OfABackupWithHeldPorts_HoldsThemAgain()
    {
        Put(Web, ports: [81, 81]);
        await _group.RunAsync(1);
        RestoreState restore = RestoreState.Of(_group.State, force: true);
        Put(Web);
        await _group.RunAsync(1);

        _group.Side.Apply(restore);

        await _group.RunAsync(4, () => Targets.Should().Be("w1:80 w2:80"));
    }

    [Fact]
    public async Task Change_OnlyADrainedNodePasses_IsHeldAndTriesItsPortOnce()
    {
        _group.Side.Apply(new DrainNode("w2", Force: false));
        _open.Add("w2:81");

        Put(Moved with { HealthCheck = Http with { Port = 8008 } });
        await _group.RunAsync(1);
        _open.Remove("w1:8008");
        _askedPorts.Clear();

        await _group.RunAsync(5, () => Service.IsHeld.Should().BeTrue());
        Targets.Should().Be("w1:80");
        _askedPorts.Should().Contain(8008).And.NotContain(81);
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task Change_IsForcedOrTheServiceIsDown_TakesEffectWithoutANode(bool force)
    {
        _open.RemoveWhere(_ => !force);
        await _group.RunAsync(12);

        Put(Moved, force);
        await _group.RunAsync(1);

        (Targets, Service.Pending).Should().Be(("", null));
    }

    [Fact]
    public void Rename_ThatLeavesNoNode_IsRefused()
    {
        ClusterSettings wanted = SettingsInEffect.Of(_group.State, "prod") with
        {
            Services = [Web with { Name = "www", Nodes = new NodeList([new("none-*")]) }],
        };

        _group.Side.Replica.Apply(ChangeGroup.To(wanted, new HashSet<string>(), _group.State, "prod", request: 0, Overrides.None))
            .Message.Should().StartWith("service 'www' would lose its last routable node");
    }

    [Fact]
    public async Task Config_OfAHeldChange_GivesNodesBothChecks()
    {
        Put(Moved);
        await _group.RunAsync(1);

        GetConfigResponse config = new NodeConfig(_group.Side.Store, () => null).Current;

        (config.Services.Single(service => service.Name == "s1").TargetPort, config.Trials.Single().TargetPort).Should().Be((80u, 81u));
        config.Trials.Single().FormerTargetPort.Should().Be(80);
        config.Services.Should().OnlyContain(service => service.FormerTargetPort == 0);
    }

    [Theory]
    [InlineData(false, 80u)]
    [InlineData(true, 81u)]
    public void Config_OfANewPort_NamesTheFormerOneUnlessItIsForced(bool force, uint former)
    {
        Put(Moved, force);

        new NodeConfig(
            _group.Side.Store, () => null).Current.Services.Single(service => service.Name == "s1").FormerTargetPort.Should().Be(former);
    }

    [Fact]
    public void Config_OfANewCheckOnly_DoesNotLookLikeAForcedPort()
    {
        Put(_group.State.Services["s1"].Definition with { HealthCheck = new ServiceCheck { Port = 99 } });

        _group.State.Services["s1"].Pending!.Former.Should().NotBeNull();
        new NodeConfig(
            _group.Side.Store, () => null).Current.Services.Single(service => service.Name == "s1").FormerTargetPort.Should().Be(0);
    }

    private void Put(ServiceDefinition service, bool force = false, ushort[]? ports = null)
    {
        ClusterSettings wanted = new(new NodeHealthSettings(), [service])
        {
            Nodes = [.. (ports ?? [0, 0]).Select(
                (port, n) => new NodeDefinition($"w{n + 1}", IPAddress.Parse($"10.99.0.{n + 1}"), port, 100, []))],
        };
        _group.Side.Apply(
            ChangeGroup.To(wanted, new HashSet<string>(), _group.State, "prod", request: 0, force ? Overrides.Force : Overrides.None));
    }
}
