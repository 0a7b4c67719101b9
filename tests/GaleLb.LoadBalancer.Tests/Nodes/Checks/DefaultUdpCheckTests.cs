using System.Net;
using GaleLb.Checks;
using GaleLb.DataPlane.Probes;
using GaleLb.LoadBalancer.Paths;
using GaleLb.LoadBalancer.Tests.Support;
using GaleLb.State;
using GaleLb.State.Commands;
using GaleLb.State.Forwarding;
using GaleLb.State.Nodes;

namespace GaleLb.LoadBalancer.Tests.Nodes.Checks;

/// <summary>
/// The leader checks the nodes a and b of a UDP service without a check. Their ports are "open" or "closed", a firewall "rejects" all, or
/// the machine is "dead". No machine answers ping, and the network answers ARP for all.
/// </summary>
public sealed class DefaultUdpCheckTests : IAsyncDisposable
{
    private static readonly IPAddress First = IPAddress.Parse("10.99.0.1"), Address = IPAddress.Parse("203.0.113.10");

    private readonly NodeSide _side = new();
    private (string A, string B) _machines;
    private long _refusedClients;

    public DefaultUdpCheckTests()
    {
        _side.Checks.Run = RunCheckAsync;
        _side.Checks.Listen = (_, _, _) => Task.FromResult(new MachineSigns(LifeSigns.Neighbour));
    }

    public ValueTask DisposeAsync() => _side.DisposeAsync();

    [Theory]
    [InlineData(ForwardingMode.L4, false, "open", "open", "a b")]
    [InlineData(ForwardingMode.L4, false, "closed", "open", "b")]
    [InlineData(ForwardingMode.L4, false, "closed", "closed", "")]
    [InlineData(ForwardingMode.L4, false, "rejects", "open", "a b")]
    [InlineData(ForwardingMode.L2, false, "closed", "open", "b")]
    [InlineData(ForwardingMode.L3, false, "closed", "closed", "a b")]
    [InlineData(ForwardingMode.L2, false, "closed", "rejects", "a b")]
    [InlineData(ForwardingMode.L4, true, "closed", "closed", "a b")]
    [InlineData(ForwardingMode.L4, true, "closed", "open", "a b")]
    public async Task Ring_PortsAreSoFromTheStart_HasTheNodesThatMayServe(
        ForwardingMode mode, bool isUpgrade, string a, string b, string ring)
    {
        await StartAsync(mode, isUpgrade, a, b);

        Ring().Should().Be(ring);
        bool isIgnored = a == "closed" && ring == "a b";
        _side.Checker.Findings.Select(finding => finding.Code).Should().Equal(isIgnored ? ["check_weak"] : []);
    }

    [Theory]
    [InlineData(ForwardingMode.L4, false)]
    [InlineData(ForwardingMode.L4, true)]
    [InlineData(ForwardingMode.L2, true)]
    public async Task Ring_AServerStops_LosesItUntilItRunsAgain(ForwardingMode mode, bool isUpgrade)
    {
        await StartAsync(mode, isUpgrade, "open", "open");

        await RunAsync("closed", "open", seconds: 10);
        Ring().Should().Be("b");

        await RunAsync("open", "open", seconds: 10);
        Ring().Should().Be("a b");
    }

    [Fact]
    public async Task Ring_TheOnlySilentPortIsOnAMachineWithoutSignsOfLife_KeepsTheNodeThatRefuses()
    {
        await StartAsync(ForwardingMode.L2, isUpgrade: false, "open", "open");
        _side.Checks.Listen = (_, _, _) => Task.FromResult(new MachineSigns(LifeSigns.None));
        await RunAsync("open", "open", seconds: 10);

        await RunAsync("closed", "open", seconds: 20);

        Ring().Should().Be("a b");
    }

    [Fact]
    public async Task Findings_NodesWithAnIgnoredRefusalAreRemoved_End()
    {
        await StartAsync(ForwardingMode.L3, isUpgrade: false, "closed", "closed");
        _side.Checker.Findings.Should().NotBeEmpty();

        foreach (string node in (string[])["a", "b"])
            _side.Apply(new RemoveNode(node, Force: true));
        await RunAsync("closed", "closed", seconds: 30);

        _side.Checker.Findings.Should().BeEmpty();
    }

    [Fact]
    public async Task Ring_OnlyClientsGetTheRefusals_LosesTheNode()
    {
        await StartAsync(ForwardingMode.L4, isUpgrade: false, "open", "open");

        for (int round = 0; round < 5; round++)
        {
            _side.Facts.Paths.Publish([], [(new ClientPath("log", Address, "a"), new Handshakes(Refused: ++_refusedClients))]);
            await RunAsync("open", "open", seconds: 2);
        }

        Ring().Should().Be("b");
    }

    [Fact]
    public async Task Ring_AMachineAnswersNoOtherCheck_LosesIt()
    {
        await StartAsync(ForwardingMode.L4, isUpgrade: false, "open", "open");
        _side.Apply(new AddService(new("web", [Address], 80, Protocol.Tcp, ForwardingMode.L4, HashPolicy.FiveTuple, 80)));
        _side.Apply(new DefineNode(new NodeDefinition("a", First, 0, 100, ["log", "web"])));
        await RunAsync("open", "open", seconds: 10);
        Ring().Should().Be("a b", "a stopped web server takes no UDP service with it");

        await RunAsync("dead", "open", seconds: 20);

        Ring().Should().Be("b");
    }

    private string Ring() => string.Join(' ', _side.State.Nodes.Values.Where(_side.State.Services["log"].HasInRing).Select(n => n.Name));

    private Task<CheckResult> RunCheckAsync(CheckTarget target, CancellationToken timeout)
    {
        string machine = target.EndPoint.Address.Equals(First) ? _machines.A : _machines.B;
        if (machine == "rejects" || (machine == "dead" && !target.UsesUdp))
            return Task.FromResult(new CheckResult(CheckOutcome.Unreached, "no route to host"));
        if (machine == "closed" || !target.UsesUdp)
            return Task.FromResult(new CheckResult(CheckOutcome.Failed, "refused"));
        TaskCompletionSource<CheckResult> silence = new();
        timeout.Register(() => silence.SetResult(CheckResult.Passed));
        return silence.Task;
    }

    private async Task StartAsync(ForwardingMode mode, bool isUpgrade, string a, string b)
    {
        _side.Apply(new RaiseStateVersion(isUpgrade ? StateVersions.SafeDefaults - 1 : StateVersions.SafeDefaults));
        _side.Apply(new AddService(new("log", [Address], 514, Protocol.Udp, mode, HashPolicy.FiveTuple, 514)));
        _side.Apply(new DefineNode(new NodeDefinition("a", First, 0, 100, ["log"])));
        _side.Apply(new DefineNode(new NodeDefinition("b", IPAddress.Parse("10.99.0.2"), 0, 100, ["log"])));
        if (isUpgrade)
        {
            foreach (string node in (string[])["a", "b"])
                _side.Apply(new NodeRoutable(node, _side.Node(node).LastChange));
            _side.Apply(new RaiseStateVersion(StateVersions.SafeDefaults));
        }

        await RunAsync(a, b, seconds: 20);
    }

    private async Task RunAsync(string a, string b, int seconds)
    {
        _machines = (a, b);
        for (int round = 0; round < 10 * seconds; round++)
        {
            // Without a synchronization context, the checks that a timer ends go on at once.
            await Task.Run(async () =>
            {
                _side.Time.Advance(TimeSpan.FromMilliseconds(100));
                await _side.Checker.RunOnceAsync(CancellationToken.None);
                await _side.RoundAsync();
            });
        }
    }
}
