using System.Net;
using GaleLb.Checks;
using GaleLb.Consensus;
using GaleLb.DataPlane.Probes;
using GaleLb.LoadBalancer.Tests.Support;
using GaleLb.State;
using GaleLb.State.Commands;
using GaleLb.State.Forwarding;
using GaleLb.State.Nodes;
using GaleLb.State.Services;

namespace GaleLb.LoadBalancer.Tests.Nodes.Checks;

/// <summary>
/// A follower checks two UDP servers without expecting an answer. Words describe what their machines do: they answer "arp", "ping" or the
/// "check", are "unresolved" or "local", have a "closed" port, or have only a "stale" neighbour entry.
/// </summary>
public sealed class SilentCheckTests : IAsyncDisposable
{
    private static readonly IPAddress First = IPAddress.Parse("127.0.0.21");

    private readonly NodeSide _side = new();
    private (string First, string Other) _machines;
    private int _confirmations;

    public SilentCheckTests()
    {
        _side.Apply(new RaiseStateVersion(ClusterState.StateVersionMax));
        _side.Checks.Run = (target, _) =>
        {
            string machine = Machine(target.EndPoint.Address);
            if (Has(machine, "closed"))
                return Task.FromResult(new CheckResult(CheckOutcome.Failed, "refused"));
            if (!Has(machine, "check"))
                _side.Time.Advance(TimeSpan.FromMilliseconds(target.Check.TimeoutMs));
            return Task.FromResult(CheckResult.Passed);
        };
        _side.Checks.Listen = (address, confirms, _) =>
        {
            string machine = Machine(address);
            _confirmations += confirms ? 1 : 0;
            bool isResolved = Has(machine, "arp") || Has(machine, "local") || (Has(machine, "stale") && !confirms);
            LifeSigns given = isResolved ? LifeSigns.Neighbour : LifeSigns.None;
            given |= Has(machine, "ping") ? LifeSigns.Echo : LifeSigns.None;
            return Task.FromResult(new MachineSigns(given) { IsUnresolved = Has(machine, "unresolved"), IsLocal = Has(machine, "local") });
        };
    }

    private CheckResult Result => _side.Checker.FindLastResult("a", "vpn")!.Value;

    public ValueTask DisposeAsync() => _side.DisposeAsync();

    [Theory]
    [InlineData("arp ping", "stale", "arp ping", "ARP")]
    [InlineData("arp", "unresolved", "arp", "ARP")]
    [InlineData("arp", "unresolved", "local", "ARP")]
    [InlineData("ping", "", "ping", "ping")]
    [InlineData("ping", "", "check", "ping")]
    [InlineData("check", "", "check", "the check")]
    public async Task Silence_SignEndsWhileAnotherNodeGivesIt_FailsUntilItReturns(string before, string after, string other, string sign)
    {
        await StartAsync(before, other);

        await RunAsync(after, other);
        Result.Should().Be(new CheckResult(CheckOutcome.Unreached, $"127.0.0.21 no longer answers {sign}, unlike 127.0.0.22"));

        await RunAsync(before, other);
        Result.Should().Be(CheckResult.Passed);
    }

    [Theory]
    [InlineData("", "", "ping", "ping")]
    [InlineData("arp ping", "arp", "arp ping", "arp ping")]
    [InlineData("check", "ping", "check", "check")]
    [InlineData("ping", "", "ping", "")]
    [InlineData("ping", "", "arp", "arp")]
    [InlineData("ping", "", "local check", "local check")]
    [InlineData("ping", "", "ping", "ping closed")]
    [InlineData("arp", "unresolved", "arp", "stale")]
    public async Task Silence_NothingShowsThatAnotherNodeWorksBetter_Passes(string before, string after, string other, string otherAfter)
    {
        await StartAsync(before, other);

        for (int round = 0; round < 4; round++)
        {
            await RunAsync(after, otherAfter);
            Result.Should().Be(CheckResult.Passed);
        }
    }

    [Fact]
    public async Task Silence_OnlyTheOtherIpVersionStillAnswers_Passes()
    {
        await StartAsync("ping", "ping", otherAddress: "fd98:2::22");

        await RunAsync("", "ping");

        Result.Should().Be(CheckResult.Passed);
    }

    [Fact]
    public async Task Silence_DeadMachineWhileTheOtherPauses_DoesNotReturn()
    {
        await StartAsync("unresolved", "arp");

        await RunAsync("unresolved", "unresolved");

        Result.Should().Be(new CheckResult(CheckOutcome.Unreached, "127.0.0.21 does not answer ARP"));
    }

    [Fact]
    public async Task Silence_FirewallBeginsToDropPing_ForcesArpOnlyOnce()
    {
        await StartAsync("arp ping", "arp ping");
        _confirmations.Should().Be(0);

        await RunAsync("arp", "arp ping");
        await RunAsync("arp", "arp ping");

        _confirmations.Should().Be(2);
    }

    private static bool Has(string machine, string word) => machine.Split(' ').Contains(word);

    private string Machine(IPAddress address) => address.Equals(First) ? _machines.First : _machines.Other;

    private async Task StartAsync(string first, string other, string otherAddress = "127.0.0.22")
    {
        _side.Apply(new AddService(new("vpn", [], 1194, Protocol.Udp, ForwardingMode.L4, HashPolicy.FiveTuple, 1194)
        {
            HealthCheck = new ServiceCheck { Type = CheckType.Udp },
        }));
        _side.Apply(new DefineNode(new NodeDefinition("a", First, 0, 100, ["vpn"])));
        _side.Apply(new DefineNode(new NodeDefinition("b", IPAddress.Parse(otherAddress), 0, 100, ["vpn"])));
        _side.Replica.Role = RaftRole.Follower;
        for (int round = 0; round < 3; round++)
            await RunAsync(first, other);
    }

    /// <summary>Checks each node once.</summary>
    private async Task RunAsync(string first, string other)
    {
        _machines = (first, other);
        _side.Time.Advance(TimeSpan.FromSeconds(3));
        await _side.Checker.RunOnceAsync(CancellationToken.None);
    }
}
